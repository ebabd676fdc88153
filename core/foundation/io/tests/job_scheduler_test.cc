#include "core/foundation/io/job_scheduler.h"

#include <gtest/gtest.h>

namespace ottla {
namespace {

size_t take_all(JobScheduler<int>& scheduler) {
  size_t count = 0;
  while (scheduler.take().has_value()) ++count;
  return count;
}

TEST(JobScheduler, keeps_a_thread_for_each_higher_priority) {
  for (const size_t thread_count : {4, 6, 16}) {
    JobScheduler<int> scheduler(thread_count);
    size_t running = 0;
    for (const JobPriority priority :
         {JobPriority::background, JobPriority::request, JobPriority::sync, JobPriority::metadata}) {
      for (int job = 0; job < 100; ++job) scheduler.push(priority, job);
      const size_t taken = take_all(scheduler);
      EXPECT_GE(taken, 1U) << thread_count << " threads, priority " << static_cast<int>(priority);
      running += taken;
    }
    EXPECT_EQ(running, thread_count);
  }
}

TEST(JobScheduler, runs_background_work_beside_endless_requests) {
  JobScheduler<int> scheduler(6);
  for (int job = 0; job < 100; ++job) scheduler.push(JobPriority::request, job);
  take_all(scheduler);
  scheduler.push(JobPriority::background, 0);
  EXPECT_FALSE(scheduler.can_take());
  scheduler.step_ended(JobPriority::request);
  EXPECT_EQ(scheduler.take()->priority, JobPriority::background);
}

TEST(JobScheduler, takes_the_highest_priority_first_with_one_thread) {
  JobScheduler<int> scheduler(1);
  scheduler.push(JobPriority::background, 3);
  scheduler.push(JobPriority::request, 2);
  scheduler.push(JobPriority::sync, 1);
  scheduler.push(JobPriority::metadata, 0);
  for (int expected = 0; expected < 4; ++expected) {
    const auto taken = scheduler.take();
    EXPECT_EQ(taken->entry, expected);
    EXPECT_FALSE(scheduler.can_take());
    scheduler.step_ended(taken->priority);
  }
  EXPECT_TRUE(scheduler.empty());
}

}  // namespace
}  // namespace ottla
