// The values of settings: those that were set, and defaults for the rest.
//
//   SettingValues node(SettingScope::node, SettingProfile::node);
//   OTTLA_TRY(const Setting* row, node.set("log.retention.hours", "24", ConfigSource::static_broker));
//   SettingValues topic(SettingScope::topic, SettingProfile::node, &node);
//   topic.get(settings::kRetentionMs)                     86400000
//
// set() checks values, so get() cannot fail. A look-up is a binary search and allocates nothing; code that runs for
// every record keeps the number and looks it up again when settings change.
//
// A text or a list is returned as a view. It is valid until that same setting gets another value or is unset. Changes
// of other settings do not touch it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/assert.h"
#include "core/foundation/base/result.h"
#include "core/foundation/model/settings.h"

namespace ottla {

// The source of a value, with the numbers that DescribeConfigs uses. When a setting has several values, the one
// whose source has the smallest number applies.
enum class ConfigSource : int8_t {
  dynamic_topic = 1,           // set for the topic
  dynamic_broker = 2,          // changed for one broker at run time
  dynamic_default_broker = 3,  // changed for all brokers at run time
  static_broker = 4,           // the settings file or the command line
  default_config = 5,          // not set
  dynamic_client_metrics = 7,  // set for the subscription
  dynamic_group = 8            // set for the group
};

// Names a setting and the type that its value is read as. handles/ has the handles, and a test compares each with its
// row.
template <class T>
struct SettingHandle {
  SettingScope scope;
  std::string_view name;
};

struct SettingSynonym {
  std::string name;
  std::optional<std::string> value;  // nothing when null or sensitive
  ConfigSource source;
};

// A setting as DescribeConfigs shows it.
struct SettingDescription {
  const Setting* setting;
  std::string name;
  std::optional<std::string> value;
  ConfigSource source;
  bool read_only;
};

class SettingValues {
 public:
  // `node`: the node's values, which apply where a topic or group sets none. It must outlive this object, which sees
  // every change of it at once. Without `node` the profile's defaults apply.
  SettingValues(SettingScope scope, SettingProfile profile, const SettingValues* node = nullptr)
      : scope_(scope), profile_(profile), node_(node) {}

  // Sets a value; names may have a listener's prefix. Returns the row, so that the caller can warn (setting_warning).
  // Fails, and changes nothing, when the name or the value is wrong or refused, when the value is beyond the node's
  // limit for it, or when this setting cannot change while the node runs.
  Result<const Setting*, SettingError> set(std::string_view name, std::string_view value, ConfigSource source);
  // Removes the value that came from `source`; false when there was none.
  bool unset(std::string_view name, ConfigSource source);

  // The value that applies. find() is for settings that may be null, get() for the others. With `listener`, a value
  // that was set for that listener takes precedence.
  template <class T>
  [[nodiscard]] T get(const SettingHandle<T>& handle, std::string_view listener = {}) const {
    const std::optional<T> value = find(handle, listener);
    OTTLA_ASSERT(value.has_value(), handle.name);
    return *value;
  }
  template <class T>
  [[nodiscard]] std::optional<T> find(const SettingHandle<T>& handle, std::string_view listener = {}) const {
    const std::optional<ResolvedValue> found = resolve(row_of(handle.scope, handle.name), listener);
    return found ? read<T>(*found) : std::nullopt;
  }

  // All values from `source` by name, sensitive ones included.
  [[nodiscard]] std::map<std::string, std::string, std::less<>> values_from(ConfigSource source) const;

  // The source of the value that applies.
  [[nodiscard]] ConfigSource source(std::string_view name, std::string_view listener = {}) const;
  [[nodiscard]] SettingDescription describe(const Setting& setting) const;
  // All values of the setting, the default included; the one that applies is first.
  [[nodiscard]] std::vector<SettingSynonym> synonyms(const Setting& setting) const;
  // The settings that must be set and are not.
  [[nodiscard]] std::vector<const Setting*> missing() const;

  [[nodiscard]] SettingScope scope() const { return scope_; }
  [[nodiscard]] SettingProfile profile() const { return profile_; }

 private:
  struct Entry {
    std::string name;  // as written, with its prefix
    ConfigSource source;
    const Setting* setting;
    std::shared_ptr<const std::string> value;  // on the heap, so that views of it stay valid when entries move
  };
  // A value, and the factor that converts it to the unit of the setting that was asked for (hours to milliseconds).
  struct ResolvedValue {
    std::string_view name;
    std::string_view text;
    int64_t factor;
    ConfigSource source;
  };

  [[nodiscard]] std::vector<Entry>::const_iterator first_entry_for(std::string_view name) const;
  [[nodiscard]] const Entry* entry_of(std::string_view name) const;
  [[nodiscard]] const Entry* listener_entry_of(std::string_view listener, std::string_view name) const;
  [[nodiscard]] const Setting& row_of(SettingScope scope, std::string_view name) const;
  [[nodiscard]] std::optional<ResolvedValue> resolve(const Setting& setting, std::string_view listener) const;
  [[nodiscard]] std::optional<ResolvedValue> resolve_default(const Setting& setting) const;
  // The value of a row's lower_limit or upper_limit; nothing when the row has none.
  [[nodiscard]] std::optional<int64_t> limit(std::string_view node_setting) const;
  [[nodiscard]] Result<void, SettingError> check_limits(const Setting& setting, std::string_view name,
                                                        std::string_view value) const;
  void add_synonyms(const Setting& setting, std::vector<SettingSynonym>& into) const;
  template <class T>
  static std::optional<T> read(const ResolvedValue& found);

  SettingScope scope_;
  SettingProfile profile_;
  const SettingValues* node_;
  std::vector<Entry> entries_;  // by name, then source
};

template <>
std::optional<bool> SettingValues::read<bool>(const ResolvedValue& found);
template <>
std::optional<int64_t> SettingValues::read<int64_t>(const ResolvedValue& found);
template <>
std::optional<double> SettingValues::read<double>(const ResolvedValue& found);
template <>
std::optional<std::string_view> SettingValues::read<std::string_view>(const ResolvedValue& found);
template <>
std::optional<SettingList> SettingValues::read<SettingList>(const ResolvedValue& found);

}  // namespace ottla
