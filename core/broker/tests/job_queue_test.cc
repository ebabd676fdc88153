#include "core/broker/runtime/job_queue.h"

#include <gtest/gtest.h>

#include "core/broker/runtime/file_budget.h"
#include "core/foundation/model/limits/jobs.h"

namespace ottla {
namespace {

class IdleJob final : public Job {
 public:
  IdleJob(bool throttled, JobPriority priority) : Job(priority), throttled_(throttled) {}
  Step step() override { return Step::done; }
  [[nodiscard]] std::string_view name() const override { return "idle"; }
  [[nodiscard]] bool is_throttled() const override { return throttled_; }

 private:
  bool throttled_;
};

TEST(JobQueue, gives_the_host_a_few_reads_at_a_time_and_all_other_jobs) {
  JobQueue queue;
  queue.set_throttled_max(2);
  for (int read = 0; read < 100; ++read) queue.start(std::make_unique<IdleJob>(true, JobPriority::request));
  const JobId other = queue.start(std::make_unique<IdleJob>(false, JobPriority::request));
  const JobId metadata = queue.start(std::make_unique<IdleJob>(true, JobPriority::metadata));
  std::vector<std::pair<JobId, std::unique_ptr<Job>>> taken;
  queue.take(taken);
  ASSERT_EQ(taken.size(), 4U);
  EXPECT_EQ(taken[0].first, other);
  EXPECT_EQ(taken[1].first, metadata);
  for (size_t ended = 0; ended < taken.size(); ++ended) {
    queue.ended(*taken[ended].second);
    queue.take(taken);
    ASSERT_LE(taken.size(), std::max<size_t>(4, ended + 3));
  }
  EXPECT_EQ(taken.size(), 102U);
}

class UserJobs : public testing::Test {
 protected:
  JobId start(const std::string& user) {
    return handles.emplace_back(queue.start_for(user, std::make_unique<IdleJob>(false, JobPriority::request))).id();
  }

  JobQueue queue;
  std::vector<std::pair<JobId, std::unique_ptr<Job>>> taken;
  std::vector<JobQueue::Handle> handles;
};

TEST_F(UserJobs, of_one_user_leave_a_thread_to_another) {
  for (int job = 0; job < 10; ++job) start("mallory");
  queue.take(taken);
  const JobId other = start("ann");
  queue.take(taken);
  ASSERT_EQ(taken.size(), limits::kJobsOfOneUserMax + 1);
  EXPECT_EQ(taken.back().first, other);
}

TEST_F(UserJobs, take_turns_when_all_threads_are_busy) {
  for (int job = 0; job < 100; ++job) start(job % 2 == 0 ? "mallory" : "trudy");
  queue.take(taken);
  ASSERT_EQ(taken.size(), limits::kUserJobsMax);
  const JobId other = start("ann");
  for (size_t ended = 0; ended < 3; ++ended) {
    queue.ended(*taken[ended].second);
    queue.take(taken);
  }
  EXPECT_EQ(std::ranges::count_if(taken, [&](const auto& job) { return job.first == other; }), 1);
}

TEST_F(UserJobs, end_with_their_handles) {
  for (int job = 0; job < 10; ++job) start("ann");
  queue.take(taken);
  handles.clear();
  for (const auto& [id, job] : taken) {
    EXPECT_TRUE(job->is_cancelled());
    queue.ended(*job);
  }
  queue.take(taken);
  EXPECT_EQ(taken.size(), limits::kJobsOfOneUserMax);
  EXPECT_EQ(queue.count(JobPriority::request), 0);
}

TEST(FileBudget, leaves_most_files_to_the_pools_and_some_to_the_jobs) {
  for (const size_t directory_count : {1, 2, 12}) {
    const FileBudget budget = FileBudget::of(1536, directory_count);
    const size_t of_jobs = 2 * (budget.reads_max + directory_count * 2 * budget.loads_max);
    EXPECT_LT(directory_count * budget.pool_max + of_jobs, 1536U);
    EXPECT_GT(directory_count * budget.pool_max, 1200U);
  }
}

}  // namespace
}  // namespace ottla
