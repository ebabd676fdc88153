#include "cluster/server/node/monitoring_port.h"

#include <sys/stat.h>

#include <utility>

#include "cluster/server/node/config/ports.h"
#include "cluster/server/node/descriptor_budget.h"
#include "cluster/transport/net/socket.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/settings/rules.h"

namespace ottla {
namespace {

HttpResponse method_not_allowed() {
  HttpResponse refusal = plain_error(405, "only GET and HEAD");
  refusal.headers.push_back({"Allow", "GET, HEAD"});
  return refusal;
}

// A directory has many paths, but only one inode.
std::string probes_name(const struct stat& directory) {
  return "ottla-probes/" + std::to_string(directory.st_dev) + "-" + std::to_string(directory.st_ino);
}

}  // namespace

Result<std::unique_ptr<MonitoringPort>, StartError> MonitoringPort::open(Loop& loop, JobThreads& threads, LogSink& sink,
                                                                         const SettingValues& settings,
                                                                         Options options) {
  std::unique_ptr<MonitoringPort> made;
  const bool is_default = settings.source(settings::kMetricsListener.name) == ConfigSource::default_config;
  const std::string_view address =
      settings.find(settings::kMetricsListener).value_or(options.has_default_address ? kDefaultAddress : "off");
  if (address == "off") return made;
  const ParsedEndpoint endpoint = *read_endpoint(address);
  const std::string host(endpoint.host);
  auto socket = listen_at(host, endpoint.port, {});
  if (is_default && !socket.ok() && socket.error().code == ErrorCode::address_in_use) socket = listen_at(host, 0, {});
  if (!socket.ok()) {
    StartError error = cannot_listen(std::string(settings::kMetricsListener.name), socket.error());
    if (error.code == ErrorCode::address_in_use && endpoint.port == read_endpoint(kDefaultAddress)->port)
      error.text += ". A node without this setting takes that port if it is free. Give each node a port, or `off`";
    return Failure(std::move(error));
  }
  made.reset(new MonitoringPort(loop));
  made->needs_tls_ = options.tls != nullptr;
  made->needs_login_ = made->needs_tls_ || (is_default && options.restricts_clients);
  made->is_default_ = is_default;
  made->owns_default_client_port_ = options.owns_default_client_port;
  made->address_ = address_text(host.empty() ? "0.0.0.0" : host, local_port(*socket));
  made->metrics_url_ = (made->needs_tls_ ? "https://" : "http://") + made->address_ + "/metrics";
  if (!host.empty()) options.host_names.push_back(host);
  const auto probe = [port = made.get()](HttpCallId id, const HttpRequest& request, const ClientAddress&) {
    port->probe(id, request);
  };
  HttpServer::Options server{
      .routes = {{.path = "/health",
                  .handle = probe,
                  .error = plain_error,
                  .takes_any_host = true,
                  .shows_authentication = [](int32_t) { return false; }},
                 {.path = "/metrics",
                  .handle = std::bind_front(&MonitoringPort::scrape, made.get()),
                  .error = plain_error,
                  .shows_authentication = [](int32_t status) { return status == 200; },
                  .cancel =
                      [port = made.get()](HttpCallId id) {
                        const auto is_it = [id](const auto& each) { return each.first == id; };
                        if (port->authorizing_.erase(id) + std::erase_if(port->scrapes_, is_it) != 0)
                          port->port_->server.respond(id, {});
                      }}},
      .host_names = std::move(options.host_names),
      .connections_max = DescriptorBudget::kMetricsClientsMax,
      .memory_size_max = options.allowed.budget.of(MemoryPart::metrics_port),
      .failed_login_delay = options.allowed.failed_login_delay};
  server.on_memory_limit = [port = made.get()](std::string_view client) {
    if (port->broker_ != nullptr) report_limit(port->broker_->sink(), Limit::http_memory, client);
  };
  made->port_ = std::make_unique<HttpPort>(loop, threads, sink, std::move(server), std::move(*socket),
                                           ListenerSecurity{.tls = std::move(options.tls), .takes_plain_text = true});
  return made;
}

void MonitoringPort::attach(Broker& broker, Host& host, std::function<Readiness()> readiness,
                            std::function<void(std::string&)> write_more) {
  broker_ = &broker;
  broker_host_ = &host;
  readiness_ = std::move(readiness);
  write_more_ = std::move(write_more);
}

void MonitoringPort::publish(const std::string& directory) {
  struct stat status{};
  if (name_ == nullptr && ::stat(directory.c_str(), &status) == 0)
    name_ = LocalName::publish(loop_, probes_name(status), address_);
}

std::optional<std::string> MonitoringPort::find(const std::string& directory) {
  struct stat status{};
  if (::stat(directory.c_str(), &status) != 0) return std::nullopt;
  return LocalName::find(probes_name(status), status.st_uid);
}

void MonitoringPort::probe(HttpCallId id, const HttpRequest& request) {
  const auto respond = [&](HttpResponse response) { port_->server.respond(id, std::move(response)); };
  if (request.method != "GET") return respond(method_not_allowed());
  const std::string_view path = std::string_view(request.target).substr(0, request.target.find('?'));
  const std::string_view query = std::string_view(request.target).substr(path.size());
  if (is_default_ && (query == kExpectConfigured || (query == kExpectDefault && !owns_default_client_port_)))
    return respond(plain_error(kUnexpectedNode, "this node has the port only because it was free"));
  if (path == "/health/live") return respond(plain_error(200, "live"));
  if (path != "/health/ready") return respond(plain_error(404, "the only paths are /health/live /health/ready"));
  const Readiness readiness = readiness_();
  respond(plain_error(readiness == Readiness::ready ? 200 : 503, text(readiness)));
}

void MonitoringPort::scrape(HttpCallId id, const HttpRequest& request, const ClientAddress& address) {
  constexpr ListenerId kFirstClientListener{0};
  const auto respond = [&](HttpResponse response) { port_->server.respond(id, std::move(response)); };
  const bool resets_turn = request.target.ends_with("?reset=turn");
  if (request.method != "GET") return respond(method_not_allowed());
  if (broker_ == nullptr) return respond(plain_error(503, text(Readiness::starting)));
  if (!needs_login_) return void(scrapes_.emplace_back(id, resets_turn));
  if (needs_tls_ && !address.is_encrypted)
    return respond(plain_error(403, "this node's metrics require https and a login"));
  auto pending = broker_->authorize_scrape(
      request, kFirstClientListener, address, [this, id, resets_turn](std::optional<HttpResponse> refusal) {
        refusal ? port_->server.respond(id, std::move(*refusal)) : void(scrapes_.emplace_back(id, resets_turn));
        authorizing_.erase(id);
      });
  if (pending != nullptr) authorizing_.emplace(id, std::move(pending));
  broker_host_->request_turn();
}

void MonitoringPort::turn(Instant) {
  const auto [id, resets_turn] = scrapes_.front();
  scrapes_.pop_front();
  port_->server.respond(id, metrics_page(resets_turn));
}

HttpResponse MonitoringPort::metrics_page(bool resets_turn) const {
  std::string page;
  broker_->write_metrics(page);
  write_more_(page);
  if (resets_turn) broker_->reset_longest_turn();
  return {.content_type = "text/plain; version=0.0.4; charset=utf-8", .body = std::move(page)};
}

}  // namespace ottla
