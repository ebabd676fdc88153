#include "cluster/schema/json_schema/graph.h"

#include <algorithm>
#include <set>

namespace ottla::json_schema {

std::optional<size_t> Rule::index_of(std::string_view name) const {
  const auto found = std::lower_bound(names.begin(), names.end(), name);
  if (found == names.end() || *found != name) return std::nullopt;
  return static_cast<size_t>(found - names.begin());
}

std::span<const Rule> Node::all(Keyword keyword) const {
  return {std::ranges::lower_bound(rules, keyword, {}, &Rule::keyword),
          std::ranges::upper_bound(rules, keyword, {}, &Rule::keyword)};
}

const Rule* Node::find(Keyword keyword) const {
  const std::span<const Rule> found = all(keyword);
  return found.empty() ? nullptr : found.data();
}

std::vector<const Node*> nodes_in_place(const Node& node, Reach reach, Steps& steps) {
  std::vector<const Node*> found{&node};
  std::set<const Node*> known;
  for (size_t at = 0; at < found.size(); ++at) {
    for (const Rule& rule : found[at]->rules) {
      steps.take();
      if (reach == Reach::always ? rule.keyword != Keyword::all_of : !rule.is_in_place()) continue;
      steps.take(4 * rule.schemas.size());
      for (const Node* part : rule.schemas) {
        if (known.insert(part).second) found.push_back(part);
      }
    }
  }
  return found;
}

}  // namespace ottla::json_schema
