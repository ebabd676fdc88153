// Opens the ports of a node. Where several nodes run on one machine with default settings, each takes the next ports
// that are free: 9092 and 9093, 9094 and 9095, and so on.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cluster/server/node/config/endpoints.h"
#include "cluster/server/node/security/listener_keys.h"
#include "cluster/transport/net/socket.h"
#include "core/broker/runtime/start_error.h"
#include "core/foundation/base/log_sink.h"

namespace ottla {

struct BoundListener {
  Endpoint endpoint;  // with its real port
  FileDescriptor socket;
  ListenerKeys keys;
};

std::string machine_name();
// The first of `first`, `first` + 2, ... at which nobody listens now; 0 if there is none nearby.
uint16_t find_free_port(uint16_t first);

SocketOptions socket_options(const SettingValues& node);
Result<std::vector<BoundListener>, StartError> bind_listeners(const SettingValues& node,
                                                              std::vector<Endpoint> endpoints, LogSink& sink);
StartError cannot_listen(const std::string& what, const NetError& error);

// The address at which other nodes connect to this one: the controller's listener, or if there is none, that of
// inter.broker.listener.name or else the first.
std::string inter_node_address(const SettingValues& node, const std::vector<BoundListener>& controllers,
                               const std::vector<BoundListener>& clients);

// Whether HTTP can authenticate clients as this listener does. Without TLS it would show the passwords that SCRAM keeps
// secret.
bool authenticates_over_tls(const SettingValues& node, const BoundListener& listener);

}  // namespace ottla
