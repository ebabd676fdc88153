// Attacks on a SCRAM server.
#include <gtest/gtest.h>

#include <string>

#include "core/access/tests/sasl_testing.h"

namespace ottla {
namespace {

// Alice sends correct proofs for her messages, whatever they contain. Returns the user that she is authenticated as.
std::string authenticate_alice(const std::string& header, const std::string& before_nonce = "",
                               const std::string& after_nonce = "") {
  const sasl_testing::Password password(ScramMechanism::sha256);
  sasl_testing::NoEntropy entropy;
  ScramServer server(ScramMechanism::sha256, password, "secret", entropy);
  const std::string first = header + "n=alice,r=abc";
  const std::string challenge = server.evaluate(first).response;
  if (challenge.empty()) return std::string();
  const std::string nonce = before_nonce + challenge.substr(2, challenge.find(',') - 2) + after_nonce;
  const std::string last = "c=" + base64_encode(BytesView::of(header)) + ",r=" + nonce;
  return server.evaluate(password.prove(first, challenge, last)).outcome == SaslStep::Outcome::done ? server.user()
                                                                                                    : "";
}

TEST(ScramAttack, final_message_with_another_nonce_is_rejected) {
  ASSERT_EQ(authenticate_alice("n,,"), "alice");
  EXPECT_EQ(authenticate_alice("n,,", "x", ""), "") << "a wrong nonce was accepted";
  EXPECT_EQ(authenticate_alice("n,,", "", "x"), "") << "a wrong nonce was accepted";
}

TEST(ScramAttack, authorization_id_of_another_user_is_rejected) {
  ASSERT_EQ(authenticate_alice("n,a=alice,"), "alice");
  EXPECT_EQ(authenticate_alice("n,a=admin,"), "") << "another user's authorization id was accepted";
}

}  // namespace
}  // namespace ottla
