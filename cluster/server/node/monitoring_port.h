// The HTTP port at ottla.metrics.listener. It opens before the node has found its cluster.
//
//   /health/live    200 whenever the loop turns
//   /health/ready   200 once the node has done its part (core/broker/health/readiness.h), and otherwise 503
//   /metrics        the page for Prometheus
//
// The probes need no authentication, and name nothing. If the node's first client listener has TLS and authentication,
// /metrics needs both. The port then speaks TLS and plain text, so that a probe needs no certificate.
//
// The default address is on loopback, and has the console's rules: it gives way to a free port if it is taken, and it
// shows nothing that the first client listener would not show. So /metrics needs that listener's login there even
// without TLS.
//
// Any node of a machine may have got the default port. A probe can therefore say which node it expects there, and gets
// status 409 from any other. Or it can find the port by the node's data directory.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/server/node/http_limits.h"
#include "cluster/transport/http/port.h"
#include "cluster/transport/net/local_name.h"
#include "core/broker/broker.h"
#include "core/broker/runtime/start_error.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

class MonitoringPort final : private EventHandler {
 public:
  static constexpr std::string_view kDefaultAddress = "127.0.0.1:9404";
  // With this query, a probe expects a node whose settings name the port.
  static constexpr std::string_view kExpectConfigured = "?expect=configured";
  // With this one it also accepts the node that clients reach by default, whose settings give it port 9092.
  static constexpr std::string_view kExpectDefault = "?expect=default";
  static constexpr int32_t kUnexpectedNode = 409;

  struct Options {
    HttpLimits allowed;
    std::vector<std::string> host_names{};   // by which clients may call the node
    std::shared_ptr<const TlsServer> tls{};  // not null: /metrics needs TLS and authentication
    bool has_default_address = false;
    bool restricts_clients = false;  // the first client listener has SASL or ACLs
    bool owns_default_client_port = false;
  };
  // Null if the port is off, or has no address. The arguments outlive the result.
  static Result<std::unique_ptr<MonitoringPort>, StartError> open(Loop& loop, JobThreads& threads, LogSink& sink,
                                                                  const SettingValues& settings, Options options);
  ~MonitoringPort() override { loop_.remove_handler(*this); }

  // The node has a broker now. It and its host outlive this object. `write_more` appends the metrics of the host.
  void attach(Broker& broker, Host& host, std::function<Readiness()> readiness,
              std::function<void(std::string& page)> write_more);

  // Lets other processes of the machine find the port by this data directory. Only the first success counts.
  void publish(const std::string& directory);
  // Returns the address() of the node that uses this directory. Blocks for some seconds if that node hangs.
  static std::optional<std::string> find(const std::string& directory);

  // Whether the settings name no address, so that the node has chosen it.
  [[nodiscard]] bool is_default() const { return is_default_; }
  // "127.0.0.1:9404", with the real port.
  [[nodiscard]] const std::string& address() const { return address_; }
  // "http://127.0.0.1:9404/metrics", or the same with https.
  [[nodiscard]] const std::string& metrics_url() const { return metrics_url_; }
  Host& host() { return port_->host; }
  [[nodiscard]] size_t memory_size() const { return port_->server.counts().memory_size; }

 private:
  explicit MonitoringPort(Loop& loop) : loop_(loop) { loop_.add_handler(*this); }
  void probe(HttpCallId id, const HttpRequest& request);
  void scrape(HttpCallId id, const HttpRequest& request, const ClientAddress& address);
  [[nodiscard]] HttpResponse metrics_page(bool resets_turn) const;

  // The page of a large node takes long, so a turn writes only one.
  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override { return !scrapes_.empty(); }
  [[nodiscard]] Instant next_deadline() const override { return Instant::never(); }

  Loop& loop_;
  std::deque<std::pair<HttpCallId, bool>> scrapes_;  // that are allowed, and whether each resets the longest turn
  bool needs_tls_ = false;
  bool needs_login_ = false;
  bool is_default_ = false;
  bool owns_default_client_port_ = false;
  std::string address_;
  std::unique_ptr<LocalName> name_;
  std::string metrics_url_;
  Broker* broker_ = nullptr;
  Host* broker_host_ = nullptr;
  std::function<Readiness()> readiness_ = [] { return Readiness::starting; };
  std::function<void(std::string&)> write_more_;
  std::unique_ptr<HttpPort> port_;
  std::map<HttpCallId, std::shared_ptr<void>> authorizing_;  // scrapes whose passwords are being checked
};

}  // namespace ottla
