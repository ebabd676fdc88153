#include "core/access/tests/holes_testing.h"

#include <gtest/gtest.h>

#include "core/access/tests/sasl_testing.h"

namespace ottla {

std::string find_login_holes() {
  const sasl_testing::Password password(ScramMechanism::sha256);
  // Alice proves her messages correctly, whatever they say. Returns the user that she has become.
  const auto log_in = [&](const std::string& header, const std::string& before_nonce, const std::string& after_nonce) {
    sasl_testing::NoEntropy entropy;
    ScramServer server(ScramMechanism::sha256, password, "secret", entropy);
    const std::string first = header + "n=alice,r=abc";
    const std::string answer = server.take(first).answer;
    if (answer.empty()) return std::string();
    const std::string nonce = before_nonce + answer.substr(2, answer.find(',') - 2) + after_nonce;
    const std::string last = "c=" + base64_encode(BytesView::of(header)) + ",r=" + nonce;
    return server.take(password.prove(first, answer, last)).outcome == SaslStep::Outcome::done ? server.user() : "";
  };
  EXPECT_EQ(log_in("n,,", "", ""), "alice");
  EXPECT_EQ(log_in("n,a=alice,", "", ""), "alice");
  std::string holes;
  if (!log_in("n,,", "x", "").empty() || !log_in("n,,", "", "x").empty()) holes += "nonce_not_compared";
  if (!log_in("n,a=admin,", "", "").empty()) holes += "acts_for_another";
  return holes;
}

}  // namespace ottla
