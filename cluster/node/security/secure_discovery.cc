#include "cluster/node/security/secure_discovery.h"

#include <algorithm>
#include <map>
#include <optional>

#include "cluster/net/certificates.h"
#include "cluster/net/host.h"
#include "cluster/node/config/ports.h"
#include "cluster/node/membership/rejecting_handler.h"
#include "cluster/node/monitoring_port.h"
#include "cluster/node/security/bootstrap_secret.h"
#include "cluster/node/security/invitation.h"
#include "core/os/posix_clock.h"

namespace ottla {
namespace {

class SecureDiscovery final : PeerAuthenticator, EventHandler {
 public:
  SecureDiscovery(Loop& loop, JobThreads& threads, LogSink& sink, const SecureDiscoveryOptions& options)
      : loop_(loop),
        sink_(sink),
        options_(options),
        self_{configured_node_id(options.node), options.incarnation},
        secret_(options.node),
        links_(Links::make(loop, threads, sink)),
        host_(loop, handler_, threads, nullptr, sink) {
    for (const std::string& address : options.contacts) contacts_.try_emplace(address);
    links_->set_authenticator(*this);
    host_.connect_peers(*links_);
    loop_.add_handler(*this);
  }
  ~SecureDiscovery() override { loop_.remove_handler(*this); }

  Result<void, std::string> run(FileDescriptor socket) {
    OTTLA_TRY_DONE(secret_.refresh());
    OTTLA_TRY(join_, JoinRequest::make(options_.node, options_.files, options_.incarnation));
    join_.request.what = CertificateRequest::What::bootstrap;
    // Nobody checks this certificate. TLS only needs one.
    OTTLA_TRY(const std::string own, make_ca("A new node of Ottla"));
    OTTLA_TRY(server_, TlsServer::make({.certificates = own, .key = own, .enable_tls_1_2 = false}));
    OTTLA_TRY(client_,
              TlsClient::make({.verify_hostname = false, .enable_tls_1_2 = false, .skips_verification = true}));
    host_.listen(ListenerId(0), "SASL_SSL", std::move(socket), {});
    loop_.run_until([this] { return admission_.has_value() || may_bootstrap() || options_.is_cancelled(); });
    if (admission_.has_value()) return join_.store(*admission_, options_.files);
    if (options_.is_cancelled()) return Failure(std::string("the node stops before it has found its cluster"));
    return {};
  }

 private:
  static constexpr Duration kPollInterval = Duration::from_ms(200);
  static constexpr Duration kLogInterval = Duration::from_s(10);
  struct Contact {
    bool is_in_flight = false;
    std::optional<CertificateResponse::Newcomer> newcomer;  // by its last response
    std::string error = "no response yet";
  };

  [[nodiscard]] bool may_bootstrap() const {
    const auto is_self = [&](const auto& each) { return each.second.newcomer->incarnation == self_.incarnation; };
    const auto is_new_and_later = [&](const auto& each) {
      return each.second.newcomer.has_value() && (is_self(each) || each.second.newcomer->id > self_.id);
    };
    return options_.may_bootstrap && !has_seen_cluster_ && std::ranges::all_of(contacts_, is_new_and_later) &&
           std::ranges::any_of(contacts_, is_self);
  }

  void on_response(Contact& contact, const Result<CertificateResponse, std::string>& response) {
    contact.is_in_flight = false;
    contact.newcomer = response.ok() ? response->newcomer : std::nullopt;
    contact.error = response.ok() ? response->refusal : response.error();
    if (!response.ok()) return;
    if (contact.newcomer.has_value()) {
      if (contact.newcomer->incarnation == self_.incarnation)
        contact.error.clear();
      else if (contact.newcomer->id == self_.id && self_.id != kNoBroker)
        contact.error = "has the same node.id";
      return;
    }
    has_seen_cluster_ = true;
    if (!response->controller.empty() && !admission_.has_value()) request_admission(response->controller);
  }

  // One request at a time: the controller would admit the node twice, and only the later certificate would count.
  void request_admission(const std::string& controller) {
    if (is_requesting_admission_ || monotonic_now() < request_admission_at_) return;
    is_requesting_admission_ = true;
    links_->send_certificate_request(controller, join_.request, [this, controller](const auto& response) {
      is_requesting_admission_ = false;
      request_admission_at_ = monotonic_now() + kPollInterval;
      if (response.ok() && response->refusal.empty()) admission_ = *response;
      admission_error_ =
          "the controller at " + controller + ": " + (response.ok() ? response->refusal : response.error());
    });
  }

  // --- EventHandler
  void turn(Instant now) override {
    poll_at_ = now + kPollInterval;
    std::string why = admission_error_;
    for (auto& [address, contact] : contacts_) {
      if (!contact.error.empty()) why += (why.empty() ? "" : "; ") + address + ": " + contact.error;
      if (std::exchange(contact.is_in_flight, true)) continue;
      links_->send_certificate_request(
          address, {.what = CertificateRequest::What::bootstrap},
          [this, asked = &contact](const auto& response) { on_response(*asked, response); });
    }
    if (now < log_at_) return;
    log_at_ = now + kLogInterval;
    sink_.info("waits for the other nodes, to join their secure cluster or to bootstrap one", {{"why", why}});
  }
  [[nodiscard]] bool wants_turn() const override { return false; }
  [[nodiscard]] Instant next_deadline() const override { return poll_at_; }

  // --- PeerAuthenticator
  std::unique_ptr<TlsSession> begin_tls(int socket, TlsSession::Side side) override {
    return side == TlsSession::Side::server ? server_->accept(socket) : client_->connect(socket, "");
  }
  [[nodiscard]] std::optional<NodeIdentity> find_member(const std::string&) const override { return std::nullopt; }
  std::string bootstrap_proof(TlsSession::Side side, const std::string& channel_binding) override {
    return secret_.proof(side, channel_binding);
  }
  std::optional<CertificateResponse> defer_bootstrap(const CertificateRequest&) override {
    return CertificateResponse{.refusal = "has no cluster yet", .newcomer = self_};
  }

  Loop& loop_;
  LogSink& sink_;
  const SecureDiscoveryOptions& options_;
  const CertificateResponse::Newcomer self_;
  BootstrapSecret secret_;
  JoinRequest join_;
  std::shared_ptr<TlsServer> server_;
  std::shared_ptr<TlsClient> client_;
  std::map<std::string, Contact> contacts_;
  bool has_seen_cluster_ = false;
  bool is_requesting_admission_ = false;
  Instant request_admission_at_;
  std::string admission_error_;
  std::optional<CertificateResponse> admission_;
  Instant poll_at_;
  Instant log_at_ = monotonic_now() + Duration::from_s(1);
  std::unique_ptr<Links> links_;  // their callbacks use the members above
  RejectingHandler handler_;
  Host host_;
};

}  // namespace

Result<void, StartError> discover_secure_cluster(Loop& loop, JobThreads& threads, LogSink& sink,
                                                 const SecureDiscoveryOptions& options) {
  const Endpoint endpoint = client_endpoints(options.node).front();
  auto socket = listen_at(endpoint.host, endpoint.port, socket_options(options.node));
  if (!socket.ok()) return Failure(cannot_listen("listener " + endpoint.name, socket.error()));
  OTTLA_TRY(const std::unique_ptr<MonitoringPort> probes, MonitoringPort::open(loop, threads, sink, options.node, {}));
  const auto found = SecureDiscovery(loop, threads, sink, options).run(std::move(*socket));
  if (!found.ok()) return Failure(StartError{found.error()});
  return {};
}

}  // namespace ottla
