// Tests the workers of a queue.
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <ottla/ottla.hpp>
#include <thread>

namespace {

// A topic with the jobs "0", "1" and "2".
class CWorker : public testing::Test {
 protected:
  static constexpr int64_t kWaitMs = 30'000;

  CWorker() {
    const ottla::Producer producer(client, queue);
    for (const char* value : {"0", "1", "2"}) producer.send("jobs", {.value = value}, 0);
    for (size_t stored = 0; stored < 3;) stored += queue.poll(-1).size();
    (void)client.admin("configure_queue", R"({"group": "workers", "backoffMs": 0})");
  }
  static ottla::Options options_for(const std::string& servers) {
    ottla::Options options;
    options.set("bootstrap.servers", servers);
    return options;
  }
  template <class Call>
  static int32_t code_of(Call call) {
    try {
      (void)call();
    } catch (const ottla::Error& error) {
      return error.code();
    }
    return OTTLA_ERROR_NONE;
  }

  ottla::Cluster cluster;
  ottla::Client client{options_for(cluster.bootstrap_servers())};
  ottla::Queue queue{10};
};

TEST_F(CWorker, only_a_retried_job_comes_again) {
  ottla::Worker worker(client, "workers", {"jobs"}, false);
  const ottla::Batch jobs = worker.take(10, kWaitMs);
  ASSERT_EQ(jobs.size(), 3U);
  EXPECT_EQ(jobs.attempt(2), 1);
  worker.finish(jobs, 2, ottla::JobOutcome::reject);
  worker.finish(jobs, 1, ottla::JobOutcome::retry);
  worker.finish(jobs, 0, ottla::JobOutcome::done);
  EXPECT_FALSE(worker.holds("jobs", 0, 1));
  const ottla::Batch again = worker.take(10, kWaitMs);
  ASSERT_EQ(again.size(), 1U);
  EXPECT_EQ(again.value(0), "1");
  EXPECT_EQ(again.attempt(0), 2);
  worker.finish(again, 0, ottla::JobOutcome::done);
  worker.commit(kWaitMs);
  EXPECT_EQ(worker.take(10, kWaitMs).size(), 0U);
  EXPECT_TRUE(worker.at_end());
}

TEST_F(CWorker, a_dead_job_has_its_reason_and_can_be_revived) {
  (void)client.admin("configure_queue", R"({"group": "workers", "attempts": 2, "deadLetters": "dlq.jobs"})");
  ottla::Worker worker(client, "workers", {"jobs"}, false);
  while (!worker.at_end()) {
    const ottla::Batch jobs = worker.take(1, kWaitMs);
    if (jobs.size() > 0) worker.retry("jobs", 0, jobs.offset(0), "no such customer");
  }
  ottla::Worker inspector(client, "inspectors", {"dlq.jobs"}, false);
  const ottla::Batch letters = inspector.take(1, kWaitMs);
  ASSERT_EQ(letters.size(), 1U);
  EXPECT_EQ(letters.headers(0).at(5).second,
            "Offset delivery count exceeded the threshold. Last attempt: no such customer");
  EXPECT_NE(client.admin("revive_jobs", R"({"group": "workers"})").find(R"("revived":3)"), std::string::npos);
  EXPECT_EQ(ottla::Worker(client, "workers", {"jobs"}, false).take(1, kWaitMs).attempt(0), 1);
}

TEST_F(CWorker, an_unstarted_job_keeps_its_attempt) {
  ottla::Worker worker(client, "workers", {"jobs"}, false);
  const ottla::Batch jobs = worker.take(10, kWaitMs);
  ASSERT_EQ(jobs.size(), 3U);
  worker.finish(jobs, 0, ottla::JobOutcome::unstarted);
  worker.reject("jobs", 0, 1, "no such customer");
  const ottla::Batch again = worker.take(10, kWaitMs);
  ASSERT_EQ(again.size(), 1U);
  EXPECT_EQ(again.value(0), "0");
  EXPECT_EQ(again.attempt(0), 1);
}

TEST_F(CWorker, an_event_announces_the_job_for_which_a_place_became_free) {
  ottla::Worker worker(client, "workers", {"jobs"});
  ASSERT_EQ(worker.take(2, kWaitMs).size(), 2U);
  EXPECT_EQ(worker.take(2, 0).size(), 0U);
  worker.notify_readable(queue, 7);
  EXPECT_EQ(queue.poll(100).size(), 0U);
  worker.finish("jobs", 0, 1, ottla::JobOutcome::done);
  EXPECT_EQ(queue.poll(-1).tag(0), 7U);
  const ottla::Batch last = worker.take(2, 0);
  ASSERT_EQ(last.size(), 1U);
  EXPECT_EQ(last.value(0), "2");
}

TEST_F(CWorker, a_close_ends_the_wait_of_another_thread) {
  ottla::Worker worker(client, "workers", {"jobs"});
  ASSERT_EQ(worker.take(10, kWaitMs).size(), 3U);
  auto waiting = std::async(std::launch::async, [&] { return code_of([&] { return worker.take(10, -1); }); });
  std::this_thread::sleep_for(std::chrono::milliseconds(20));
  worker.close();
  EXPECT_EQ(waiting.get(), OTTLA_ERROR_CLOSED);
  worker.close();
}

TEST_F(CWorker, wrong_arguments_are_refused) {
  ottla::Worker worker(client, "workers", {"missing"}, false);
  EXPECT_EQ(code_of([&] { return worker.take(1, kWaitMs); }), OTTLA_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
  EXPECT_EQ(code_of([&] { worker.finish("jobs", 0, 0, ottla::JobOutcome{4}); }), OTTLA_ERROR_INVALID_ARGUMENT);
  EXPECT_EQ(code_of([&] { return ottla::Worker(client, "", {"jobs"}); }), OTTLA_ERROR_INVALID_ARGUMENT);
  EXPECT_EQ(code_of([&] { return ottla::Worker(client, "workers", {}); }), OTTLA_ERROR_INVALID_ARGUMENT);
  EXPECT_EQ(ottla_batch_attempts(nullptr), nullptr);
}

}  // namespace
