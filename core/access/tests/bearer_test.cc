#include "core/access/bearer.h"

#include <gtest/gtest.h>

#include "core/access/tests/sasl_testing.h"
#include "core/foundation/model/limits/authentication.h"

namespace ottla {
namespace {

// The authenticated user, or why the authentication failed.
std::string bearer_of(const std::string& message) {
  const sasl_testing::FewTokens tokens;
  BearerServer server(tokens, sasl_testing::no_clock, sasl_testing::is_alice);
  const SaslStep step = server.evaluate(message);
  return step.outcome == SaslStep::Outcome::done ? server.user() : step.why;
}

TEST(Bearer, is_the_user_that_the_token_names) {
  EXPECT_EQ(bearer_of(bearer_message("of-carol")), "carol");
  EXPECT_EQ(bearer_of("n,a=carol,\1host=here\1auth=Bearer of-carol\1more=1\1\1"), "carol");
  EXPECT_EQ(bearer_of("n,a=admin,\1auth=Bearer of-carol\1\1"), "tried to act as another user");
}

TEST(Bearer, needs_a_good_token_of_a_user_without_a_password) {
  EXPECT_EQ(bearer_of(bearer_message("of-mallory")), "is forged");
  EXPECT_EQ(bearer_of(bearer_message("of-")), "the token names no user");
  EXPECT_EQ(bearer_of(bearer_message("of-alice")),
            "the token names a user that authenticates by password or certificate");
  EXPECT_EQ(bearer_of(bearer_message(std::string(limits::kTokenSizeMax + 1, 't'))), "the token is too large");
}

TEST(Bearer, is_refused_if_its_message_is_cut) {
  const std::string whole = bearer_message("of-carol");
  for (size_t size = 0; size < whole.size(); ++size) EXPECT_EQ(bearer_of(whole.substr(0, size)), "a malformed message");
}

}  // namespace
}  // namespace ottla
