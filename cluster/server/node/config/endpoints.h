// Reads from a node's settings where it listens, and which addresses it advertises.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/broker/node_description.h"
#include "core/foundation/model/ids.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

inline constexpr uint16_t kDefaultClientPort = 9092;

// A node that runs beside another uses the default ports plus a multiple of this.
inline constexpr int kPortStride = 2;

struct Endpoint {
  // The name of the listener.
  std::string name;
  std::string host;  // to bind; empty: all addresses of the machine
  uint16_t port = 0;
  std::string advertised_host;          // empty: the machine's name
  uint16_t advertised_port = 0;         // 0: the one that is bound
  std::vector<std::string> mechanisms;  // for SASL; empty: the listener has no SASL
  bool allows_port_fallback = false;    // the port is a default, so another one may be used when it is taken
};

// The listeners for clients, in the order of `listeners`, and those of the controller, where other nodes connect. A
// node has only those that its process.roles need, except that a broker whose inter-broker listener has TLS or SASL
// gets one of the second kind, at a free port. The settings must have passed check_node_settings.
std::vector<Endpoint> client_endpoints(const SettingValues& node);
std::vector<Endpoint> controller_endpoints(const SettingValues& node);

// The nodes that are to bootstrap a cluster together, or have done so: those of controller.quorum.voters or else
// controller.quorum.bootstrap.servers. None if this node bootstraps a cluster alone, or joins one. Blocks while names
// are looked up.
std::vector<VoterAddress> initial_voters(const SettingValues& node);
// The id that the settings choose for the node. kNoBroker: none, so a node that joins gets one from its cluster.
BrokerId configured_node_id(const SettingValues& node);
// The addresses ("host:port") that a joining node contacts. Empty if the node bootstraps a cluster.
std::vector<std::string> join_addresses(const SettingValues& node);

// The entry of controller.quorum.voters that names this node as the only voter, at an address of another machine. It
// may have been copied from there, so a node with such an entry must not start. Blocks while a name is looked up.
std::optional<std::string> find_foreign_voter(const SettingValues& node);

// "PLAINTEXT://127.0.0.1:9092"
std::string endpoint_text(const std::string& name, const std::string& host, uint16_t port);

}  // namespace ottla
