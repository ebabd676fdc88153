#include "cluster/transport/rpc/peer_authenticator.h"

#include <gmock/gmock.h>

#include <set>

#include "cluster/transport/net/certificates.h"
#include "cluster/transport/rpc/tests/links_testing.h"
#include "core/foundation/base/hex.h"

namespace ottla {
namespace {

// Here a certificate's name is only the node's id. The authenticator with the id 0 shows none when it calls.
class SimpleAuthenticator final : public PeerAuthenticator {
 public:
  SimpleAuthenticator(const std::string& authority, int32_t id) {
    const KeyPair keys = make_key_pair().value();
    const std::string own =
        issue_node_certificate(authority, keys.public_key, std::to_string(id)).value() + keys.private_key;
    server_ = TlsServer::make({.certificates = own, .key = own, .trusted = authority}).value();
    client_ = TlsClient::make({.trusted = authority, .verify_hostname = false, .own = id == 0 ? "" : own}).value();
  }
  std::unique_ptr<TlsSession> begin_tls(int socket, TlsSession::Side side) override {
    return side == TlsSession::Side::server ? server_->accept(socket) : client_->connect(socket, "");
  }
  [[nodiscard]] std::optional<NodeIdentity> find_member(const std::string& subject) const override {
    if (!members.contains(subject)) return std::nullopt;
    return NodeIdentity{"one", BrokerId(std::stoi(subject.substr(3)))};
  }
  CertificateResponse serve(const NodeIdentity&, const CertificateRequest&) override {
    return {.nodes_authority = "the key"};
  }

  std::string bootstrap_proof(TlsSession::Side side, const std::string& channel_binding) override {
    if (secret.empty()) return {};
    if (side == TlsSession::Side::client && !replayed_proof.empty()) return replayed_proof;
    std::string proof = secret + (side == TlsSession::Side::client ? " calls " : " responds ") +
                        hex_encode(BytesView::of(channel_binding));
    if (side == TlsSession::Side::client) last_proof = proof;
    return proof;
  }
  std::optional<CertificateResponse> defer_bootstrap(const CertificateRequest&) override {
    ++proven_count;
    return CertificateResponse{.controller = "here:1"};
  }

  bool accepts(const NodeIdentity& member) override { return member.authority != dropped_authority; }
  [[nodiscard]] std::string own_authority() const override { return admitting_authority; }
  Result<RegisterBroker, std::string> redeem(const CertificateRequest&) override {
    admitting_authority = authority_after_redeeming;
    return RegisterBroker();
  }
  CertificateResponse admit(const CertificateRequest&, const ControllerResponse&) override {
    return {.node_certificate = "a certificate"};
  }
  void on_membership_revoked(const std::string&) override { is_revoked = true; }

  std::string dropped_authority = "none";
  std::string admitting_authority = "old";
  std::string authority_after_redeeming;
  bool is_revoked = false;
  std::string secret;
  std::string last_proof;
  std::string replayed_proof;
  int proven_count = 0;
  std::set<std::string> members{"CN=1", "CN=2", "CN=3"};

 private:
  std::shared_ptr<TlsServer> server_;
  std::shared_ptr<TlsClient> client_;
};

class SecureLinks : public testing::Test {
 protected:
  struct SecureNode : LinkedNode {
    SecureNode(SecureLinks& test, int32_t id, int32_t certified_id)
        : LinkedNode(test.loop_.loop, test.loop_.threads, id), authenticator(test.authority_, certified_id) {
      links().set_authenticator(authenticator);
      if (id == 1) links().use_network_threads(test.network_threads_);  // the other end stays on the loop
    }
    SimpleAuthenticator authenticator;
  };
  void expect_rejection(SecureNode& caller, SecureNode& callee, int32_t id, const std::string& why) {
    caller.add_peer(callee);
    caller.send(id, 99);
    ASSERT_TRUE(loop_.run_until([&] { return !caller.sink.lines.empty(); }));
    EXPECT_THAT(caller.sink.lines.front(), testing::HasSubstr(why));
    EXPECT_THAT(callee.recorder.numbers, testing::Not(testing::Contains(99)));
  }

  static SettingValues eager_settings() {
    SettingValues settings(SettingScope::node, SettingProfile::node);
    EXPECT_TRUE(settings.set("ottla.network.threads.eager", "true", ConfigSource::static_broker).ok());
    return settings;
  }

  TestLoop loop_;
  const SettingValues settings_ = eager_settings();
  ReasonSink sink_;
  NetworkThreads network_threads_{loop_.loop, settings_, {.memory_size = SIZE_MAX}, sink_};
  const std::string authority_ = make_ca("nodes").value();
  SecureNode one_{*this, 1, 1};
};

TEST_F(SecureLinks, carry_messages_until_a_node_is_no_member_any_more) {
  SecureNode two(*this, 2, 2);
  two.add_peer(one_);
  for (uint64_t number = 1; number <= 4; ++number) two.send(1, number, number % 2 * 9'000'000);
  ASSERT_TRUE(loop_.run_until([&] { return one_.recorder.numbers.size() == 4; }));
  EXPECT_THAT(one_.recorder.numbers, testing::ElementsAre(1, 2, 3, 4));
  one_.authenticator.members.erase("CN=2");
  one_.links().drop_former_members();
  EXPECT_EQ(one_.counts().open, 0U);
  expect_rejection(two, one_, 1, "node 2 was removed");
}

TEST_F(SecureLinks, move_only_the_data_connection_to_a_network_thread) {
  auto two = std::make_unique<SecureNode>(*this, 2, 2);
  two->add_peer(one_);
  std::vector<Bytes> batches;
  for (size_t size = 1; size < 9'000'000; size = size * 3 + 1) {
    BytesBuffer batch;
    for (size_t at = 0; at < size; ++at) batch.append(static_cast<uint8_t>(at % 251));
    batches.push_back(batch.freeze());
  }
  two->send_batches(1, 1, batches);
  ASSERT_TRUE(loop_.run_until([&] { return !one_.recorder.batches.empty(); }));
  one_.send_batches(2, 2, one_.recorder.batches);
  ASSERT_TRUE(loop_.run_until([&] { return !two->recorder.batches.empty(); }));
  EXPECT_TRUE(std::ranges::equal(two->recorder.batches, batches, {}, &Bytes::view, &Bytes::view));
  ASSERT_EQ(network_threads_.stats().size(), 1U);
  EXPECT_EQ(network_threads_.stats()[0].connections, 1U);
  one_.send_batches(2, 3, batches);
  two.reset();
  EXPECT_TRUE(loop_.run_until([&] { return one_.recorder.count("lost the process of 2") == 1; }));
  EXPECT_TRUE(loop_.run_until([&] { return network_threads_.stats()[0].connections == 0; }));
}

TEST_F(SecureLinks, end_when_their_ca_is_dropped_and_stop_no_node) {
  SecureNode two(*this, 2, 2);
  two.add_peer(one_);
  two.send(1, 1);
  ASSERT_TRUE(loop_.run_until([&] { return one_.recorder.numbers.size() == 1; }));
  // Its TLS still trusts the CA, as that of a handshake does which has begun before.
  one_.authenticator.dropped_authority = read_certificate(authority_)->fingerprint;
  one_.links().drop_former_members();
  ASSERT_EQ(one_.counts().open, 0U) << "the attack succeeded: a link of the old CA stays";
  std::optional<bool> is_served;
  two.links().send_certificate_request(one_.address(), {.what = CertificateRequest::What::fetch_authorities},
                                       [&](const auto& response) { is_served = response.ok(); });
  ASSERT_TRUE(loop_.run_until([&] { return is_served.has_value(); }));
  ASSERT_EQ(is_served, false) << "the attack succeeded: a handshake of the old CA counts";
  ASSERT_TRUE(loop_.run_until([&] { return two.counts().connects_failed > 0; }));
  EXPECT_FALSE(two.authenticator.is_revoked);
}

TEST_F(SecureLinks, admit_no_node_whose_invitation_is_older_than_the_ca) {
  one_.recorder.respond_to_id_requests_via(&one_.links());
  SecureNode newcomer(*this, 2, 0);
  const auto join = [&](const std::string& authority_meanwhile) {
    std::optional<std::string> certificate;
    newcomer.links().send_certificate_request(one_.address(), {.what = CertificateRequest::What::join},
                                              [&](const auto& response) { certificate = response->node_certificate; });
    one_.authenticator.authority_after_redeeming = authority_meanwhile;
    EXPECT_TRUE(loop_.run_until([&] { return certificate.has_value(); }));
    return certificate;
  };
  EXPECT_EQ(join("old"), "a certificate");
  EXPECT_EQ(join("new"), "") << "the attack succeeded";
}

TEST_F(SecureLinks, trust_the_certificate_and_not_what_a_node_claims) {
  SecureNode impostor(*this, 2, 3);
  expect_rejection(impostor, one_, 1, "node 2 has the certificate of node 3");
  expect_rejection(one_, impostor, 2, "node 2 has the certificate of node 3");
}

TEST_F(SecureLinks, disclose_nothing_to_a_foreign_node) {
  one_.recorder.respond_to_id_requests_via(&one_.links());
  SecureNode foreign_node(*this, 2, 0);
  expect_rejection(foreign_node, one_, 1, "it needs an invitation");
  int response_count = 0;
  const auto expect_none = [&](const auto& response) {
    ++response_count;
    EXPECT_FALSE(response.ok());
  };
  foreign_node.links().describe_node(one_.address(), expect_none);
  foreign_node.links().allocate_id(one_.address(), {}, expect_none);
  foreign_node.links().send_certificate_request(
      one_.address(), {.what = CertificateRequest::What::fetch_authorities}, [&](const auto& response) {
        ++response_count;
        EXPECT_EQ(response.value().refusal, "only a node of the cluster may ask this");
      });
  EXPECT_TRUE(loop_.run_until([&] { return response_count == 3; }));
}

TEST_F(SecureLinks, take_a_bootstrap_request_only_with_both_proofs_of_this_session) {
  SecureNode newcomer(*this, 2, 0);
  const auto is_answered = [&] {
    std::optional<bool> result;
    newcomer.links().send_certificate_request(one_.address(), {.what = CertificateRequest::What::bootstrap},
                                              [&](const auto& response) { result = response.ok(); });
    EXPECT_TRUE(loop_.run_until([&] { return result.has_value(); }));
    return result == true;
  };
  EXPECT_FALSE(is_answered()) << "the attack succeeded: neither has a secret";
  one_.authenticator.secret = "right";
  newcomer.authenticator.secret = "wrong";
  EXPECT_FALSE(is_answered()) << "the attack succeeded: the caller trusts a node without its secret";
  EXPECT_EQ(one_.authenticator.proven_count, 0) << "the attack succeeded";
  newcomer.authenticator.secret = "right";
  EXPECT_TRUE(is_answered());
  newcomer.authenticator.replayed_proof = newcomer.authenticator.last_proof;
  EXPECT_FALSE(is_answered());
  EXPECT_EQ(one_.authenticator.proven_count, 1) << "the attack succeeded: a proof was replayed";
}

}  // namespace
}  // namespace ottla
