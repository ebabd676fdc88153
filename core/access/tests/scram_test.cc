#include "core/access/scram.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace ottla {
namespace {

using Outcome = SaslStep::Outcome;

class ConstantEntropy final : public Entropy {
 public:
  explicit ConstantEntropy(uint8_t byte) : byte_(byte) {}
  void fill(std::span<uint8_t> out) override { std::ranges::fill(out, byte_); }

 private:
  uint8_t byte_;
};

ScramCredential credential_of(ScramMechanism mechanism, std::string_view password) {
  const Sha2 hash = mechanism == ScramMechanism::sha256 ? Sha2::sha256 : Sha2::sha512;
  const std::string salt = "some salt";
  const Digest salted = pbkdf2(hash, BytesView::of(password), BytesView::of(salt), kScramIterationsMin);
  return make_credential(mechanism, salted.view().text(), salt, kScramIterationsMin);
}

class ScramTest : public testing::TestWithParam<ScramMechanism> {
 protected:
  ScramServer server() {
    return {GetParam(),
            [](std::string_view user) -> std::optional<ScramCredential> {
              if (user != "al,ice") return std::nullopt;
              return credential_of(GetParam(), "pencil");
            },
            "secret", ones_};
  }
  ScramClient client(const std::string& user, const std::string& password) {
    return {GetParam(), user, password, zeros_};
  }
  // The server's last step.
  static SaslStep authenticate(ScramClient client, ScramServer server) {
    const SaslStep first = server.evaluate(client.begin());
    EXPECT_EQ(first.outcome, Outcome::in_progress) << first.why;
    const SaslStep second = client.evaluate(first.response);
    EXPECT_EQ(second.outcome, Outcome::in_progress) << second.why;
    return server.evaluate(second.response);
  }

  ConstantEntropy zeros_{0};
  ConstantEntropy ones_{1};
};

TEST_P(ScramTest, accepts_only_the_correct_password) {
  EXPECT_EQ(authenticate(client("al,ice", "pencil"), server()).outcome, Outcome::done);
  const SaslStep wrong = authenticate(client("al,ice", "pencils"), server());
  const SaslStep unknown = authenticate(client("bob", "pencil"), server());
  EXPECT_EQ(wrong.outcome, Outcome::refused);
  EXPECT_EQ(unknown.outcome, Outcome::refused);
  EXPECT_EQ(wrong.why, unknown.why);
}

TEST_P(ScramTest, gives_an_unknown_user_the_same_salt_each_time) {
  const auto first = [&](const std::string& user) { return server().evaluate(client(user, "").begin()).response; };
  EXPECT_EQ(first("bob"), first("bob"));
  EXPECT_NE(first("bob"), first("eve"));
}

TEST_P(ScramTest, rejects_a_server_with_a_wrong_signature) {
  ScramClient client = this->client("al,ice", "pencil");
  ScramServer server = this->server();
  const SaslStep last = client.evaluate(server.evaluate(client.begin()).response);
  std::string response = server.evaluate(last.response).response;
  response[5] = response[5] == 'A' ? 'B' : 'A';
  EXPECT_EQ(client.evaluate(response).outcome, Outcome::refused);
}

TEST_P(ScramTest, refuses_malformed_and_replayed_messages) {
  for (const char* first :
       {"", "n", "n,", "n,,", "n,,n=,r=a", "n,,n=a", "n,,n=a,r=", "n,,r=a,n=a", "p=tls-unique,,n=a,r=b",
        "n,a=eve,n=al=2Cice,r=b", "n,,n=a=b,r=c", "n,,n=al=2Cice,r=b,tokenauth=true"}) {
    EXPECT_EQ(server().evaluate(first).outcome, Outcome::refused) << first;
  }
  EXPECT_EQ(server().evaluate("n,,n=a,r=" + std::string(1000, 'b')).outcome, Outcome::in_progress);
  EXPECT_EQ(server().evaluate("n,,n=a,r=" + std::string(3000, 'b')).outcome, Outcome::refused);
  ScramClient client = this->client("al,ice", "pencil");
  ScramServer server = this->server();
  const std::string last = client.evaluate(server.evaluate(client.begin()).response).response;
  ones_ = ConstantEntropy(2);  // another exchange has another nonce
  ScramServer later = this->server();
  (void)later.evaluate(this->client("al,ice", "pencil").begin());
  EXPECT_EQ(later.evaluate(last).why, "the nonce belongs to another exchange");
  EXPECT_EQ(server.evaluate(last).outcome, Outcome::done);
  EXPECT_EQ(server.evaluate(last).outcome, Outcome::refused) << "a final message counts once";
}

TEST_P(ScramTest, rejects_a_server_that_asks_for_too_few_iterations) {
  ScramClient client = this->client("al,ice", "pencil");
  const std::string nonce = client.begin().substr(client.begin().find("r="));
  EXPECT_EQ(client.evaluate(nonce + "more,s=AAAA,i=1").outcome, Outcome::refused);
}

INSTANTIATE_TEST_SUITE_P(Mechanisms, ScramTest, testing::Values(ScramMechanism::sha256, ScramMechanism::sha512),
                         [](const auto& test) { return test.param == ScramMechanism::sha256 ? "sha256" : "sha512"; });

// The messages of one exchange, as another implementation has computed them.
TEST(Scram, matches_another_implementation) {
  ConstantEntropy zeros(0);
  ConstantEntropy ones(1);
  ScramClient client(ScramMechanism::sha512, "al,ice", "pencil", zeros);
  ScramServer server(
      ScramMechanism::sha512, [](auto) { return credential_of(ScramMechanism::sha512, "pencil"); }, "", ones);
  const std::string first = client.begin();
  EXPECT_EQ(first, "n,,n=al=2Cice,r=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA");
  const SaslStep challenge = server.evaluate(first);
  EXPECT_EQ(challenge.response,
            "r=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB,s=c29tZSBzYWx0,i=4096");
  const SaslStep proof = client.evaluate(challenge.response);
  EXPECT_EQ(proof.response,
            "c=biws,r=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB,p="
            "VmKefmSL7aQnWR8aIjf2RFBHQqsc2n2v3cQL/qeKUOWeVsNAzyoe0/L4zBJc52CL+VYTgDJbw0tAIkA8dsi8pg==");
  const SaslStep end = server.evaluate(proof.response);
  EXPECT_EQ(end.response, "v=pH9ktFRJ/+Xg0CXfhKeYXW54sYQxyCbTiLUKzk5qNxEeNdy2dacxiFiCOCMOw6Wen3+3A9S9jKoZfL6x+Tymkw==");
  EXPECT_EQ(client.evaluate(end.response).outcome, Outcome::done);
}

}  // namespace
}  // namespace ottla
