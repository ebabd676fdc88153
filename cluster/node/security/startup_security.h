// What the program does before a node starts that is secure, or may be: it finds and locks the data directory, redeems
// an invitation, and makes the files.
#pragma once

#include <optional>

#include "cluster/node/config/data_directory.h"
#include "cluster/node/config/load_settings.h"
#include "cluster/node/security/security_setup.h"

namespace ottla {

struct StartupSecurity {
  LockedDirectory directory;               // the first one, if it had to be opened already
  std::optional<SecuritySetup> files;      // none: the node is not secure
  std::optional<Incarnation> incarnation;  // of a node that has just been admitted
};

// An error with the code bad_setting is one of the command line or the settings.
Result<StartupSecurity, StartError> prepare_startup(SettingValues& node, const SettingsSource& source,
                                                    size_t node_count, Entropy& entropy);

}  // namespace ottla
