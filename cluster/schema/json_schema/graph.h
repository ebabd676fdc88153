// A JSON Schema with its references, compiled into nodes that point to each other. The drafts' differences, URLs and
// dynamic references are gone. Each cycle passes through a property or an item.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "cluster/schema/json_schema/regex.h"
#include "cluster/schema/json_schema/values.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::json_schema {

struct Document {
  JsonValue json;
  std::vector<std::pair<std::string, std::shared_ptr<const Document>>> references;
};

// A node's rules are in this order. The comments name the members of Rule that each uses.
enum class Keyword : uint8_t {
  type,                    // count: the Kinds. The schema `false` allows none
  enumeration,             // names: the value_key() of each of the values. Also `const`
  minimum,                 // number, is_exclusive
  maximum,                 // number, is_exclusive
  multiple_of,             // number
  min_length,              // count
  max_length,              // count
  pattern,                 // regex
  min_items,               // count
  max_items,               // count
  unique_items,            //
  prefix_items,            // schemas
  items,                   // one schema, for the items from `count` on
  contains,                // one schema, for `count` to `count_max` items; marks_items
  min_properties,          // count
  max_properties,          // count
  required,                // names
  properties,              // names, and a schema for each
  pattern_properties,      // regex, one schema
  additional_properties,   // one schema
  property_names,          // one schema
  all_of,                  // schemas. Also `$ref`
  any_of,                  // schemas
  one_of,                  // schemas
  negation,                // one schema
  condition,               // the schemas if, then and else. Also `dependencies` and its successors
  unevaluated_items,       // one schema
  unevaluated_properties,  // one schema
};

struct Node;

struct Rule {
  Keyword keyword = Keyword::type;
  bool is_exclusive = false;
  bool marks_items = false;  // as evaluated
  size_t count = 0;
  size_t count_max = SIZE_MAX;
  Number number{};
  const Regex* regex = nullptr;
  std::vector<std::string> names{};  // sorted
  std::vector<const Node*> schemas{};
  std::span<const JsonValue> values{};

  [[nodiscard]] const Node& schema() const { return *schemas.front(); }
  [[nodiscard]] std::optional<size_t> index_of(std::string_view name) const;
  // Whether its schemas apply to the value itself, and not to a part of it.
  [[nodiscard]] bool is_in_place() const { return keyword >= Keyword::all_of && keyword <= Keyword::condition; }
};

struct Node {
  std::vector<Rule> rules;
  const Node* target = this;        // where it leads if it is only a reference
  Kinds kinds = kAnyKind;           // no value of another kind is valid
  const JsonValue* json = nullptr;  // null if the document does not spell it out
  // Annotations.
  const JsonValue* default_value = nullptr;
  std::string_view title;
  std::string_view format;

  // All rules with this keyword, and the first of them or null.
  [[nodiscard]] std::span<const Rule> all(Keyword keyword) const;
  [[nodiscard]] const Rule* find(Keyword keyword) const;
};

struct Graph {
  std::shared_ptr<const Document> document;
  std::deque<Node> nodes;  // the first is the root
  std::map<std::string_view, Regex> regexes;
};

Result<std::unique_ptr<const Graph>, std::string> compile(std::shared_ptr<const Document> document,
                                                          SchemaBudget& budget);

// Bounds the time of a task. A step takes some tens of nanoseconds.
class Steps {
 public:
  // The steps are taken from the budget, too, and end with it.
  explicit Steps(size_t count, SchemaBudget* budget = nullptr) : left_(count), budget_(budget) {}
  static Steps for_payload(size_t size, SchemaBudget* budget = nullptr) {
    return Steps(limits::kJsonSchemaStepsPerPayload + size * limits::kJsonSchemaStepsPerByte, budget);
  }

  // False if the steps are used up.
  bool take(size_t count = 1) {
    left_ -= std::min(count, left_);
    if (left_ > 0 && budget_ != nullptr && !budget_->spend_at_once(count)) left_ = 0;
    return left_ > 0;
  }
  bool take_for_bytes(size_t size) { return take(1 + size / 8); }
  // For memory that is in use until the task ends.
  void borrow(size_t size) {
    if (budget_ != nullptr && !budget_->borrow(size)) left_ = 0;
  }
  [[nodiscard]] bool are_used_up() const { return left_ == 0; }

 private:
  size_t left_;
  SchemaBudget* budget_;
};

// A node, and all nodes that apply to the same value: always, or at least for some values.
enum class Reach : uint8_t { always, sometimes };
std::vector<const Node*> nodes_in_place(const Node& node, Reach reach, Steps& steps);

}  // namespace ottla::json_schema
