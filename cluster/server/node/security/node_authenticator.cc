#include "cluster/server/node/security/node_authenticator.h"

#include <algorithm>
#include <utility>

#include "cluster/server/node/security/certificate_reloader.h"
#include "cluster/server/node/security/client_config_file.h"
#include "cluster/transport/net/certificates.h"
#include "cluster/transport/net/host.h"
#include "core/foundation/base/hex.h"
#include "core/foundation/base/json_writer.h"
#include "core/foundation/base/sha2.h"
#include "core/foundation/model/limits/audit.h"
#include "core/foundation/model/limits/certificates.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/os/posix_clock.h"
#include "core/metadata/features.h"

namespace ottla {
namespace {

constexpr size_t kInvitationIdSize = 8;  // digits of its hash, by which the audit log links a join to its invitation

class WriteSecretsJob final : public Job {
 public:
  static constexpr std::string_view kName = "write secrets";
  WriteSecretsJob(SecretsDirectory secrets, SecretsDirectory::Files files, bool is_atomic)
      : directory_(std::move(secrets)), left_(std::move(files)), is_atomic_(is_atomic) {}
  Step step() override {
    const auto written =
        is_atomic_ ? directory_.replace(left_) : directory_.write(left_.begin()->first, left_.begin()->second);
    if (written.ok()) left_.erase(left_.begin(), is_atomic_ ? left_.end() : std::next(left_.begin()));
    if (!written.ok()) error_ = written.error();
    return written.ok() && !left_.empty() ? Step::more : Step::done;
  }
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const SecretsDirectory::Files& left() const { return left_; }
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  SecretsDirectory directory_;
  SecretsDirectory::Files left_;
  bool is_atomic_;
  std::string error_;
};

}  // namespace

NodeAuthenticator::NodeAuthenticator(Loop& loop, JobThreads& threads, Links& links, const SecuritySetup& files,
                                     BootstrapSecret secret, LogSink& sink)
    : loop_(loop), links_(links), files_(files), secret_(std::move(secret)), sink_(sink), submitter_(threads, [&loop] {
        loop.wake();
      }) {
  links_.set_authenticator(*this);
  loop_.add_handler(*this);
}

NodeAuthenticator::~NodeAuthenticator() { loop_.remove_handler(*this); }

Result<void, std::string> NodeAuthenticator::open() {
  const SecretsDirectory& secrets = files_.secrets();
  OTTLA_TRY(keys_, NodeKeys::read(secrets));
  self_ = keys_.identity();
  if (const auto server = secrets.read(secure_file::kServerKeystore); server.ok()) server_file_ = *server;
  if (secrets.has(secure_file::kMembers)) {
    OTTLA_TRY(const std::string text, secrets.read(secure_file::kMembers));
    const auto members = Members::parse(text);
    if (!members)
      return Failure(secrets.path(secure_file::kMembers) + " is damaged; replace it with a copy from another node");
    members_ = *members;
  }
  return {};
}

Result<void, std::string> NodeAuthenticator::attach(Node& node, BrokerId id) {
  const SecretsDirectory& secrets = files_.secrets();
  const std::string& cluster = node.broker().cluster_id();
  if (self_.id == kNoBroker) {
    OTTLA_TRY(const KeyPair keys, make_key_pair());
    OTTLA_TRY(const std::string certificate,
              issue_node_certificate(keys_.text(secure_file::kNodeCa), keys.public_key, name_of({cluster, id})));
    OTTLA_TRY_DONE(secrets.write(secure_file::kNode, certificate + keys.private_key));
    OTTLA_TRY_DONE(open());
  }
  if (self_.id != id || self_.cluster != cluster) {
    return Failure(secrets.path("") + " belongs to node " + std::to_string(self_.id.value()) + " of cluster " +
                   self_.cluster + ", but the data next to it belongs to node " + std::to_string(id.value()) +
                   " of cluster " + cluster);
  }
  node_ = &node;
  check_at_ = Instant();
  const auto before = secrets.read(secure_file::kAddress);
  if (before.ok() && *before == node.local_address()) return {};  // so that a node starts on a full disk
  return secrets.write(secure_file::kAddress, node.local_address());
}

std::unique_ptr<TlsSession> NodeAuthenticator::begin_tls(int socket, TlsSession::Side side) {
  return keys_.begin_tls(socket, side);
}

std::optional<NodeIdentity> NodeAuthenticator::find_member(const std::string& subject) const {
  auto identity = parse_identity(subject);
  if (!identity || identity->cluster != self_.cluster || !members_.has(*identity)) return std::nullopt;
  return identity;
}

bool NodeAuthenticator::votes(BrokerId node) const { return std::ranges::count(node_->broker().voters(), node) != 0; }

bool NodeAuthenticator::awaits_ca_keys() const {
  const bool is_stored = holds_ca_keys() && !is_writing_ && pending_writes_.empty();
  const bool had_them = holds_ca_keys() && ca_keys_deadline_ == Instant::never();
  return node_ != nullptr && !had_them && !is_stored && monotonic_now() < ca_keys_deadline_ && votes(self_.id);
}

// --- Turns

bool NodeAuthenticator::wants_turn() const {
  return submitter_.any_finished() || (node_ != nullptr && node_->broker().image()->end() > members_.end);
}

void NodeAuthenticator::turn(Instant now) {
  bool may_write = true;  // after a failure, the next check tries again
  submitter_.take_finished(finished_);
  for (const auto& [id, result] : finished_) {
    const auto& job = finished<WriteSecretsJob>(*result);
    pending_writes_.insert(job.left().begin(), job.left().end());  // except for those that have newer content
    may_write = job.left().empty();
    if (!may_write) warn_once("cannot write a file of the secure node", job.error());
    write_error_ = job.error();
    is_writing_ = false;
    if (may_write && next_keys_ && pending_writes_.empty()) end_step();
  }
  finished_.clear();
  update_members();
  if (!holds_ca_keys() && ca_keys_deadline_ == Instant::never() && votes(self_.id)) {
    ca_keys_deadline_ = now + kCaKeysWaitMax;
    check_at_ = now;
  }
  if (now >= check_at_) {
    check_at_ = now + (awaits_ca_keys() ? kCaKeysRetryInterval : kCheckInterval);
    request_from_voter();
    update_admin_addresses();
  }
  if (is_writing_ || !may_write || pending_writes_.empty()) return;
  is_writing_ = true;
  submitter_.start(JobId(1), std::make_unique<WriteSecretsJob>(files_.secrets(), std::exchange(pending_writes_, {}),
                                                               next_keys_.has_value()));
}

void NodeAuthenticator::update_members() {
  const MetadataImage& image = *node_->broker().image();
  if (image.end() < members_.end || image.end() == Offset(0)) return;
  Members now{.end = image.end(), .admitted = {}, .is_sole_voter = node_->broker().voters() == std::vector{self_.id}};
  for (const auto& [id, broker] : image.brokers()) now.admitted.emplace(id, broker->admitted);
  const Members before = std::exchange(members_, std::move(now));
  if (members_.admitted != before.admitted || members_.is_sole_voter != before.is_sole_voter) {
    pending_writes_[secure_file::kMembers] = members_.text();
    update_admin_addresses();
  }
  if (members_.end != before.end) links_.drop_former_members();
}

// The first node writes the admin's file before any other has joined.
void NodeAuthenticator::update_admin_addresses() {
  if (!node_->ready() || next_keys_ || is_writing_) return;
  std::string addresses = admin_addresses(*node_);
  // A file with a new password is about to replace this one, and a late write must not bring the old password back.
  if (addresses == admin_addresses_ || files_.secrets().has(secure_file::kNewPassword)) return;
  admin_addresses_ = std::move(addresses);
  const auto before = files_.secrets().read(secure_file::kAdminConfig);
  if (!before.ok()) return;
  if (auto text = with_addresses(*before, admin_addresses_))
    pending_writes_[secure_file::kAdminConfig] = std::move(*text);
}

void NodeAuthenticator::request_from_voter() {
  if (holds_ca_keys() || is_request_in_flight_ || next_keys_ || !node_->ready()) return;
  std::vector<BrokerId> others = node_->broker().voters();
  const bool is_voter = std::erase(others, self_.id) != 0;
  if (others.empty() || (!is_voter && !files_.is_renewal_due(server_file_, keys_.client_issuer()))) return;
  if (is_voter && keys_.stage() == RotationStage::uses_node_ca) return;  // a thief of the old CA could respond
  const auto keys = make_key_pair();
  if (!keys.ok()) return warn_once("cannot renew the certificate", keys.error());
  const CertificateRequest request{
      .what = is_voter ? CertificateRequest::What::fetch_authorities : CertificateRequest::What::renew,
      .server_key = keys->public_key,
      .names = files_.names()};
  const auto on_response = [this, is_voter,
                            key = keys->private_key](const Result<CertificateResponse, std::string>& response) {
    is_request_in_flight_ = false;
    if (!response.ok() || !response->refusal.empty()) {
      if (awaits_ca_keys()) return;  // the voter that it has asked may be new, too
      return warn_once(is_voter ? "waiting for the CA keys" : "cannot renew the certificate",
                       response.ok() ? response->refusal : response.error());
    }
    if (is_voter) {
      const SecretsDirectory::Files fetched{{secure_file::kNodeCa, response->nodes_authority},
                                            {secure_file::kClientCa, response->clients_authority}};
      auto with_keys = keys_.with(fetched);
      if (!with_keys.ok()) return warn_once("waiting for the CA keys", with_keys.error());
      keys_ = std::move(*with_keys);
      pending_writes_.insert(fetched.begin(), fetched.end());
    } else {
      pending_writes_[secure_file::kServerKeystore] = server_file_ =
          files_.server_file(response->server_certificate, key);
    }
  };
  is_request_in_flight_ = true;
  links_.send_certificate_request(node_->address_of(others[request_count_++ % others.size()]), request, on_response);
}

void NodeAuthenticator::warn_once(std::string_view what, const std::string& why) {
  constexpr size_t kRememberedMax = 16;
  if (warnings_.size() == kRememberedMax) warnings_.clear();
  if (warnings_.insert(why).second) sink_.warn(what, {{"why", why}});
}

// --- Requests from other nodes: invitations and certificates

std::string hash_of_invitation(const std::string& secret) {
  const Digest hash = sha2(Sha2::sha256, BytesView::of(secret));
  return hex_encode(hash.view());
}

void NodeAuthenticator::audit(std::string_view operation, AuditOutcome outcome, BrokerId node,
                              std::initializer_list<LogField> fields) {
  if (node_ == nullptr) return;
  AuditEntry entry{.operation = operation, .outcome = outcome, .via = "link"};
  if (node != kNoBroker) entry.principal = {"Node", std::to_string(node.value())};
  JsonWriter json(entry.request);
  json.begin_object();
  for (const LogField& field : fields) {
    if (!field.text.empty()) json.key(field.name), json.string(field.text.substr(0, limits::kAuditNameSizeMax));
  }
  json.end_object();
  node_->audit(entry);
}

void NodeAuthenticator::audit_join(const CertificateRequest& request, AuditOutcome outcome, BrokerId node) {
  const bool is_invited = request.what != CertificateRequest::What::bootstrap;
  const std::string invitation = is_invited ? hash_of_invitation(request.secret).substr(0, kInvitationIdSize) : "";
  audit("JoinNode", outcome, node, {{"address", request.address}, {"invitation", invitation}});
}

CertificateResponse NodeAuthenticator::serve(const NodeIdentity& requester, const CertificateRequest& request) {
  if (node_ == nullptr || !node_->ready()) return {.refusal = "the node is starting or stopping; try again"};
  if (request.what == CertificateRequest::What::describe_rotation) {
    auto state = describe_rotation();
    return state.ok() ? CertificateResponse{.rotation = std::move(*state)}
                      : CertificateResponse{.refusal = state.error()};
  }
  if (request.what >= CertificateRequest::What::trust_node_ca) {
    // Otherwise the thief of any broker's disk could have the nodes trust a CA of his own.
    const bool is_voter = votes(requester.id);
    if (!is_voter || !keys_.allows(requester, request.what)) audit("RotateCa", AuditOutcome::denied, requester.id, {});
    if (!is_voter) return {.refusal = "it accepts rotation steps only from a voter"};
    const auto begun = begin_step(requester, request);
    return {.refusal = begun.ok() ? "" : begun.error()};
  }
  const BrokerId controller = node_->broker().quorum().leader;
  if (request.what == CertificateRequest::What::invite && controller != self_.id) {
    return {.refusal = "the cluster has no controller at the moment; try again",
            .controller = node_->address_of(controller)};
  }
  if (!holds_ca_keys())
    return {.refusal = "node " + std::to_string(self_.id.value()) + " does not have the CA keys yet; try again"};
  if (!keys_.allows(requester, request.what)) {
    return {.refusal = "the CAs are being replaced, and node " + std::to_string(self_.id.value()) +
                       " accepts this request only from a node with the same CA as its own; try it on that node"};
  }
  if (request.what == CertificateRequest::What::invite) return invite(requester, request.secret);
  if (request.what == CertificateRequest::What::renew) {
    const auto made = issue_server_certificate(keys_.text(secure_file::kClientCa), request.server_key, request.names,
                                               kServerCertificateValidityDays);
    return made.ok() ? CertificateResponse{.server_certificate = *made} : CertificateResponse{.refusal = made.error()};
  }
  if (!votes(requester.id)) return {.refusal = "only a voter gets the CA keys"};
  sink_.info("gave the CA keys to a voter", {{"node", requester.id.value()}});
  return {.nodes_authority = keys_.text(secure_file::kNodeCa), .clients_authority = keys_.text(secure_file::kClientCa)};
}

CertificateResponse NodeAuthenticator::invite(const NodeIdentity& requester, const std::string& hash) {
  const Instant now = monotonic_now();
  std::erase_if(invitations_, [&](const auto& each) { return each.second.ends <= now; });
  if (invitations_.size() >= limits::kInvitationsMax)
    return {.refusal = "too many invitations are open; each expires after 30 minutes"};
  invitations_[hash] = {requester, now + kInvitationTtl};
  sink_.info("invited a node", {{"requested_by", requester.id.value()}});
  audit("InviteNode", AuditOutcome::success, requester.id, {{"invitation", hash.substr(0, kInvitationIdSize)}});
  return {.controller = node_->address_of(self_.id), .node_certificate = keys_.certificate()};
}

std::string NodeAuthenticator::bootstrap_proof(TlsSession::Side side, const std::string& channel_binding) {
  if (const auto read = secret_.refresh(); !read.ok())
    warn_once("does not admit nodes by bootstrap secret", read.error());
  return secret_.proof(side, channel_binding);
}

std::optional<CertificateResponse> NodeAuthenticator::defer_bootstrap(const CertificateRequest& request) {
  if (node_ == nullptr || !node_->ready())
    return CertificateResponse{.refusal = "has a cluster, and is starting or stopping"};
  const BrokerId controller = node_->broker().quorum().leader;
  if (controller == kNoBroker)
    return CertificateResponse{.refusal = "has a cluster, which has no controller at the moment"};
  if (controller != self_.id || request.node_key.empty())
    return CertificateResponse{.refusal = "has a cluster", .controller = node_->address_of(controller)};
  if (!holds_ca_keys()) return CertificateResponse{.refusal = "does not have the CA keys yet"};
  if (has_retired_secret()) {
    const std::string why =
        "has replaced its CAs, and no longer accepts the old bootstrap secret; put a new one in "
        "ottla.bootstrap.secret.file on all nodes";
    warn_once("does not admit nodes by bootstrap secret", why);
    return CertificateResponse{.refusal = why};
  }
  return std::nullopt;
}

Result<void, std::string> NodeAuthenticator::use_invitation(const std::string& secret) {
  const auto invitation = invitations_.extract(hash_of_invitation(secret));
  // A node that was removed must not come back by an invitation that it has made before.
  if (!invitation || invitation.mapped().ends <= monotonic_now() || !members_.has(invitation.mapped().host)) {
    if (refused_invitations_.try_acquire(monotonic_now()))
      sink_.warn("refused a node whose invitation is not valid",
                 {{"suppressed", refused_invitations_.take_suppressed_count()}});
    return Failure(std::string(
        "the invitation was already used, is more than 30 minutes old, or was invalidated by a controller restart"));
  }
  return {};
}

// The links have checked the proof of a bootstrap request.
Result<RegisterBroker, std::string> NodeAuthenticator::redeem(const CertificateRequest& request) {
  if (request.what != CertificateRequest::What::bootstrap) {
    const auto used = use_invitation(request.secret);
    if (!used.ok()) {
      audit_join(request, AuditOutcome::denied);
      return Failure(used.error());
    }
  }
  const auto address = read_endpoint(request.address);
  if (!address) return Failure(std::string("the new node has no address"));
  if (request.id == self_.id)
    return Failure("node " + std::to_string(self_.id.value()) + " is running, so choose a different node.id");
  // The broker registers again when it has started, with its real listeners and directories.
  return RegisterBroker{.id = request.id,
                        .incarnation = request.incarnation,
                        .rack = {},
                        .listeners = {{.name = "SASL_SSL", .host = std::string(address->host), .port = address->port}},
                        .directories = {},
                        .is_invited = true};
}

CertificateResponse NodeAuthenticator::admit(const CertificateRequest& request,
                                             const ControllerResponse& registration) {
  const auto* registered = std::get_if<BrokerRegistered>(&registration.what);
  const bool may_be_registered = registration.error == ErrorCode::request_timed_out;
  registered == nullptr ? audit_join(request, may_be_registered ? AuditOutcome::unknown : AuditOutcome::failure)
                        : audit_join(request, AuditOutcome::success, registered->id);
  if (registered == nullptr) return {.refusal = "the controller rejected the node: " + registration.message};
  const auto response = issue_certificates(request, {self_.cluster, registered->id, registered->epoch});
  if (!response.ok()) return {.refusal = response.error()};
  sink_.info("admitted a node", {{"node", registered->id.value()}, {"address", request.address}});
  return *response;
}

Result<CertificateResponse, std::string> NodeAuthenticator::issue_certificates(const CertificateRequest& request,
                                                                               const NodeIdentity& identity) const {
  CertificateResponse response{.nodes_authority = keys_.text(secure_file::kNodeTruststore),
                               .clients_authority = keys_.text(secure_file::kClientTruststore),
                               .sasl_secret = files_.sasl_secret(),
                               .retired_secret = keys_.text(secure_file::kRetiredSecret)};
  OTTLA_TRY(response.node_certificate,
            issue_node_certificate(keys_.text(secure_file::kNodeCa), request.node_key, name_of(identity)));
  OTTLA_TRY(response.server_certificate,
            issue_server_certificate(keys_.text(secure_file::kClientCa), request.server_key, request.names,
                                     kServerCertificateValidityDays));
  return response;
}

// --- The rotation of the CAs

bool NodeAuthenticator::has_retired_secret() {
  const std::string& retired = keys_.text(secure_file::kRetiredSecret);
  return !retired.empty() && retired == secret_.fingerprint();
}

RotationStage NodeAuthenticator::rotation_stage() const {
  if (keys_.stage() != RotationStage::uses_client_ca || node_ == nullptr) return keys_.stage();
  for (const ListenerKeys& listener : node_->certificates().listeners()) {
    const auto file = listener.files.find(files_.secrets().path(secure_file::kServerKeystore));
    if (file != listener.files.end() && files_.is_renewal_due(file->second, keys_.client_issuer()))
      return RotationStage::renews;
  }
  return RotationStage::uses_client_ca;
}

Result<RotationState, std::string> NodeAuthenticator::describe_rotation() {
  const MetadataImage& image = *node_->broker().image();
  if (image.feature(kOttlaVersion) < ottla_version::kCaRotation)
    return Failure(
        std::string("the cluster's ottla.version level does not support rotation; run `ottla upgrade finalize`"));
  if (next_keys_) return Failure(write_error_.empty() ? "it is still writing its files" : write_error_);
  RotationState state{.stage = rotation_stage(),
                      .newest_authority = keys_.newest_authority(),
                      .has_retired_secret = has_retired_secret()};
  if (state.stage == RotationStage::trusts_node_ca && next_node_key_.public_key.empty()) {
    OTTLA_TRY(next_node_key_, make_key_pair());
  }
  if (state.stage == RotationStage::renews) node_->certificates().reload_soon();
  state.node_key = next_node_key_.public_key;
  for (const auto& [id, broker] : image.brokers())
    state.members.push_back({id, broker->admitted, node_->address_of(id), votes(id)});
  if (const std::string old = keys_.old_client_issuer(); !old.empty())
    state.old_clients = node_->host().clients_of_issuer(old);
  state.failed_clients = node_->host().clients_with_failed_handshakes(monotonic_now() - kFailedHandshakesPeriod);
  return state;
}

Result<void, std::string> NodeAuthenticator::begin_step(const NodeIdentity& requester,
                                                        const CertificateRequest& request) {
  OTTLA_TRY_DONE(describe_rotation());
  // What was requested before the step must not overwrite its files.
  if (is_request_in_flight_ || is_writing_ || !pending_writes_.empty())
    return Failure(write_error_.empty() ? "it is busy with its files" : write_error_);
  OTTLA_TRY(SecretsDirectory::Files changes, keys_.changes_for(requester, request, next_node_key_.private_key));
  if (request.what == CertificateRequest::What::use_node_ca && !secret_.fingerprint().empty())
    changes[secure_file::kRetiredSecret] = secret_.fingerprint();
  const auto admin = files_.secrets().read(secure_file::kAdminConfig);
  if (admin.ok() && changes.contains(secure_file::kClientTruststore)) {
    if (auto text = with_trusted_pem(*admin, changes[secure_file::kClientTruststore]))
      changes[secure_file::kAdminConfig] = std::move(*text);
  }
  OTTLA_TRY(next_keys_, keys_.with(changes));
  pending_writes_ = std::move(changes);
  step_requester_ = requester.id;
  check_at_ = Instant();
  return {};
}

// The node acts on a step only when its files are durable.
void NodeAuthenticator::end_step() {
  // A thief of the old CA could have made an invitation.
  if (next_keys_->own_authority() != keys_.own_authority()) invitations_.clear();
  keys_ = *std::exchange(next_keys_, std::nullopt);
  next_node_key_ = {};
  check_at_ = Instant();
  links_.drop_former_members();
  sink_.info("completed a step of the CA rotation",
             {{"stage", static_cast<int>(keys_.stage())}, {"authority", keys_.newest_authority()}});
  audit("RotateCa", AuditOutcome::success, step_requester_,
        {{"stage", std::to_string(static_cast<int>(keys_.stage()))}, {"authority", keys_.newest_authority()}});
}

}  // namespace ottla
