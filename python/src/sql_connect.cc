#include "python/src/sql_connect.h"

#include <algorithm>
#include <array>
#include <vector>

namespace ottla::python::sql {
namespace {

constexpr std::string_view kEnvelopeWithoutSchema =
    R"({"fields":[{"field":"before","name":"unknown"},{"field":"after","name":"unknown"}]})";

template <class... Texts>
bool is_one_of(std::string_view text, Texts... texts) {
  return ((text == std::string_view(texts)) || ...);
}

// The name of the first member, with its quotes. It rules out most plain records at little cost.
std::string_view first_name(std::string_view text) {
  const size_t start = text.find('"');
  return start == text.npos ? std::string_view() : text.substr(start, text.find('"', start + 1) + 1 - start);
}

std::string_view without_quotes(std::string_view value) {
  return value.starts_with('"') ? value.substr(1, value.size() - 2) : value;
}

std::vector<std::string_view> fields_of(std::string_view schema) {
  std::vector<std::string_view> fields;
  const std::string_view array = member_of(schema, "fields");
  if (!array.starts_with('[')) return fields;
  for (JsonItems elements(array); elements.next();) {
    if (member_of(elements.value(), "field").starts_with('"')) fields.push_back(elements.value());
  }
  return fields;
}

bool is_schema(std::string_view value) {
  return value == "null" || is_one_of(without_quotes(member_of(value, "type")), "struct", "array", "map", "string",
                                      "bytes", "boolean", "int8", "int16", "int32", "int64", "float", "double");
}

// Whether a struct has a field named schema or payload, in any case.
bool has_wrapper_name(std::string_view schema) {
  return std::ranges::any_of(fields_of(schema), [](std::string_view field) {
    std::string name(member_of(field, "field"));
    for (char& letter : name) letter = letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
    return is_one_of(name, R"("schema")", R"("payload")");
  });
}

Meaning::Kind meaning_kind(const std::string& name) {
  using enum Meaning::Kind;
  static const std::map<std::string, Meaning::Kind> kinds = {
      {"plain", plain},     {"unknown", unknown},         {"decimal", decimal},   {"scaled", scaled}, {"json", json},
      {"instant", instant}, {"time_of_day", time_of_day}, {"duration", duration}, {"iso", iso}};
  return kinds.at(name);
}

}  // namespace

ConnectSchemas::ConnectSchemas(Column& row, LogicalTypes types)
    : row_(row), types_(std::move(types)), without_schema_(meanings_of(kEnvelopeWithoutSchema)) {}

std::optional<std::string_view> ConnectSchemas::payload_of(std::string_view text) {
  if (!prefix_.empty() && text.starts_with(prefix_) && text.ends_with('}')) {
    if (const auto payload = json_value(text.substr(prefix_.size(), text.size() - prefix_.size() - 1))) return payload;
  }
  if (!text.starts_with('{') || !is_one_of(first_name(text), R"("schema")", R"("payload")")) return std::nullopt;
  std::string_view schema;
  std::string_view payload;
  JsonItems members(text);
  while (members.next()) {
    std::string_view& value = members.name() == R"("schema")" ? schema : payload;
    if (!value.empty() || !is_one_of(members.name(), R"("schema")", R"("payload")")) return std::nullopt;
    value = members.value();
  }
  if (!members.is_complete() || payload.empty() || !is_schema(schema)) return std::nullopt;
  if (schema != schema_) meanings_ = meanings_of(schema);
  schema_ = schema;
  prefix_ = text.substr(0, schema.data() < payload.data() ? static_cast<size_t>(payload.data() - text.data()) : 0);
  return payload;
}

Meanings ConnectSchemas::meanings_of(std::string_view schema) {
  Meanings found;
  found.of_object = meaning_of(row_, schema);
  found.has_wrapper_name = has_wrapper_name(schema);
  for (const std::string_view field : fields_of(schema)) {
    if (member_of(field, "field") != R"("after")") continue;
    found.of_after = meaning_of(row_, field);
    found.has_wrapper_name |= has_wrapper_name(field);
  }
  if (!row_.parts().empty()) found.of_bare = meaning_of(row_.parts()[0], schema);
  return found;
}

// The depth of the column bounds the recursion.
Meaning ConnectSchemas::meaning_of(Column& column, std::string_view schema) {
  Meaning meaning;
  if (schema.empty()) return meaning;
  if (const auto type = types_.find(without_quotes(member_of(schema, "name"))); type != types_.end()) {
    meaning.kind = meaning_kind(type->second.first);
    meaning.unit_ns = type->second.second;
    meaning.scale = integer_of(without_quotes(member_of(member_of(schema, "parameters"), "scale")));
  } else if (column.type().kind == Column::Kind::list) {
    meaning.parts = {meaning_of(column.parts()[0], member_of(schema, "items"))};
  } else if (column.type().kind == Column::Kind::map) {
    meaning.parts = {Meaning(), meaning_of(column.parts()[1], member_of(schema, "values"))};
  } else if (column.type().kind == Column::Kind::structure) {
    std::string object = "{";  // the schema of each field by its name, so that names match as they do in a value
    for (const std::string_view field : fields_of(schema))
      object.append(object.size() > 1 ? "," : "").append(member_of(field, "field")).append(":").append(field);
    JsonItems members(object += '}');
    const std::vector<std::string_view>& fields = column.find_parts(members);
    for (size_t at = 0; at < fields.size(); ++at) meaning.parts.push_back(meaning_of(column.parts()[at], fields[at]));
  }
  return meaning;
}

std::optional<Envelope> envelope_of(std::string_view text) {
  if (!is_one_of(first_name(text), R"("before")", R"("after")", R"("source")", R"("op")")) return std::nullopt;
  Envelope found;
  std::string_view source;
  bool has_others = false;
  JsonItems members(text);
  while (members.next()) {
    has_others |= !is_one_of(members.name(), R"("before")", R"("source")", R"("op")", R"("transaction")") &&
                  !members.name().starts_with(R"("ts_)");
    if (members.name() == R"("op")") found.op = members.value();
    if (members.name() == R"("before")") found.before = members.value();
    if (members.name() == R"("after")") found.after = members.value();
    if (members.name() == R"("source")") source = members.value();
  }
  // A row may have copied op and source from an envelope. Only a change without a new row may lack its null `after`.
  const bool is_removal = is_one_of(found.op, R"("d")", R"("t")");
  const bool is_change =
      found.after.empty() ? is_removal && !has_others : is_removal || is_one_of(found.op, R"("r")", R"("c")", R"("u")");
  if (!members.is_complete() || !is_change || member_of(source, "connector").empty()) return std::nullopt;
  return found;
}

bool is_marked_as_deleted(std::string_view text) {
  return text.find("__deleted") != text.npos && without_quotes(member_of(text, "__deleted")) == "true";
}

bool is_placeholder(std::string_view value) {
  // As a text, in Base64, as an hstore in two modes, as a UUID, and as the elements of an array of numbers.
  static constexpr std::array<std::string_view, 6> kForms = {
      R"("__debezium_unavailable_value")",
      R"("X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==")",
      R"("{\"__debezium_unavailable_value\":\"__debezium_unavailable_value\"}")",
      R"({"__debezium_unavailable_value":"__debezium_unavailable_value"})",
      R"("b68a35a7-17ad-35b3-af2a-ae46edb4545a")",
      "95,95,100,101,98,101,122,105,117,109,95,117,110,97,118,97,105,108,97,98,108,101,95,118,97,108,117,101"};
  if (value.starts_with('[')) value = value.substr(1, value.size() - 2);
  return value.size() >= kForms[0].size() && std::ranges::find(kForms, value) != kForms.end();
}

}  // namespace ottla::python::sql
