// Looks up the schemas of produced records in this node's view of the registry, and caches them for schema_check.h.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <set>
#include <string>

#include "core/broker/partitions/schema_check.h"
#include "core/broker/registry/user_shares.h"
#include "core/broker/runtime/broker_state.h"
#include "core/broker/runtime/job_queue.h"

namespace ottla {

class SchemaRegistry;

class SchemaLookup {
 public:
  struct Query {
    std::set<SchemaKey> keys{};
    // The subjects under which the records' schemas should be registered. Each may be an alias of another subject.
    std::set<std::string> subjects{};
    bool parses = false;
    std::string user{};
  };
  struct Answer {
    // The schemas for those keys of the query that exist in the registry.
    std::shared_ptr<const KnownSchemas> schemas;
    // The answer is current if the view had every write that was acknowledged before the query.
    bool is_current = false;
    bool are_parsed = false;
    // A query is refused if there is not enough memory for it. A refused answer is never current.
    bool is_refused = false;
  };
  using Done = std::function<void(Answer)>;

  // Both arguments must outlive this object. `registry` is null if the node has none.
  SchemaLookup(BrokerState& broker, SchemaRegistry* registry) : broker_(broker), registry_(registry) {}

  // Returns the schemas that earlier queries have found. Any change in the registry empties this cache.
  const std::shared_ptr<const KnownSchemas>& cached();
  // Looks up the query's schemas, and may call `done` before it returns. The lookup's job is stored in `owner`. Once
  // `owner` has expired, `done` may never be called.
  void look_up(Query query, std::weak_ptr<JobQueue::Handle> owner, Done done);
  // Returns the memory used by the cache and by the answers that are still in use.
  [[nodiscard]] size_t memory_size() const;

 private:
  struct Held {
    std::weak_ptr<const KnownSchemas> schemas;
    UserShares::Place place;
  };

  // Charges the schemas' memory to the user for as long as they exist. Returns false if the user has no room left.
  bool hold(const std::shared_ptr<const KnownSchemas>& schemas, const std::string& user);
  void read_view(const Query& query, bool is_current, JobQueue::Handle& job, Done done);
  void remember(const KnownSchemas& found, uint64_t generation);

  BrokerState& broker_;
  SchemaRegistry* const registry_;
  // Divides the memory for looked-up schemas among users. The first lookup creates it.
  std::optional<UserShares> shares_;
  std::list<Held> held_;
  std::shared_ptr<const KnownSchemas> cached_ = std::make_shared<KnownSchemas>();
  // The generation of the registry view from which the cache was filled.
  uint64_t generation_ = 0;
};

}  // namespace ottla
