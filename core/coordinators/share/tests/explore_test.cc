// Runs the real rules of leaders (SharePartition, truncation.h) and of the coordinator (fencing.h) in every order.
//
// The model has one offset, two attempts and a dead-letter topic. Leader 1 is deposed by leader 2 and never learns it.
// Requests are lost, repeated and delayed. The coordinator has one uncommitted write at a time, and a failover keeps
// or loses it. The model stands in for the broker's code that connects these rules; the simulator runs that.
#include <gtest/gtest.h>

#include <array>
#include <map>

#include "core/coordinators/share/fencing.h"
#include "core/coordinators/share/share_partition.h"
#include "core/coordinators/share/truncation.h"
#include "core/foundation/base/tests/explore_testing.h"

namespace ottla::share_explore_test {
namespace {

using Number = uint16_t;  // every field has this type, so a state has no padding
using Verdict = SharePartition::Verdict;

constexpr DeliveryRules kRules{.delivery_count_max = 2, .has_dead_letters = true};
constexpr ShareSessionId kSession{1};
constexpr Offset kFirst{0};
constexpr Offset kEnd{1};

// The explorer compares bytes. So a state has the numbers of the real objects, from 1 on.
template <class T>
class Numbered {
 public:
  Number of(const T& value) {
    const auto [at, is_new] = numbers_.try_emplace(value, static_cast<Number>(values_.size() + 1));
    if (is_new) values_.push_back(&at->first);
    OTTLA_ASSERT(values_.size() < UINT16_MAX);
    return at->second;
  }
  const T& operator[](Number number) const { return *values_[number - 1]; }

 private:
  std::map<T, Number> numbers_;
  std::vector<const T*> values_;
};

// How often each thing may still happen.
struct Budget {
  Number loads = 2;
  Number acknowledgements = 1;
  Number failovers = 0;
  Number delays = 0;
  Number resets = 0;
  Number truncations = 0;
};
struct Request {
  Number leader;  // its epoch; 0: there is no request
  Number token;   // 0: a load
  Number sequence;
  Number snapshot;
};
// What consumers have seen and done since the last reset or truncation.
struct History {
  Number deliveries;  // a bit for each delivery count
  Number is_done;     // accepted, or in the dead-letter topic
  Number is_confirmed;
};
struct Leader {
  Number partition;  // 0: not loaded
  Number token;
  Number is_obsolete;  // it has loaded the state before a reset, or has a record that was truncated
  Request request;
  Number response;        // the committed state
  Number acquired_count;  // the delivery count in a fetch that waits; 0: there is none
  Number fetch_save;
  History before_fetch;
  Number acknowledgement_save;  // plus 1; 0: no acknowledgement waits
};
enum Violation : Number { kNone, kReturned, kCountRepeated };
enum Election : Number { kNoElection, kClean, kNewerRecord, kOlderRecord };
struct State {
  Budget left;
  std::array<Leader, 2> leaders;
  Election election;
  Number committed;
  Number uncommitted;  // 0: there is no such write
  Number respond_to;   // the leader that waits for it; 0: none
  Request delayed;
  History history;
  Violation violation;
};
static_assert(std::has_unique_object_representations_v<State>);

struct Label {
  const char* what;
  Number leader = 0;
  explicit operator std::string() const { return (leader == 0 ? "" : "leader " + std::to_string(leader) + " ") + what; }
};

class Model {
 public:
  using Emit = std::function<void(Label, const State&)>;

  State start(Budget budget) {
    State state{};
    state.left = budget;
    state.committed = stored_.of(state_after_reset({}, kFirst));
    return state;
  }

  void steps(const State& state, const Emit& emit) {
    coordinator_steps(state, emit);
    if (state.election == kNoElection) election_steps(state, emit);
    for (Number id = 1; id <= newest_leader(state); ++id) {
      request_steps(state, id, emit);
      if (state.leaders[id - 1].partition != 0) delivery_steps(state, id, emit);
    }
  }

  const char* broken(const State& state) {
    if (state.violation == kReturned) return "a confirmed record is delivered again";
    if (state.violation == kCountRepeated) return "a delivery count does not rise, or exceeds the limit";
    const bool is_lost = !state.history.is_done && load(state, newest_leader(state), state.committed).start() == kEnd;
    return is_lost ? "a record is lost" : nullptr;
  }

 private:
  static Number newest_leader(const State& state) { return state.election == kNoElection ? 1 : 2; }

  static LeaderEpochs log_of(const State& state, Number id) {
    const Election election = id == 1 ? kClean : state.election;
    LeaderEpochs log;
    log.assign(LeaderEpoch(election == kClean ? 1 : election == kNewerRecord ? 2 : 0), kFirst);
    log.assign(LeaderEpoch(id), kEnd);
    return log;
  }

  SharePartition load(const State& state, Number id, Number stored) {
    const ShareSnapshot snapshot = decode_share_snapshot(stored_[stored].snapshot).value();
    return {snapshot, LeaderEpoch(id), {kFirst, kEnd, divergence_offset(snapshot, log_of(state, id))}, kRules};
  }

  static void forget_history(State& state) {
    state.history = {};
    for (Leader& leader : state.leaders) leader.is_obsolete = leader.partition != 0 || leader.response != 0;
  }

  static void election_steps(const State& state, const Emit& emit) {
    State next = state;
    next.election = kClean;
    emit({"is elected", 2}, next);
    if (next.left.truncations-- == 0) return;
    forget_history(next);
    next.election = kNewerRecord;
    emit({"is elected without the record, and appends another", 2}, next);
    next.election = kOlderRecord;
    emit({"is elected with an older record at that offset", 2}, next);
  }

  // --- The coordinator

  // False: the request is refused, or no load is left.
  bool write(State& state, const Request& request) {
    if (request.token == 0 && state.left.loads == 0) return false;
    const StoredShareState& stored = stored_[state.committed];
    const auto after =
        request.token == 0
            ? state_after_load(stored, LeaderEpoch(request.leader), ShareToken(state.left.loads--))
            : state_after_save(stored, ShareToken(request.token), request.sequence, snapshots_[request.snapshot]);
    if (after.ok()) state.uncommitted = stored_.of(*after);
    return after.ok();
  }

  void coordinator_steps(const State& state, const Emit& emit) {
    if (state.uncommitted != 0) return commit_steps(state, emit);
    if (State next = state; state.delayed.leader != 0 && write(next, std::exchange(next.delayed, {})))
      emit({"the coordinator writes the delayed request"}, next);
    if (State next = state; next.left.resets-- > 0) {
      next.committed = stored_.of(state_after_reset(stored_[state.committed], kFirst));
      forget_history(next);
      emit({"the group is reset"}, next);
    }
  }

  static void commit_steps(const State& state, const Emit& emit) {
    State next = state;
    next.uncommitted = next.respond_to = 0;
    if (State failed = next; failed.left.failovers-- > 0) {
      emit({"the coordinator fails over and loses the write"}, failed);
      failed.committed = state.uncommitted;
      emit({"the coordinator fails over and keeps the write"}, failed);
    }
    next.committed = state.uncommitted;
    if (state.respond_to != 0) next.leaders[state.respond_to - 1].response = next.committed;
    emit({"the coordinator commits"}, next);
  }

  // --- Leaders

  void request_steps(const State& state, Number id, const Emit& emit) {
    const Leader& leader = state.leaders[id - 1];
    // A refusal, a timeout and a crash all end like this.
    if (State next = state; leader.partition != 0 && state.left.loads > 0) {
      next.leaders[id - 1] = {};
      if (next.respond_to == id) next.respond_to = 0;
      emit({"drops the state", id}, next);
    }
    if (leader.response != 0) return receive(state, id, emit);
    const Request request = leader.partition == 0 ? Request{id, 0, 0, 0} : leader.request;
    if (request.leader == 0 || state.uncommitted != 0) return;
    if (State next = state; write(next, request)) {
      next.respond_to = id;
      emit({request.token == 0 ? "has its load written" : "has its save written", id}, next);
    }
    if (State next = state; next.left.delays-- > 0) {
      next.delayed = request;
      emit({"sends an attempt that is delayed", id}, next);
    }
  }

  void receive(State next, Number id, const Emit& emit) {
    Leader& leader = next.leaders[id - 1];
    const Number stored = std::exchange(leader.response, Number{0});
    const bool is_load = leader.partition == 0;
    SharePartition partition = is_load ? load(next, id, stored) : partitions_[leader.partition];
    if (is_load) leader.token = static_cast<Number>(stored_[stored].token.value());
    if (!is_load) partition.save_committed();
    leader.request = {};
    emit({"gets the response", id}, settle(next, id, partition));
  }

  void delivery_steps(const State& state, Number id, const Emit& emit) {
    const Leader& leader = state.leaders[id - 1];
    const SharePartition& before = partitions_[leader.partition];
    const auto step = [&](const char* what, const auto& change) {
      State next = state;
      SharePartition partition = before;
      if (change(next, partition)) emit({what, id}, settle(next, id, partition));
    };
    if (before.first_available() == kFirst)
      step("acquires", [&](State& next, SharePartition& partition) { return acquire(next, id, partition); });
    if (before.next_deadline() != Instant::never())
      step("ends the lock", [](State&, SharePartition& partition) {
        partition.expire(partition.next_deadline());
        return true;
      });
    if (const auto due = before.due_dead_letters(); !due.empty()) {
      step("commits the dead letter", [&](State& next, SharePartition& partition) {
        partition.dead_letters_committed(due);
        if (is_current(next, id)) next.history.is_done = 1;
        return true;
      });
    }
    if (state.left.acknowledgements == 0) return;
    for (const Verdict verdict : {Verdict::accept, Verdict::reject}) {
      step(verdict == Verdict::accept ? "gets an accept" : "gets a reject",
           [&](State& next, SharePartition& partition) { return acknowledge(next, id, partition, verdict); });
    }
  }

  static bool is_current(const State& state, Number id) {
    return !state.leaders[id - 1].is_obsolete && (id == 2 || state.election <= kClean);
  }

  static bool acquire(State& state, Number id, SharePartition& partition) {
    Leader& leader = state.leaders[id - 1];
    SharePartition::Demand demand{.count = 1};
    std::vector<UnfinishedRange> acquired;
    leader.fetch_save = static_cast<Number>(partition.acquire(kSession, {kFirst, kEnd}, demand, acquired));
    leader.acquired_count = static_cast<Number>(acquired.at(0).delivery_count);
    leader.before_fetch = state.history;
    return true;
  }

  static bool acknowledge(State& state, Number id, SharePartition& partition, Verdict verdict) {
    const bool is_held = partition.is_held_by(kSession);
    const SharePartition::Acknowledgement acknowledgement{kFirst, kEnd, verdict};
    const auto save = partition.acknowledge(kSession, {&acknowledgement, 1}, Instant());
    if (!save.ok()) return false;
    --state.left.acknowledgements;
    state.leaders[id - 1].acknowledgement_save = static_cast<Number>(*save + 1);
    if (is_held && verdict == Verdict::accept && is_current(state, id)) state.history.is_done = 1;
    return true;
  }

  // A deposed leader may respond late. So a fetch is compared with what had happened when it began.
  static void check_delivery(State& state, const Leader& leader) {
    const auto bit = static_cast<Number>(1 << leader.acquired_count);
    if ((state.history.deliveries & bit) != 0 || leader.before_fetch.deliveries > bit ||
        leader.acquired_count > kRules.delivery_count_max)
      state.violation = kCountRepeated;
    if (leader.before_fetch.is_confirmed) state.violation = kReturned;
    state.history.deliveries |= bit;
  }

  // Sends the responses that may leave, and the next save.
  const State& settle(State& state, Number id, SharePartition& partition) {
    Leader& leader = state.leaders[id - 1];
    if (leader.acquired_count != 0 && partition.is_committed(leader.fetch_save)) {
      partition.deliver(std::array{UnfinishedRange{kFirst, kEnd}}, Instant());
      if (is_current(state, id)) check_delivery(state, leader);
      leader.acquired_count = leader.fetch_save = 0;
      leader.before_fetch = {};
    }
    if (leader.acknowledgement_save != 0 && partition.is_committed(leader.acknowledgement_save - 1)) {
      if (is_current(state, id)) state.history.is_confirmed = 1;
      leader.acknowledgement_save = 0;
    }
    if (partition.needs_save()) {
      const auto sequence = static_cast<Number>(partition.begin_save());
      ShareSnapshot snapshot = partition.snapshot();
      snapshot.epochs = epochs_below(snapshot.next, log_of(state, id));
      leader.request = {id, leader.token, sequence, snapshots_.of(encode_share_snapshot(snapshot))};
    }
    (void)partition.take_counts();
    leader.partition = partitions_.of(partition);
    return state;
  }

  Numbered<SharePartition> partitions_;
  Numbered<StoredShareState> stored_;
  Numbered<std::string> snapshots_;
};

void expect_invariants(const char* name, Budget budget) {
  Model model;
  const auto found = explore_testing::explore(
      model.start(budget), [&](const State& state, const Model::Emit& emit) { model.steps(state, emit); },
      [&](const State& state) { return model.broken(state); }, 2'000'000);
  std::fputs(explore_testing::describe(name, found).c_str(), stdout);
  EXPECT_TRUE(found.holds());
}

TEST(ShareExplorer, invariants_hold_through_failovers) {
  expect_invariants("failover", {.loads = 3, .acknowledgements = 2, .failovers = 1});
}
TEST(ShareExplorer, invariants_hold_with_a_delayed_request) { expect_invariants("delay", {.delays = 1}); }
TEST(ShareExplorer, invariants_hold_through_a_reset) { expect_invariants("reset", {.resets = 1}); }
TEST(ShareExplorer, invariants_hold_when_the_log_is_truncated) { expect_invariants("truncation", {.truncations = 1}); }

TEST(ShareExplorer, invariants_hold_with_all_faults_together) {
  expect_invariants("all faults", {.failovers = 1, .delays = 1, .resets = 1, .truncations = 1});
}

}  // namespace
}  // namespace ottla::share_explore_test
