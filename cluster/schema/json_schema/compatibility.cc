// Each step proves a claim: all values of a ValueSet fit a node of the reader. That a set is empty is the claim that
// its values fit the schema `false`.
//
// A claim is first tried as if the writer had no alternatives, and then for each of their branches. A claim that comes
// up again for a part of the value is assumed, which is an induction over the depth of values.
#include "cluster/schema/json_schema/compatibility.h"

#include <algorithm>
#include <bit>

#include "cluster/schema/error_type.h"
#include "cluster/schema/json_schema/sameness.h"
#include "cluster/schema/json_schema/validator.h"
#include "cluster/schema/json_schema/value_set.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::json_schema {

namespace {

// Why a claim is not proved. Null stands for a proof.
struct Gap {
  std::string step;  // from the value of the claim to the part that is meant: ".name"
  std::string text;  // empty if there are causes
  std::vector<const Gap*> causes{};
};
using Gaps = std::vector<const Gap*>;

// Confluent's name for a rule of the reader that is stricter than the writer's rules of the same keyword.
std::string_view stricter_rule_type(const Rule& rule, const std::vector<const Rule*>& written) {
  const bool is_added =
      std::ranges::none_of(written, [&](const Rule* other) { return other->is_exclusive == rule.is_exclusive; });
  switch (rule.keyword) {
    case Keyword::minimum:
      if (rule.is_exclusive) return is_added ? "EXCLUSIVE_MINIMUM_ADDED" : "EXCLUSIVE_MINIMUM_INCREASED";
      return is_added ? "MINIMUM_ADDED" : "MINIMUM_INCREASED";
    case Keyword::maximum:
      if (rule.is_exclusive) return is_added ? "EXCLUSIVE_MAXIMUM_ADDED" : "EXCLUSIVE_MAXIMUM_DECREASED";
      return is_added ? "MAXIMUM_ADDED" : "MAXIMUM_DECREASED";
    case Keyword::multiple_of:
      if (is_added) return "MULTIPLE_OF_ADDED";
      return rule.number.is_multiple_of(written.front()->number) ? "MULTIPLE_OF_EXPANDED" : "MULTIPLE_OF_CHANGED";
    case Keyword::min_length: return is_added ? "MIN_LENGTH_ADDED" : "MIN_LENGTH_INCREASED";
    case Keyword::max_length: return is_added ? "MAX_LENGTH_ADDED" : "MAX_LENGTH_DECREASED";
    case Keyword::min_items: return is_added ? "MIN_ITEMS_ADDED" : "MIN_ITEMS_INCREASED";
    case Keyword::max_items: return is_added ? "MAX_ITEMS_ADDED" : "MAX_ITEMS_DECREASED";
    case Keyword::min_properties: return is_added ? "MIN_PROPERTIES_ADDED" : "MIN_PROPERTIES_INCREASED";
    case Keyword::max_properties: return is_added ? "MAX_PROPERTIES_ADDED" : "MAX_PROPERTIES_DECREASED";
    case Keyword::pattern: return is_added ? "PATTERN_ADDED" : "PATTERN_CHANGED";
    case Keyword::unique_items: return "UNIQUE_ITEMS_ADDED";
    case Keyword::enumeration: return "TYPE_CHANGED";
    case Keyword::negation: return is_added ? "TYPE_CHANGED" : "NOT_TYPE_EXTENDED";
    default: return {};
  }
}

// Returns Confluent's name for the incompatibility when the reader does not accept a kind of value.
std::string_view missing_kind_type(Kinds kind, const Node& reader) {
  if (kind == kFraction && (reader.kinds & kInteger) != 0) return "TYPE_NARROWED";
  const bool is_union = reader.kinds != kNumber && std::popcount(static_cast<unsigned>(reader.kinds)) > 1;
  return is_union ? "SUM_TYPE_NARROWED" : "TYPE_CHANGED";
}

class Prover {
 public:
  explicit Prover(SchemaBudget& budget) : steps_(limits::kJsonSchemaStepsMax, &budget) {
    nothing_.rules.push_back({Keyword::type});
    nothing_.kinds = 0;
  }

  std::vector<std::string> run(const Node& reader, const Node& writer) {
    const Gap* found = prove(values_of(writer), reader);
    // A loop that runs out of steps ends early, so no result counts then.
    if (steps_.are_used_up()) found = &too_complex_;
    std::vector<std::string> messages;
    std::set<const Gap*> told;
    std::vector<std::pair<const Gap*, std::string>> open;
    if (found != nullptr) open.emplace_back(found, "$");
    while (!open.empty() && messages.size() < limits::kJsonSchemaMessagesMax) {
      const Gap* next = open.back().first;
      const std::string path = open.back().second + next->step;
      open.pop_back();
      if (!told.insert(next).second) continue;
      std::string message = path + ": " + next->text;
      if (next->causes.empty() && std::ranges::count(messages, message) == 0) messages.push_back(std::move(message));
      for (size_t at = next->causes.size(); at > 0; --at) open.emplace_back(next->causes[at - 1], path);
    }
    return messages;
  }

 private:
  using Verdict = Validator::Verdict;
  struct Claim {
    const Gap* gap = nullptr;
    bool is_open = true;
    bool is_assumed = false;
    size_t value_depth = 0;
  };
  using Claims = std::map<std::vector<uintptr_t>, Claim>;  // addresses only tell claims apart

  // --- Gaps

  const Gap* gap(std::string_view type, std::string text, std::string step = {}) {
    text = with_error_type(std::move(text), type);
    steps_.take(32);
    steps_.borrow(sizeof(Gap) + heap_size(step) + heap_size(text));
    return &gaps_.emplace_back(Gap{std::move(step), std::move(text)});
  }
  const Gap* all_of(Gaps causes, std::string step = {}) {
    if (causes.empty()) return nullptr;
    if (causes.size() == 1 && step.empty()) return causes.front();
    steps_.take(16);
    steps_.borrow(sizeof(Gap) + heap_size(step) + heap_size(causes));
    return &gaps_.emplace_back(Gap{std::move(step), {}, std::move(causes)});
  }
  const Gap* under(std::string_view step, const Gap* cause) {
    return cause == nullptr ? nullptr : all_of({cause}, std::string(step));
  }
  // False if it is no use to look for more.
  bool collect(Gaps& gaps, const Gap* found) {
    if (found != nullptr) gaps.push_back(found);
    return gaps.size() < limits::kJsonSchemaMessagesMax && steps_.take();
  }
  const Gap* unless(bool is_proved, const ValueSet& values, const Rule& rule) {
    if (is_proved) return nullptr;
    if (!rule.values.empty()) steps_.take(rule.names.size() + rule.names.back().size() / 8);
    return gap(stricter_rule_type(rule, values.rules(rule.keyword, steps_)),
               "the reader expects " + expectation(rule) +
                   ", and the writer allows more; keep the writer's rule, or relax it");
  }

  // --- Claims

  ValueSet values_of(const Node& node) { return ValueSet().with(node, steps_); }
  bool is_empty(const ValueSet& values) { return prove(values, nothing_) == nullptr; }

  const Gap* prove_part(const ValueSet& values, const Node& reader) {
    ++value_depth_;
    const Gap* found = prove(values, reader);
    --value_depth_;
    return found;
  }

  std::vector<uintptr_t> key_of(const ValueSet& values, const Node& reader) {
    steps_.take(16 + values.size());
    std::vector<uintptr_t> key{reinterpret_cast<uintptr_t>(&reader), values.kinds};
    const auto append = [&](const auto& pointers) {
      key.push_back(pointers.size());
      for (const auto* pointer : pointers) key.push_back(reinterpret_cast<uintptr_t>(pointer));
      std::sort(key.end() - std::ssize(pointers), key.end());
    };
    append(values.fitting);
    append(values.not_fitting);
    append(values.decided);
    return key;
  }

  const Gap* prove(const ValueSet& values, const Node& node) {
    const Node& reader = *node.target;
    if (values.kinds == 0 || reader.rules.empty()) return nullptr;
    if (!steps_.take()) return &too_complex_;
    for (const Node* each : values.fitting) {
      if (sameness_.holds(*each, reader)) return nullptr;
    }
    if (depth_ == limits::kJsonSchemaProofDepthMax) return &too_complex_;
    const auto [entry, is_new] = claims_.try_emplace(key_of(values, reader));
    Claim& claim = entry->second;
    if (!is_new && !claim.is_open) return claim.gap;
    if (!is_new) {
      if (claim.value_depth == value_depth_) return &too_complex_;
      claim.is_assumed = true;
      return nullptr;
    }
    steps_.borrow(kMapEntrySize + sizeof(Claim) + heap_size(entry->first));
    claim.value_depth = value_depth_;
    const size_t proved_before = proved_.size();
    ++depth_;
    claim.gap = prove_anew(values, reader);
    --depth_;
    claim.is_open = false;
    if (claim.gap == nullptr) {
      proved_.push_back(entry);
    } else if (claim.is_assumed) {
      // These proofs may rest on the assumption.
      for (; proved_.size() > proved_before; proved_.pop_back()) claims_.erase(proved_.back());
    }
    return claim.gap;
  }

  const Gap* prove_anew(const ValueSet& values, const Node& reader) {
    if (const auto listed = values.rules(Keyword::enumeration, steps_); !listed.empty()) {
      return prove_each(listed.front()->values, values, reader);
    }
    const Gap* found = nullptr;
    ValueSet of_kind = values;
    for (of_kind.kinds = 1; of_kind.kinds <= kNull && found == nullptr; of_kind.kinds *= 2) {
      if ((values.kinds & of_kind.kinds) == 0) continue;
      found = of_kind.kinds >= kBoolean ? prove_each(constants_, of_kind, reader) : prove_rules(of_kind, reader);
      if (found != nullptr && of_kind.kinds < kBoolean && contradicts_itself(of_kind)) found = nullptr;
    }
    const Rule* alternative = found == nullptr ? nullptr : values.open_alternative(steps_);
    if (alternative == nullptr) return found;
    for (size_t at = 0; at < ValueSet::branch_count(*alternative); ++at) {
      if (const Gap* in_branch = prove(values.branch(*alternative, at, steps_), reader)) return in_branch;
    }
    return nullptr;
  }

  // The set has no values but the candidates.
  const Gap* prove_each(std::span<const JsonValue> candidates, const ValueSet& values, const Node& reader) {
    Validator validator(steps_, depth_ * (limits::kJsonSchemaDepthMax / limits::kJsonSchemaProofDepthMax));
    Gaps gaps;
    for (const JsonValue& value : candidates) {
      const auto is_judged = [&](Verdict verdict) {
        return [&, verdict](const Node* node) { return validator.judge(*node, value) == verdict; };
      };
      if (!steps_.take()) break;
      if ((kind_of(value) & values.kinds) == 0 || validator.judge(reader, value) == Verdict::valid ||
          std::ranges::any_of(values.fitting, is_judged(Verdict::invalid)) ||
          std::ranges::any_of(values.not_fitting, is_judged(Verdict::valid))) {
        continue;
      }
      if (&reader == &nothing_) return &not_empty_;
      const bool is_refused = validator.judge(reader, value) == Verdict::invalid;
      const std::string text = value.dump();
      steps_.take_for_bytes(text.size());
      const Gap* found = gap(refused_value_type(value, values, reader),
                             "the writer allows " + abridged(text) +
                                 (is_refused ? ", and the reader does not; keep allowing it"
                                             : ", and " + validator.problem() + "; keep the writer's rule"));
      if (!collect(gaps, found)) break;
    }
    return all_of(std::move(gaps));
  }

  [[gnu::noinline]] std::string_view refused_value_type(const JsonValue& value, const ValueSet& values,
                                                        const Node& reader) {
    const Rule* listed = reader.find(Keyword::enumeration);
    const std::vector<const Rule*> written = values.rules(Keyword::enumeration, steps_);
    if (listed != nullptr && !written.empty() && steps_.take(listed->names.size() + written.front()->names.size()) &&
        listed->names != written.front()->names) {
      return std::ranges::includes(written.front()->names, listed->names) ? "ENUM_ARRAY_NARROWED"
                                                                          : "ENUM_ARRAY_CHANGED";
    }
    return (reader.kinds & kind_of(value)) == 0 ? missing_kind_type(kind_of(value), reader) : "";
  }

  // --- From here on, the values have one kind. Inlined, these functions would make each level take the stack of all.

  [[gnu::noinline]] bool contradicts_itself(const ValueSet& values) {
    const auto has_no_size = [&](Keyword least, Keyword most) {
      return values.least(least, steps_) > values.most(most, steps_);
    };
    if (values.kinds == kObject) {
      if (has_no_size(Keyword::min_properties, Keyword::max_properties)) return true;
      for (const Rule* rule : values.rules(Keyword::required, steps_)) {
        for (const std::string& name : rule->names) {
          if (!steps_.take() || prove_part(values.property(name, steps_), nothing_) == nullptr) return true;
        }
      }
    } else if (values.kinds == kArray) {
      if (has_no_size(Keyword::min_items, Keyword::max_items)) return true;
      const size_t count = std::min(values.least(Keyword::min_items, steps_), values.prefix_size(steps_) + 1);
      for (size_t at = 0; at < count && steps_.take(); ++at) {
        if (prove_part(values.item(at, steps_), nothing_) == nullptr) return true;
      }
    } else if (values.kinds == kString ? has_no_size(Keyword::min_length, Keyword::max_length)
                                       : has_no_number(values)) {
      return true;
    }
    const ValueSet wider{values.kinds, values.fitting, {}, values.decided};
    return std::ranges::any_of(values.not_fitting, [&](const Node* excluded) {
      return (excluded->kinds & values.kinds) != 0 && prove(wider, *excluded) == nullptr;
    });
  }

  bool has_no_number(const ValueSet& values) {
    const std::vector<Rule> maximums = values.bounds(Keyword::maximum, steps_);
    for (const Rule& minimum : values.bounds(Keyword::minimum, steps_)) {
      if (!steps_.take(maximums.size())) break;
      for (const Rule& maximum : maximums) {
        if (!is_within(minimum, maximum.number) || !is_within(maximum, minimum.number)) return true;
      }
    }
    return values.kinds == kFraction &&
           has_rule(values, Keyword::multiple_of, [](const Rule& rule) { return rule.number.is_integer(); });
  }

  template <class Test>
  bool has_rule(const ValueSet& values, Keyword keyword, Test test) {
    return std::ranges::any_of(values.rules(keyword, steps_), [&](const Rule* rule) { return test(*rule); });
  }

  const Gap* refuse_kind(Kinds kind, const Node& reader) {
    if (&reader == &nothing_) return &not_empty_;
    return gap(missing_kind_type(kind, reader), "the writer allows " + kinds_text(kind) + ", and the reader expects " +
                                                    kinds_text(reader.kinds) +
                                                    "; keep the writer's type, or allow both");
  }

  const Gap* prove_rules(const ValueSet& values, const Node& reader) {
    if ((reader.kinds & values.kinds) == 0) return refuse_kind(values.kinds, reader);
    Gaps gaps;
    for (const Rule& rule : reader.rules) {
      if (!applies_to(rule, values.kinds)) continue;
      const Gap* found = rule.is_in_place()       ? prove_combination(values, rule)
                         : rule.schemas.empty()   ? prove_limit(values, reader, rule)
                         : values.kinds == kArray ? prove_array_rule(values, reader, rule)
                                                  : prove_object_rule(values, reader, rule);
      if (!collect(gaps, found)) break;
    }
    return all_of(std::move(gaps));
  }

  [[gnu::noinline]] const Gap* prove_limit(const ValueSet& values, const Node& reader, const Rule& rule) {
    const auto writer_has = [&](auto test) { return has_rule(values, rule.keyword, test); };
    switch (rule.keyword) {
      case Keyword::enumeration: return unless(false, values, rule);
      case Keyword::minimum:
      case Keyword::maximum: {
        const auto is_tighter = [&](const Rule& bound) {
          return is_within(rule, bound.number) || (bound.is_exclusive && bound.number == rule.number);
        };
        return unless(std::ranges::any_of(values.bounds(rule.keyword, steps_), is_tighter), values, rule);
      }
      case Keyword::multiple_of:
        return unless((values.kinds == kInteger && Number("1").is_multiple_of(rule.number)) ||
                          writer_has([&](const Rule& other) { return other.number.is_multiple_of(rule.number); }),
                      values, rule);
      case Keyword::min_length:
      case Keyword::min_items:
      case Keyword::min_properties: return unless(values.least(rule.keyword, steps_) >= rule.count, values, rule);
      case Keyword::max_length:
      case Keyword::max_items:
      case Keyword::max_properties: return unless(values.most(rule.keyword, steps_) <= rule.count, values, rule);
      case Keyword::pattern:
        return unless(writer_has([&](const Rule& other) { return other.regex->text() == rule.regex->text(); }), values,
                      rule);
      case Keyword::unique_items:
        return unless(!values.rules(rule.keyword, steps_).empty() || values.most(Keyword::max_items, steps_) <= 1,
                      values, rule);
      case Keyword::required: {
        Gaps gaps;
        for (const std::string& name : rule.names) {
          if (writer_has([&](const Rule& other) { return other.index_of(name).has_value(); })) continue;
          const Gap* found =
              gap(required_type(values, reader, name),
                  "the reader requires this property, and the writer may leave it out; remove it from \"required\", "
                  "even if it has a default",
                  '.' + abridged(name));
          if (!collect(gaps, found)) break;
        }
        return all_of(std::move(gaps));
      }
      default: return nullptr;  // the type, which the node's kinds include, or an empty prefix
    }
  }

  std::string_view required_type(const ValueSet& values, const Node& reader, std::string_view name) {
    const auto declares_name = [&](const Rule& rule) { return rule.index_of(name).has_value(); };
    if (has_rule(values, Keyword::properties, declares_name) ||
        std::ranges::none_of(reader.all(Keyword::properties), declares_name)) {
      return "REQUIRED_ATTRIBUTE_ADDED";
    }
    return values.rules(Keyword::additional_properties, steps_).empty()
               ? "REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"
               : "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL";
  }

  // --- Combinations

  [[gnu::noinline]] const Gap* prove_combination(const ValueSet& values, const Rule& rule) {
    if (rule.keyword == Keyword::any_of || rule.keyword == Keyword::one_of) return prove_branch(values, rule);
    if (rule.keyword == Keyword::negation) return unless(is_empty(values.with(rule.schema(), steps_)), values, rule);
    Gaps gaps;
    if (rule.keyword == Keyword::all_of) {
      for (const Node* part : rule.schemas) {
        if (!collect(gaps, prove(values, *part))) break;
      }
    } else if (!has_rule(values, rule.keyword, [&](const Rule& other) { return have_same_schemas(rule, other); })) {
      ValueSet otherwise = values;
      otherwise.not_fitting.push_back(rule.schema().target);
      collect(gaps, prove(values.with(rule.schema(), steps_), *rule.schemas[1]));
      collect(gaps, prove(otherwise, *rule.schemas[2]));
    }
    return all_of(std::move(gaps));
  }

  bool have_same_schemas(const Rule& a, const Rule& b) {
    return std::ranges::equal(a.schemas, b.schemas,
                              [&](const Node* x, const Node* y) { return sameness_.holds(*y, *x); });
  }

  static const Rule* listed_values(const Node& object, std::string_view name) {
    const Rule* properties = object.find(Keyword::properties);
    const auto index = properties == nullptr ? std::nullopt : properties->index_of(name);
    return index ? properties->schemas[*index]->target->find(Keyword::enumeration) : nullptr;
  }

  // A tag is a required property with listed values. Large unions have one, which spares us a proof for each pair of
  // their branches.
  bool has_other_tag(const ValueSet& values, const Node& branch) {
    const auto [tags, is_new] = tags_.try_emplace(&branch);
    if (const Rule* required = branch.find(Keyword::required); is_new && required != nullptr) {
      for (const std::string& name : required->names) {
        if (const Rule* listed = listed_values(branch, name)) tags->second.emplace_back(name, listed);
      }
    }
    for (const auto& [name, listed] : tags->second) {
      for (const Node* node : values.fitting) {
        if (!steps_.take(2 + name.size() / 64)) return false;
        const Rule* written = listed_values(*node, name);
        if (written == nullptr) continue;
        const auto is_written = [&](const std::string& key) {
          return !steps_.take(1 + key.size() / 64) || written->index_of(key).has_value();
        };
        if (std::ranges::none_of(listed->names, is_written)) return true;
      }
    }
    return false;
  }

  // One branch must take all values. With oneOf no other branch may take any.
  [[gnu::noinline]] const Gap* prove_branch(const ValueSet& values, const Rule& rule) {
    if (has_rule(values, rule.keyword, [&](const Rule& other) { return have_same_schemas(rule, other); }))
      return nullptr;
    std::vector<const Node*> branches = rule.schemas;
    std::erase_if(branches, [&](const Node* branch) { return (branch->kinds & values.kinds) == 0; });
    steps_.take_for_bytes(rule.schemas.size());
    if (branches.size() > 1 && values.kinds == kObject) {
      std::erase_if(branches, [&](const Node* branch) { return has_other_tag(values, *branch->target); });
    }
    if (branches.size() == 1) return prove(values, *branches.front());
    const auto is_unchanged = [&](const Node* branch) {
      return std::ranges::any_of(values.fitting, [&](const Node* each) { return sameness_.holds(*each, *branch); });
    };
    if (rule.keyword == Keyword::any_of && std::ranges::any_of(branches, is_unchanged)) return nullptr;
    // Two sets of alternatives are compared once, from the writer's side.
    if (const Rule* open = values.open_alternative(steps_); open != nullptr && open->keyword != Keyword::condition) {
      return &not_empty_;
    }
    // That a branch takes no value is quicker to see without the exclusions.
    const ValueSet wider{values.kinds, values.fitting, {}, values.decided};
    std::erase_if(branches, [&](const Node* branch) {
      const auto is_excluded = [&](const Node* each) { return sameness_.holds(*each, *branch); };
      return is_empty(wider.with(*branch, steps_)) || std::ranges::any_of(values.not_fitting, is_excluded);
    });
    if (branches.size() == 1) return prove(values, *branches.front());
    const auto taking =
        std::ranges::find(branches, nullptr, [&](const Node* branch) { return prove(values, *branch); });
    if (taking == branches.end()) {
      const std::string_view title = values.fitting.empty() ? "" : values.fitting.back()->title;
      const bool has_fewer =
          has_rule(values, rule.keyword, [&](const Rule& other) { return other.schemas.size() > rule.schemas.size(); });
      return gap(has_fewer ? "SUM_TYPE_NARROWED" : "COMBINED_TYPE_SUBSCHEMAS_CHANGED",
                 std::string("no branch of the reader's ") + (rule.keyword == Keyword::one_of ? "oneOf" : "anyOf") +
                     " accepts everything that the writer allows as " +
                     (title.empty() ? kinds_text(values.kinds) : in_quotes(title)) + "; keep the writer's branches");
    }
    for (auto other = branches.begin(); rule.keyword == Keyword::one_of && other != branches.end(); ++other) {
      if (other == taking || is_empty(values.with(**other, steps_))) continue;
      return gap(
          values.rules(Keyword::any_of, steps_).empty() ? "" : "COMBINED_TYPE_CHANGED",
          "a value from the writer may match two branches of the reader's oneOf; use anyOf, or give each branch a "
          "required property with a \"const\" of its own");
    }
    return nullptr;
  }

  // --- Arrays

  [[gnu::noinline]] const Gap* prove_array_rule(const ValueSet& values, const Node& reader, const Rule& rule) {
    if (rule.keyword == Keyword::contains) return unless(has_enough_items(values, rule), values, rule);
    const bool is_prefix = rule.keyword == Keyword::prefix_items;
    const size_t first =
        rule.keyword == Keyword::unevaluated_items ? first_unevaluated_item(reader, Reach::always, steps_) : rule.count;
    if (first == SIZE_MAX) return nullptr;
    const size_t last = is_prefix ? rule.schemas.size() - 1 : std::max(first, values.prefix_size(steps_));
    const size_t size_max = values.most(Keyword::max_items, steps_);
    Gaps gaps;
    for (size_t at = first; at <= last && at < size_max; ++at) {
      const ValueSet item = values.item(at, steps_);
      const Node& schema = *rule.schemas[is_prefix ? at : 0];
      const Gap* found = prove_part(item, schema);
      if (found != nullptr && schema.kinds == 0) {
        found =
            gap(at < values.prefix_size(steps_) ? "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL" : "ADDITIONAL_ITEMS_REMOVED",
                "the writer allows an item here, and the reader does not; keep it, or allow additional items");
      } else if (found != nullptr && item.fitting.empty()) {
        found = gap(is_prefix ? "ITEM_ADDED_TO_OPEN_CONTENT_MODEL" : "ADDITIONAL_ITEMS_NARROWED",
                    "the writer allows any item here, and the reader does not; leave it open");
      }
      if (!collect(gaps, under(is_prefix || at < last ? '[' + std::to_string(at) + ']' : "[*]", found))) break;
    }
    return all_of(std::move(gaps));
  }

  bool has_enough_items(const ValueSet& values, const Rule& rule) {
    const auto has_as_few = [&](const Rule& other) {
      return other.count_max <= rule.count_max && prove_part(values_of(rule.schema()), other.schema()) == nullptr;
    };
    const auto has_as_many = [&](const Rule& other) {
      return other.count >= rule.count && prove_part(values_of(other.schema()), rule.schema()) == nullptr;
    };
    return (values.most(Keyword::max_items, steps_) <= rule.count_max || has_rule(values, rule.keyword, has_as_few)) &&
           (rule.count == 0 || has_rule(values, rule.keyword, has_as_many) ||
            (rule.count == 1 && values.least(Keyword::min_items, steps_) >= 1 &&
             prove_part(values.item(0, steps_), rule.schema()) == nullptr));
  }

  // --- Objects

  [[gnu::noinline]] const Gap* prove_object_rule(const ValueSet& values, const Node& reader, const Rule& rule) {
    if (rule.keyword == Keyword::property_names) return unless(has_fitting_names(values, rule), values, rule);
    Gaps gaps;
    if (rule.keyword == Keyword::properties) {
      for (size_t at = 0; at < rule.names.size(); ++at) {
        if (!collect(gaps, prove_property(values, reader, rule.names[at], *rule.schemas[at]))) break;
      }
      return all_of(std::move(gaps));
    }
    const OtherProperties others(reader, Reach::always, steps_);
    // The reader has evaluated all properties by then.
    if (rule.keyword == Keyword::unevaluated_properties &&
        (reader.find(Keyword::additional_properties) != nullptr || !others.further_rests().empty())) {
      return nullptr;
    }
    for (const std::string_view name : values.declared_names(steps_)) {
      const bool applies = rule.regex != nullptr ? name_matches(*rule.regex, name, steps_).value_or(true)
                                                 : !others.declares(name, steps_).value_or(false);
      if (!collect(gaps, applies ? prove_property(values, reader, name, rule.schema()) : nullptr)) break;
    }
    std::set<std::string_view> exempt;
    for (const Node* node : others.scope) {
      for (const Rule& each : node->all(Keyword::pattern_properties)) {
        if (rule.regex == nullptr) exempt.insert(each.regex->text());
      }
    }
    steps_.take(4 * exempt.size());
    collect(gaps, prove_undeclared(values, rule.regex, exempt, rule.schema()));
    return all_of(std::move(gaps));
  }

  const Gap* prove_property(const ValueSet& values, const Node& reader, std::string_view name, const Node& schema) {
    const ValueSet property = values.property(name, steps_);
    const Gap* found = prove_part(property, schema);
    if (found == nullptr) return nullptr;
    const auto refuses_name = [&](const Rule& rule) {
      Validator validator(steps_, depth_ * (limits::kJsonSchemaDepthMax / limits::kJsonSchemaProofDepthMax));
      return validator.judge(rule.schema(), JsonValue::of_string(name)) == Verdict::invalid;
    };
    if (has_rule(values, Keyword::property_names, refuses_name)) return nullptr;
    const auto declares_name = [&](const Rule& rule) { return rule.index_of(name).has_value(); };
    if (schema.kinds == 0) {
      found = gap("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
                  "the writer allows this property, and the reader's closed content model does not; keep it as an "
                  "optional property");
    } else if (property.fitting.empty() && !has_rule(values, Keyword::properties, declares_name)) {
      const bool is_required = std::ranges::any_of(reader.all(Keyword::required), declares_name);
      found = gap(is_required ? "REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"
                              : "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
                  "the reader declares this property, and the writer's open content model allows any value in it; "
                  "properties can be added to a schema that has \"additionalProperties\": false, so close the model "
                  "once, with the compatibility level NONE");
    }
    return under('.' + abridged(name), found);
  }

  // For the properties that the writer does not name, and whose names match `regex` if there is one, but no pattern in
  // `exempt`. It is enough that one node of the writer keeps them within the schema.
  const Gap* prove_undeclared(const ValueSet& values, const Regex* regex, const std::set<std::string_view>& exempt,
                              const Node& schema) {
    if (prove_part({}, schema) == nullptr) return nullptr;
    const Gap* found = nullptr;
    for (const Node* node : values.fitting) {
      if (!steps_.take()) break;
      std::vector<const Node*> possible;
      for (const Rule& rule : node->all(Keyword::pattern_properties)) {
        steps_.take();
        if (regex != nullptr && rule.regex->text() == regex->text()) possible.push_back(&rule.schema());
      }
      if (possible.empty()) {
        const OtherProperties others(*node, Reach::sometimes, steps_);
        if (others.rest == nullptr) continue;
        possible = others.further_rests();
        possible.push_back(others.rest);
        for (const Node* part : others.scope) {
          for (const Rule& rule : part->all(Keyword::pattern_properties)) {
            if (exempt.contains(rule.regex->text()) || (regex != nullptr && regex->excludes(*rule.regex))) continue;
            possible.push_back(&rule.schema());
          }
        }
      }
      found = nullptr;
      for (size_t at = 0; at < possible.size() && found == nullptr; ++at) {
        found = prove_part(values_of(*possible[at]), schema);
      }
      if (found == nullptr) return nullptr;
    }
    if (found == nullptr || schema.kinds == 0) {
      found = gap(schema.kinds == 0 ? "ADDITIONAL_PROPERTIES_REMOVED" : "ADDITIONAL_PROPERTIES_NARROWED",
                  std::string("the writer allows properties that it does not name, and the reader ") +
                      (schema.kinds == 0 ? "refuses" : "restricts") +
                      " them; keep the writer's additionalProperties and patternProperties");
    }
    return under(regex == nullptr ? ".*" : "./" + abridged(regex->text()) + '/', found);
  }

  bool has_fitting_names(const ValueSet& values, const Rule& rule) {
    ValueSet names{kString};
    for (const Rule* other : values.rules(rule.keyword, steps_)) names.add(other->schema(), steps_);
    if (prove_part(names, rule.schema()) == nullptr) return true;
    if (prove_undeclared(values, nullptr, {}, nothing_) != nullptr) return false;
    std::vector<JsonValue> declared;
    for (const std::string_view name : values.declared_names(steps_)) declared.push_back(JsonValue::of_string(name));
    return prove_each(declared, names, rule.schema()) == nullptr;
  }

  Steps steps_;
  Sameness sameness_{steps_};
  Node nothing_;
  const JsonValue constants_[3] = {JsonValue::of_boolean(true), JsonValue::of_boolean(false), JsonValue()};
  const Gap too_complex_{
      {}, "the schemas are too complex to compare; make smaller changes, or use the compatibility level NONE"};
  const Gap not_empty_{{}, "the writer allows values that the reader may refuse; keep the writer's rules"};
  std::deque<Gap> gaps_;
  std::map<const Node*, std::vector<std::pair<std::string_view, const Rule*>>> tags_;
  Claims claims_;
  std::vector<Claims::iterator> proved_;
  size_t depth_ = 0;
  size_t value_depth_ = 0;
};

}  // namespace

std::vector<std::string> compare(const Node& reader, const Node& writer, SchemaBudget& budget) {
  return Prover(budget).run(reader, writer);
}

}  // namespace ottla::json_schema
