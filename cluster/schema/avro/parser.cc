#include "cluster/schema/avro/parser.h"

#include <algorithm>
#include <cmath>

#include "cluster/schema/avro/encoder.h"
#include "cluster/schema/avro/printer.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::avro {

namespace {

struct LogicalType {
  std::string_view name;
  Kind annotates;
  DataType::Kind kind;
  int32_t scale = 0;
};

constexpr LogicalType kLogicalTypes[] = {
    {"decimal", Kind::bytes, DataType::Kind::decimal},
    {"decimal", Kind::fixed, DataType::Kind::decimal},
    {"big-decimal", Kind::bytes, DataType::Kind::bytes},
    {"duration", Kind::fixed, DataType::Kind::bytes},
    {"uuid", Kind::string, DataType::Kind::uuid},
    {"uuid", Kind::fixed, DataType::Kind::uuid},
    {"date", Kind::int32, DataType::Kind::date},
    {"time-millis", Kind::int32, DataType::Kind::time, 3},
    {"time-micros", Kind::int64, DataType::Kind::time, 6},
    {"timestamp-millis", Kind::int64, DataType::Kind::timestamp, 3},
    {"timestamp-micros", Kind::int64, DataType::Kind::timestamp, 6},
    {"timestamp-nanos", Kind::int64, DataType::Kind::timestamp, 9},
    {"local-timestamp-millis", Kind::int64, DataType::Kind::timestamp, 3},
    {"local-timestamp-micros", Kind::int64, DataType::Kind::timestamp, 6},
    {"local-timestamp-nanos", Kind::int64, DataType::Kind::timestamp, 9},
};

const std::string* string_member(const JsonValue& object, std::string_view name) {
  const JsonValue* found = object.find(name);
  return found != nullptr && found->is_string() ? &found->text() : nullptr;
}

// -1 if the member is no integer.
int64_t integer_member(const JsonValue& object, std::string_view name, int64_t if_absent = -1) {
  const JsonValue* found = object.find(name);
  return found == nullptr ? if_absent : found->integer().value_or(-1);
}

std::optional<Kind> find_kind(std::string_view name, Kind last) {
  const auto kind = static_cast<Kind>(std::ranges::find(kKindNames, name) - kKindNames.begin());
  return kind <= last ? std::optional(kind) : std::nullopt;
}

// The specification says to ignore a logical type that is unknown or invalid.
void apply_logical_type(Type& type) {
  const std::string* name = string_member(*type.json, "logicalType");
  if (name == nullptr) return;
  const auto* logical = std::ranges::find_if(
      kLogicalTypes, [&](const LogicalType& each) { return each.name == *name && each.annotates == type.kind; });
  if (logical == std::end(kLogicalTypes)) return;
  if (type.kind == Kind::fixed && *name != "decimal" && type.size != (*name == "uuid" ? 16U : 12U)) return;
  type.data.scale = logical->scale;
  if (*name == "decimal") {
    const int64_t precision = integer_member(*type.json, "precision");
    const int64_t scale = integer_member(*type.json, "scale", 0);
    if (precision < 1 || precision > limits::kDecimalDigitsMax || scale < 0 || scale > precision) return;
    if (type.kind == Kind::fixed && static_cast<double>(precision) > std::log10(2.0) * (8.0 * type.size - 1)) return;
    type.data.precision = static_cast<int32_t>(precision);
    type.data.scale = static_cast<int32_t>(scale);
  }
  type.logical_type = logical->name;
  type.data.kind = logical->kind;
  type.data.is_local = name->starts_with("local-");
}

void fill_data_type(Type& type) {
  using To = DataType::Kind;
  constexpr To kKinds[] = {To::null,   To::boolean, To::int32,       To::int64, To::float32, To::float64, To::bytes,
                           To::string, To::record,  To::enumeration, To::bytes, To::list,    To::map,     To::choice};
  static const DataType* const key = new DataType{.kind = To::string};  // threads may use it while the process exits
  type.data.kind = kKinds[static_cast<size_t>(type.kind)];
  if (type.kind != Kind::fixed) type.data.name = type.name;
  if (type.kind == Kind::map) type.data.children.push_back({"", key});
  for (const Field& field : type.fields) type.data.children.push_back({std::string(field.name), &field.type->data});
  for (const Type* child : type.children) {
    type.data.children.push_back({std::string(type.kind == Kind::choice ? child->branch_name() : ""), &child->data});
  }
  apply_logical_type(type);
}

bool is_name(std::string_view text, bool allows_unicode) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  return !text.empty() && !is_digit(text.front()) && std::ranges::all_of(text, [&](char c) {
    return is_digit(c) || c == '_' || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || (allows_unicode && (c & 0x80) != 0);
  });
}

std::string qualified(std::string_view name, std::string_view space) {
  if (name.find('.') != std::string_view::npos) space = namespace_of(name);
  return std::string(space).append(space.empty() ? "" : ".").append(simple_name(name));
}

// After an error, its functions return null or false.
class Parser {
 public:
  Parser(Document& document, SchemaBudget& budget) : document_(document), budget_(budget) {}

  Result<void, std::string> run() {
    if (!add_references() || (document_.root = parse(document_.json, "")) == nullptr) return Failure(error_);
    for (const auto& [type, user] : used_early_) {
      if (type->json != nullptr) continue;
      place_ = user;
      fail("has the unknown type " + excerpt(type->name) +
           "; expects a primitive type such as string or long, or a name that the schema or a reference defines");
      return Failure(error_);
    }
    for (const auto& [first, again] : repeated_) {
      const std::string shape = shape_text(*first);
      if (!budget_.spend(shape.size())) return Failure(budget_.excess());
      if (shape == shape_text(*again)) continue;
      return Failure("the type " + first->name + " has two different definitions; expects one, and its name elsewhere");
    }
    check_defaults();
    return {};
  }

 private:
  static constexpr size_t kTypeSize = sizeof(Type) + 3 * kAllocationOverhead;
  // The memory that a field, a branch or an item type takes. The estimate allows for vectors that are half empty.
  static constexpr size_t kChildSize = kMapEntrySize + 2 * sizeof(DataType::Child);

  struct Place {
    const Type* named = nullptr;
    std::string_view field{};
  };

  [[nodiscard]] std::string at_place(const std::string& problem) const {
    if (place_.named == nullptr) return "the schema " + problem;
    if (place_.field.empty()) return "the " + describe(*place_.named) + " " + problem;
    return "the field " + place_.named->name + "." + std::string(place_.field) + " " + problem;
  }
  bool fail(const std::string& problem) {
    error_ = at_place(problem);
    return false;
  }
  void note_flaw(const std::string& problem) {
    if (document_.flaw.empty()) document_.flaw = at_place(problem);
  }

  bool add_references() {
    std::vector<const Document*> pending = {&document_};
    std::set<const Document*> seen;
    size_t count = 0;
    for (size_t at = 0; at < pending.size(); ++at) {
      for (const DocumentPtr& reference : pending[at]->references) {
        if (!seen.insert(reference.get()).second) continue;
        pending.push_back(reference.get());
        if ((count += reference->types.size()) > limits::kAvroReferencedTypesMax) {
          return fail("refers to too many types; expects at most " + std::to_string(limits::kAvroReferencedTypesMax));
        }
        if (!budget_.keep(kMapEntrySize) || !budget_.borrow(reference->named_types.size() * kMapEntrySize))
          return false;
        if (reference->root->is_named()) document_.referenced_names.insert(reference->root->name);
        for (const Type* type : reference->named_types) {
          const auto [known, is_new] = names_.emplace(type->name, type);
          if (!is_new) repeated_.emplace_back(known->second, type);
        }
      }
    }
    return true;
  }

  const Type* parse(const JsonValue& json, std::string_view space) {
    if (budget_.exceeded()) return nullptr;
    const std::string* word = json.is_string() ? &json.text() : string_member(json, "type");
    if (word == nullptr && !json.is_array()) {
      fail(json.is_object() ? "has an object without a string in \"type\"; expects one such as {\"type\": \"long\"}"
                            : "has " + std::string(json.kind_name()) +
                                  " as a type; expects a name in quotes, an object, or an array for a union");
      return nullptr;
    }
    const std::optional<Kind> kind = word == nullptr ? Kind::choice
                                     : json.is_object() && *word == "error"
                                         ? Kind::record
                                         : find_kind(*word, json.is_object() ? Kind::map : Kind::string);
    if (!kind) return find_named(*word, space);
    if (kind == Kind::record || kind == Kind::enumeration || kind == Kind::fixed) return define(*kind, json, space);
    budget_.keep(kTypeSize);
    Type& type = document_.types.emplace_back();
    type.kind = *kind;
    type.json = &json;
    if (kind == Kind::choice && !parse_branches(type, space)) return nullptr;
    if (kind == Kind::array && !parse_child(type, "items", space)) return nullptr;
    if (kind == Kind::map && !parse_child(type, "values", space)) return nullptr;
    fill_data_type(type);
    return &type;
  }

  bool parse_child(Type& type, std::string_view member, std::string_view space) {
    const JsonValue* json = type.json->find(member);
    if (json == nullptr)
      return fail("lacks " + excerpt(member) + " in its " + describe(type) + "; expects a type there");
    budget_.keep(kChildSize);
    return type.children.emplace_back(parse(*json, space)) != nullptr;
  }

  bool parse_branches(Type& type, std::string_view space) {
    for (const JsonValue& json : type.json->elements()) {
      if (json.is_array()) return fail("has a union inside a union; expects all branches in one array");
      const Type* branch = parse(json, space);
      if (branch == nullptr || !budget_.keep(kChildSize + heap_size(branch->name))) return false;
      if (!type.indexes.emplace(branch->branch_name(), type.children.size()).second) {
        return fail("has " + excerpt(branch->branch_name()) + " twice in a union; expects each type once");
      }
      type.children.push_back(branch);
    }
    return true;
  }

  const Type* find_named(std::string_view name, std::string_view space) {
    const std::string full_name = qualified(name, space);
    auto found = names_.find(full_name);
    if (found == names_.end()) found = names_.find(name);
    if (found != names_.end()) return found->second;
    if (!check_size(full_name) || (simple_name(name).empty() && !check_name(name))) return nullptr;
    Type& type = add_named(full_name);
    undefined_.emplace(type.name, &type);
    used_early_.emplace_back(&type, place_);
    return &type;
  }

  Type& add_named(const std::string& full_name) {
    Type& type = document_.types.emplace_back();
    budget_.keep(kTypeSize + 2 * heap_size(full_name));
    budget_.borrow(2 * kMapEntrySize);
    type.name = full_name;
    const auto [known, is_new] = names_.emplace(type.name, &type);
    if (is_new) {
      document_.named_types.push_back(&type);
    } else {
      repeated_.emplace_back(known->second, &type);
    }
    return type;
  }

  bool check_size(std::string_view name) {
    return name.size() <= limits::kAvroNameSizeMax || fail("has the long name " + excerpt(name) + "; expects at most " +
                                                           std::to_string(limits::kAvroNameSizeMax) + " bytes");
  }

  static std::string name_problem(std::string_view what, std::string_view name) {
    return "has the invalid " + std::string(what) + " " + excerpt(name) +
           "; expects ASCII letters, digits and _, not starting with a digit";
  }

  bool check_name(std::string_view name) {
    if (!is_name(name, true)) return fail(name_problem("name", name));
    if (!is_name(name, false)) note_flaw(name_problem("name", name));
    return check_size(name);
  }

  bool check_full_name(std::string_view name) {
    if (!check_size(name) || !check_name(simple_name(name))) return false;
    if (find_kind(name, Kind::string))
      return fail("defines " + excerpt(name) + ", a primitive type; expects another name");
    for (size_t start = 0, dot = 0; (dot = name.find('.', start)) != std::string_view::npos; start = dot + 1) {
      if (is_name(name.substr(start, dot - start), false)) continue;
      note_flaw(name_problem("namespace", namespace_of(name)));
      break;
    }
    return true;
  }

  // Null if the definition is invalid; the first definition if it is repeated.
  const Type* define(Kind kind, const JsonValue& json, std::string_view space) {
    const std::string* name = string_member(json, "name");
    if (name == nullptr) {
      fail("has a type " + excerpt(kind_name(kind)) + " without a name; expects a string in \"name\"");
      return nullptr;
    }
    if (const std::string* own = string_member(json, "namespace")) space = *own;
    const std::string full_name = qualified(*name, space);
    if (!check_full_name(full_name)) return nullptr;
    const auto early = undefined_.extract(full_name);
    Type& type = early.empty() ? add_named(full_name) : *early.mapped();
    type.kind = kind;
    type.json = &json;
    const Place outer = std::exchange(place_, {&type});
    const bool is_valid = parse_type_aliases(type) && (kind == Kind::record  ? parse_fields(type)
                                                       : kind == Kind::fixed ? parse_size(type)
                                                                             : parse_symbols(type));
    if (!is_valid) return nullptr;
    place_ = outer;
    fill_data_type(type);
    return names_.find(full_name)->second;
  }

  bool parse_aliases(const JsonValue& json, std::vector<std::string_view>& aliases) {
    const JsonValue* listed = json.find("aliases");
    if (listed == nullptr) return true;
    if (!listed->is_array() || !std::ranges::all_of(listed->elements(), &JsonValue::is_string)) {
      return fail("has invalid \"aliases\"; expects an array of strings");
    }
    std::set<std::string_view> seen;
    for (const JsonValue& alias : listed->elements()) {
      if (seen.insert(alias.text()).second) aliases.push_back(alias.text());
    }
    return budget_.keep(heap_size(aliases));
  }

  bool parse_type_aliases(Type& type) {
    std::vector<std::string_view> aliases;
    if (!parse_aliases(*type.json, aliases)) return false;
    std::set<std::string> seen;
    for (const std::string_view alias : aliases) {
      std::string full_name = qualified(alias, namespace_of(type.name));
      const size_t size = kMapEntrySize + heap_size(full_name);
      if (!check_size(full_name) || !budget_.keep(size) || !budget_.borrow(size)) return false;
      if (!is_name(simple_name(alias), false)) note_flaw(name_problem("alias", alias));
      if (seen.insert(full_name).second) type.aliases.push_back(std::move(full_name));
    }
    return true;
  }

  bool parse_size(Type& type) {
    const int64_t size = integer_member(*type.json, "size");
    if (size < 0 || size > INT32_MAX) return fail("has no valid \"size\"; expects a number of bytes");
    type.size = static_cast<uint32_t>(size);
    return true;
  }

  bool parse_symbols(Type& type) {
    const JsonValue* listed = type.json->find("symbols");
    if (listed == nullptr || !listed->is_array() || !std::ranges::all_of(listed->elements(), &JsonValue::is_string)) {
      return fail("has no valid \"symbols\"; expects an array of strings");
    }
    for (const JsonValue& symbol : listed->elements()) {
      if (!check_name(symbol.text()) || !budget_.keep(kMapEntrySize + sizeof(std::string_view))) return false;
      if (!type.indexes.emplace(symbol.text(), type.symbols.size()).second) {
        return fail("has the symbol " + symbol.text() + " twice; expects each once");
      }
      type.symbols.push_back(symbol.text());
    }
    type.default_symbol = string_member(*type.json, "default");
    return type.default_symbol == nullptr || type.index_of(*type.default_symbol) != nullptr ||
           fail("has the default " + excerpt(*type.default_symbol) + "; expects one of its symbols");
  }

  bool parse_fields(Type& record) {
    const JsonValue* listed = record.json->find("fields");
    if (listed == nullptr || !listed->is_array()) return fail("has no valid \"fields\"; expects an array");
    for (const JsonValue& json : listed->elements()) {
      place_.field = {};
      const std::string* name = string_member(json, "name");
      if (name == nullptr) return fail("has a field without a name; expects an object with \"name\" and \"type\"");
      if (!check_name(*name)) return false;
      place_.field = *name;
      if (!record.indexes.emplace(*name, record.fields.size()).second)
        return fail("appears twice; names must be unique");
      const JsonValue* type = json.find("type");
      if (type == nullptr) return fail("has no \"type\"; expects one such as \"string\"");
      Field field{.name = *name, .type = parse(*type, namespace_of(record.name)), .json = &json};
      if (field.type == nullptr || !parse_aliases(json, field.aliases) || !parse_order(field)) return false;
      // meaning() spells out the name of each field's type.
      budget_.keep(kChildSize + 2 * sizeof(Field) + heap_size(*name) + field.type->name.size());
      parse_default(field);
      record.fields.push_back(std::move(field));
    }
    return true;
  }

  bool parse_order(Field& field) {
    const JsonValue* order = field.json->find("order");
    if (order == nullptr) return true;
    const auto is = [&](std::string_view word) { return equals_ignore_case(order->text(), word); };
    field.order = is("descending") ? "descending" : is("ignore") ? "ignore" : "";
    return !field.order.empty() || is("ascending") ||
           fail("has an invalid \"order\"; expects ascending, descending or ignore");
  }

  void parse_default(Field& field) {
    const JsonValue* value = field.default_value = field.json->find("default");
    if (value == nullptr || !value->is_string()) return;
    if (field.type->kind != Kind::float32 && field.type->kind != Kind::float64) return;
    const auto number = parse_json(value->text(), {.value_count_max = 1});
    if (!number.ok() || !number->is_number()) return;
    budget_.keep(sizeof(JsonValue) + 2 * kAllocationOverhead);
    field.default_value = &document_.numbers.emplace_back(JsonValue::of_digits(double_text(*number->real())));
  }

  void check_defaults() {
    Encoder checker(Encoder::Input::default_to_check, &budget_);
    BytesBuffer ignored;
    for (const Type& type : document_.types) {
      for (const Field& field : type.fields) {
        ignored.clear();
        if (field.default_value == nullptr || checker.encode(*field.type, *field.default_value, ignored)) continue;
        place_ = {&type, field.name};
        return note_flaw("has an invalid default: " + checker.fault().text());
      }
    }
  }

  Document& document_;
  SchemaBudget& budget_;
  std::map<std::string_view, const Type*> names_;
  std::map<std::string_view, Type*> undefined_;  // names that are in use, and whose definition has not come yet
  std::vector<std::pair<const Type*, Place>> used_early_;
  std::vector<std::pair<const Type*, const Type*>> repeated_;
  Place place_;
  std::string error_;
};

}  // namespace

Result<DocumentPtr, std::string> parse_document(std::string_view text, std::vector<DocumentPtr> references,
                                                SchemaBudget& budget) {
  auto json = budget.read_json(text, {.allows_comments = true});
  if (!json.ok()) return Failure("the schema is not valid JSON: " + json.error());
  auto document = std::make_shared<Document>();
  document->json = std::move(*json);
  document->references = std::move(references);
  budget.keep(heap_size(document->json) + heap_size(document->references));
  OTTLA_TRY_DONE(Parser(*document, budget).run());
  return DocumentPtr(std::move(document));
}

}  // namespace ottla::avro
