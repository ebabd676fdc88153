// A profile is a client configuration file with a name: NAME.properties in $XDG_CONFIG_HOME/ottla/profiles, by default
// under ~/.config. The file `current` there names the one in use. python/ottla/_commands/common.py reads them, too.
//
// The functions throw a CommandError that says what is wrong.
#pragma once

#include <string>
#include <vector>

#include "core/foundation/model/properties.h"

namespace ottla::cli {

std::vector<std::string> profile_names();
// The file of a profile that exists.
std::string find_profile(const std::string& name);
// Only its owner may read it.
void add_profile(const std::string& name, const std::vector<Property>& properties);
void remove_profile(const std::string& name);

// In both, an empty name means none.
std::string current_profile();
void set_current_profile(const std::string& name);

}  // namespace ottla::cli
