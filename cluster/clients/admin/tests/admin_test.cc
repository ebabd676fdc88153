// Tests the retry policy in virtual time. The operations are tested through the program, C and Python.
#include "cluster/clients/admin/admin.h"

#include <gtest/gtest.h>

namespace ottla::admin {
namespace {

class Retries : public testing::Test {
 protected:
  // Lets time pass until the future is ready.
  Result<int, Error> run(const Future<int>& future) {
    std::optional<Result<int, Error>> outcome;
    future.finally([&](Result<int, Error> result) { outcome = std::move(result); });
    while (!outcome) {
      client.update_time(scheduler.next_deadline());
      scheduler.tick();
    }
    return *outcome;
  }
  // Fails with these errors, one after the other. The last one is repeated.
  Future<int> attempts(Admin with, std::vector<Error> errors) {
    return with.retry<int>([this, errors](Admin) -> Future<int> {
      const Error& error = errors[std::min(count++, errors.size() - 1)];
      if (error.code != ErrorCode::none) throw Error(error);
      return 7;
    });
  }

  Client client{{}};
  Scheduler scheduler{client};
  Admin admin{.scheduler = &scheduler};
  size_t count = 0;
};

TEST_F(Retries, end_with_the_first_success) {
  EXPECT_EQ(
      *run(attempts(admin, {{ErrorCode::transport, ""}, {ErrorCode::not_coordinator, ""}, {ErrorCode::none, ""}})), 7);
  EXPECT_EQ(count, 3U);
}

TEST_F(Retries, end_at_once_if_a_topic_does_not_exist) {
  EXPECT_FALSE(run(attempts(admin, {{ErrorCode::unknown_topic_or_partition, ""}})).ok());
  EXPECT_EQ(count, 1U);
}

TEST_F(Retries, do_not_repeat_what_could_do_harm_twice) {
  Error lost(ErrorCode::transport, "");
  lost.is_final = true;
  EXPECT_FALSE(run(attempts(admin, {{ErrorCode::not_coordinator, ""}, lost, {ErrorCode::none, ""}})).ok());
  EXPECT_EQ(count, 2U);
}

TEST_F(Retries, end_at_the_deadline_with_the_last_error) {
  const Admin limited = admin.within(Duration::from_s(30));
  EXPECT_STREQ(run(attempts(limited, {{ErrorCode::leader_not_available, "no leader"}})).error().what(), "no leader");
  EXPECT_LE(scheduler.now(), limited.deadline);
  EXPECT_GT(scheduler.now(), limited.deadline - Duration::from_ms(100));
}

TEST_F(Retries, do_not_report_an_attempt_that_the_deadline_has_cut_short) {
  const auto outcome = run(admin.within(Duration::from_s(1)).retry<int>([this](Admin once) {
    if (count++ == 0) throw Error(ErrorCode::leader_not_available, "");
    return scheduler.wait(once.deadline, nullptr).then([](Done) -> int { throw Error(ErrorCode::timed_out, ""); });
  }));
  EXPECT_EQ(outcome.error().code, ErrorCode::leader_not_available);
}

TEST_F(Retries, say_that_a_change_without_a_response_may_be_the_cause_of_a_refusal) {
  Error lost(ErrorCode::transport, "");
  lost.caveat = "The request may still take effect";
  const Error error = run(attempts(admin, {lost, {ErrorCode::topic_already_exists, ""}})).error();
  EXPECT_EQ(error.code, ErrorCode::topic_already_exists);
  EXPECT_EQ(error.caveat, "Another attempt got no response, and may have taken effect");
}

TEST_F(Retries, end_when_the_scheduler_is_destroyed) {
  std::optional<Scheduler> another(std::in_place, client);
  ErrorCode code = ErrorCode::none;
  attempts({.scheduler = &*another}, {{ErrorCode::transport, ""}}).finally([&](const Result<int, Error>& outcome) {
    code = outcome.error().code;
  });
  another.reset();
  EXPECT_EQ(code, ErrorCode::closed);
}

}  // namespace
}  // namespace ottla::admin
