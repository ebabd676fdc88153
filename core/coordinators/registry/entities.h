// The entities that the schema registry stores, and their JSON form. Records and the REST API use the same JSON.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/coordinators/registry/schema.h"
#include "core/foundation/base/uuid.h"
#include "core/foundation/json/json.h"

namespace ottla::registry {

inline constexpr int32_t kLatestVersion = -1;

struct Reference {
  std::string name;
  // The subject is stored as the client gave it. If it names no context, it is in the context of the referring schema.
  std::string subject;
  int32_t version = 0;
  friend auto operator<=>(const Reference&, const Reference&) = default;
};

// Two equal contents are the same schema, and share an id.
struct SchemaContent {
  SchemaType type = SchemaType::avro;
  // The metadata and the rule set are JSON with sorted members and without empty members. Each string is empty if the
  // schema has no such part.
  std::string metadata{};
  std::string rule_set{};
  std::vector<Reference> references{};
  std::string text{};
  // Holds the member "properties" of the metadata, sorted by name.
  std::vector<std::pair<std::string, std::string>> properties{};

  // Returns the GUID that Confluent's server would give this schema. Different schemas can have the same GUID.
  [[nodiscard]] Uuid digest() const;
  [[nodiscard]] size_t size() const;
  [[nodiscard]] size_t memory_size() const;
  [[nodiscard]] std::optional<std::string_view> property(std::string_view name) const;
  friend bool operator==(const SchemaContent&, const SchemaContent&) = default;
};
using SchemaContentPtr = std::shared_ptr<const SchemaContent>;

// Reads the members schemaType, references, metadata, ruleSet and schema of a JSON object. Only their types are
// checked.
Result<SchemaContent, std::string> read_content(const JsonValue& object);
void add_content(JsonValue& object, const SchemaContent& content);

struct Version {
  // The subject is qualified with its context (subject.h).
  std::string subject;
  int32_t number = 0;
  int32_t id = 0;
  // A soft-deleted version stays in the registry with this flag set.
  bool is_deleted = false;
  Uuid guid{};
  // Caches the GUID that SchemaContent::digest() computes from the content.
  Uuid digest{};
  SchemaContentPtr content{};
  // The serial number identifies the schema's content. A registry state never gives the same number to another content.
  uint64_t serial = 0;

  // Returns the memory size of this schema version and its index entries, without the schema's content.
  [[nodiscard]] size_t memory_size() const;
};
using VersionPtr = std::shared_ptr<const Version>;
using Versions = std::vector<VersionPtr>;

// Returns a JSON object with the members subject, version, id and guid.
JsonValue version_json(const Version& version);

enum class Level : uint8_t { none, backward, backward_transitive, forward, forward_transitive, full, full_transitive };
inline constexpr std::array<std::string_view, 7> kLevelNames = {
    "NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"};
inline std::string_view level_name(Level level) { return kLevelNames[static_cast<size_t>(level)]; }

enum class Mode : uint8_t { read_write, read_only, read_only_override, importing };
inline constexpr std::array<std::string_view, 4> kModeNames = {"READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"};
inline std::string_view mode_name(Mode mode) { return kModeNames[static_cast<size_t>(mode)]; }
// Reads the member "mode" of a JSON object, in upper or lower case.
std::optional<Mode> read_mode(const JsonValue& object);

struct Config {
  std::optional<Level> level{};
  std::optional<bool> normalize{};
  std::optional<std::string> alias{};
  // Names a metadata property. Compatibility is checked only between versions that agree in that property.
  std::optional<std::string> group{};

  // Takes each unset field from `other`.
  void fill_from(const Config& other);
};

// `level_member` names the compatibility level in the JSON. Requests call it "compatibility"; records and responses to
// reads call it "compatibilityLevel".
Result<Config, std::string> read_config(const JsonValue& object, std::string_view level_member);
JsonValue config_json(const Config& config, std::string_view level_member);

// Returns null if the JSON member is missing or null.
const JsonValue* find_member(const JsonValue& object, std::string_view name);
// These return an empty string, or nothing, if the JSON member is missing or has another type.
std::string_view text_member(const JsonValue& object, std::string_view name);
std::optional<int32_t> int_member(const JsonValue& object, std::string_view name);
// Returns a JSON object with a single member.
JsonValue object_of(std::string_view name, JsonValue value);
// Returns a JSON value that is written as exactly this text, without quotes.
inline JsonValue verbatim_json(std::string text) { return JsonValue::of_digits(std::move(text)); }

}  // namespace ottla::registry
