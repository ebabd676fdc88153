#include "core/broker/job_queue.h"

#include <gtest/gtest.h>

#include "core/broker/file_budget.h"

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

TEST(JobQueue, keeps_long_jobs_from_taking_all_threads) {
  JobQueue queue;
  for (int job = 0; job < 10; ++job) queue.start_long(std::make_unique<IdleJob>(false, JobPriority::request));
  const JobId other = queue.start(std::make_unique<IdleJob>(false, JobPriority::request));
  std::vector<std::pair<JobId, std::unique_ptr<Job>>> taken;
  queue.take(taken);
  EXPECT_EQ(taken[0].first, other);
  for (size_t ended = 0; ended < taken.size(); ++ended) {
    queue.ended(*taken[ended].second);
    queue.take(taken);
    ASSERT_EQ(taken.size(), std::min<size_t>(11, 1 + limits::kLongJobsMax + ended));
  }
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
