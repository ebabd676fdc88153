// What the registry stores, and its JSON. Records and the REST API spell it in the same way.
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
  std::string subject;  // as it was given. Without a context it is in that of the schema
  int32_t version = 0;
  friend auto operator<=>(const Reference&, const Reference&) = default;
};

// Two equal ones are the same schema, and share an id.
struct SchemaContent {
  SchemaType type = SchemaType::avro;
  std::string metadata{};  // JSON with sorted members and without empty ones. Empty if there is none
  std::string rule_set{};  // the same
  std::vector<Reference> references{};
  std::string text{};
  // The member "properties" of the metadata, sorted by name.
  std::vector<std::pair<std::string, std::string>> properties{};

  // The GUID that Confluent's server gives it. Different schemas can have the same.
  [[nodiscard]] Uuid digest() const;
  [[nodiscard]] size_t size() const;
  [[nodiscard]] size_t memory_size() const;
  [[nodiscard]] std::optional<std::string_view> property(std::string_view name) const;
  friend bool operator==(const SchemaContent&, const SchemaContent&) = default;
};
using SchemaContentPtr = std::shared_ptr<const SchemaContent>;

// The members schemaType, references, metadata, ruleSet and schema of an object. Only their types are checked.
Result<SchemaContent, std::string> read_content(const JsonValue& object);
void add_content(JsonValue& object, const SchemaContent& content);

struct Version {
  std::string subject;  // qualified
  int32_t number = 0;
  int32_t id = 0;
  bool is_deleted = false;  // softly
  Uuid guid{};
  Uuid digest{};  // of the content
  SchemaContentPtr content{};
  uint64_t serial = 0;  // of the content. No other content of this state ever has it

  // With its entries in a state's indexes, and without its content.
  [[nodiscard]] size_t memory_size() const;
};
using VersionPtr = std::shared_ptr<const Version>;
using Versions = std::vector<VersionPtr>;

// The members subject, version, id and guid.
JsonValue version_json(const Version& version);

enum class Level : uint8_t { none, backward, backward_transitive, forward, forward_transitive, full, full_transitive };
inline constexpr std::array<std::string_view, 7> kLevelNames = {
    "NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"};
inline std::string_view level_name(Level level) { return kLevelNames[static_cast<size_t>(level)]; }

enum class Mode : uint8_t { read_write, read_only, read_only_override, importing };
inline constexpr std::array<std::string_view, 4> kModeNames = {"READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"};
inline std::string_view mode_name(Mode mode) { return kModeNames[static_cast<size_t>(mode)]; }
// The member "mode", in either case.
std::optional<Mode> read_mode(const JsonValue& object);

struct Config {
  std::optional<Level> level{};
  std::optional<bool> normalize{};
  std::optional<std::string> alias{};
  std::optional<std::string> group{};  // only versions that agree in this property of their metadata are compared

  // Takes what is not set here from `other`.
  void fill_from(const Config& other);
};

// A request calls the level "compatibility". Records and other responses call it "compatibilityLevel".
Result<Config, std::string> read_config(const JsonValue& object, std::string_view level_member);
JsonValue config_json(const Config& config, std::string_view level_member);

// Null if the member is missing or null.
const JsonValue* find_member(const JsonValue& object, std::string_view name);
// Empty, or nothing, if the member is missing or has another type.
std::string_view text_member(const JsonValue& object, std::string_view name);
std::optional<int32_t> int_member(const JsonValue& object, std::string_view name);
// An object with a single member.
JsonValue object_of(std::string_view name, JsonValue value);
// A value that is written as this text, without quotes.
inline JsonValue verbatim_json(std::string text) { return JsonValue::of_digits(std::move(text)); }

}  // namespace ottla::registry
