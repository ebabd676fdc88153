// Derives the DataType of a schema (typed.h).
#include <algorithm>
#include <set>

#include "cluster/schema/json_schema/typed.h"
#include "cluster/schema/json_schema/validator.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::json_schema {

namespace {

class TypeMaker {
 public:
  explicit TypeMaker(Types& types) : types_(types) {}

  bool run(const Node& root) {
    types_.root = type_of(root);
    // Fields are added from a queue, so that a long chain of records needs no recursion.
    for (size_t at = 0; at < unfilled_.size() && !steps_.are_used_up(); ++at) {
      add_fields(*unfilled_[at].first, unfilled_[at].second);
    }
    return !steps_.are_used_up();
  }

 private:
  using Kind = DataType::Kind;
  using Parts = std::vector<const Node*>;

  Type* make(Kind kind, std::vector<DataType::Child> children = {}) {
    Type& type = types_.all.emplace_back();
    type.kind = kind;
    type.children = std::move(children);
    return &type;
  }
  const Type* or_null(const Type* type) {
    if (type->kind == Kind::null || type->kind == Kind::choice) return type;
    const Type*& choice = choices_[type];
    if (choice == nullptr) choice = make(Kind::choice, {{"null", null_}, {"value", type}});
    return choice;
  }

  // The nodes that apply to every value but null. So they include the one branch that a nullable value has.
  Parts parts_of(const Node& node) {
    Parts parts{&node};
    std::set<const Node*> known;
    const auto is_more_than_null = [](const Node* branch) { return (branch->kinds & ~kNull) != 0; };
    for (size_t at = 0; at < parts.size(); ++at) {
      for (const Rule& rule : parts[at]->rules) {
        if (!steps_.take(4 + rule.schemas.size())) return parts;
        const bool is_choice = rule.keyword == Keyword::any_of || rule.keyword == Keyword::one_of;
        if (is_choice ? std::ranges::count_if(rule.schemas, is_more_than_null) != 1 : rule.keyword != Keyword::all_of) {
          continue;
        }
        for (const Node* part : rule.schemas) {
          if (is_more_than_null(part) && known.insert(part).second) parts.push_back(part);
        }
      }
    }
    return parts;
  }
  static const Rule* first_rule(const Parts& parts, Keyword keyword) {
    for (const Node* part : parts) {
      if (const Rule* rule = part->find(keyword)) return rule;
    }
    return nullptr;
  }

  const Type* type_of(const Node& node) {
    if (depth_ == limits::kValueDepthMax || !steps_.take()) return json_;
    // A list or a map that contains itself finds json here.
    const auto [known, is_new] = by_node_.emplace(&node, json_);
    if (!is_new) return known->second;
    const Parts parts = parts_of(node);
    // People leave out "type": "object".
    const Kinds kinds =
        node.kinds == kAnyKind && first_rule(parts, Keyword::properties) != nullptr ? kObject : node.kinds;
    ++depth_;
    const Type* type = type_without_null(node, parts, kinds & ~kNull);
    --depth_;
    return known->second = (kinds & kNull) != 0 && type != json_ ? or_null(type) : type;
  }

  const Type* type_without_null(const Node& node, const Parts& parts, Kinds kinds) {
    switch (kinds) {
      case 0: return null_;
      case kBoolean: return make(Kind::boolean);
      case kInteger: return make(needs_uint64(parts) ? Kind::uint64 : Kind::int64);
      case kFraction:
      case kNumber: return make(Kind::float64);
      case kString: return string_type(parts);
      case kArray: {
        const Rule* items = first_rule(parts, Keyword::items);
        const bool is_uniform = items != nullptr && items->count == 0;
        return make(Kind::list, {{"item", is_uniform ? type_of(items->schema()) : json_}});
      }
      case kObject: return object_type(node, parts);
      default: return json_;
    }
  }

  static bool needs_uint64(const Parts& parts) {
    const Rule* minimum = first_rule(parts, Keyword::minimum);
    const Rule* maximum = first_rule(parts, Keyword::maximum);
    return minimum != nullptr && maximum != nullptr && !is_within(*minimum, Number("-1")) &&
           is_within(*maximum, Number("9223372036854775808"));
  }

  const Type* string_type(const Parts& parts) {
    for (const Node* part : parts) {
      if (part->format == "date") return make(Kind::date);
      if (part->format != "date-time") continue;
      Type* type = make(Kind::timestamp);
      type->scale = 6;
      return type;
    }
    return string_;
  }

  static bool describes_other_properties(const Rule& rule) {
    if (rule.keyword == Keyword::pattern_properties) return rule.schema().kinds != 0;
    return (rule.keyword == Keyword::additional_properties || rule.keyword == Keyword::unevaluated_properties) &&
           rule.schema().kinds != 0 && !rule.schema().target->rules.empty();
  }

  const Type* object_type(const Node& node, const Parts& parts) {
    if (first_rule(parts, Keyword::properties) == nullptr) {
      const Rule* values = first_rule(parts, Keyword::additional_properties);
      if (values == nullptr || first_rule(parts, Keyword::pattern_properties) != nullptr) return json_;
      return make(Kind::map, {{"key", string_}, {"value", type_of(values->schema())}});
    }
    Parts declaring;
    std::set<std::string_view> names;
    for (const Node* part : parts) {
      const Rule* properties = part->find(Keyword::properties);
      if (properties != nullptr || part->find(Keyword::required) != nullptr) declaring.push_back(part);
      if (properties != nullptr) names.insert(properties->names.begin(), properties->names.end());
    }
    // A record would lose the properties that only some alternatives have, and those that are described without a name.
    for (const Node* part : nodes_in_place(node, Reach::sometimes, steps_)) {
      if (std::ranges::any_of(part->rules, describes_other_properties)) return json_;
      for (const Rule& rule : part->all(Keyword::properties)) {
        steps_.take(rule.names.size());
        if (!std::ranges::all_of(rule.names, [&](const std::string& name) { return names.contains(name); }))
          return json_;
      }
    }
    Type*& record = records_[declaring];
    if (record == nullptr) {
      record = make(Kind::record);
      record->name = abridged(declaring.front()->title.empty() ? "record" : declaring.front()->title);
      unfilled_.emplace_back(record, std::move(declaring));
    }
    return record;
  }

  const JsonValue* default_of(const Node& property) {
    for (const Node* part : nodes_in_place(property, Reach::always, steps_)) {
      if (part->default_value == nullptr) continue;
      const bool is_invalid = Validator(steps_).judge(property, *part->default_value) == Validator::Verdict::invalid;
      return is_invalid ? nullptr : part->default_value;
    }
    return nullptr;
  }

  void add_fields(Type& record, const Parts& parts) {
    std::set<std::string_view> required;
    for (const Node* part : parts) {
      for (const Rule& rule : part->all(Keyword::required)) {
        steps_.take(rule.names.size());
        required.insert(rule.names.begin(), rule.names.end());
      }
    }
    for (const Node* part : parts) {
      const Rule* properties = part->find(Keyword::properties);
      if (properties == nullptr) continue;
      // The rule has sorted the names. Fields are in the document's order.
      for (const JsonValue::Member& member : part->json->find("properties")->members()) {
        if (!steps_.take(16 + member.name.size() / 8)) return;
        const Node& property = *properties->schemas[properties->index_of(member.name).value()];
        const auto [field, is_new] = record.field_indexes.emplace(member.name, record.children.size());
        if (is_new) {
          record.children.push_back({member.name, nullptr});
          record.defaults.push_back(nullptr);
        }
        // If a property is declared several times, the first declaration that is more specific than json wins.
        const DataType*& type = record.children[field->second].type;
        if (is_new || type == json_ || type == or_null(json_)) {
          type = required.contains(member.name) ? type_of(property) : or_null(type_of(property));
        }
        if (record.defaults[field->second] == nullptr) record.defaults[field->second] = default_of(property);
      }
    }
  }

  Types& types_;
  const Type* null_ = make(Kind::null);
  const Type* json_ = make(Kind::json);
  const Type* string_ = make(Kind::string);
  std::map<const Node*, const Type*> by_node_;
  std::map<const Type*, const Type*> choices_;
  std::map<Parts, Type*> records_;
  std::deque<std::pair<Type*, Parts>> unfilled_;
  Steps steps_{limits::kJsonSchemaStepsMax};
  size_t depth_ = 0;
};

}  // namespace

Result<std::unique_ptr<const Types>, std::string> make_types(const Graph& graph) {
  auto types = std::make_unique<Types>();
  if (!TypeMaker(*types).run(graph.nodes.front())) {
    return Failure(std::string("the schema is too complex for typed values; read its records as JSON"));
  }
  return std::unique_ptr<const Types>(std::move(types));
}

}  // namespace ottla::json_schema
