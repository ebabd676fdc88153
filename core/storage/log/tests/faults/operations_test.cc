// Repeats the scripted run of a data directory, and fails one disk operation each time: the first write, the second,
// and so on, then every sync, every rename and all the others. Afterwards everything acknowledged must be there,
// nothing that was never written, and no partition may be stuck.
#include <gtest/gtest.h>

#include <cstdio>

#include "core/storage/log/tests/faults/scripted_run_testing.h"

namespace ottla::log_testing {
namespace {

constexpr IoOperation kOperations[] = {
    IoOperation::create,         IoOperation::open,        IoOperation::read,     IoOperation::write,
    IoOperation::truncate,       IoOperation::preallocate, IoOperation::sync,     IoOperation::sync_directory,
    IoOperation::rename,         IoOperation::unlink,      IoOperation::list,     IoOperation::status,
    IoOperation::make_directory, IoOperation::read_cached, IoOperation::sync_all, IoOperation::remove_directory};

constexpr size_t kSyncAllAbove = 256;

// `always` is an operation that never succeeds at all. With it, the caller gives the number of failures to try
// (`nth_max`).
int fail_every(sim::FaultRule fault, IoOperation always = IoOperation::none, uint64_t nth_max = UINT64_MAX) {
  int count = 0;
  for (fault.nth = 1; fault.nth <= nth_max; ++fault.nth) {
    SCOPED_TRACE(std::string(text(fault.operation)) + " number " + std::to_string(fault.nth) +
                 (fault.permanent ? " and all later ones" : ""));
    // The number is also the seed of what the crashes leave. A low threshold makes sure that sync_all() is called at
    // all.
    ScriptedRun scenario(fault.nth, fault.operation == IoOperation::sync_all ? 1 : kSyncAllAbove);
    if (always != IoOperation::none) scenario.plan({.operation = always, .permanent = true, .path_contains = "0/"});
    scenario.plan(fault);
    scenario.run();
    if (::testing::Test::HasFailure()) return count;
    const bool fault_fired = scenario.fault_fired();
    if (fault.permanent) scenario.expect_healthy_partition_unaffected();
    scenario.expect_acknowledged_records();
    if (::testing::Test::HasFailure() || !fault_fired) return count;
    ++count;
  }
  return count;
}

TEST(FaultOperations, each_fails_once) {
  int total = 0;
  for (const IoOperation operation : kOperations) {
    for (const IoError::Code code : {IoError::io, IoError::no_space}) {
      const int count = fail_every({.operation = operation, .code = code});
      if (HasFailure()) return;
      std::printf("%-18s %-20s %4d failures\n", text(operation).data(), text(code).data(), count);
      EXPECT_GT(count, 0) << text(operation) << " is never called";
      total += count;
    }
  }
  std::printf("%d failures\n", total);
  EXPECT_GT(total, 1000);
}

TEST(FaultOperations, each_write_fails_and_cannot_be_rolled_back) {
  const int count = fail_every({.operation = IoOperation::write}, IoOperation::truncate, 130);
  std::printf("%d failures\n", count);
  EXPECT_EQ(count, 130);
}

TEST(FaultOperations, every_later_operation_of_one_partition_fails) {
  int total = 0;
  for (const IoOperation operation : kOperations) {
    const int count = fail_every({.operation = operation, .permanent = true, .path_contains = "t-0"});
    if (HasFailure()) return;
    std::printf("%-18s %4d beginnings\n", text(operation).data(), count);
    total += count;
  }
  std::printf("%d beginnings\n", total);
  EXPECT_GT(total, 200);
}

}  // namespace
}  // namespace ottla::log_testing
