// Parsed schemas. A short text can take megabytes when it is parsed, so they have only two owners: the node's cache,
// and the jobs that run. Whatever waits has a weak pointer, and parses the schema again if that has expired.
#pragma once

#include <functional>
#include <list>

#include "core/coordinators/registry/entities.h"
#include "core/foundation/base/hash_map.h"

namespace ottla::registry {

struct Parsed;
using ParsedPtr = std::shared_ptr<const Parsed>;
using ParsedList = std::vector<ParsedPtr>;  // each is after its references

struct Parsed {
  std::weak_ptr<const SchemaContent> content;
  const SchemaContent* key = nullptr;  // for the cache. Once the content is freed, another may have its address
  ParsedList references{};
  SchemaPtr schema{};  // null with an error
  std::string error{};
  size_t size = 0;  // in memory, without the references
};

// What to parse: a content together with the schemas that its references named at one time.
struct Parse {
  SchemaContentPtr content;
  uint64_t serial = 0;  // that of Version, or 0 if the content is not stored
  std::vector<std::shared_ptr<Parse>> references{};
  size_t depth = 0;                      // of references
  size_t weight = 0;                     // about the size of the texts of all that
  std::weak_ptr<const Parsed> cached{};  // it may have other references
  // A missing reference is an error at once. A finding about the schema fills in the rest.
  std::optional<std::string> error{};
  std::string flaw{};
};
using ParsePtr = std::shared_ptr<Parse>;

// It may run once on any thread. It gets its job's Job::is_cancelled(), or null. Its result is for the cache.
using Work = std::function<ParsedList(const std::atomic<bool>* is_cancelled)>;

// The cache drops the least recently used schema. A schema is always older than its references, so they are counted as
// long as it holds them.
class ParsedSchemas {
 public:
  explicit ParsedSchemas(size_t size_max) : size_max_(size_max) {}

  [[nodiscard]] ParsedPtr find(const SchemaContentPtr& content) const;
  // Returns what it has dropped.
  std::vector<ParsedPtr> add(const ParsedList& used);
  [[nodiscard]] size_t size() const { return size_; }

 private:
  using Entries = std::list<ParsedPtr>;

  const size_t size_max_;
  size_t size_ = 0;
  Entries entries_;  // the oldest first
  HashMap<const Parsed*, Entries::iterator> places_;
  HashMap<const SchemaContent*, ParsedPtr> by_content_;
};

// The parsed schemas of one job. They are charged to its budget, also those from the cache.
class Workspace {
 public:
  // Both outlive the workspace, and so does each Parse that it gets.
  Workspace(const SchemaParser& parser, SchemaBudget& budget) : parser_(parser), budget_(budget) {}

  // Null if the budget is exceeded.
  ParsedPtr get(const Parse& parse);
  // Runs a task that gets these schemas, of which `other` may be null. If memory is short, it drops the schemas of
  // earlier tasks, and runs this one again. The task returns the size of its result. False: the budget is exceeded.
  bool run(const Parse& parse, const Parse* other, const std::function<size_t()>& task);
  [[nodiscard]] ParsedList list() const;

 private:
  struct Entry {
    ParsedPtr parsed;
    uint64_t task = 0;  // the last one that has needed it
  };
  // Returns the size of what it has marked.
  size_t mark_needed(const Parse* parse);
  void drop_spare();

  const SchemaParser& parser_;
  SchemaBudget& budget_;
  HashMap<const Parse*, Entry> entries_;
  std::vector<const Parse*> order_;  // of those that are parsed
  uint64_t task_ = 0;
  size_t size_ = 0;
  size_t results_size_ = 0;
};

}  // namespace ottla::registry
