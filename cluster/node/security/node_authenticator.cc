#include "cluster/node/security/node_authenticator.h"

#include <algorithm>
#include <utility>

#include "cluster/net/certificates.h"

namespace ottla {
namespace {

class SecretsWrite final : public Job {
 public:
  static constexpr std::string_view kName = "write secrets";
  SecretsWrite(SecureFolder folder, SecureFolder::Files files) : folder_(std::move(folder)), left_(std::move(files)) {}
  Step step() override {
    const auto written = folder_.write(left_.begin()->first, left_.begin()->second);
    if (written.ok()) left_.erase(left_.begin());
    if (!written.ok()) trouble_ = written.error();
    return written.ok() && !left_.empty() ? Step::more : Step::done;
  }
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const SecureFolder::Files& left() const { return left_; }
  [[nodiscard]] const std::string& trouble() const { return trouble_; }

 private:
  SecureFolder folder_;
  SecureFolder::Files left_;
  std::string trouble_;
};

}  // namespace

NodeAuthenticator::NodeAuthenticator(Loop& loop, JobThreads& threads, Links& links, const SecureFiles& files, LogSink& sink)
    : loop_(loop), links_(links), files_(files), sink_(sink), submitter_(threads, [&loop] { loop.wake(); }) {
  links_.set_authenticator(*this);
  loop_.join(*this);
}

NodeAuthenticator::~NodeAuthenticator() { loop_.leave(*this); }

Result<void, std::string> NodeAuthenticator::open() {
  const SecureFolder& folder = files_.folder();
  if (folder.has(secure_file::kNodesAuthority) && folder.has(secure_file::kAuthority)) {
    OTTLA_TRY(nodes_authority_, folder.read(secure_file::kNodesAuthority));
    OTTLA_TRY(clients_authority_, folder.read(secure_file::kAuthority));
  }
  if (const auto server = folder.read(secure_file::kServer); server.ok()) server_file_ = *server;
  if (folder.has(secure_file::kMembers)) {
    OTTLA_TRY(const std::string text, folder.read(secure_file::kMembers));
    const auto members = Members::parse(text);
    if (!members) return Failure(folder.path(secure_file::kMembers) + " is damaged; that of another node will do");
    members_ = *members;
  }
  if (!folder.has(secure_file::kNode)) return {};
  OTTLA_TRY(const std::string own, folder.read(secure_file::kNode));
  OTTLA_TRY(const std::string trusted, folder.read(secure_file::kNodesTrust));
  const auto facts = read_certificate(own);
  const auto pass = facts.ok() ? read_pass(facts->subject) : std::nullopt;
  if (!pass) return Failure(folder.path(secure_file::kNode) + " has no certificate of a node");
  self_ = *pass;
  certificate_ = facts->pem;
  // The authority goes along, because an invited node knows only its fingerprint.
  OTTLA_TRY(server_, TlsServer::make(
                         {.certificates = certificate_ + trusted, .key = own, .knows_1_2 = false, .trusted = trusted}));
  OTTLA_TRY(client_, TlsClient::make({.trusted = trusted, .checks_name = false, .own = own}));
  return {};
}

Result<void, std::string> NodeAuthenticator::attend(const Node& node, BrokerId id) {
  const SecureFolder& folder = files_.folder();
  const std::string& cluster = node.broker().cluster_id();
  if (server_ == nullptr) {
    OTTLA_TRY(const KeyPair keys, make_key_pair());
    OTTLA_TRY(const std::string certificate, issue_node_certificate(nodes_authority_, keys.public_key, name_of({cluster, id})));
    OTTLA_TRY_DONE(folder.write(secure_file::kNode, certificate + keys.private_key));
    OTTLA_TRY_DONE(open());
  }
  if (self_.id != id || self_.cluster != cluster) {
    return Failure(folder.path("") + " belongs to node " + std::to_string(self_.id.value()) + " of cluster " +
                   self_.cluster + ", and the data beside it to node " + std::to_string(id.value()) + " of cluster " +
                   cluster);
  }
  node_ = &node;
  look_at_ = Instant();
  const auto before = folder.read(secure_file::kAddress);
  if (before.ok() && *before == node.local_address()) return {};  // so that a node starts on a full disk
  return folder.write(secure_file::kAddress, node.local_address());
}

std::unique_ptr<TlsSession> NodeAuthenticator::begin_tls(int socket, TlsSession::Side side) {
  OTTLA_ASSERT(server_ != nullptr);
  return side == TlsSession::Side::server ? server_->accept(socket) : client_->connect(socket, "");
}

std::optional<NodeIdentity> NodeAuthenticator::find_member(const std::string& subject) const {
  auto pass = read_pass(subject);
  if (!pass || pass->cluster != self_.cluster || !members_.has(*pass)) return std::nullopt;
  return pass;
}

bool NodeAuthenticator::votes(BrokerId node) const { return std::ranges::count(node_->broker().voters(), node) != 0; }

// --- Turns

bool NodeAuthenticator::wants_turn() const {
  return submitter_.any_finished() || (node_ != nullptr && node_->broker().image()->end() > members_.end);
}

void NodeAuthenticator::turn(Instant now) {
  bool may_write = true;  // after a failure, the next look tries again
  submitter_.take_finished(finished_);
  for (const auto& [id, result] : finished_) {
    const auto& job = finished<SecretsWrite>(*result);
    unwritten_.insert(job.left().begin(), job.left().end());  // but for those that have a newer text
    may_write = job.left().empty();
    if (!may_write) complain("cannot write a file of the secure node", job.trouble());
    writes_ = false;
  }
  finished_.clear();
  follow_members();
  if (now >= look_at_) {
    look_at_ = now + kLookEvery;
    ask_a_voter();
  }
  if (writes_ || !may_write || unwritten_.empty()) return;
  writes_ = true;
  submitter_.start(JobId(1), std::make_unique<SecretsWrite>(files_.folder(), std::exchange(unwritten_, {})));
}

void NodeAuthenticator::follow_members() {
  const MetadataImage& image = *node_->broker().image();
  if (image.end() < members_.end || image.end() == Offset(0)) return;
  Members now{.end = image.end(), .admitted = {}, .votes_alone = node_->broker().voters() == std::vector{self_.id}};
  for (const auto& [id, broker] : image.brokers()) now.admitted.emplace(id, broker->admitted);
  const Members before = std::exchange(members_, std::move(now));
  if (members_.admitted != before.admitted || members_.votes_alone != before.votes_alone)
    unwritten_[secure_file::kMembers] = members_.text();
  if (members_.end != before.end) links_.drop_former_members();
}

void NodeAuthenticator::ask_a_voter() {
  if (has_authorities() || asks_ || !node_->ready()) return;
  std::vector<BrokerId> others = node_->broker().voters();
  const bool is_voter = std::erase(others, self_.id) != 0;
  if (others.empty() || (!is_voter && !files_.is_due(server_file_))) return;
  const auto keys = make_key_pair();
  if (!keys.ok()) return complain("cannot renew the certificate", keys.error());
  const CertificateRequest errand{.what = is_voter ? CertificateRequest::What::fetch_authorities : CertificateRequest::What::renew,
                      .server_key = keys->public_key,
                      .names = files_.names()};
  const auto hear = [this, is_voter, key = keys->private_key](const Result<CertificateResponse, std::string>& answer) {
    asks_ = false;
    if (!answer.ok() || !answer->refusal.empty()) {
      return complain(is_voter ? "waits for the keys of the authorities" : "cannot renew the certificate",
                      answer.ok() ? answer->refusal : answer.error());
    }
    if (is_voter) {
      unwritten_[secure_file::kNodesAuthority] = nodes_authority_ = answer->nodes_authority;
      unwritten_[secure_file::kAuthority] = clients_authority_ = answer->clients_authority;
    } else {
      unwritten_[secure_file::kServer] = server_file_ = files_.server_file(answer->server_certificate, key);
    }
  };
  asks_ = true;
  links_.send_certificate_request(node_->address_of(others[asked_count_++ % others.size()]), errand, hear);
}

void NodeAuthenticator::complain(std::string_view what, const std::string& why) {
  if (std::exchange(complaint_, why) != why) sink_.warn(what, {{"why", why}});
}

}  // namespace ottla
