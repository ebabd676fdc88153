#include "cluster/schema/json_schema/validator.h"

#include <algorithm>
#include <set>

#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::json_schema {

namespace {

size_t part_count(const JsonValue& value) { return value.elements().size() + value.members().size(); }

// The kinds of values that a rule says something about.
Kinds kinds_judged(Keyword keyword) {
  if (keyword == Keyword::unevaluated_items) return kArray;
  if (keyword == Keyword::unevaluated_properties) return kObject;
  if (keyword < Keyword::minimum || keyword >= Keyword::all_of) return kAnyKind;
  if (keyword < Keyword::min_length) return kNumber;
  return keyword < Keyword::min_items ? kString : keyword < Keyword::min_properties ? kArray : kObject;
}

}  // namespace

bool applies_to(const Rule& rule, Kinds kind) { return (kinds_judged(rule.keyword) & kind) != 0; }

std::string expectation(const Rule& rule) {
  const std::string count = std::to_string(rule.count);
  switch (rule.keyword) {
    case Keyword::type: return kinds_text(static_cast<Kinds>(rule.count));
    case Keyword::enumeration: {
      std::string listed;
      for (size_t at = 0; at < rule.values.size() && listed.size() < 200; ++at) {
        listed.append(at == 0 ? "" : ", ").append(rule.values[at].dump());
      }
      return (rule.values.size() == 1 ? "" : "one of ") + abridged(listed);
    }
    case Keyword::minimum: return (rule.is_exclusive ? "more than " : "at least ") + abridged(rule.number.text());
    case Keyword::maximum: return (rule.is_exclusive ? "less than " : "at most ") + abridged(rule.number.text());
    case Keyword::multiple_of: return "a multiple of " + rule.number.text();
    case Keyword::min_length: return "at least " + count + " characters";
    case Keyword::max_length: return "at most " + count + " characters";
    case Keyword::pattern: return "a match of the pattern " + in_quotes(rule.regex->text());
    case Keyword::min_items: return "at least " + count + " items";
    case Keyword::max_items: return "at most " + count + " items";
    case Keyword::unique_items: return "unique items";
    case Keyword::contains:
      return (rule.count_max == SIZE_MAX ? "at least " + count : count + " to " + std::to_string(rule.count_max)) +
             " items that match \"contains\"";
    case Keyword::min_properties: return "at least " + count + " properties";
    case Keyword::max_properties: return "at most " + count + " properties";
    case Keyword::property_names: return "names that match \"propertyNames\"";
    case Keyword::any_of: return "a value that matches a branch of \"anyOf\"";
    case Keyword::one_of: return "a value that matches exactly one branch of \"oneOf\"";
    case Keyword::negation: return "a value that does not match \"not\"";
    default: return "a value that matches the schema";
  }
}

bool is_within(const Rule& bound, const Number& number) {
  if (number == bound.number) return !bound.is_exclusive;
  return (number > bound.number) == (bound.keyword == Keyword::minimum);
}

Validator::Verdict Validator::judge(const Node& node, const JsonValue& value) {
  is_too_deep_ = false;
  needed_regex_ = nullptr;
  const bool is_valid = check(node, value, nullptr);
  if (steps_.are_used_up() || is_too_deep_ || needed_regex_ != nullptr) return Verdict::undecided;
  return is_valid ? Verdict::valid : Verdict::invalid;
}

std::string Validator::problem() const {
  if (needed_regex_ != nullptr) return needed_regex_->why_not_running();
  if (is_too_deep_) {
    return "the value and the schema are nested too deeply; expects at most " +
           std::to_string(limits::kJsonSchemaDepthMax) + " schemas inside each other";
  }
  if (steps_.are_used_up()) {
    return "checking the value takes too many steps; expects a schema with fewer alternatives, or with lower counts in "
           "its patterns";
  }
  std::string out = "$";
  for (auto step = path_.rbegin(); step != path_.rend(); ++step) {
    out += step->parent->is_array() ? '[' + std::to_string(step->index) + ']'
                                    : '.' + abridged(step->parent->members()[step->index].name);
  }
  const Rule& rule = *refusing_;
  if (rule.keyword == Keyword::type && rule.count == 0) return out + ": is not allowed; leave it out";
  if (rule.keyword == Keyword::required) {
    std::set<std::string_view> missing(rule.names.begin(), rule.names.end());
    for (const JsonValue::Member& member : refused_->members()) missing.erase(member.name);
    return out + '.' + abridged(*missing.begin()) + ": is missing; the schema requires it";
  }
  if (rule.keyword == Keyword::property_names) {
    out += ": has the property " + in_quotes(refused_->members()[detail_].name);
  } else if (rule.keyword == Keyword::one_of) {
    out += ": matches " + std::string(detail_ == 0 ? "no branch" : "several branches");
  } else {
    out += ": is " + abridged(refused_->dump());
  }
  return out + "; expects " + expectation(rule);
}

bool Validator::refuse(const Rule& rule, const JsonValue& value) {
  refusing_ = &rule;
  refused_ = &value;
  path_.clear();
  return false;
}

bool Validator::check(const Node& node, const JsonValue& value, Marks* marks) {
  is_too_deep_ |= depth_ >= limits::kJsonSchemaDepthMax;
  if (is_too_deep_ || !steps_.take()) return false;
  const Node& target = *node.target;
  if (target.rules.empty()) return true;
  ++depth_;
  const bool is_valid = target.rules.back().keyword >= Keyword::unevaluated_items
                            ? check_with_own_marks(target, value, marks)
                            : check_rules(target, value, marks);
  --depth_;
  return is_valid;
}

// The node does not see the marks of its neighbours, and they get its marks only if it holds.
bool Validator::check_with_own_marks(const Node& node, const JsonValue& value, Marks* marks) {
  if (is_too_deep_ || !steps_.take_for_bytes(part_count(value))) return false;
  Marks own(part_count(value));
  if (!check_rules(node, value, &own)) return false;
  for (size_t at = 0; marks != nullptr && at < own.size(); ++at) {
    if (own[at]) (*marks)[at] = true;
  }
  return true;
}

bool Validator::check_rules(const Node& node, const JsonValue& value, Marks* marks) {
  if (value.is_number()) steps_.take(value.text().size() / 8);
  const Kinds kind = kind_of(value);
  for (const Rule& rule : node.rules) {
    if (!steps_.take()) return false;
    if (!applies_to(rule, kind)) continue;
    bool is_valid = true;
    if (rule.keyword == Keyword::type) {
      is_valid = (rule.count & kind) != 0 || refuse(rule, value);
    } else if (rule.is_in_place()) {
      is_valid = check_branches(rule, value, marks);
    } else if (rule.keyword == Keyword::property_names) {
      is_valid = check_names(rule, value);
    } else if (!rule.schemas.empty()) {
      is_valid = kind == kArray ? check_items(rule, value, marks) : check_members(node, rule, value, marks);
    } else {
      is_valid = holds(rule, value) || refuse(rule, value);
    }
    if (!is_valid) return false;
  }
  return true;
}

bool Validator::check_part(const Node& node, const JsonValue& parent, size_t index, Marks* marks) {
  if (check(node, parent.is_array() ? parent.elements()[index] : parent.members()[index].value, nullptr)) {
    if (marks != nullptr) (*marks)[index] = true;
    return true;
  }
  path_.push_back({&parent, index});
  return false;
}

bool Validator::check_items(const Rule& rule, const JsonValue& value, Marks* marks) {
  const size_t size = value.elements().size();
  if (rule.keyword == Keyword::contains) {
    size_t count = 0;
    for (size_t at = 0; at < size && steps_.take(); ++at) {
      if (check_part(rule.schema(), value, at, rule.marks_items ? marks : nullptr)) ++count;
    }
    return (count >= rule.count && count <= rule.count_max) || refuse(rule, value);
  }
  const bool is_prefix = rule.keyword == Keyword::prefix_items;
  for (size_t at = rule.count; at < (is_prefix ? std::min(size, rule.schemas.size()) : size); ++at) {
    if (rule.keyword == Keyword::unevaluated_items && (*marks)[at]) continue;
    if (!check_part(*rule.schemas[is_prefix ? at : 0], value, at, marks)) return false;
  }
  return true;
}

bool Validator::check_members(const Node& node, const Rule& rule, const JsonValue& value, Marks* marks) {
  for (size_t at = 0; at < value.members().size(); ++at) {
    const std::string& name = value.members()[at].name;
    if (!steps_.take(1 + name.size() / 64)) return false;
    const Node* schema = &rule.schema();
    if (rule.keyword == Keyword::properties) {
      const auto index = rule.index_of(name);
      if (!index) continue;
      schema = rule.schemas[*index];
    } else if (rule.keyword == Keyword::pattern_properties      ? !matches(*rule.regex, name)
               : rule.keyword == Keyword::additional_properties ? is_declared(node, name)
                                                                : static_cast<bool>((*marks)[at])) {
      continue;
    }
    if (!check_part(*schema, value, at, marks)) return false;
  }
  return true;
}

bool Validator::check_names(const Rule& rule, const JsonValue& value) {
  for (size_t at = 0; at < value.members().size(); ++at) {
    steps_.take_for_bytes(value.members()[at].name.size());
    if (check(rule.schema(), JsonValue::of_string(value.members()[at].name), nullptr)) continue;
    detail_ = at;
    return refuse(rule, value);
  }
  return true;
}

bool Validator::check_branches(const Rule& rule, const JsonValue& value, Marks* marks) {
  // Tries a branch that may fail without harm.
  const auto fits = [&](const Node& branch) {
    if (marks == nullptr) return check(branch, value, nullptr);
    is_too_deep_ |= ++depth_ >= limits::kJsonSchemaDepthMax;
    const bool is_valid = check_with_own_marks(*branch.target, value, marks);
    --depth_;
    return is_valid;
  };
  if (rule.keyword == Keyword::all_of) {
    for (const Node* part : rule.schemas) {
      if (!check(*part, value, marks)) return false;
    }
    return true;
  }
  if (rule.keyword == Keyword::negation) return !check(rule.schema(), value, nullptr) || refuse(rule, value);
  if (rule.keyword == Keyword::condition) return check(*rule.schemas[fits(rule.schema()) ? 1 : 2], value, marks);
  const Kinds kind = kind_of(value);
  const size_t enough = rule.keyword == Keyword::one_of ? 2 : marks == nullptr ? 1 : SIZE_MAX;
  size_t tried = 0;
  size_t fitting = 0;
  for (size_t at = 0; at < rule.schemas.size() && fitting < enough && steps_.take(); ++at) {
    if ((rule.schemas[at]->kinds & kind) == 0) continue;
    ++tried;
    if (fits(*rule.schemas[at])) ++fitting;
  }
  if (rule.keyword == Keyword::one_of ? fitting == 1 : fitting > 0) return true;
  if (tried == 1) return false;  // that branch's refusal says more
  detail_ = fitting;
  return refuse(rule, value);
}

bool Validator::holds(const Rule& rule, const JsonValue& value) {
  const auto key_of = [&](const JsonValue& part) {
    std::string key = value_key(part);
    steps_.take(1 + key.size() / 4);
    return key;
  };
  const auto length = [&] {
    steps_.take(value.text().size() / 32);
    return static_cast<size_t>(std::ranges::count_if(value.text(), [](char c) { return (c & 0xc0) != 0x80; }));
  };
  switch (rule.keyword) {
    case Keyword::enumeration: return rule.index_of(key_of(value)).has_value();
    case Keyword::minimum:
    case Keyword::maximum: return is_within(rule, Number(value.text()));
    case Keyword::multiple_of: return Number(value.text()).is_multiple_of(rule.number);
    case Keyword::min_length: return length() >= rule.count;
    case Keyword::max_length: return length() <= rule.count;
    case Keyword::pattern: return (skips_patterns_ && !rule.regex->can_run()) || matches(*rule.regex, value.text());
    case Keyword::min_items:
    case Keyword::min_properties: return part_count(value) >= rule.count;
    case Keyword::max_items:
    case Keyword::max_properties: return part_count(value) <= rule.count;
    case Keyword::unique_items: {
      std::vector<std::string> keys;
      for (const JsonValue& element : value.elements()) keys.push_back(key_of(element));
      steps_.take(4 * keys.size());
      std::ranges::sort(keys);
      return std::ranges::adjacent_find(keys) == keys.end();
    }
    case Keyword::required: {
      steps_.take(value.members().size());
      const auto is_required = [&](const JsonValue::Member& member) { return rule.index_of(member.name).has_value(); };
      return std::ranges::count_if(value.members(), is_required) == std::ssize(rule.names);
    }
    default: return true;  // an empty prefix
  }
}

bool Validator::is_declared(const Node& node, const std::string& name) {
  const Rule* properties = node.find(Keyword::properties);
  if (properties != nullptr && properties->index_of(name)) return true;
  return std::ranges::any_of(node.all(Keyword::pattern_properties),
                             [&](const Rule& rule) { return matches(*rule.regex, name); });
}

bool Validator::matches(const Regex& regex, std::string_view text) {
  if (regex.can_run()) return steps_.take(regex.step_count(text)) && regex.is_found_in(text);
  steps_.take();
  needed_regex_ = &regex;
  return false;
}

}  // namespace ottla::json_schema
