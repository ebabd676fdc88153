// A runtime with counters as its shard, over a log in memory.
#pragma once

#include <gtest/gtest.h>
#include <map>
#include <string>

#include "core/replication/controller/tests/memory_log_testing.h"
#include "core/replication/state_machine/coordinator_runtime.h"
#include "core/replication/state_machine/tests/counters_testing.h"
#include "core/sim/sim_log.h"

namespace ottla::coordinator_testing {

struct RuntimeFixture {
  sim::SimLog sink;
  controller_testing::MemoryLog log;
  CountersFactory factory;
  CoordinatorRuntime runtime;

  explicit RuntimeFixture(size_t load_step = size_t{1} << 20)
      : runtime({.name = "counters-0",
                 .factory = &factory,
                 .log = &log,
                 .sink = &sink,
                 .batch_size_max = 1000,
                 .load_step = load_step},
                Instant(), Timestamp::from_ms(1)) {}

  Counters& counters() { return static_cast<Counters&>(runtime.shard()); }
  void lead(LeaderEpoch epoch = LeaderEpoch(1)) {
    log.lead(epoch);
    log.commit();
    tick();
  }
  void tick(Instant now = Instant()) { runtime.tick(now, Timestamp::from_ms(1)); }
  void set(const std::string& name, int value, Outcome& outcome) {
    ASSERT_EQ(runtime.check(), ErrorCode::none);
    counters().set({{name, value}}, outcome);
  }
};

}  // namespace ottla::coordinator_testing
