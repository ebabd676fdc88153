#include "cluster/node/config/load_settings.h"

#include "core/model/limits.h"
#include "core/model/settings_load.h"
#include "core/os/named_file.h"

namespace ottla {
namespace {

void load_file(const std::string& path, LoadedSettings& loaded) {
  const auto text = read_user_file(path, limits::kPropertiesSizeMax);
  if (!text.ok()) {
    loaded.errors.push_back(text.error());
    return;
  }
  const auto properties = parse_properties(*text);
  if (!properties.ok()) {
    const std::string line =
        properties.error().line == 0 ? "" : " line " + std::to_string(properties.error().line) + ":";
    loaded.errors.push_back(path + ":" + line + " " + properties.error().text);
    return;
  }
  const SettingReport report = load_settings(loaded.values, *properties);
  for (const SettingError& error : report.errors) loaded.errors.push_back(path + ": " + error.text);
  for (const std::string& warning : report.warnings) loaded.warnings.push_back(path + ": " + warning);
}

void assign(const std::string& assignment, LoadedSettings& loaded) {
  const size_t equals = assignment.find('=');
  if (equals == std::string::npos || equals == 0) {
    loaded.errors.push_back("--set " + assignment + ": expects name=value");
    return;
  }
  const std::string_view name = trim_whitespace(std::string_view(assignment).substr(0, equals));
  const std::string_view value = trim_whitespace(std::string_view(assignment).substr(equals + 1));
  const auto set = loaded.values.set(name, value, ConfigSource::static_broker);
  if (!set.ok()) {
    loaded.errors.push_back("--set: " + set.error().text);
  } else if (const std::string warning = setting_warning(**set, name); !warning.empty()) {
    loaded.warnings.push_back("--set: " + warning);
  }
}

}  // namespace

LoadedSettings load_node_settings(const SettingsSource& source) {
  LoadedSettings loaded = read_node_settings(source);
  validate_combined_settings(loaded);
  return loaded;
}

LoadedSettings read_node_settings(const SettingsSource& source) {
  LoadedSettings loaded;
  if (source.file) load_file(*source.file, loaded);
  for (const std::string& assignment : source.assignments) assign(assignment, loaded);
  return loaded;
}

void validate_combined_settings(LoadedSettings& loaded) {
  if (!loaded.errors.empty()) return;
  for (const SettingError& error : check_node_settings(loaded.values)) loaded.errors.push_back(error.text);
}

}  // namespace ottla
