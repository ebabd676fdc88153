#include "core/access/plain.h"

#include <gtest/gtest.h>

#include "core/access/tests/sasl_testing.h"
#include "core/foundation/model/limits/authentication.h"

namespace ottla {
namespace {

class PlainTest : public testing::Test {
 protected:
  bool authenticates(const std::string& message) {
    const auto find = [&](ScramMechanism kind, std::string_view user) {
      return kind == mechanism ? password(user) : std::nullopt;
    };
    PlainServer server(find, "secret", known);
    SaslStep step = server.evaluate(message);
    if (step.outcome == SaslStep::Outcome::needs_work) {
      ++work_count;
      step = server.evaluate(step.work());
    }
    return step.outcome == SaslStep::Outcome::done;
  }

  ScramMechanism mechanism = ScramMechanism::sha512;
  sasl_testing::Password password{mechanism};
  const std::string correct = plain_message("alice", "pencil");
  PasswordCache known;
  int work_count = 0;
};

TEST_F(PlainTest, checks_a_password_against_either_kind_of_credential) {
  for (const auto kind : {ScramMechanism::sha512, ScramMechanism::sha256}) {
    mechanism = kind;
    password = sasl_testing::Password(kind);
    EXPECT_TRUE(authenticates(correct));
    EXPECT_FALSE(authenticates(plain_message("alice", "pencils")));
    EXPECT_FALSE(authenticates(plain_message("bob", "pencil")));
  }
  EXPECT_EQ(work_count, 6) << "an unknown user takes the same steps";
}

TEST_F(PlainTest, remembers_a_password_until_the_credential_changes) {
  EXPECT_TRUE(authenticates(correct));
  EXPECT_TRUE(authenticates(correct));
  EXPECT_EQ(work_count, 1);
  password = sasl_testing::Password(mechanism, "pen");
  EXPECT_FALSE(authenticates(correct));
  EXPECT_FALSE(authenticates(correct)) << "a wrong password is not remembered";
}

TEST_F(PlainTest, accepts_only_the_users_own_authorization_id) {
  EXPECT_TRUE(authenticates("alice" + correct));
  EXPECT_FALSE(authenticates("admin" + correct));
}

TEST_F(PlainTest, refuses_malformed_messages_without_work) {
  for (size_t size = 0; size <= correct.find("pencil"); ++size) EXPECT_FALSE(authenticates(correct.substr(0, size)));
  EXPECT_FALSE(authenticates(correct + '\0'));
  EXPECT_FALSE(authenticates(plain_message("", "pencil")));
  EXPECT_FALSE(authenticates(plain_message(std::string(kUserNameSizeMax + 1, 'a'), "pencil")));
  EXPECT_FALSE(authenticates(plain_message("alice", std::string(limits::kPasswordSizeMax + 1, 'p'))));
  EXPECT_EQ(work_count, 0);
}

}  // namespace
}  // namespace ottla
