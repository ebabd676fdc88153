#include "cluster/cli/profiles.h"

#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <set>

#include "cluster/cli/commands/commands.h"
#include "cluster/server/node/security/client_config_file.h"
#include "core/foundation/model/limits/properties.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/model/topic_name.h"
#include "core/foundation/os/named_file.h"

namespace ottla::cli {
namespace {

constexpr const char* kProfileExtension = ".properties";

// Empty if the user has no home.
std::string profile_directory() {
  const char* config = std::getenv("XDG_CONFIG_HOME");
  if (config != nullptr && *config != '\0') return std::string(config) + "/ottla/profiles/";
  const char* home = std::getenv("HOME");
  return home == nullptr || *home == '\0' ? "" : std::string(home) + "/.config/ottla/profiles/";
}

std::string profile_path(const std::string& name) {
  if (validate_topic_name(name))
    throw CommandError("profile \"" + name + "\": expects a name of letters, digits, dots, underscores and dashes");
  if (profile_directory().empty()) throw CommandError("profiles need the variable HOME or XDG_CONFIG_HOME");
  return profile_directory() + name + kProfileExtension;
}

void write_profile_file(const std::string& path, const std::string& text) {
  std::filesystem::create_directories(profile_directory());
  expect_ok(write_secret(path, text));
}

std::string escape_property_value(const std::string& value) {
  std::string text;
  for (size_t at = 0; at < value.size(); ++at) {
    if (const size_t special = std::string_view("\\\n\r\t").find(value[at]); special != value.npos) {
      text += {'\\', "\\nrt"[special]};
    } else if (value[at] == ' ' && (at == 0 || at + 1 == value.size())) {
      text += "\\u0020";
    } else {
      text += value[at];
    }
  }
  return text;
}

}  // namespace

std::vector<std::string> profile_names() {
  std::set<std::string> names;
  std::error_code ignored;  // without the directory there are none
  for (const auto& file : std::filesystem::directory_iterator(profile_directory(), ignored)) {
    if (file.path().extension() == kProfileExtension) names.insert(file.path().stem().string());
  }
  return {names.begin(), names.end()};
}

std::string find_profile(const std::string& name) {
  std::string path = profile_path(name);
  if (std::filesystem::exists(path)) return path;
  throw CommandError("there is no profile \"" + name + "\"; `ottla profile list` lists them all");
}

void add_profile(const std::string& name, const std::vector<Property>& properties) {
  const std::string path = profile_path(name);
  if (std::filesystem::exists(path)) throw CommandError("profile " + name + " already exists; edit " + path);
  std::string text;
  for (const Property& property : properties)
    text += property.name + "=" + escape_property_value(property.value) + "\n";
  write_profile_file(path, text);
}

void remove_profile(const std::string& name) {
  std::filesystem::remove(find_profile(name));
  if (current_profile() == name) set_current_profile("");
}

std::string current_profile() {
  const std::string path = profile_directory() + "current";
  if (profile_directory().empty() || ::access(path.c_str(), F_OK) != 0) return "";
  return std::string(trim_whitespace(expect_ok(read_user_file(path, limits::kPropertiesSizeMax))));
}

void set_current_profile(const std::string& name) {
  if (name != current_profile()) write_profile_file(profile_directory() + "current", name + "\n");
}

}  // namespace ottla::cli
