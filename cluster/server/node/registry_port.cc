#include "cluster/server/node/registry_port.h"

#include <algorithm>
#include <utility>

#include "cluster/server/node/descriptor_budget.h"
#include "cluster/server/node/http_limits.h"
#include "core/coordinators/registry/registry.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/limits/http.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/model/settings_load.h"

namespace ottla {
namespace {

constexpr uint16_t kDefaultRegistryPort = 8081;
constexpr int32_t kOutcomeUnknown = 50002;
constexpr SocketOptions kRegistrySocket{.backlog = static_cast<int>(limits::kHttpConnectionsMax)};

}  // namespace

std::string RegistryAddress::url(const std::string& advertised_host) const {
  if (port == 0) return {};
  return endpoint_text(is_tls ? "https" : "http", host.empty() ? advertised_host : host, port);
}

std::vector<std::string> http_host_names(const NodeOptions& options, const std::vector<BoundListener>& clients) {
  std::vector<std::string> names = options.certificate_names;
  names.push_back(machine_name());
  for (const BoundListener& client : clients) names.push_back(client.endpoint.advertised_host);
  SettingList configured = options.settings->get(settings::kHttpHostNames);
  while (const auto name = configured.next()) names.emplace_back(*name);
  return names;
}

Result<void, StartError> RegistryPort::configure(const std::vector<BoundListener>& clients) {
  const SettingValues& node = *options_.settings;
  const auto configured = node.find(settings::kSchemaRegistryListener);
  if (bind_host_.has_value() || clients.empty() || configured == "off") return {};
  const Endpoint& first = clients.front().endpoint;
  advertised_host_ = first.advertised_host;
  tls_ = clients.front().keys.tls;
  const bool is_safe = authenticates_over_tls(node, clients.front());
  std::string host = is_safe || is_loopback(first.host) ? first.host : "127.0.0.1";
  bind_port_ = options_.is_embedded ? 0 : kDefaultRegistryPort;
  if (configured.has_value()) {
    host = read_endpoint(*configured)->host;
    bind_port_ = read_endpoint(*configured)->port;
  }
  if (!is_safe && !is_loopback(host)) {
    options_.sink->warn("the schema registry is not on loopback, and its listener lacks TLS or authentication",
                        {{"address", host}, {"listener", first.name}});
  }
  address_.is_tls = tls_ != nullptr;
  address_.is_loopback = is_loopback(host);
  const bool is_wildcard = host.empty() || host == "0.0.0.0" || host == "::";
  // A certificate is for the advertised name.
  const bool is_advertised = host == first.host && is_loopback(first.advertised_host) == address_.is_loopback;
  address_.host = is_wildcard ? "" : is_advertised ? first.advertised_host : host;
  host_names_ = http_host_names(options_, clients);
  if (!is_wildcard) host_names_.push_back(host);
  bind_host_ = std::move(host);
  if (!options_.is_embedded || configured.has_value()) OTTLA_TRY_DONE(open());
  return {};
}

Result<RegistryAddress, StartError> RegistryPort::open() {
  if (port_ != nullptr || !bind_host_.has_value()) return address_;
  const SettingValues& node = *options_.settings;
  auto socket = listen_at(*bind_host_, bind_port_, kRegistrySocket);
  if (!socket.ok() && socket.error().code == ErrorCode::address_in_use &&
      !node.find(settings::kSchemaRegistryListener).has_value()) {
    socket = listen_at(*bind_host_, 0, kRegistrySocket);
  }
  if (!socket.ok()) return Failure(cannot_listen(std::string(settings::kSchemaRegistryListener.name), socket.error()));
  address_.port = local_port(*socket);
  HttpRoute route{.path = "",
                  .handle = [this](HttpCallId id, HttpRequest request,
                                   const ClientAddress& address) { handle(id, std::move(request), address); },
                  .error = registry::error_response,
                  .cancel = [this](HttpCallId id) { cancel(id); }};
  // The nodes of one loop give their parts to the one port.
  const size_t sharing_count = options_.links == nullptr ? 1 : options_.nodes_in_process;
  HttpServer::Options server{.routes = {std::move(route)},
                             .host_names = host_names_,
                             .connections_max = DescriptorBudget::of_this_process(sharing_count).http_max};
  const HttpLimits allowed(options_);
  server.memory_size_max = allowed.budget.of(MemoryPart::registry_port);
  server.failed_login_delay = allowed.failed_login_delay;
  server.on_memory_limit = [this](std::string_view client) {
    if (!members_.empty()) report_limit(members_.front().handler->sink(), Limit::http_memory, client);
  };
  port_ = std::make_unique<HttpPort>(loop_, *options_.threads, *options_.sink, std::move(server), std::move(*socket),
                                     ListenerSecurity{.tls = tls_});
  return address_;
}

// The server stays, so that the ids of calls that nodes still work on are not used again.
Result<void, StartError> RegistryPort::set_outage(Outage outage) {
  Host& host = port_->host;
  if (outage == Outage::stopped) {
    host.stop_listening();
    port_->server.discard_connections();
  } else if (is_stopped_) {
    auto socket = listen_at(*bind_host_, address_.port, kRegistrySocket);
    if (!socket.ok())
      return Failure(cannot_listen(std::string(settings::kSchemaRegistryListener.name), socket.error()));
    port_->listen(std::move(*socket), {.tls = tls_});
  }
  is_stopped_ = outage == Outage::stopped;
  if (outage == Outage::paused) {
    host.pause();
  } else {
    host.resume();
  }
  return {};
}

void RegistryPort::add(BrokerHandler& handler, Host& host) {
  members_.push_back({&handler, &host});
  handler.on_http_response([this](HttpCallId id, HttpResponse response) {
    if (calls_.erase(id.value()) != 0) port_->server.respond(id, std::move(response));
  });
}

void RegistryPort::remove(const BrokerHandler& handler) {
  std::erase_if(members_, [&](const Member& member) { return member.handler == &handler; });
  std::erase_if(calls_, [&](const auto& call) {
    if (call.second != &handler) return false;
    port_->server.respond(
        HttpCallId(call.first),
        registry::error_response(kOutcomeUnknown, "The node stopped during the request. A change may have been made."));
    return true;
  });
}

void RegistryPort::handle(HttpCallId id, HttpRequest request, const ClientAddress& address) {
  if (auto injected = interceptor_ ? interceptor_() : std::nullopt)
    return port_->server.respond(id, std::move(*injected));
  // A node that is not ready lets the request wait, and so does one that is cut off from the quorum.
  const auto rank = [](const Member& each) {
    return std::pair(each.handler->ready(), each.handler->quorum_leader() != kNoBroker);
  };
  const auto member = std::ranges::max_element(members_, {}, rank);
  if (member == members_.end()) {
    return port_->server.respond(id, registry::error_response(503, "No node in this process is running. Try again."));
  }
  calls_.emplace(id.value(), member->handler);
  member->handler->queue_registry_request(id, std::move(request), address);
  member->host->request_turn();
}

void RegistryPort::cancel(HttpCallId id) {
  const auto call = calls_.extract(id.value());
  if (call.empty()) return;
  for (const Member& member : members_) {
    if (member.handler != call.mapped()) continue;
    member.handler->queue_abandoned_request(id);
    member.host->request_turn();
  }
  port_->server.respond(id, registry::error_response(kOutcomeUnknown, "The connection has closed."));
}

}  // namespace ottla
