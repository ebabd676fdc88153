// All settings in one table: Kafka's 655 definitions and our own.
//
// A row (settings/*.inc) gives a setting's name, scope, type, bounds and defaults. It also says whether the setting can
// change while the node runs, and whether it does anything. The parser, DescribeConfigs, the reference page and the
// bindings' options all read the rows. CONTRIBUTING.md says how to add one.
//
// Every setting has one of four kinds of support. The node never accepts a value in silence and then ignores it:
//
//   supported   does what its meaning says; a test fails when no code reads it
//   not_yet     checked and kept, but the part it governs is not built; the log warns the person who set it
//   no_effect   checked, but there is nothing here that it could govern; the log warns likewise
//   refused     the start, or the change, fails with the reason. Kafka's default is let through, because it enables nothing
//
// This header describes settings and checks single values. settings_values.h holds the values that were set,
// settings_load.h reads them from files.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "core/foundation/base/result.h"
#include "core/foundation/model/errors.h"

namespace ottla {

// The kind of thing that has the setting. A row may be in several scopes; within a scope names are unique.
enum class SettingScope : uint8_t { node, topic, group, client_metrics, quota, producer, consumer, admin };
inline constexpr SettingScope kSettingScopes[] = {
    SettingScope::node,  SettingScope::topic,    SettingScope::group,    SettingScope::client_metrics,
    SettingScope::quota, SettingScope::producer, SettingScope::consumer, SettingScope::admin};
std::string_view scope_name(SettingScope scope);

// Kafka's types, with the numbers that DescribeConfigs uses.
enum class SettingType : int8_t {
  boolean = 1,
  string = 2,
  int32 = 3,
  int16 = 4,
  int64 = 5,
  float64 = 6,
  list = 7,
  class_name = 8,
  password = 9
};
std::string_view type_name(SettingType type);  // Kafka's, in small letters

enum class SettingSupport : uint8_t { supported, not_yet, no_effect, refused };

// How a setting can change without a restart.
enum class SettingMutability : uint8_t { read_only, per_broker, cluster_wide, per_resource };
std::string_view mutability_name(SettingMutability mutability);

// Which defaults apply: Kafka's (for comparison), those of a node started from the command line, or those of a cluster
// embedded in a program.
enum class SettingProfile : uint8_t { kafka, node, embedded };

// The value of a setting that was not set: a text, or null (which differs from the empty text). Some settings have no
// default and must be set.
class SettingDefault {
 public:
  constexpr SettingDefault(const char* text) : text_(text), kind_(Kind::text) {}  // NOLINT(google-explicit-constructor)
  constexpr SettingDefault(std::nullptr_t) : kind_(Kind::null) {}                 // NOLINT(google-explicit-constructor)
  static constexpr SettingDefault must_be_set() { return SettingDefault(Kind::required); }

  [[nodiscard]] constexpr bool is_required() const { return kind_ == Kind::required; }
  [[nodiscard]] constexpr std::optional<std::string_view> text() const {
    return kind_ == Kind::text ? std::optional(text_) : std::nullopt;
  }
  friend constexpr bool operator==(const SettingDefault&, const SettingDefault&) = default;

 private:
  enum class Kind : uint8_t { text, null, required };
  constexpr explicit SettingDefault(Kind kind) : kind_(kind) {}
  std::string_view text_;
  Kind kind_;
};

// A check for values that a list of words or a range cannot describe.
struct SettingValidator {
  bool (*is_valid)(std::string_view value);
  std::string_view expects;  // what a good value is: completes the sentence "expects ..."
};

struct Setting {
  std::string_view name;
  uint8_t scopes;  // one bit for each SettingScope
  SettingType type;
  SettingDefault kafka_default;
  SettingDefault node_default;
  SettingDefault embedded_default;
  std::string_view description;     // one sentence
  std::string_view default_reason;  // why our default differs from Kafka's; empty when it does not

  SettingSupport support = SettingSupport::supported;
  std::string_view support_reason = {};  // why it is not supported; empty when it is
  std::string_view allowed = {};         // the subset of `words` that is not refused; empty: all of them
  std::string_view allowed_reason = {};  // why the other words are refused
  SettingMutability mutability = SettingMutability::read_only;

  int64_t minimum = std::numeric_limits<int64_t>::min();
  int64_t maximum = std::numeric_limits<int64_t>::max();
  double lowest = std::numeric_limits<double>::lowest();
  double highest = std::numeric_limits<double>::max();
  std::string_view words = {};  // the legal values, or legal elements of a list, separated by spaces
  bool ignore_case = false;     // whether words match in upper and lower case alike
  const SettingValidator* rule = nullptr;

  // Node settings that apply when this one is not set, separated by spaces; the first that is set wins.
  std::string_view fallbacks = {};
  // Node settings that hold the lowest and the highest value that may be set here; empty: no such limit.
  std::string_view lower_limit = {};
  std::string_view upper_limit = {};
  // A node that starts with a number above `maximum`, or with list items that are not `allowed`, uses the part that
  // it supports, and warns.
  bool is_clamped = false;
  bool per_listener = false;  // can also be set as listener.name.<listener>.<name>
  bool is_internal = false;   // described only where it is set, as in Kafka

  [[nodiscard]] constexpr bool in(SettingScope scope) const {
    return (scopes & (1U << static_cast<unsigned>(scope))) != 0;
  }
  [[nodiscard]] constexpr bool is_sensitive() const { return type == SettingType::password; }
  [[nodiscard]] constexpr bool is_ottla_specific() const { return name.starts_with("ottla."); }
  [[nodiscard]] constexpr const SettingDefault& default_for(SettingProfile profile) const {
    if (profile == SettingProfile::kafka) return kafka_default;
    return profile == SettingProfile::node ? node_default : embedded_default;
  }
};

// An error about a name or a value. The text is for a person: it names the setting, the value (unless that is
// sensitive) and what would be right. The code is unknown_setting, bad_setting or unsupported_setting.
struct SettingError {
  ErrorCode code;
  std::string text;
};

// All rows, in the order of their files.
std::span<const Setting> all_settings();

// The row with exactly this name, or null. For names with a listener.name. prefix use parse_setting_name.
const Setting* find_setting(SettingScope scope, std::string_view name);

// The setting that a misspelt name probably meant; empty when none is close.
std::string_view nearest_setting(SettingScope scope, std::string_view name);

// A name as people write it. In listener.name.<listener>[.<mechanism>].<name> the listener and the mechanism say where
// the value applies. The views point into the text that was given. Valid names have only letters, digits, '.', '-' and
// '_', so messages may contain them as they are; errors quote invalid ones.
struct SettingName {
  const Setting* setting;
  std::string_view listener;
  std::string_view mechanism;
};
Result<SettingName, SettingError> parse_setting_name(SettingScope scope, std::string_view name);

// Checks a value against its row. `name` is the name as the person wrote it, for the error.
Result<void, SettingError> check_setting(const Setting& setting, std::string_view name, std::string_view value);

// A warning for the person who set a setting that does nothing: "num.io.threads has no effect: ...". Empty for
// supported settings.
std::string setting_warning(const Setting& setting, std::string_view name);

// The value to use instead of one that asks a clamped setting for too much. Nothing if `value` needs no change, or
// would still be invalid.
std::optional<std::string> clamp_setting(const Setting& setting, std::string_view value);

// Walks over the elements of a list value, without the blanks around them. An empty value has no elements.
class SettingList {
 public:
  explicit SettingList(std::string_view value) : rest_(value), done_(is_blank(value)) {}
  // The next element, or nothing after the last.
  std::optional<std::string_view> next();

 private:
  static bool is_blank(std::string_view text);
  std::string_view rest_;
  bool done_;
};

// Parse a value; blanks around it are ignored. Nothing when the text is not a value of the type.
std::optional<bool> parse_boolean(std::string_view text);
std::optional<int64_t> read_integer(std::string_view text);
std::optional<double> parse_double(std::string_view text);
std::string_view trim_whitespace(std::string_view text);

// Describes the legal values: "a whole number of milliseconds, at least 1". For errors and the reference page.
std::string expected_value(const Setting& setting);

}  // namespace ottla
