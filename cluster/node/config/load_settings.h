// Reads a node's settings from a file in Kafka's properties syntax, and from single
// assignments, which take precedence.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/model/settings_values.h"

namespace ottla {

struct SettingsSource {
  std::optional<std::string> file;
  std::vector<std::string> assignments;  // "name=value"; the last one for a name applies
  std::vector<std::string> names{};      // the host names at which clients reach a secure node
  // The token of an invitation to a secure cluster. The file is read only if the node still needs one.
  std::string token{};
  std::string token_file{};
};

struct LoadedSettings {
  SettingValues values{SettingScope::node, SettingProfile::node};
  std::vector<std::string> errors;  // if there are any, the node must not start
  std::vector<std::string> warnings;
};

// Checks each value. Whether they fit together is another step, because a secure node first adds some.
LoadedSettings read_node_settings(const SettingsSource& source);
void validate_combined_settings(LoadedSettings& loaded);
// Both steps.
LoadedSettings load_node_settings(const SettingsSource& source);

}  // namespace ottla
