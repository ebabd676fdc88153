// Runs ten thousand histories of a log on a disk that fails (history_testing.h), and checks that together they reach
// every case.
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>

#include "core/foundation/base/assert.h"
#include "core/foundation/base/tests/environment_testing.h"
#include "core/foundation/base/tests/sanitizer_testing.h"
#include "core/storage/log/tests/histories/history_testing.h"
#include "core/storage/log/tests/rare_marks_testing.h"

namespace ottla::log_testing {
namespace {

constexpr uint64_t kHistories = OTTLA_SANITIZED ? 500 : 10'000;
constexpr size_t kOperationsPerHistory = 200;

uint64_t running_seed = 0;

void print_seed(const CrashReport& report) {
  std::fprintf(stderr, "assertion failed: %s (%.*s) at %s:%d, in the history of seed %lu\n", report.expression,
               static_cast<int>(report.context.size()), report.context.data(), report.file, report.line,
               static_cast<unsigned long>(running_seed));
}

TEST(LogHistory, random_histories_violate_no_invariant) {
  const CrashHook hook_before = set_crash_hook(print_seed);
  const uint64_t histories = seed_count(kHistories);
  const uint64_t first = first_seed();
  Marks marks;
  Outcome sum;
  uint64_t with_crash = 0;
  uint64_t with_compaction = 0;
  for (running_seed = first; running_seed < first + histories; ++running_seed) {
    const History history = History::random(running_seed, kOperationsPerHistory);
    const Outcome outcome = run(history, marks);
    if (!outcome.violation.empty()) {
      const History shortest = shrink(history);
      Marks ignored;
      const Outcome again = run(shortest, ignored);
      FAIL() << "seed " << running_seed << ": " << outcome.violation << "\nin short:\n"
             << shortest.text() << again.violation << "\n"
             << again.diagnostics;
    }
    sum.add(outcome);
    if (outcome.crashes > 1) ++with_crash;  // every history ends with one
    if (outcome.compactions > 0) ++with_compaction;
  }
  set_crash_hook(hook_before);
  const auto print = [](const char* what, uint64_t count) {
    std::printf("[ HISTORY  ] %lu %s\n", static_cast<unsigned long>(count), what);
  };
  print("histories", histories);
  print("with a crash in the middle", with_crash);
  print("with compaction", with_compaction);
  std::printf("[ HISTORY  ] %s\n", sum.text().c_str());
  std::printf("[ HISTORY  ] marks:");
  for (size_t mark = 0; mark < kMarkCount; ++mark) {
    const auto count = static_cast<unsigned long>(marks.count(static_cast<Mark>(mark)));
    std::printf(" %s %lu", std::string(kMarkNames[mark]).c_str(), count);
  }
  std::printf("\n");
  if (histories < kHistories) return;  // a few histories do not reach every case
  EXPECT_GT(with_crash, histories / 2);
  EXPECT_GT(with_compaction, histories / 2);
  EXPECT_GT(sum.crashes_in_compaction, histories / 20);
  for (size_t mark = 0; mark < kMarkCount && !OTTLA_SANITIZED; ++mark) {
    if (is_rare(static_cast<Mark>(mark))) continue;
    EXPECT_GE(marks.count(static_cast<Mark>(mark)), kHitsMin) << kMarkNames[mark];
  }
}

TEST(LogHistory, repeats_under_its_seed) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    const History history = History::random(seed, kOperationsPerHistory);
    Marks first_marks;
    Marks second_marks;
    const Outcome first = run(history, first_marks);
    const Outcome second = run(history, second_marks);
    EXPECT_EQ(first.trace_hash, second.trace_hash) << "seed " << seed;
    EXPECT_NE(first.trace_hash, run(History::random(seed + 1'000, kOperationsPerHistory), second_marks).trace_hash);
  }
}

}  // namespace
}  // namespace ottla::log_testing
