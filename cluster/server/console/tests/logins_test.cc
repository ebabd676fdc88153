// Tokens, expiry and the limit on failed logins, in virtual time. bindings-tests/console tests the console as a whole.
#include "cluster/server/console/logins.h"

#include <gtest/gtest.h>

#include <array>

namespace ottla::console {
namespace {

constexpr Instant kStart = Instant() + Duration::from_s(1);
const Options kWithUsers{.sessions_max = 3, .mechanisms = {"PLAIN"}};

std::string log_in(Logins& logins, const std::string& user, Instant now = kStart) {
  std::string token;
  logins.add(std::make_shared<Session>(std::nullopt, user), now, token);
  return token;
}

TEST(Logins, a_token_leads_to_its_own_session_until_the_logout) {
  Logins logins(kWithUsers);
  const std::string ann = log_in(logins, "ann");
  const std::string bob = log_in(logins, "bob");
  EXPECT_EQ(logins.find(ann, kStart)->user(), "ann");
  EXPECT_EQ(logins.find(bob, kStart)->user(), "bob");
  EXPECT_EQ(logins.find("", kStart), nullptr);
  EXPECT_EQ(logins.find(ann.substr(1), kStart), nullptr);
  logins.remove(ann);
  EXPECT_EQ(logins.find(ann, kStart), nullptr);
}

TEST(Logins, a_session_ends_when_it_is_idle) {
  Logins logins(kWithUsers);
  const std::string token = log_in(logins, "ann");
  const Duration almost = Logins::kSessionIdleMax - Duration::from_s(1);
  EXPECT_NE(logins.find(token, kStart + almost), nullptr);
  const Instant used = kStart + almost + almost;
  EXPECT_NE(logins.find(token, used), nullptr);
  EXPECT_EQ(logins.find(token, used + Logins::kSessionIdleMax), nullptr) << "an idle session was served";
  logins.sweep(used + Logins::kSessionIdleMax);
  EXPECT_TRUE(logins.is_idle());
}

TEST(Logins, a_user_cannot_end_the_only_session_of_another) {
  Logins logins(kWithUsers);
  const std::string ann = log_in(logins, "ann");
  for (int second = 1; second <= 10; ++second) log_in(logins, "bob", kStart + Duration::from_s(second));
  EXPECT_EQ(logins.count(), kWithUsers.sessions_max);
  EXPECT_NE(logins.find(ann, kStart + Duration::from_s(10)), nullptr) << "another user has ended the session";
}

TEST(Logins, a_one_time_link_admits_one_browser) {
  const Options options{.link = Options::Link::one_time};
  Logins logins(options);
  const std::string link = logins.link_token();
  EXPECT_EQ(logins.find("", kStart), nullptr) << "a request without a token was served";
  EXPECT_FALSE(logins.accepts_link(""));
  EXPECT_TRUE(logins.accepts_link(link));
  EXPECT_EQ(logins.find(log_in(logins, ""), kStart), logins.common_session());
  EXPECT_FALSE(logins.accepts_link(link)) << "a link was accepted twice";
}

TEST(Logins, failed_logins_are_limited_for_a_network_and_a_minute) {
  const std::array<std::array<std::string, 2>, 3> neighbours{
      {{"10.0.0.1", "10.0.0.1"}, {"127.0.0.1", "127.0.0.2"}, {"2001:db8::1", "2001:db8::2"}}};
  for (const auto& [address, neighbour] : neighbours) {
    Logins logins(kWithUsers);
    for (size_t count = 0; count < 2 * Logins::kFailuresMax; ++count) {
      ASSERT_TRUE(logins.count_attempt(address, kStart));
      if (count % 2 == 0) logins.forgive(address);
    }
    EXPECT_FALSE(logins.count_attempt(neighbour, kStart)) << "one guess too many from " << neighbour;
    EXPECT_TRUE(logins.count_attempt("10.0.0.2", kStart));
    EXPECT_TRUE(logins.count_attempt(address, kStart + Logins::kFailureWindow));
  }
}

TEST(Logins, the_clients_of_all_sessions_fit_into_the_budget) {
  const Options options{.budget = Budget(0), .mechanisms = {"PLAIN"}};
  Logins logins(options);
  ClientSettings settings;
  ASSERT_TRUE(settings.set("bootstrap.servers", "127.0.0.1:1").ok());
  std::vector<SessionPtr> sessions;
  for (std::string token; sessions.size() < 20;) {
    sessions.emplace_back(std::make_shared<Session>(settings, "ann"))->clients();
    logins.add(sessions.back(), kStart, token);
  }
  logins.limit_clients();
  size_t size = 0;
  for (const SessionPtr& session : sessions) size += session->memory_size();
  EXPECT_EQ(size, options.budget.idle_clients_size_max) << "the clients have no limit";
  EXPECT_EQ(logins.count(), sessions.size());
}

}  // namespace
}  // namespace ottla::console
