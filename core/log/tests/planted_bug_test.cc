// Random histories of logs that are broken on purpose. They must notice each planted bug of core/log and core/cleanup
// within a number of histories. The sound log passes the same histories, so what they notice is the bug.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <iterator>
#include <string_view>

#include "core/base/tests/planted_testing.h"
#include "core/log/planted_bugs.h"
#include "core/log/tests/histories/history_testing.h"

namespace ottla::log_testing {
namespace {

constexpr size_t kOperations = 200;

struct Budget {
  std::string_view bug;
  uint64_t histories;
};
// About ten times what it takes, because every change to the log changes which history meets a bug first.
constexpr Budget kBudgets[] = {
    {"", 300},
    {"acknowledge_before_sync", 50},
    {"cache_believed_after_failure", 300},
    {"dedup_window_lost_at_restart", 50},
    {"windows_lost_by_cut", 200},
    {"torn_tail_kept", 300},
    {"stale_epoch_line_believed", 3'000},
    {"late_sync_believed", 8'000},
    {"recovery_point_outruns_log", 100},
    {"index_trusted_unchecked", 2'000},
    {"cold_read_unchecked", 2'000},
    {"original_counts_again", 3'000},
    {"tombstone_dropped_early", 200},
    {"marker_dropped_early", 200},
    {"swap_without_sync", 100},
    {"aborted_record_supersedes", 200},
    {"producer_forgotten", 200},
};

enum class End : uint8_t { sound, broken, assertion };

// A broken log may fail an assertion, which ends the process. So a child process lives the history first.
End end_of(const History& history) {
  std::fflush(nullptr);
  const pid_t child = ::fork();
  if (child == 0) {
    Marks marks;
    ::_exit(run(history, marks).broken.empty() ? 0 : 1);
  }
  int status = 0;
  EXPECT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_TRUE(WIFEXITED(status) || WTERMSIG(status) == SIGABRT) << status;
  if (WIFSIGNALED(status)) return End::assertion;
  return WEXITSTATUS(status) == 0 ? End::sound : End::broken;
}

TEST(PlantedBug, is_noticed_and_nothing_else_is) {
  const auto* row = std::ranges::find(kBudgets, kPlantedBug, &Budget::bug);
  ASSERT_NE(row, std::end(kBudgets)) << "kBudgets has no row for " << kPlantedBug;
  const uint64_t budget = row->histories;
  Marks marks;
  for (uint64_t seed = 1; seed <= budget; ++seed) {
    const History history = History::random(seed, kOperations);
    const End end = kPlantedBug.empty() ? End::broken : end_of(history);
    if (end == End::sound) continue;
    if (end == End::assertion) {
      std::printf("[ CAUGHT   ] %lu of %lu histories: an assertion\n", static_cast<unsigned long>(seed),
                  static_cast<unsigned long>(budget));
      return;
    }
    const std::string broken = run(history, marks).broken;
    if (broken.empty()) continue;
    ASSERT_FALSE(kPlantedBug.empty()) << "seed " << seed << ": " << broken;
    const History shortest = shrink(history, 300);
    EXPECT_FALSE(run(shortest, marks).broken.empty());
    EXPECT_LE(shortest.operations.size(), history.operations.size());
    std::printf("[ CAUGHT   ] %lu of %lu histories: %s, in short with %zu operations\n",
                static_cast<unsigned long>(seed), static_cast<unsigned long>(budget), broken.c_str(),
                shortest.operations.size());
    return;
  }
  EXPECT_TRUE(kPlantedBug.empty()) << "not noticed within " << budget << " histories";
}

}  // namespace
}  // namespace ottla::log_testing
