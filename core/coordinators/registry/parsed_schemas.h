// Parsed schemas. A short text can take megabytes when it is parsed, so parsed schemas have only two owners: the node's
// cache and the running jobs. A waiting call has only a weak pointer, and parses the schema again if that has expired.
#pragma once

#include <functional>
#include <list>

#include "core/coordinators/registry/entities.h"
#include "core/foundation/base/hash_map.h"

namespace ottla::registry {

struct Parsed;
using ParsedPtr = std::shared_ptr<const Parsed>;
// Each schema in the list comes after the schemas that it refers to.
using ParsedList = std::vector<ParsedPtr>;

struct Parsed {
  std::weak_ptr<const SchemaContent> content;
  // The cache finds a schema by the address of its content. Once the content is freed, another content may have that
  // address.
  const SchemaContent* key = nullptr;
  ParsedList references{};
  // The schema is null if parsing has failed.
  SchemaPtr schema{};
  std::string error{};
  // The size is the schema's memory without its references.
  size_t size = 0;
};

// The input for parsing a schema: its content, and the schemas that its references were resolved to.
struct Parse {
  SchemaContentPtr content;
  // The serial number is Version::serial, or 0 if the content is not stored.
  uint64_t serial = 0;
  std::vector<std::shared_ptr<Parse>> references{};
  // The depth is the length of the longest chain of references.
  size_t depth = 0;
  // The weight estimates the size of the schema's text and the texts of all its references.
  size_t weight = 0;
  // The cached schema may have been parsed with other references, so those are compared before it is used.
  std::weak_ptr<const Parsed> cached{};
  // A missing reference sets `error` at once. Other errors and `flaw` (Schema::flaw()) are set only after the schema
  // was parsed.
  std::optional<std::string> error{};
  std::string flaw{};
};
using ParsePtr = std::shared_ptr<Parse>;

// A job's parses and comparisons, which run at most once, on any thread. The argument is the job's Job::is_cancelled()
// flag, or null. The function returns the parsed schemas for the cache.
using Work = std::function<ParsedList(const std::atomic<bool>* is_cancelled)>;

// The cache drops the least recently used schema. A schema always counts as older than the schemas that it refers to.
// So a referenced schema stays in the cache's accounting as long as a cached schema keeps it alive.
class ParsedSchemas {
 public:
  explicit ParsedSchemas(size_t size_max) : size_max_(size_max) {}

  [[nodiscard]] ParsedPtr find(const SchemaContentPtr& content) const;
  // Adds schemas to the cache or marks them as used. Returns the schemas that were evicted.
  std::vector<ParsedPtr> add(const ParsedList& used);
  [[nodiscard]] size_t size() const { return size_; }

 private:
  using Entries = std::list<ParsedPtr>;

  const size_t size_max_;
  size_t size_ = 0;
  // The least recently used schema comes first.
  Entries entries_;
  HashMap<const Parsed*, Entries::iterator> places_;
  HashMap<const SchemaContent*, ParsedPtr> by_content_;
};

// The parsed schemas of one job. All of them count towards the job's memory budget, even those from the cache.
class Workspace {
 public:
  // The parser, the budget and each Parse that is passed in must outlive the workspace.
  Workspace(const SchemaParser& parser, SchemaBudget& budget) : parser_(parser), budget_(budget) {}

  // Returns the parsed schema, or null if the job's budget of time or memory is exceeded.
  ParsedPtr get(const Parse& parse);
  // Runs a task that uses the schemas `parse` and `other`; `other` may be null. The task returns the size of its
  // result. If memory is short, the workspace drops the schemas of earlier tasks and runs the task again. Returns false
  // if the budget is exceeded.
  bool run(const Parse& parse, const Parse* other, const std::function<size_t()>& task);
  [[nodiscard]] ParsedList list() const;

 private:
  struct Entry {
    ParsedPtr parsed;
    // Identifies the workspace's last task that needed this schema. Schemas of earlier tasks are dropped if memory is
    // short.
    uint64_t task = 0;
  };
  // Marks a schema and its references as needed by the current task. Returns the size of the newly marked schemas.
  size_t mark_needed(const Parse* parse);
  void drop_spare();

  const SchemaParser& parser_;
  SchemaBudget& budget_;
  HashMap<const Parse*, Entry> entries_;
  // Lists the parsed schemas in the order in which they were parsed.
  std::vector<const Parse*> order_;
  uint64_t task_ = 0;
  size_t size_ = 0;
  size_t results_size_ = 0;
};

}  // namespace ottla::registry
