#include "core/replication/state_machine/tests/coordinator_fixture_testing.h"

#include <gtest/gtest.h>
#include <algorithm>

#include "core/foundation/base/assert.h"
#include "core/foundation/model/limits/units.h"

namespace ottla::coordinator_testing {

void CoordinatorFixture::start(std::string name) {
  runtime = std::make_unique<CoordinatorRuntime>(
      CoordinatorRuntime::Options{
          .name = std::move(name), .factory = this, .log = &log, .sink = &sink, .batch_size_max = 1'000'000},
      now, wall);
  lead();
}

void CoordinatorFixture::lead() {
  epoch_ += 1;
  log.lead(epoch_);
  log.commit();
  runtime->tick(now, wall);
  OTTLA_ASSERT(runtime->check() == ErrorCode::none);
  expect_invariants();
}

CoordinatorShard& CoordinatorFixture::shard() {
  OTTLA_ASSERT(runtime->check() == ErrorCode::none);
  return runtime->shard();
}

void CoordinatorFixture::commit() {
  expect_invariants();
  if (!runtime->flush()) return log.commit();
  dumps_.emplace_back(log.log_end(), dump());
  log.commit();
  expect_invariants();
}

// A test with a large state would take quadratic time. One violation is enough, because it usually lasts.
void CoordinatorFixture::expect_invariants() {
  if (!checks_invariants || runtime->writer().memory().all.size() > limits::kMiB) return;
  std::string violation;
  runtime->check_invariants(InvariantCheck(violation));
  if (violation.empty()) return;
  ADD_FAILURE() << violation;
  checks_invariants = false;
}

void CoordinatorFixture::advance_time(Duration time) {
  const Instant end = now + time;
  while (now < end) {
    const Duration step = std::min(end - now, step_);
    now = now + step;
    wall = wall + step;
    runtime->tick(now, wall);
    run_until_idle();
  }
}

void CoordinatorFixture::fail_over() {
  commit();
  log.lose();
  lead();
}

void CoordinatorFixture::compare_every_prefix(const std::function<void(const BatchView& batch)>& replay,
                                              const std::function<void(const std::string& live)>& compare) {
  commit();
  const auto whole = log.read(Offset(0), SIZE_MAX);
  BytesView rest = (*whole)->batches;
  size_t compared = 0;
  while (!rest.empty()) {
    const auto batch = BatchView::first_of(rest);
    replay(*batch);
    for (const auto& [end, live] : dumps_) {
      if (end != batch->next_offset()) continue;
      compare(live);
      ++compared;
    }
    rest = rest.from(batch->size());
  }
  compare(dump());
  EXPECT_GT(compared, 0U);
}

}  // namespace ottla::coordinator_testing
