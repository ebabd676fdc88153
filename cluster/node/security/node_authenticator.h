// Guards the links of a node of a secure cluster, and does what they ask about certificates:
//
//   every node       knows whose certificates count, and ends the links of nodes that were removed
//   a voter          holds the keys of both authorities, which it fetches from another voter
//   any other node   asks a voter when the certificate for its clients is due
//   the controller   keeps invitations, in memory only, and admits who brings one
//
// node_authenticator.cc has what this node does for itself, and doorkeeper_errands.cc what it does for others.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cluster/node/security/members.h"
#include "cluster/node/security/secure_files.h"
#include "cluster/rpc/links.h"
#include "core/base/log_rate_limiter.h"

namespace ottla {

inline constexpr Duration kInvitationTime = Duration::from_s(int64_t{30} * 60);
// What the controller keeps of an invitation's secret.
std::string hash_of_invitation(const std::string& secret);

class NodeAuthenticator final : public PeerAuthenticator, private LoopMember {
 public:
  // All outlive this object.
  NodeAuthenticator(Loop& loop, JobThreads& threads, Links& links, const SecureFiles& files, LogSink& sink);
  ~NodeAuthenticator() override;

  // Reads the node's files, before the links are used. Errors are sentences for people.
  Result<void, std::string> open();
  // The node has started, and has not taken a turn yet. A founder gets its certificate now, when its cluster has an id.
  // The node lives as long as the loop runs.
  Result<void, std::string> attend(const Node& node, BrokerId id);
  // That of this node's certificate; kNoBroker if it has none yet.
  [[nodiscard]] BrokerId id() const { return self_.id; }
  // Set when the node was removed. It must stop then, or it would serve clients by rules that never change again.
  [[nodiscard]] const std::string& dismissal() const { return dismissal_; }

  // --- PeerAuthenticator
  std::unique_ptr<TlsSession> begin_tls(int socket, TlsSession::Side side) override;
  [[nodiscard]] std::optional<NodeIdentity> find_member(const std::string& subject) const override;
  void on_membership_revoked(const std::string& why) override { dismissal_ = why; }
  CertificateResponse serve(const NodeIdentity& asker, const CertificateRequest& errand) override;
  Result<RegisterBroker, std::string> redeem(const CertificateRequest& errand) override;
  CertificateResponse admit(const CertificateRequest& errand, const ControllerResponse& response) override;

 private:
  static constexpr Duration kLookEvery = Duration::from_s(1);
  struct OpenInvitation {
    NodeIdentity host;  // who asked for it
    Instant ends;
  };

  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override;
  [[nodiscard]] Instant next_deadline() const override { return look_at_; }
  void follow_members();
  void ask_a_voter();
  void complain(std::string_view what, const std::string& why);
  [[nodiscard]] bool votes(BrokerId node) const;
  [[nodiscard]] bool has_authorities() const { return !nodes_authority_.empty(); }
  CertificateResponse invite(const NodeIdentity& asker, const std::string& hash);
  [[nodiscard]] Result<CertificateResponse, std::string> certify(const CertificateRequest& errand, const NodeIdentity& pass) const;

  Loop& loop_;
  Links& links_;
  const SecureFiles& files_;
  LogSink& sink_;
  const Node* node_ = nullptr;

  NodeIdentity self_;
  std::string certificate_;  // of this node, without its key
  std::shared_ptr<TlsServer> server_;
  std::shared_ptr<TlsClient> client_;
  Members members_;
  std::string dismissal_;
  std::string nodes_authority_;  // both with their keys, or both empty
  std::string clients_authority_;
  std::string server_file_;
  std::map<std::string, OpenInvitation> invitations_;  // by their hashes

  Instant look_at_ = Instant::never();
  bool asks_ = false;
  size_t asked_count_ = 0;  // the voters are asked in turn
  LogRateLimiter refused_invitations_;
  std::string complaint_;  // the last that was logged
  SecureFolder::Files unwritten_;
  bool writes_ = false;
  JobThreads::Submitter submitter_;
  JobThreads::Submitter::Finished finished_;
};

}  // namespace ottla
