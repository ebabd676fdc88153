#include "cluster/rpc/peer_authenticator.h"

#include <gmock/gmock.h>

#include <set>

#include "cluster/net/certificates.h"
#include "cluster/rpc/tests/links_testing.h"

namespace ottla {
namespace {

// Here a certificate's name is only the node's id. The guard with the id 0 shows none when it calls.
class SimpleGuard final : public PeerAuthenticator {
 public:
  SimpleGuard(const std::string& authority, int32_t id) {
    const KeyPair keys = make_key_pair().value();
    const std::string own = issue_node_certificate(authority, keys.public_key, std::to_string(id)).value() + keys.private_key;
    server_ = TlsServer::make({.certificates = own, .key = own, .trusted = authority}).value();
    client_ = TlsClient::make({.trusted = authority, .checks_name = false, .own = id == 0 ? "" : own}).value();
  }
  std::unique_ptr<TlsSession> begin_tls(int socket, TlsSession::Side side) override {
    return side == TlsSession::Side::server ? server_->accept(socket) : client_->connect(socket, "");
  }
  [[nodiscard]] std::optional<NodeIdentity> find_member(const std::string& subject) const override {
    if (!members.contains(subject)) return std::nullopt;
    return NodeIdentity{"one", BrokerId(std::stoi(subject.substr(3)))};
  }
  CertificateResponse serve(const NodeIdentity&, const CertificateRequest&) override { return {.nodes_authority = "the key"}; }

  std::set<std::string> members{"CN=1", "CN=2", "CN=3"};

 private:
  std::shared_ptr<TlsServer> server_;
  std::shared_ptr<TlsClient> client_;
};

class GuardedLinks : public testing::Test {
 protected:
  struct Guarded : LinkedNode {
    Guarded(GuardedLinks& test, int32_t id, int32_t certified_id)
        : LinkedNode(test.loop_.loop, test.loop_.threads, id), guard(test.authority_, certified_id) {
      links().set_authenticator(guard);
    }
    SimpleGuard guard;
  };
  void expect_refusal(Guarded& caller, Guarded& callee, int32_t id, const std::string& why) {
    caller.know(callee);
    caller.say(id, 99);
    ASSERT_TRUE(loop_.run_until([&] { return !caller.sink.said.empty(); }));
    EXPECT_THAT(caller.sink.said.front(), testing::HasSubstr(why));
    EXPECT_THAT(callee.diary.questions, testing::Not(testing::Contains(99)));
  }

  PatientLoop loop_;
  const std::string authority_ = make_authority("nodes").value();
  Guarded one_{*this, 1, 1};
};

TEST_F(GuardedLinks, carry_messages_until_a_node_is_no_member_any_more) {
  Guarded two(*this, 2, 2);
  two.know(one_);
  for (uint64_t number = 1; number <= 4; ++number) two.say(1, number, number % 2 * 9'000'000);
  ASSERT_TRUE(loop_.run_until([&] { return one_.diary.questions.size() == 4; }));
  EXPECT_THAT(one_.diary.questions, testing::ElementsAre(1, 2, 3, 4));
  one_.guard.members.erase("CN=2");
  one_.links().drop_former_members();
  EXPECT_EQ(one_.counts().open, 0U);
  expect_refusal(two, one_, 1, "node 2 was removed");
}

TEST_F(GuardedLinks, believe_the_certificate_and_not_what_a_node_says) {
  Guarded liar(*this, 2, 3);
  expect_refusal(liar, one_, 1, "node 2 has the certificate of node 3");
  expect_refusal(one_, liar, 2, "node 2 has the certificate of node 3");
}

TEST_F(GuardedLinks, tell_a_stranger_nothing) {
  one_.diary.answer_newcomers_by(&one_.links());
  Guarded stranger(*this, 2, 0);
  expect_refusal(stranger, one_, 1, "it needs an invitation");
  int answer_count = 0;
  const auto expect_none = [&](const auto& answer) {
    ++answer_count;
    EXPECT_FALSE(answer.ok());
  };
  stranger.links().ask(one_.address(), expect_none);
  stranger.links().enroll(one_.address(), {}, expect_none);
  stranger.links().send_certificate_request(one_.address(), {.what = CertificateRequest::What::fetch_authorities}, [&](const auto& answer) {
    ++answer_count;
    EXPECT_EQ(answer.value().refusal, "only a node of the cluster may ask this");
  });
  EXPECT_TRUE(loop_.run_until([&] { return answer_count == 3; }));
}

}  // namespace
}  // namespace ottla
