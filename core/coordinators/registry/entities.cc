#include "core/coordinators/registry/entities.h"

#include <algorithm>
#include <utility>

#include "core/coordinators/registry/guid.h"
#include "core/coordinators/registry/subject.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/model/quoted.h"

namespace ottla::registry {
namespace {

bool is_empty_json(const JsonValue& value) {
  return value.is_null() || (value.is_object() && value.members().empty()) ||
         (value.is_array() && value.elements().empty());
}

// Clients differ in the order of members, and in whether they write empty ones.
void tidy_json(JsonValue& value) {
  for (JsonValue& element : value.elements()) tidy_json(element);
  for (JsonValue::Member& member : value.members()) tidy_json(member.value);
  std::erase_if(value.members(), [](const JsonValue::Member& member) { return is_empty_json(member.value); });
  std::ranges::sort(value.members(), {}, &JsonValue::Member::name);
}

std::string wrong_member(std::string_view name, const JsonValue& value, std::string_view expected) {
  return quoted(name) + " is " + (value.is_string() ? quoted(value.text()) : std::string(value.kind_name())) +
         "; expects " + std::string(expected);
}

Result<std::string, std::string> read_tidy_object(const JsonValue& object, std::string_view name) {
  const JsonValue* member = find_member(object, name);
  if (member == nullptr) return std::string();
  if (!member->is_object()) return Failure(wrong_member(name, *member, "an object"));
  JsonValue tidy = *member;
  tidy_json(tidy);
  return is_empty_json(tidy) ? std::string() : tidy.dump();
}

JsonValue parse_stored_json(const std::string& text) { return text.empty() ? JsonValue() : parse_json(text).value(); }

// Appends the names and the texts in a value, as they count for a GUID.
void append_hashed(std::string& out, const JsonValue* value) {
  if (value == nullptr) return;
  out += !value->is_boolean() ? value->text() : value->is_true() ? "\1" : "";
  for (const JsonValue& element : value->elements()) append_hashed(out, &element);
  for (const JsonValue::Member& member : value->members()) append_hashed(out += member.name, &member.value);
}

template <class Enum>
std::optional<Enum> find_in_either_case(std::span<const std::string_view> names, std::string_view text) {
  for (size_t at = 0; at < names.size(); ++at) {
    if (std::ranges::equal(text, names[at], {}, to_upper)) return static_cast<Enum>(at);
  }
  return std::nullopt;
}

}  // namespace

Uuid SchemaContent::digest() const {
  if (references.empty() && metadata.empty() && rule_set.empty()) return md5(text);
  std::string hashed = text;
  for (const Reference& reference : references) {
    uint8_t version[4];
    store_be(version, reference.version);
    hashed.append(reference.name).append(reference.subject).append(BytesView(version, sizeof version).text());
  }
  const JsonValue described = parse_stored_json(metadata);
  for (const char* name : {"tags", "properties", "sensitive"}) append_hashed(hashed, described.find(name));
  const JsonValue rules = parse_stored_json(rule_set);
  for (const char* kind : {"migrationRules", "domainRules", "encodingRules"}) {
    const JsonValue* list = rules.find(kind);
    if (list == nullptr) continue;
    for (const JsonValue& rule : list->elements()) {
      for (const char* name :
           {"name", "doc", "kind", "mode", "type", "tags", "params", "expr", "onSuccess", "onFailure", "disabled"}) {
        append_hashed(hashed, rule.find(name));
      }
    }
  }
  return md5(hashed);
}

size_t SchemaContent::size() const {
  size_t total = text.size() + metadata.size() + rule_set.size();
  for (const Reference& reference : references) {
    total += sizeof reference.version + reference.name.size() + reference.subject.size();
  }
  return total;
}

size_t SchemaContent::memory_size() const {
  size_t total = sizeof(SchemaContent) + kMapEntrySize + heap_size(text) + heap_size(metadata) + heap_size(rule_set) +
                 heap_size(references) + heap_size(properties);
  for (const Reference& reference : references) total += heap_size(reference.name) + heap_size(reference.subject);
  for (const auto& [name, value] : properties) total += heap_size(name) + heap_size(value);
  return total;
}

std::optional<std::string_view> SchemaContent::property(std::string_view name) const {
  const auto found = std::ranges::partition_point(properties, [&](const auto& each) { return each.first < name; });
  if (found == properties.end() || found->first != name) return std::nullopt;
  return found->second;
}

size_t Version::memory_size() const {
  constexpr size_t kIndexCount = 4;
  const size_t entry_size = 2 * kMapEntrySize + subject.size() + context_of(subject).size();
  size_t total = (1 + kIndexCount) * entry_size;
  for (const Reference& reference : content->references) total += entry_size + reference.subject.size();
  return total;
}

Result<SchemaContent, std::string> read_content(const JsonValue& object) {
  SchemaContent content;
  const JsonValue* text = find_member(object, "schema");
  if (text == nullptr) return Failure("\"schema\" is missing; expects the schema's text as a string");
  if (!text->is_string()) return Failure(wrong_member("schema", *text, "the schema's text as a string"));
  content.text = text->text();

  if (const JsonValue* type = find_member(object, "schemaType")) {
    const auto found = type->is_string() && type->text().empty() ? SchemaType::avro : find_schema_type(type->text());
    if (!found) return Failure(wrong_member("schemaType", *type, "AVRO, JSON or PROTOBUF"));
    content.type = *found;
  }
  if (const JsonValue* references = find_member(object, "references")) {
    if (!references->is_array()) return Failure(wrong_member("references", *references, "an array"));
    for (const JsonValue& reference : references->elements()) {
      const auto version = int_member(reference, "version");
      const std::string_view subject = text_member(reference, "subject");
      if (!version || subject.empty() || find_member(reference, "name") == nullptr) {
        return Failure("reference " + std::to_string(content.references.size() + 1) +
                       " is incomplete; expects \"name\", \"subject\" and a number as \"version\"");
      }
      content.references.push_back({std::string(text_member(reference, "name")), std::string(subject), *version});
    }
  }
  OTTLA_TRY(content.metadata, read_tidy_object(object, "metadata"));
  OTTLA_TRY(content.rule_set, read_tidy_object(object, "ruleSet"));
  const JsonValue* properties = content.metadata.empty() ? nullptr : object.find("metadata")->find("properties");
  if (properties != nullptr) {
    JsonValue tidy = *properties;
    tidy_json(tidy);
    for (const auto& [name, value] : tidy.members()) content.properties.emplace_back(name, value.text());
  }
  return content;
}

void add_content(JsonValue& object, const SchemaContent& content) {
  object.add("schemaType", JsonValue::of_string(schema_type_name(content.type)));
  if (!content.references.empty()) {
    JsonValue& list = object.add("references", JsonValue::array());
    for (const Reference& reference : content.references) {
      JsonValue& added = list.elements().emplace_back(JsonValue::object());
      added.add("name", JsonValue::of_string(reference.name));
      added.add("subject", JsonValue::of_string(reference.subject));
      added.add("version", JsonValue::of_integer(reference.version));
    }
  }
  if (!content.metadata.empty()) object.add("metadata", verbatim_json(content.metadata));
  if (!content.rule_set.empty()) object.add("ruleSet", verbatim_json(content.rule_set));
  object.add("schema", JsonValue::of_string(content.text));
}

JsonValue version_json(const Version& version) {
  JsonValue object = JsonValue::object();
  object.add("subject", JsonValue::of_string(version.subject));
  object.add("version", JsonValue::of_integer(version.number));
  object.add("id", JsonValue::of_integer(version.id));
  object.add("guid", JsonValue::of_string(guid_text(version.guid)));
  return object;
}

std::optional<Mode> read_mode(const JsonValue& object) {
  return find_in_either_case<Mode>(kModeNames, text_member(object, "mode"));
}

void Config::fill_from(const Config& other) {
  if (!level) level = other.level;
  if (!normalize) normalize = other.normalize;
  if (!alias) alias = other.alias;
  if (!group) group = other.group;
}

Result<Config, std::string> read_config(const JsonValue& object, std::string_view level_member) {
  Config config;
  if (const JsonValue* level = find_member(object, level_member)) {
    config.level = find_in_either_case<Level>(kLevelNames, level->text());
    if (!config.level) {
      return Failure("Invalid compatibility level: " +
                     wrong_member(level_member, *level,
                                  "NONE, BACKWARD, FORWARD or FULL, or one of the last three with _TRANSITIVE"));
    }
  }
  if (const JsonValue* normalize = find_member(object, "normalize")) {
    if (!normalize->is_boolean()) return Failure(wrong_member("normalize", *normalize, "true or false"));
    config.normalize = normalize->is_true();
  }
  for (const auto& [name, text] : {std::pair{"alias", &config.alias}, {"compatibilityGroup", &config.group}}) {
    const JsonValue* member = find_member(object, name);
    if (member == nullptr) continue;
    if (!member->is_string()) return Failure(wrong_member(name, *member, "a string"));
    *text = member->text();
  }
  return config;
}

JsonValue config_json(const Config& config, std::string_view level_member) {
  JsonValue object = JsonValue::object();
  if (config.alias) object.add("alias", JsonValue::of_string(*config.alias));
  if (config.normalize) object.add("normalize", JsonValue::of_boolean(*config.normalize));
  if (config.level) object.add(level_member, JsonValue::of_string(level_name(*config.level)));
  if (config.group) object.add("compatibilityGroup", JsonValue::of_string(*config.group));
  return object;
}

JsonValue object_of(std::string_view name, JsonValue value) {
  JsonValue object = JsonValue::object();
  object.add(name, std::move(value));
  return object;
}

const JsonValue* find_member(const JsonValue& object, std::string_view name) {
  const JsonValue* member = object.find(name);
  return member == nullptr || member->is_null() ? nullptr : member;
}

std::string_view text_member(const JsonValue& object, std::string_view name) {
  const JsonValue* member = object.find(name);
  return member != nullptr && member->is_string() ? std::string_view(member->text()) : std::string_view();
}

std::optional<int32_t> int_member(const JsonValue& object, std::string_view name) {
  const JsonValue* member = object.find(name);
  const std::optional<int64_t> number = member == nullptr ? std::nullopt : member->integer();
  if (!number || !std::in_range<int32_t>(*number)) return std::nullopt;
  return static_cast<int32_t>(*number);
}

}  // namespace ottla::registry
