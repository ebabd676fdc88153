// What the program does before a node starts that is secure, or may be: it finds and locks the data directory, redeems
// an invitation, and makes the files.
#pragma once

#include <optional>

#include "cluster/server/node/config/data_directory.h"
#include "cluster/server/node/config/load_settings.h"
#include "cluster/server/node/security/security_setup.h"

namespace ottla {

struct StartupSecurity {
  LockedDirectory directory;           // the first one, if it had to be opened already
  std::optional<SecuritySetup> files;  // none: the node is not secure
  // The incarnation is set only if the node has just been admitted to the cluster.
  std::optional<Incarnation> incarnation;
  // Not empty: the node is new, and its files wait for find_cluster_by_secret(), which asks these nodes.
  std::vector<std::string> contacts;
};

// An error with the code bad_setting is one of the command line or the settings.
Result<StartupSecurity, StartError> prepare_startup(SettingValues& node, const SettingsSource& source,
                                                    size_t node_count, Entropy& entropy);
// Does nothing unless `start` has contacts. Runs the loop (secure_discovery.h), and then makes the files.
Result<void, StartError> find_cluster_by_secret(StartupSecurity& start, const NodeOptions& options, Loop& loop);

}  // namespace ottla
