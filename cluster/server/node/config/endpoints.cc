#include "cluster/server/node/config/endpoints.h"

#include <algorithm>
#include <optional>

#include "cluster/transport/net/socket.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/base/assert.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/handles/security.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/model/settings_load.h"

namespace ottla {
namespace {

ParsedListener read(std::string_view text) {
  const auto listener = read_listener(text);
  OTTLA_ASSERT(listener.has_value(), text);
  return *listener;
}

bool is_controller_listener(const SettingValues& node, std::string_view name) {
  SettingList names = node.get(settings::kControllerListenerNames);
  while (const auto part = names.next()) {
    if (same_listener(*part, name)) return true;
  }
  return false;
}

std::optional<ParsedListener> advertised(const SettingValues& node, std::string_view name) {
  SettingList list = node.get(settings::kAdvertisedListeners);
  while (const auto part = list.next()) {
    const ParsedListener listener = read(*part);
    if (same_listener(listener.name, name)) return listener;
  }
  return std::nullopt;
}

// If a cluster is to be joined on this machine, the default ports are those of its first node, or of the node that
// replaces it.
bool leaves_default_ports(const SettingValues& node) {
  constexpr BrokerId kFirstNode(1);
  if (configured_node_id(node) == kFirstNode) return false;
  const std::vector<std::string> seeds = join_addresses(node);
  return std::any_of(seeds.begin(), seeds.end(),
                     [](const auto& seed) { return is_loopback(read_endpoint(seed)->host); });
}

std::vector<Endpoint> endpoints(const SettingValues& node, bool of_controller) {
  std::vector<Endpoint> endpoints;
  if (!has_role(node, of_controller ? "controller" : "broker")) return endpoints;
  const bool is_default =
      node.profile() == SettingProfile::node && node.source(settings::kListeners.name) == ConfigSource::default_config;
  SettingList list = node.get(settings::kListeners);
  while (const auto part = list.next()) {
    const ParsedListener listener = read(*part);
    if (is_controller_listener(node, listener.name) != of_controller) continue;
    Endpoint endpoint;
    endpoint.name = listener.name;
    std::transform(endpoint.name.begin(), endpoint.name.end(), endpoint.name.begin(), to_upper);
    endpoint.host = listener.host;
    endpoint.port = listener.port;
    const ParsedListener announced = advertised(node, listener.name).value_or(listener);
    // Clients cannot connect to "all addresses".
    const bool everywhere = announced.host == "0.0.0.0" || announced.host == "::";
    endpoint.advertised_host = everywhere ? std::string_view() : announced.host;
    endpoint.advertised_port = announced.port;
    // Clients know the port of the first node, so it has that port or does not start.
    endpoint.allows_port_fallback = is_default && (of_controller || !join_addresses(node).empty());
    if (endpoint.allows_port_fallback && leaves_default_ports(node))
      endpoint.port = static_cast<uint16_t>(endpoint.port + kPortStride);
    if (endpoint.allows_port_fallback && endpoint.advertised_port == announced.port) endpoint.advertised_port = 0;
    if (listener_protocol(node, listener.name).starts_with("SASL_")) {
      SettingList mechanisms = node.get(settings::kSaslEnabledMechanisms, listener.name);
      while (const auto mechanism = mechanisms.next()) endpoint.mechanisms.emplace_back(*mechanism);
    }
    endpoints.push_back(std::move(endpoint));
  }
  return endpoints;
}

// A socket can only be bound to an address that the machine has.
bool is_this_machine(std::string_view host) {
  return is_loopback(host) || listen_at(std::string(host), 0, SocketOptions()).ok();
}

// Whether this node accepts connections at that address.
bool listens_at(const SettingValues& node, const ParsedEndpoint& at) {
  bool has_port = false;
  SettingList list = node.get(settings::kListeners);
  while (const auto part = list.next()) has_port |= read(*part).port == at.port;
  return has_port && is_this_machine(at.host);
}

}  // namespace

std::vector<Endpoint> client_endpoints(const SettingValues& node) { return endpoints(node, false); }

std::vector<Endpoint> controller_endpoints(const SettingValues& node) {
  if (has_role(node, "controller") || node.get(settings::kSecure)) return endpoints(node, true);
  // Links that nobody authenticates would be a way around the TLS or SASL of that listener, whose port may be public.
  for (const Endpoint& inner : client_endpoints(node)) {
    if (!same_listener(inner.name, inter_broker_listener(node)) || listener_protocol(node, inner.name) == "PLAINTEXT")
      continue;
    Endpoint own;
    own.name = node.get(settings::kControllerListenerNames).next().value_or("CONTROLLER");
    std::transform(own.name.begin(), own.name.end(), own.name.begin(), to_upper);
    own.host = inner.host;
    own.advertised_host = inner.advertised_host;
    return {own};
  }
  return {};
}

std::optional<std::string> find_foreign_voter(const SettingValues& node) {
  SettingList voters = node.get(settings::kControllerQuorumVoters);
  const auto only = voters.next();
  if (!only.has_value() || voters.next().has_value() || is_this_machine(read_voter(*only)->endpoint.host)) {
    return std::nullopt;
  }
  return "controller.quorum.voters: " + std::string(*only);
}

BrokerId configured_node_id(const SettingValues& node) {
  const bool is_chosen =
      node.source(settings::kNodeId.name) != ConfigSource::default_config || node.get(settings::kBrokerId) != -1;
  return is_chosen ? BrokerId(static_cast<int32_t>(node.get(settings::kNodeId))) : kNoBroker;
}

std::vector<std::string> join_addresses(const SettingValues& node) {
  std::vector<std::string> addresses;
  const auto add = [&](const ParsedEndpoint& at) { addresses.push_back(address_text(std::string(at.host), at.port)); };
  SettingList join = node.get(settings::kJoin);
  while (const auto part = join.next()) {
    const ParsedListener at = *read_broker_address(*part);
    add({at.host, at.port});
  }
  if (!addresses.empty() || has_role(node, "controller")) return addresses;
  // A broker that never votes joins those that do.
  SettingList voters = node.get(settings::kControllerQuorumVoters);
  while (const auto part = voters.next()) add(read_voter(*part)->endpoint);
  if (!addresses.empty()) return addresses;
  SettingList servers = node.get(settings::kControllerQuorumBootstrapServers);
  while (const auto part = servers.next()) add(*read_endpoint(*part));
  return addresses;
}

std::vector<VoterAddress> initial_voters(const SettingValues& node) {
  std::vector<VoterAddress> voters;
  if (!join_addresses(node).empty()) return voters;
  const auto add = [&](BrokerId id, const ParsedEndpoint& at) {
    voters.push_back({id, address_text(std::string(at.host), at.port)});
  };
  SettingList list = node.get(settings::kControllerQuorumVoters);
  while (const auto part = list.next()) {
    const ParsedVoter voter = *read_voter(*part);
    add(BrokerId(voter.id), voter.endpoint);
  }
  if (voters.size() == 1) return {};  // check_node_settings has found that it is this node
  if (!voters.empty()) return voters;
  SettingList servers = node.get(settings::kControllerQuorumBootstrapServers);
  size_t others = 0;
  while (const auto part = servers.next()) {
    const ParsedEndpoint server = *read_endpoint(*part);
    add(kNoBroker, server);
    others += listens_at(node, server) ? 0 : 1;
  }
  if (others == 0) voters.clear();
  return voters;
}

std::string endpoint_text(const std::string& name, const std::string& host, uint16_t port) {
  return name + "://" + address_text(host, port);
}

}  // namespace ottla
