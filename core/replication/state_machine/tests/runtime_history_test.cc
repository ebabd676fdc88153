// Random histories of a runtime, compared with a list of writes and with what other runtimes load from the log.
#include <gtest/gtest.h>
#include <algorithm>
#include <deque>

#include "core/foundation/base/prng.h"
#include "core/replication/state_machine/tests/runtime_testing.h"

namespace ottla {
namespace {

using controller_testing::MemoryLog;
using coordinator_testing::Counters;
using coordinator_testing::CountersFactory;
using coordinator_testing::Outcome;
using coordinator_testing::RuntimeFixture;
using Plain = std::map<std::string, int>;

// The writes of a random history, how many of them are committed, and what must become of each request.
struct History {
  explicit History(uint64_t seed) : prng(seed), fixture(seed % 3 == 0 ? 1 : 1000) {}

  struct Request {
    Outcome outcome;
    size_t writes;  // their number when the request was made
  };
  Prng prng;
  RuntimeFixture fixture;
  std::vector<std::pair<std::string, int>> writes;  // a negative value removes
  size_t appended = 0;                              // how many of the writes
  size_t committed = 0;
  std::deque<Request> requests;
  LeaderEpoch epoch{0};

  [[nodiscard]] Plain state(size_t count) const {
    Plain all;
    for (size_t i = 0; i < count; ++i) {
      if (writes[i].second < 0) {
        all.erase(writes[i].first);
      } else {
        all[writes[i].first] = writes[i].second;
      }
    }
    return all;
  }
  void lead() {
    epoch += 1;
    fixture.log.lead(epoch);
    fixture.log.commit();
    for (int turn = 0; turn < 1000 && fixture.runtime.check() != ErrorCode::none; ++turn) fixture.tick();
    ASSERT_EQ(fixture.runtime.check(), ErrorCode::none);
  }
  void truncate_to(size_t count) {
    writes.resize(count);
    appended = std::min(appended, count);
  }
  void step(int number) {
    Counters& counters = fixture.counters();
    switch (prng.below(12)) {
      default: {
        const std::string name(1 + prng.below(2) * 150, static_cast<char>('a' + prng.below(5)));
        Request& request = requests.emplace_back();
        if (prng.chance(1, 4)) {
          counters.remove(name, request.outcome);
          if (request.outcome.refused == 0) writes.emplace_back(name, -1);
        } else {
          counters.set({{name, number}}, request.outcome);
          if (request.outcome.refused == 0) writes.emplace_back(name, number);
        }
        request.writes = writes.size();
        break;
      }
      case 7: {
        Request& request = requests.emplace_back();
        counters.read(request.outcome);
        request.writes = writes.size();
        break;
      }
      case 8:
      case 9: {
        fixture.runtime.flush();
        appended = writes.size();
        fixture.log.commit();
        committed = appended;
        break;
      }
      case 10: {
        fixture.runtime.flush();
        appended = writes.size();
        const bool had = !writes.empty() && prng.chance(1, 2);
        if (!had) break;
        fixture.log.lose();
        truncate_to(committed);
        lead();
        break;
      }
      case 11: {
        fixture.runtime.flush();
        appended = writes.size();
        Request& request = requests.emplace_back();
        fixture.log.fail_next_append(LogError::no_space);
        counters.set({{"lost", number}}, request.outcome);
        request.writes = SIZE_MAX;  // never committed
        fixture.runtime.flush();
        EXPECT_EQ(request.outcome.error, ErrorCode::coordinator_not_available);
        break;
      }
    }
  }
  void check() {
    EXPECT_EQ(fixture.counters().newest(), state(writes.size()));
    EXPECT_EQ(fixture.counters().committed(), state(committed));
    for (const Request& request : requests) {
      EXPECT_LE(request.outcome.sent + request.outcome.refused, 1);
      if (request.outcome.sent == 1) {
        EXPECT_LE(request.writes, committed);
      }
    }
  }
};

TEST(CoordinatorRuntime, random_histories_agree_with_their_logs_at_every_step_and_every_prefix) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    History history(seed);
    history.lead();
    for (int number = 0; number < 60; ++number) {
      history.step(number);
      history.check();
      if (testing::Test::HasFailure()) return;
    }
    history.fixture.runtime.flush();
    history.fixture.log.commit();
    for (const auto& request : history.requests) EXPECT_EQ(request.outcome.sent + request.outcome.refused, 1);

    // Loads every prefix that ends with a batch into another runtime.
    const auto whole = history.fixture.log.read(Offset(0), SIZE_MAX);
    BytesView rest = (*whole)->batches;
    size_t records = 0;
    MemoryLog prefix;
    while (!rest.empty()) {
      const auto batch = BatchView::first_of(rest);
      prefix.lead(LeaderEpoch(1));
      if (!batch->attributes().control()) {
        ASSERT_TRUE(prefix.append(LeaderEpoch(1), Bytes::copy_of(rest.first(batch->size()))).ok());
        records += static_cast<size_t>(batch->record_count());
      }
      rest = rest.from(batch->size());
      prefix.commit();
      CountersFactory factory;
      MemoryLog copy = prefix;
      CoordinatorRuntime runtime(
          {.name = "copy", .factory = &factory, .log = &copy, .sink = &history.fixture.sink, .batch_size_max = 1000},
          Instant(), Timestamp::from_ms(1));
      copy.lead(LeaderEpoch(2));
      copy.commit();
      for (int turn = 0; turn < 10; ++turn) runtime.tick(Instant(), Timestamp::from_ms(1));
      ASSERT_EQ(runtime.check(), ErrorCode::none);
      ASSERT_EQ(static_cast<Counters&>(runtime.shard()).committed(), history.state(records));
    }
    EXPECT_EQ(records, history.writes.size());
  }
}

}  // namespace
}  // namespace ottla
