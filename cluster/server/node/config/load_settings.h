// Reads a node's settings from a file in Kafka's properties syntax, from environment variables, and from single
// assignments. The later of these take precedence. References in their values are resolved (references.h).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/model/settings_values.h"

namespace ottla {

struct SettingsSource {
  std::optional<std::string> file;
  std::vector<std::string> assignments;  // "name=value"; the last one for a name applies
  std::vector<std::string> names{};      // the host names at which clients reach a secure node
  // The token of an invitation to a secure cluster. The file is read only if the node still needs one.
  std::string token{};
  std::string token_file{};
  // The variables of the process, if those that name settings apply (environment.h).
  std::optional<std::map<std::string, std::string>> environment{};
  // The port of the default listener for clients. The listener for other nodes gets the next port.
  std::optional<uint16_t> port{};
};

struct LoadedSettings {
  SettingValues values{SettingScope::node, SettingProfile::node};
  std::vector<std::string> errors;  // if there are any, the node must not start
  std::vector<std::string> warnings;
  std::vector<std::pair<std::string, std::string>> given{};  // the names and their resolved values, in order
};

// Splits "name=value", as the command line has it. The error shows only the name, because the rest may be a secret.
Result<std::pair<std::string, std::string>, std::string> split_assignment(std::string_view assignment);

// Checks each value, and adds none.
LoadedSettings read_given_settings(const SettingsSource& source);
// Adds the listeners. Whether the values fit together is another step, because a secure node first adds some.
LoadedSettings read_node_settings(const SettingsSource& source);
void validate_combined_settings(LoadedSettings& loaded);
// Both steps.
LoadedSettings load_node_settings(const SettingsSource& source);

}  // namespace ottla
