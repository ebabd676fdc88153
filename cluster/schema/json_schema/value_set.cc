#include "cluster/schema/json_schema/value_set.h"

#include <algorithm>

namespace ottla::json_schema {

void ValueSet::add(const Node& node, Steps& steps) {
  kinds &= node.kinds;
  const auto add_once = [&](std::vector<const Node*>& nodes, const Node* added) {
    if (steps.take_for_bytes(nodes.size()) && std::ranges::count(nodes, added) == 0) nodes.push_back(added);
  };
  if (steps.are_used_up()) return;
  for (const Node* part : nodes_in_place(*node.target, Reach::always, steps)) {
    if (part->target != part || part->rules.empty()) continue;
    add_once(fitting, part);
    for (const Rule& rule : part->all(Keyword::negation)) add_once(not_fitting, rule.schema().target);
  }
}

ValueSet ValueSet::with(const Node& node, Steps& steps) const {
  steps.take_for_bytes(size());
  ValueSet both = *this;
  both.add(node, steps);
  return both;
}

std::vector<const Rule*> ValueSet::rules(Keyword keyword, Steps& steps) const {
  std::vector<const Rule*> found;
  if (!steps.take(1 + fitting.size())) return found;
  for (const Node* node : fitting) {
    for (const Rule& rule : node->all(keyword)) found.push_back(&rule);
  }
  steps.take(found.size());
  return found;
}

const Rule* ValueSet::open_alternative(Steps& steps) const {
  for (const Keyword keyword : {Keyword::one_of, Keyword::any_of, Keyword::condition}) {
    for (const Rule* rule : rules(keyword, steps)) {
      steps.take_for_bytes(decided.size());
      if (std::ranges::count(decided, rule) == 0) return rule;
    }
  }
  return nullptr;
}

size_t ValueSet::branch_count(const Rule& alternative) {
  return alternative.keyword == Keyword::condition ? 2 : alternative.schemas.size();
}

ValueSet ValueSet::branch(const Rule& alternative, size_t index, Steps& steps) const {
  const bool is_condition = alternative.keyword == Keyword::condition;
  ValueSet chosen = with(*alternative.schemas[is_condition ? index + 1 : index], steps);
  chosen.decided.push_back(&alternative);
  if (is_condition && index == 0) chosen.add(alternative.schema(), steps);
  if (is_condition && index == 1) chosen.not_fitting.push_back(alternative.schema().target);
  if (alternative.keyword != Keyword::one_of) return chosen;
  steps.take_for_bytes(alternative.schemas.size());
  for (size_t other = 0; other < alternative.schemas.size(); ++other) {
    const Node* node = alternative.schemas[other]->target;
    if (other != index && (node->kinds & chosen.kinds) != 0) chosen.not_fitting.push_back(node);
  }
  return chosen;
}

size_t ValueSet::least(Keyword keyword, Steps& steps) const {
  size_t count = 0;
  for (const Rule* rule : rules(keyword, steps)) count = std::max(count, rule->count);
  if (keyword == Keyword::min_items) {
    for (const Rule* rule : rules(Keyword::contains, steps)) count = std::max(count, rule->count);
  } else if (keyword == Keyword::min_properties) {
    for (const Rule* rule : rules(Keyword::required, steps)) count = std::max(count, rule->names.size());
  }
  return count;
}

size_t ValueSet::most(Keyword keyword, Steps& steps) const {
  size_t count = SIZE_MAX;
  for (const Rule* rule : rules(keyword, steps)) count = std::min(count, rule->count);
  if (keyword == Keyword::max_items) {
    for (size_t at = 0, last = prefix_size(steps); at <= last && at < count && steps.take(); ++at) {
      if (item(at, steps).kinds == 0) count = at;
    }
  } else if (keyword == Keyword::max_properties) {
    for (const Node* node : fitting) {
      const Rule* rest = node->find(Keyword::additional_properties);
      if (rest == nullptr || rest->schema().kinds != 0 || node->find(Keyword::pattern_properties) != nullptr) continue;
      const Rule* properties = node->find(Keyword::properties);
      count = std::min(count, properties == nullptr ? 0 : properties->names.size());
    }
  }
  return count;
}

std::vector<Rule> ValueSet::bounds(Keyword keyword, Steps& steps) const {
  std::vector<Rule> found;
  for (const Rule* rule : rules(keyword, steps)) {
    if (!steps.take(8 + rule->number.digit_count() / 8)) break;
    Rule& bound = found.emplace_back(*rule);
    const auto floor = rule->number.floor();
    if (kinds != kInteger || !floor || *floor == INT64_MIN || *floor == INT64_MAX) continue;
    const bool is_whole = rule->number.is_integer();
    const int64_t inward = keyword == Keyword::minimum ? (!is_whole || rule->is_exclusive ? 1 : 0)
                                                       : (is_whole && rule->is_exclusive ? -1 : 0);
    bound.number = Number(std::to_string(*floor + inward));
    bound.is_exclusive = false;
  }
  return found;
}

size_t ValueSet::prefix_size(Steps& steps) const {
  size_t count = 0;
  for (const Rule* rule : rules(Keyword::prefix_items, steps)) count = std::max(count, rule->schemas.size());
  return count;
}

ValueSet ValueSet::item(size_t index, Steps& steps) const {
  ValueSet values;
  for (const Node* node : fitting) {
    if (!steps.take(2)) break;
    if (const Rule* rule = node->find(Keyword::prefix_items); rule != nullptr && index < rule->schemas.size()) {
      values.add(*rule->schemas[index], steps);
    } else if (const Rule* items = node->find(Keyword::items)) {
      values.add(items->schema(), steps);
    } else if (const Rule* rest = node->find(Keyword::unevaluated_items)) {
      if (index >= first_unevaluated_item(*node, Reach::sometimes, steps)) values.add(rest->schema(), steps);
    }
  }
  return values;
}

std::set<std::string_view> ValueSet::declared_names(Steps& steps) const {
  std::set<std::string_view> names;
  for (const Node* node : fitting) {
    if (steps.are_used_up()) break;
    for (const Node* part : OtherProperties(*node, Reach::sometimes, steps).scope) {
      for (const Rule& rule : part->all(Keyword::properties)) {
        steps.take(4 * rule.names.size());
        names.insert(rule.names.begin(), rule.names.end());
      }
    }
  }
  return names;
}

ValueSet ValueSet::property(std::string_view name, Steps& steps) const {
  ValueSet values;
  for (const Node* node : fitting) {
    if (!steps.take(4 + name.size() / 64)) break;
    for (const Rule& rule : node->all(Keyword::properties)) {
      if (const auto index = rule.index_of(name)) values.add(*rule.schemas[*index], steps);
    }
    for (const Rule& rule : node->all(Keyword::pattern_properties)) {
      if (name_matches(*rule.regex, name, steps).value_or(false)) values.add(rule.schema(), steps);
    }
    const OtherProperties others(*node, Reach::sometimes, steps);
    if (others.rest != nullptr && !others.declares(name, steps).value_or(true) && others.further_rests().empty()) {
      values.add(*others.rest, steps);
    }
  }
  return values;
}

std::optional<bool> name_matches(const Regex& regex, std::string_view name, Steps& steps) {
  if (!steps.take() || !regex.can_run() || !steps.take(regex.step_count(name))) return std::nullopt;
  return regex.is_found_in(name);
}

OtherProperties::OtherProperties(const Node& node, Reach reach, Steps& steps) : scope{&node} {
  if (const Rule* additional = node.find(Keyword::additional_properties)) {
    rest = &additional->schema();
  } else if (const Rule* unevaluated = node.find(Keyword::unevaluated_properties)) {
    rest = &unevaluated->schema();
    scope = nodes_in_place(node, reach, steps);
  }
}

std::vector<const Node*> OtherProperties::further_rests() const {
  std::vector<const Node*> found;
  for (size_t at = 1; at < scope.size(); ++at) {
    for (const Keyword keyword : {Keyword::additional_properties, Keyword::unevaluated_properties}) {
      if (const Rule* rule = scope[at]->find(keyword)) found.push_back(&rule->schema());
    }
  }
  return found;
}

std::optional<bool> OtherProperties::declares(std::string_view name, Steps& steps) const {
  bool is_known = true;
  steps.take(scope.size());
  for (const Node* node : scope) {
    if (const Rule* rule = node->find(Keyword::properties); rule != nullptr && rule->index_of(name)) return true;
    for (const Rule& rule : node->all(Keyword::pattern_properties)) {
      const auto is_match = name_matches(*rule.regex, name, steps);
      if (is_match.value_or(false)) return true;
      is_known &= is_match.has_value();
    }
  }
  return is_known ? std::optional(false) : std::nullopt;
}

size_t first_unevaluated_item(const Node& node, Reach reach, Steps& steps) {
  size_t first = 0;
  for (const Node* part : nodes_in_place(node, reach, steps)) {
    if (part->find(Keyword::items) != nullptr || (part != &node && part->find(Keyword::unevaluated_items) != nullptr) ||
        (reach == Reach::sometimes && part->find(Keyword::contains) != nullptr)) {
      return SIZE_MAX;
    }
    if (const Rule* rule = part->find(Keyword::prefix_items)) first = std::max(first, rule->schemas.size());
  }
  return first;
}

}  // namespace ottla::json_schema
