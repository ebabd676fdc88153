// The port of the schema registry. The nodes of a loop share it, and it outlives each of them. Each request goes to the
// first node that is not paused, if possible one that is ready and knows the controller.
//
// The port has the TLS and the authentication of the first client listener.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "cluster/server/node/broker_handler.h"
#include "cluster/server/node/config/ports.h"
#include "cluster/server/node/node.h"
#include "cluster/transport/http/port.h"

namespace ottla {

// The names by which HTTP clients may call a node (request_checks.h).
std::vector<std::string> http_host_names(const NodeOptions& options, const std::vector<BoundListener>& clients);

class RegistryPort {
 public:
  // The loop and everything in the options must outlive the port, and the port must outlive the nodes.
  RegistryPort(Loop& loop, const NodeOptions& options) : loop_(loop), options_(options) {}

  // Each node calls this when it has bound its listeners. The first call opens the port, unless that waits for use.
  Result<void, StartError> configure(const std::vector<BoundListener>& clients);
  // Opens the port if it is not open. The address has no port if the registry is off.
  Result<RegistryAddress, StartError> open();
  // Has no port while it is not open.
  [[nodiscard]] const RegistryAddress& address() const { return address_; }
  // Returns the registry's URL for the clients of the first listener.
  [[nodiscard]] std::string url() const { return address_.url(advertised_host_); }
  // Null while it is not open.
  [[nodiscard]] const HttpServer* server() const { return port_ == nullptr ? nullptr : &port_->server; }

  // A node may get requests from add() until remove(). Those that it has not answered then get error 50002.
  void add(BrokerHandler& handler, Host& host);
  void remove(const BrokerHandler& handler);

  // For the faults of a test cluster. If it returns a response, no node gets the request.
  using Interceptor = std::function<std::optional<HttpResponse>()>;
  void set_interceptor(Interceptor interceptor) { interceptor_ = std::move(interceptor); }
  // Also for faults, once the port is open. It fails if another program has taken the port of a stopped registry.
  enum class Outage : uint8_t { none, stopped, paused };
  Result<void, StartError> set_outage(Outage outage);

 private:
  struct Member {
    BrokerHandler* handler;
    Host* host;
  };
  void handle(HttpCallId id, HttpRequest request, const ClientAddress& address);
  void cancel(HttpCallId id);

  Loop& loop_;
  const NodeOptions options_;
  std::optional<std::string> bind_host_;  // not set: it is off, or no node has a client listener
  uint16_t bind_port_ = 0;
  std::string advertised_host_;
  std::shared_ptr<const TlsServer> tls_;
  std::vector<std::string> host_names_;
  RegistryAddress address_;
  std::unique_ptr<HttpPort> port_;
  Interceptor interceptor_;
  bool is_stopped_ = false;
  std::vector<Member> members_;
  std::unordered_map<uint64_t, const BrokerHandler*> calls_;
};

}  // namespace ottla
