// Finds the schemas that produced records name in this node's view of the registry, and caches them for schema_check.h.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "core/broker/produce/schema_check.h"

namespace ottla {

struct Services;

class SchemaLookup {
 public:
  struct Query {
    std::set<SchemaKey> keys{};
    std::set<std::string> subjects{};  // those that the records should have. Each may be an alias of another
    bool parses = false;
  };
  struct Answer {
    std::shared_ptr<const KnownSchemas> schemas;  // those of the query's keys that exist
    bool is_current = false;                      // the view had all that was acknowledged before the query
    bool are_parsed = false;
  };
  using Done = std::function<void(Answer)>;

  explicit SchemaLookup(Services& services) : services_(services) {}

  // What earlier queries have found. Any change of the registry empties it.
  const std::shared_ptr<const KnownSchemas>& cached();
  // `done` may be called at once. Once `owner` is gone, it need not be called.
  void look_up(Query query, std::weak_ptr<const void> owner, Done done);

 private:
  void read_view(const Query& query, bool is_current, std::weak_ptr<const void> owner, Done done);
  void remember(const KnownSchemas& found, uint64_t generation);

  Services& services_;
  std::shared_ptr<const KnownSchemas> cached_ = std::make_shared<KnownSchemas>();
  uint64_t generation_ = 0;  // of the view from which the cache was filled
};

}  // namespace ottla
