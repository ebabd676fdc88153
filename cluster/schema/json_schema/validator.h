// Checks values against nodes. `format` is an annotation, and is not checked.
#pragma once

#include "cluster/schema/json_schema/graph.h"

namespace ottla::json_schema {

// What a rule asks of a value, for messages: "at most 3 items".
std::string expectation(const Rule& rule);
// Whether a rule says anything about values of this kind.
bool applies_to(const Rule& rule, Kinds kind);
// Whether a number is on the allowed side of a minimum or a maximum.
bool is_within(const Rule& bound, const Number& number);

class Validator {
 public:
  // Undecided: it takes too many steps or levels, or a pattern that cannot be run.
  enum class Verdict : uint8_t { valid, invalid, undecided };

  // `depth` is what the caller has used of limits::kJsonSchemaDepthMax.
  explicit Validator(Steps& steps, size_t depth = 0) : steps_(steps), depth_(depth) {}

  // From now on, a `pattern` that cannot be run matches every string.
  void skip_patterns_that_cannot_run() { skips_patterns_ = true; }

  Verdict judge(const Node& node, const JsonValue& value);
  // Why the last value, which still exists, was not valid: "$.items[2].price: is -1; expects at least 0".
  [[nodiscard]] std::string problem() const;

 private:
  // Which members or items of a value a rule has evaluated. Null if no rule asks.
  using Marks = std::vector<bool>;
  struct PathStep {
    const JsonValue* parent;
    size_t index;
  };

  bool check(const Node& node, const JsonValue& value, Marks* marks);
  bool check_with_own_marks(const Node& node, const JsonValue& value, Marks* marks);
  bool check_rules(const Node& node, const JsonValue& value, Marks* marks);
  bool check_part(const Node& node, const JsonValue& parent, size_t index, Marks* marks);
  bool check_items(const Rule& rule, const JsonValue& value, Marks* marks);
  bool check_members(const Node& node, const Rule& rule, const JsonValue& value, Marks* marks);
  bool check_branches(const Rule& rule, const JsonValue& value, Marks* marks);
  bool check_names(const Rule& rule, const JsonValue& value);
  // For the rules without schemas.
  bool holds(const Rule& rule, const JsonValue& value);
  bool is_declared(const Node& node, const std::string& name);
  bool matches(const Regex& regex, std::string_view text);
  bool refuse(const Rule& rule, const JsonValue& value);

  Steps& steps_;
  size_t depth_;
  bool skips_patterns_ = false;
  bool is_too_deep_ = false;
  const Regex* needed_regex_ = nullptr;
  // The last refusal. Its path begins with the innermost step.
  const Rule* refusing_ = nullptr;
  const JsonValue* refused_ = nullptr;
  std::vector<PathStep> path_;
  size_t detail_ = 0;  // the number of branches that fit, or the index of the name that does not
};

}  // namespace ottla::json_schema
