// Finds the schemas that produced records name in this node's view of the registry, and caches them for schema_check.h.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <set>
#include <string>

#include "core/broker/produce/schema_check.h"
#include "core/broker/registry/user_shares.h"
#include "core/broker/runtime/broker_state.h"
#include "core/broker/runtime/job_queue.h"

namespace ottla {

class SchemaRegistry;

class SchemaLookup {
 public:
  struct Query {
    std::set<SchemaKey> keys{};
    std::set<std::string> subjects{};  // those that the records should have. Each may be an alias of another
    bool parses = false;
    std::string user{};
  };
  struct Answer {
    std::shared_ptr<const KnownSchemas> schemas;  // those of the query's keys that exist
    bool is_current = false;                      // the view had all that was acknowledged before the query
    bool are_parsed = false;
    bool is_refused = false;  // for lack of memory; it is not current then
  };
  using Done = std::function<void(Answer)>;

  // Both arguments must outlive this object. `registry` is null if the node has none.
  SchemaLookup(BrokerState& broker, SchemaRegistry* registry) : broker_(broker), registry_(registry) {}

  // What earlier queries have found. Any change of the registry empties it.
  const std::shared_ptr<const KnownSchemas>& cached();
  // `done` may be called at once. `owner` gets the lookup's job. Once it is gone, `done` need not be called.
  void look_up(Query query, std::weak_ptr<JobQueue::Handle> owner, Done done);
  // Of the cache and the answers that are in use.
  [[nodiscard]] size_t memory_size() const;

 private:
  struct Held {
    std::weak_ptr<const KnownSchemas> schemas;
    UserShares::Place place;
  };

  // Charges the schemas to the user for as long as they exist. False: there is no room.
  bool hold(const std::shared_ptr<const KnownSchemas>& schemas, const std::string& user);
  void read_view(const Query& query, bool is_current, JobQueue::Handle& job, Done done);
  void remember(const KnownSchemas& found, uint64_t generation);

  BrokerState& broker_;
  SchemaRegistry* const registry_;
  std::optional<UserShares> shares_;  // from the first lookup on
  std::list<Held> held_;
  std::shared_ptr<const KnownSchemas> cached_ = std::make_shared<KnownSchemas>();
  uint64_t generation_ = 0;  // of the view from which the cache was filled
};

}  // namespace ottla
