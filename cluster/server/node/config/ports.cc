#include "cluster/server/node/config/ports.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "core/access/plain.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/handles/security.h"
#include "core/foundation/model/limits/local_clusters.h"
#include "core/foundation/model/settings_load.h"

namespace ottla {
namespace {

constexpr int kPortsTried = 2 * limits::kProcessNodesMax;  // each node of a machine takes two

Result<FileDescriptor, NetError> listen_with_port_fallback(const Endpoint& endpoint, const SocketOptions& options,
                                                           LogSink& sink) {
  auto socket = listen_at(endpoint.host, endpoint.port, options);
  const auto is_taken = [&] { return !socket.ok() && socket.error().code == ErrorCode::address_in_use; };
  if (!endpoint.allows_port_fallback || !is_taken()) return socket;
  for (int tried = 1; tried < kPortsTried && is_taken(); ++tried) {
    socket = listen_at(endpoint.host, static_cast<uint16_t>(endpoint.port + tried * kPortStride), options);
  }
  if (is_taken()) socket = listen_at(endpoint.host, 0, options);
  if (socket.ok()) {
    sink.info("using another port, because one is in use",
              {{"listener", endpoint.name}, {"in_use", endpoint.port}, {"port", local_port(*socket)}});
  }
  return socket;
}

}  // namespace

std::string machine_name() {
  char name[256] = "";
  return ::gethostname(name, sizeof(name) - 1) == 0 && name[0] != '\0' ? name : "localhost";
}

uint16_t find_free_port(uint16_t first) {
  for (int tried = 0; tried < kPortsTried; ++tried) {
    const auto port = static_cast<uint16_t>(first + tried * kPortStride);
    if (listen_at("0.0.0.0", port, {}).ok()) return port;
  }
  return 0;
}

SocketOptions socket_options(const SettingValues& node) {
  return {.backlog = static_cast<int>(node.get(settings::kSocketListenBacklogSize)),
          .send_buffer = static_cast<int>(node.get(settings::kSocketSendBufferBytes)),
          .receive_buffer = static_cast<int>(node.get(settings::kSocketReceiveBufferBytes))};
}

StartError cannot_listen(const std::string& what, const NetError& error) {
  return {what + ": " + error.text, error.code};
}

Result<std::vector<BoundListener>, StartError> bind_listeners(const SettingValues& node,
                                                              std::vector<Endpoint> endpoints, LogSink& sink) {
  std::vector<BoundListener> bound;
  for (Endpoint& endpoint : endpoints) {
    auto socket = listen_with_port_fallback(endpoint, socket_options(node), sink);
    if (!socket.ok()) {
      StartError error = cannot_listen("listener " + endpoint.name, socket.error());
      const bool is_default = node.source(settings::kListeners.name) == ConfigSource::default_config;
      if (is_default && error.code == ErrorCode::address_in_use) {
        error.text += ". If a node is running there, this one can join it: ottla node --join localhost:9093";
      }
      return Failure(std::move(error));
    }
    endpoint.port = local_port(*socket);
    if (endpoint.advertised_port == 0) endpoint.advertised_port = endpoint.port;
    if (endpoint.advertised_host.empty()) endpoint.advertised_host = machine_name();
    auto keys = ListenerKeys::read(node, endpoint);
    if (!keys.ok())
      return Failure(StartError{"listener " + endpoint.name + ": " + keys.error(), ErrorCode::bad_setting});
    if (ignores_client_auth(node, endpoint.name)) {
      sink.warn("ssl.client.auth does not apply to a SASL listener; listener.name.<name>.ssl.client.auth does",
                {{"listener", endpoint.name}});
    }
    const BoundListener& added =
        bound.emplace_back(BoundListener{std::move(endpoint), std::move(*socket), std::move(*keys)});
    if (!authenticates_over_tls(node, added) && !is_loopback(added.endpoint.host)) {
      sink.warn(
          "a listener lacks TLS or authentication, and is not on loopback; ottla.insecure.listeners allows that",
          {{"listener", added.endpoint.name}, {"address", address_text(added.endpoint.host, added.endpoint.port)}});
      if (added.keys.tls == nullptr && std::ranges::count(added.endpoint.mechanisms, kPlainMechanism) != 0) {
        sink.warn("a listener offers PLAIN without TLS, so anyone on the network path can read the passwords",
                  {{"listener", added.endpoint.name}});
      }
    }
  }
  return bound;
}

bool authenticates_over_tls(const SettingValues& node, const BoundListener& listener) {
  const Endpoint& at = listener.endpoint;
  return listener.keys.tls != nullptr &&
         (!at.mechanisms.empty() || node.get(settings::kSslClientAuth, at.name) == "required");
}

std::string inter_node_address(const SettingValues& node, const std::vector<BoundListener>& controllers,
                               const std::vector<BoundListener>& clients) {
  const Endpoint* at = &(controllers.empty() ? clients : controllers).front().endpoint;
  const auto name = node.find(settings::kInterBrokerListenerName);
  for (const BoundListener& listener : clients) {
    if (controllers.empty() && name.has_value() && same_listener(listener.endpoint.name, *name))
      at = &listener.endpoint;
  }
  return address_text(at->advertised_host, at->advertised_port);
}

}  // namespace ottla
