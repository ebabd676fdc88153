// Divides the settings of several nodes in one process among them. All nodes get the same settings, except for these:
//
//   node.id                                            1, 2, 3, ...
//   log.dirs                                           a subdirectory in each directory: data/node-1, data/node-2, ...
//   listeners, advertised.listeners,                   the next port for each next node, unless it is 0, which is any
//   ottla.metrics.listener                             free one: 9092, 9093, 9094, ... Listeners for the controller
//                                                      are left out, because the nodes need no connections
//
// In an embedded cluster, a node can also have values of its own: node.2.broker.rack=b.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/result.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

// The name of a node's directory, "node-1", and the number in such a name; 0 for other names.
std::string node_directory_name(size_t number);
size_t node_number(std::string_view directory);

// A name such as node.2.broker.rack. The view points into the text that was given.
struct OwnSettingName {
  // The setting applies to the node with this number.
  size_t number;
  std::string_view name;
};
// Nothing if the name does not begin with the number of a node.
std::optional<OwnSettingName> parse_own_setting_name(std::string_view name);
// Fails if the nodes of a process cannot have different values of this setting.
Result<void, SettingError> check_may_differ(std::string_view name);

// The settings of each node. Fails if `all` has something that only one node can have. `all` must have passed
// check_node_settings.
Result<std::vector<SettingValues>, SettingError> divide_settings(const SettingValues& all, size_t node_count);

// Like divide_settings(), for nodes that each have a thread, and are linked like separate processes (node_threads.h):
//
//   node.id                            if it is set, the next one for each next node; otherwise the cluster chooses
//   log.dirs, ottla.metrics.listener   as above
//   listeners, advertised.listeners    if they are set, each next node adds the number of listeners to each port, and
//                                      at least kPortStride: 9092 and 9093, 9094 and 9095, ...
//   ottla.machine                      the host name, unless it is set
//
// Only the first node keeps the settings that name other nodes. The caller gives the others ottla.join.
Result<std::vector<SettingValues>, SettingError> divide_machine_settings(const SettingValues& all, size_t node_count);

}  // namespace ottla
