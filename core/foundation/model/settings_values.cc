#include "core/foundation/model/settings_values.h"

#include <algorithm>

#include "core/foundation/base/ascii.h"
#include "core/foundation/base/split.h"

namespace ottla {
namespace {

int64_t ms_in_unit_of(std::string_view name) {
  if (name.ends_with(".minutes")) return 60'000;
  if (name.ends_with(".hours")) return 3'600'000;
  return 1;
}

// The factor that converts a value of setting `from` to the unit of setting `to`.
int64_t factor_between(std::string_view from, std::string_view to) { return ms_in_unit_of(from) / ms_in_unit_of(to); }

// Negative numbers mean "never" or "no limit" in every unit.
int64_t converted(int64_t number, int64_t factor) { return number < 0 ? number : number * factor; }

class NameList {  // separated by spaces
 public:
  explicit NameList(std::string_view names) : rest_(names) {}
  std::string_view next() { return take_token(rest_, ' '); }

 private:
  std::string_view rest_;
};

bool is_dynamic(ConfigSource source) {
  return source == ConfigSource::dynamic_broker || source == ConfigSource::dynamic_default_broker;
}

std::optional<std::string_view> immutability_reason(const Setting& setting, ConfigSource source) {
  if (!is_dynamic(source)) return std::nullopt;
  if (setting.mutability == SettingMutability::read_only) return "it can only be changed by a restart";
  if (setting.mutability == SettingMutability::per_broker && source == ConfigSource::dynamic_default_broker) {
    return "it can only be changed for one broker";
  }
  return std::nullopt;
}

}  // namespace

std::map<std::string, std::string, std::less<>> SettingValues::values_from(ConfigSource source) const {
  std::map<std::string, std::string, std::less<>> given;
  for (const Entry& entry : entries_) {
    if (entry.source == source) given.emplace(entry.name, *entry.value);
  }
  return given;
}

std::vector<SettingValues::Entry>::const_iterator SettingValues::first_entry_for(std::string_view name) const {
  return std::lower_bound(entries_.begin(), entries_.end(), name,
                          [](const Entry& entry, std::string_view n) { return entry.name < n; });
}

const SettingValues::Entry* SettingValues::entry_of(std::string_view name) const {
  const auto at = first_entry_for(name);
  return at != entries_.end() && at->name == name ? &*at : nullptr;
}

const SettingValues::Entry* SettingValues::listener_entry_of(std::string_view listener, std::string_view name) const {
  constexpr std::string_view kPrefix = "listener.name.";
  const auto same = [&](char a, char b) { return a == to_lower(b); };
  const auto found = std::find_if(entries_.begin(), entries_.end(), [&](const Entry& entry) {
    const std::string_view written = entry.name;
    const size_t listener_end = kPrefix.size() + listener.size();
    // A name with a mechanism sorts before the same one without, so it takes precedence.
    return entry.setting->name == name && written.starts_with(kPrefix) && written.size() > listener_end &&
           written[listener_end] == '.' &&
           std::equal(listener.begin(), listener.end(), written.begin() + kPrefix.size(),
                      [&](char a, char b) { return same(b, a); });
  });
  return found == entries_.end() ? nullptr : &*found;
}

const Setting& SettingValues::row_of(SettingScope scope, std::string_view name) const {
  OTTLA_ASSERT(scope == scope_, scope, scope_, name);
  const Setting* row = find_setting(scope, name);
  OTTLA_ASSERT(row != nullptr, name);
  return *row;
}

Result<const Setting*, SettingError> SettingValues::set(std::string_view name, std::string_view value,
                                                        ConfigSource source) {
  OTTLA_TRY(const SettingName read_name, parse_setting_name(scope_, name));
  const Setting& setting = *read_name.setting;
  if (const auto why = immutability_reason(setting, source)) {
    return Failure(SettingError{ErrorCode::bad_setting, std::string(name) + ": " + std::string(*why)});
  }
  OTTLA_TRY_DONE(check_setting(setting, name, value));
  OTTLA_TRY_DONE(check_limits(setting, name, value));
  if (setting.type != SettingType::password) value = trim_whitespace(value);

  auto at = entries_.begin() + (first_entry_for(name) - entries_.begin());
  while (at != entries_.end() && at->name == name && at->source < source) ++at;
  if (at != entries_.end() && at->name == name && at->source == source) {
    if (*at->value != value) at->value = std::make_shared<const std::string>(value);
  } else {
    entries_.insert(at, Entry{std::string(name), source, &setting, std::make_shared<const std::string>(value)});
  }
  return &setting;
}

std::optional<int64_t> SettingValues::limit(std::string_view node_setting) const {
  if (node_setting.empty()) return std::nullopt;
  const Setting* row = find_setting(SettingScope::node, node_setting);
  OTTLA_ASSERT(row != nullptr, node_setting);
  const std::optional<ResolvedValue> found = node_ == nullptr ? resolve_default(*row) : node_->resolve(*row, {});
  return found ? read<int64_t>(*found) : std::nullopt;
}

Result<void, SettingError> SettingValues::check_limits(const Setting& setting, std::string_view name,
                                                       std::string_view value) const {
  const auto refuse = [&](std::string_view limit_name, const char* allows, int64_t allowed) {
    return Failure(SettingError{ErrorCode::bad_setting, std::string(name) + ": " + std::string(trim_whitespace(value)) +
                                                            " is not valid; " + std::string(limit_name) + " allows " +
                                                            allows + " " + std::to_string(allowed)});
  };
  const auto lowest = limit(setting.lower_limit);
  if (lowest && *read_integer(value) < *lowest) return refuse(setting.lower_limit, "at least", *lowest);
  const auto highest = limit(setting.upper_limit);
  if (highest && *read_integer(value) > *highest) return refuse(setting.upper_limit, "at most", *highest);
  return {};
}

bool SettingValues::unset(std::string_view name, ConfigSource source) {
  const auto at = std::find_if(entries_.begin(), entries_.end(),
                               [&](const Entry& entry) { return entry.name == name && entry.source == source; });
  if (at == entries_.end()) return false;
  entries_.erase(at);
  return true;
}

std::optional<SettingValues::ResolvedValue> SettingValues::resolve_default(const Setting& setting) const {
  if (const auto text = setting.default_for(profile_).text()) {
    return ResolvedValue{setting.name, *text, 1, ConfigSource::default_config};
  }
  NameList names(setting.fallbacks);
  for (std::string_view name = names.next(); !name.empty(); name = names.next()) {
    const Setting* row = find_setting(SettingScope::node, name);
    OTTLA_ASSERT(row != nullptr, name, setting.name);
    if (const auto text = row->default_for(profile_).text()) {
      return ResolvedValue{row->name, *text, factor_between(row->name, setting.name), ConfigSource::default_config};
    }
  }
  return std::nullopt;
}

std::optional<SettingValues::ResolvedValue> SettingValues::resolve(const Setting& setting,
                                                                   std::string_view listener) const {
  if (!listener.empty()) {
    if (const Entry* entry = listener_entry_of(listener, setting.name)) {
      return ResolvedValue{entry->name, *entry->value, 1, entry->source};
    }
  }
  if (const Entry* entry = entry_of(setting.name)) return ResolvedValue{setting.name, *entry->value, 1, entry->source};
  const SettingValues* node = scope_ == SettingScope::node ? this : node_;
  if (node != nullptr) {
    NameList names(setting.fallbacks);
    for (std::string_view name = names.next(); !name.empty(); name = names.next()) {
      if (const Entry* entry = node->entry_of(name)) {
        return ResolvedValue{entry->name, *entry->value, factor_between(name, setting.name), entry->source};
      }
    }
  }
  return resolve_default(setting);
}

ConfigSource SettingValues::source(std::string_view name, std::string_view listener) const {
  const std::optional<ResolvedValue> found = resolve(row_of(scope_, name), listener);
  return found ? found->source : ConfigSource::default_config;
}

void SettingValues::add_synonyms(const Setting& setting, std::vector<SettingSynonym>& into) const {
  const auto shown = [&](std::string_view value) {
    return setting.is_sensitive() ? std::nullopt : std::optional(std::string(value));
  };
  for (auto at = first_entry_for(setting.name); at != entries_.end() && at->name == setting.name; ++at) {
    into.push_back({at->name, shown(*at->value), at->source});
  }
}

SettingDescription SettingValues::describe(const Setting& setting) const {
  SettingDescription result{&setting, std::string(setting.name), std::nullopt, ConfigSource::default_config, false};
  result.read_only = setting.mutability == SettingMutability::read_only;
  if (const std::optional<ResolvedValue> found = resolve(setting, {})) {
    result.source = found->source;
    if (!setting.is_sensitive()) {
      result.value = found->factor == 1 ? std::string(found->text) : std::to_string(*read<int64_t>(*found));
    }
  }
  if (scope_ != SettingScope::topic) return result;
  // Tools such as MirrorMaker copy a topic's settings unless they are defaults or read-only, and Kafka refuses a topic
  // with a setting of ours. Nor may they copy the defaults that a cluster of several nodes stores for all brokers.
  const bool is_stored_default =
      result.source == ConfigSource::dynamic_default_broker && result.value == setting.default_for(profile_).text();
  const bool is_unknown_to_kafka = setting.is_ottla_specific() || setting.name.starts_with("confluent.");
  if (is_unknown_to_kafka && result.source == ConfigSource::dynamic_topic) {
    result.read_only = true;
  } else if (setting.is_ottla_specific() || is_stored_default) {
    result.source = ConfigSource::default_config;
  }
  return result;
}

std::vector<SettingSynonym> SettingValues::synonyms(const Setting& setting) const {
  std::vector<SettingSynonym> result;
  add_synonyms(setting, result);
  const SettingValues* node = scope_ == SettingScope::node ? this : node_;
  NameList names(setting.fallbacks);
  for (std::string_view name = names.next(); !name.empty() && node != nullptr; name = names.next()) {
    node->add_synonyms(*find_setting(SettingScope::node, name), result);
  }
  // Kafka lists the default of a topic's or a group's setting under the name of the node's.
  const std::string_view first = scope_ == SettingScope::node ? "" : NameList(setting.fallbacks).next();
  std::optional<ResolvedValue> last;
  if (!first.empty()) last = resolve_default(*find_setting(SettingScope::node, first));
  if (!last) last = resolve_default(setting);
  if (last && scope_ != SettingScope::client_metrics) {
    result.push_back({std::string(last->name),
                      setting.is_sensitive() ? std::nullopt : std::optional(std::string(last->text)),
                      ConfigSource::default_config});
  }
  return result;
}

std::vector<const Setting*> SettingValues::missing() const {
  std::vector<const Setting*> result;
  for (const Setting& setting : all_settings()) {
    if (setting.in(scope_) && setting.default_for(profile_).is_required() && entry_of(setting.name) == nullptr) {
      result.push_back(&setting);
    }
  }
  return result;
}

template <>
std::optional<bool> SettingValues::read<bool>(const ResolvedValue& found) {
  const auto value = parse_boolean(found.text);
  OTTLA_ASSERT(value.has_value(), found.name);
  return value;
}

template <>
std::optional<int64_t> SettingValues::read<int64_t>(const ResolvedValue& found) {
  const auto value = read_integer(found.text);
  OTTLA_ASSERT(value.has_value(), found.name);
  return converted(*value, found.factor);
}

template <>
std::optional<double> SettingValues::read<double>(const ResolvedValue& found) {
  const auto value = parse_double(found.text);
  OTTLA_ASSERT(value.has_value(), found.name);
  return value;
}

template <>
std::optional<std::string_view> SettingValues::read<std::string_view>(const ResolvedValue& found) {
  return found.text;
}

template <>
std::optional<SettingList> SettingValues::read<SettingList>(const ResolvedValue& found) {
  return SettingList(found.text);
}

}  // namespace ottla
