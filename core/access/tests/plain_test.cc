#include "core/access/plain.h"

#include <gtest/gtest.h>

#include "core/access/tests/sasl_testing.h"
#include "core/model/limits.h"

namespace ottla {
namespace {

class PlainTest : public testing::Test {
 protected:
  bool gets_in(const std::string& message) {
    const auto find = [&](ScramMechanism kind, std::string_view user) {
      return kind == mechanism ? password(user) : std::nullopt;
    };
    PlainServer server(find, "secret", known);
    SaslStep step = server.take(message);
    if (step.outcome == SaslStep::Outcome::works) {
      ++work_count;
      step = server.take(step.work());
    }
    return step.outcome == SaslStep::Outcome::done;
  }

  ScramMechanism mechanism = ScramMechanism::sha512;
  sasl_testing::Password password{mechanism};
  const std::string right = plain_message("alice", "pencil");
  KnownPasswords known;
  int work_count = 0;
};

TEST_F(PlainTest, checks_a_password_against_either_kind_of_credential) {
  for (const auto kind : {ScramMechanism::sha512, ScramMechanism::sha256}) {
    mechanism = kind;
    password = sasl_testing::Password(kind);
    EXPECT_TRUE(gets_in(right));
    EXPECT_FALSE(gets_in(plain_message("alice", "pencils")));
    EXPECT_FALSE(gets_in(plain_message("bob", "pencil")));
  }
  EXPECT_EQ(work_count, 6) << "an unknown user takes the same steps";
}

TEST_F(PlainTest, remembers_a_password_until_the_credential_changes) {
  EXPECT_TRUE(gets_in(right));
  EXPECT_TRUE(gets_in(right));
  EXPECT_EQ(work_count, 1);
  password = sasl_testing::Password(mechanism, "pen");
  EXPECT_FALSE(gets_in(right));
  EXPECT_FALSE(gets_in(right)) << "a wrong password is not remembered";
}

TEST_F(PlainTest, lets_users_act_only_for_themselves) {
  EXPECT_TRUE(gets_in("alice" + right));
  EXPECT_FALSE(gets_in("admin" + right));
}

TEST_F(PlainTest, refuses_malformed_messages_without_work) {
  for (size_t size = 0; size <= right.find("pencil"); ++size) EXPECT_FALSE(gets_in(right.substr(0, size)));
  EXPECT_FALSE(gets_in(right + '\0'));
  EXPECT_FALSE(gets_in(plain_message("", "pencil")));
  EXPECT_FALSE(gets_in(plain_message(std::string(kUserNameSizeMax + 1, 'a'), "pencil")));
  EXPECT_FALSE(gets_in(plain_message("alice", std::string(limits::kPasswordSizeMax + 1, 'p'))));
  EXPECT_EQ(work_count, 0);
}

}  // namespace
}  // namespace ottla
