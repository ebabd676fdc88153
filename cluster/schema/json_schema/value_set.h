// The values that a writer may write at one place: those that fit some nodes and do not fit others.
//
// Every answer here errs on the side of more values. So what is proved of the answer holds for the writer.
#pragma once

#include <set>

#include "cluster/schema/json_schema/graph.h"

namespace ottla::json_schema {

struct ValueSet {
  Kinds kinds = kAnyKind;
  std::vector<const Node*> fitting{};  // with all that their allOf and $ref lead to
  std::vector<const Node*> not_fitting{};
  std::vector<const Rule*> decided{};  // the alternatives of `fitting` of which one branch has been chosen

  void add(const Node& node, Steps& steps);
  [[nodiscard]] ValueSet with(const Node& node, Steps& steps) const;
  [[nodiscard]] size_t size() const { return fitting.size() + not_fitting.size() + decided.size(); }

  [[nodiscard]] std::vector<const Rule*> rules(Keyword keyword, Steps& steps) const;
  // An anyOf, oneOf or condition that is not decided, or null.
  [[nodiscard]] const Rule* open_alternative(Steps& steps) const;
  [[nodiscard]] static size_t branch_count(const Rule& alternative);
  [[nodiscard]] ValueSet branch(const Rule& alternative, size_t index, Steps& steps) const;

  // The tightest of the rules with this keyword, which counts characters, items or properties.
  [[nodiscard]] size_t least(Keyword keyword, Steps& steps) const;
  [[nodiscard]] size_t most(Keyword keyword, Steps& steps) const;
  // The minimums or maximums. For integers they are inclusive integers.
  [[nodiscard]] std::vector<Rule> bounds(Keyword keyword, Steps& steps) const;

  // All items from this index on have the same values.
  [[nodiscard]] size_t prefix_size(Steps& steps) const;
  [[nodiscard]] ValueSet item(size_t index, Steps& steps) const;

  [[nodiscard]] std::set<std::string_view> declared_names(Steps& steps) const;
  [[nodiscard]] ValueSet property(std::string_view name, Steps& steps) const;
};

// Nothing if the pattern cannot be run.
std::optional<bool> name_matches(const Regex& regex, std::string_view name, Steps& steps);

// What a node says of the properties that it does not name.
struct OtherProperties {
  const Node* rest = nullptr;        // its additionalProperties or unevaluatedProperties; null if it has neither
  std::vector<const Node*> scope{};  // the nodes whose declarations exempt a property from `rest`

  OtherProperties(const Node& node, Reach reach, Steps& steps);
  // The schemas that further nodes of the scope have for all other properties.
  [[nodiscard]] std::vector<const Node*> further_rests() const;
  // Whether the scope has the name, or a pattern for it. Nothing if a pattern cannot be run.
  [[nodiscard]] std::optional<bool> declares(std::string_view name, Steps& steps) const;
};

// The index from which a node's unevaluatedItems applies, as far as the nodes in reach say. SIZE_MAX: never.
size_t first_unevaluated_item(const Node& node, Reach reach, Steps& steps);

}  // namespace ottla::json_schema
