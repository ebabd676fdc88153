// Authenticates the links between the nodes of a secure cluster, and serves certificate requests:
//
//   every node       knows whose certificates are valid, and closes the links of nodes that were removed
//   a voter          holds the keys of both CAs, which it fetches from another voter
//   any other node   requests a new server certificate from a voter when its own is due for renewal
//   the controller   keeps invitations, in memory only, and admits a node that presents one or has the bootstrap secret
//
// Every node also takes the steps of a rotation of the CAs that `ottla ca rotate` asks for (node_keys.h).
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "cluster/server/node/security/bootstrap_secret.h"
#include "cluster/server/node/security/members.h"
#include "cluster/server/node/security/node_keys.h"
#include "cluster/server/node/security/security_setup.h"
#include "cluster/transport/rpc/links.h"
#include "core/broker/security/audit_entry.h"
#include "core/foundation/base/log_rate_limiter.h"

namespace ottla {

inline constexpr Duration kInvitationTtl = Duration::from_s(int64_t{30} * 60);
// What the controller keeps of an invitation's secret.
std::string hash_of_invitation(const std::string& secret);

class NodeAuthenticator final : public PeerAuthenticator, private EventHandler {
 public:
  // All outlive this object.
  NodeAuthenticator(Loop& loop, JobThreads& threads, Links& links, const SecuritySetup& files, BootstrapSecret secret,
                    LogSink& sink);
  ~NodeAuthenticator() override;

  // Reads the node's files, before the links are used. Errors are messages for the user.
  Result<void, std::string> open();
  // The node has started, and has not taken a turn yet. The node that bootstraps a cluster gets its certificate now,
  // because the cluster has an id. The node must exist as long as the loop runs.
  Result<void, std::string> attach(Node& node, BrokerId id);
  // The node id in this node's certificate; kNoBroker if it has none yet.
  [[nodiscard]] BrokerId id() const { return self_.id; }
  // Set when the node was removed. It must stop then, or it would serve clients with ACLs that are never updated again.
  [[nodiscard]] const std::string& removal_reason() const { return removal_reason_; }

  // Whether this node votes, and does not have the keys of the CAs on its disk yet. If it cannot get them within half a
  // minute, they may be lost, and this is false again.
  [[nodiscard]] bool awaits_ca_keys() const;
  [[nodiscard]] RotationStage rotation_stage() const;

  // --- PeerAuthenticator
  std::unique_ptr<TlsSession> begin_tls(int socket, TlsSession::Side side) override;
  [[nodiscard]] std::optional<NodeIdentity> find_member(const std::string& subject) const override;
  bool accepts(const NodeIdentity& member) override { return keys_.trusts(member.authority); }
  [[nodiscard]] std::string own_authority() const override { return keys_.own_authority(); }
  void on_membership_revoked(const std::string& why) override { removal_reason_ = why; }
  CertificateResponse serve(const NodeIdentity& requester, const CertificateRequest& request) override;
  std::string bootstrap_proof(TlsSession::Side side, const std::string& channel_binding) override;
  std::optional<CertificateResponse> defer_bootstrap(const CertificateRequest& request) override;
  Result<RegisterBroker, std::string> redeem(const CertificateRequest& request) override;
  CertificateResponse admit(const CertificateRequest& request, const ControllerResponse& registration) override;

 private:
  static constexpr Duration kCheckInterval = Duration::from_s(1);
  static constexpr Duration kCaKeysRetryInterval = Duration::from_ms(50);
  static constexpr Duration kCaKeysWaitMax = Duration::from_s(30);
  static constexpr Duration kFailedHandshakesPeriod = Duration::from_s(int64_t{5} * 60);
  struct PendingInvitation {
    NodeIdentity host;  // the node that requested it
    Instant ends;
  };

  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override;
  [[nodiscard]] Instant next_deadline() const override { return check_at_; }
  void update_members();
  void update_admin_addresses();
  void request_from_voter();
  void warn_once(std::string_view what, const std::string& why);
  [[nodiscard]] bool votes(BrokerId node) const;
  [[nodiscard]] bool holds_ca_keys() const { return keys_.holds_ca_keys(); }
  [[nodiscard]] bool has_retired_secret();
  Result<RotationState, std::string> describe_rotation();
  Result<void, std::string> begin_step(const NodeIdentity& requester, const CertificateRequest& request);
  void end_step();
  // `node` is the one that asks, if it has an id. Fields without a text are left out.
  void audit(std::string_view operation, AuditOutcome outcome, BrokerId node, std::initializer_list<LogField> fields);
  void audit_join(const CertificateRequest& request, AuditOutcome outcome, BrokerId node = kNoBroker);
  Result<void, std::string> use_invitation(const std::string& secret);
  CertificateResponse invite(const NodeIdentity& requester, const std::string& hash);
  [[nodiscard]] Result<CertificateResponse, std::string> issue_certificates(const CertificateRequest& request,
                                                                            const NodeIdentity& identity) const;

  Loop& loop_;
  Links& links_;
  const SecuritySetup& files_;
  BootstrapSecret secret_;
  LogSink& sink_;
  Node* node_ = nullptr;

  NodeIdentity self_;
  NodeKeys keys_;
  std::optional<NodeKeys> next_keys_;  // those of a step whose files are not durable yet
  // The node that requested the rotation step in next_keys_.
  BrokerId step_requester_ = kNoBroker;
  KeyPair next_node_key_;
  Members members_;
  std::string removal_reason_;
  std::string server_file_;
  std::string admin_addresses_;                           // those that the admin's file was last compared with
  std::map<std::string, PendingInvitation> invitations_;  // by their hashes

  Instant check_at_ = Instant::never();
  bool is_request_in_flight_ = false;
  size_t request_count_ = 0;  // requests go to the voters in turn
  LogRateLimiter refused_invitations_;
  std::set<std::string> warnings_;               // that were logged lately
  Instant ca_keys_deadline_ = Instant::never();  // set when it first needs them
  SecretsDirectory::Files pending_writes_;
  bool is_writing_ = false;
  // The error of the last attempt to write the files.
  std::string write_error_;
  JobThreads::Submitter submitter_;
  JobThreads::Submitter::Finished finished_;
};

}  // namespace ottla
