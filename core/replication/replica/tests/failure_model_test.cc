// A follower is damaged, reports that, and drops its log. Meanwhile its leader adds and removes it, and both learn of the
// controller's decisions late. The follower must never be electable with the empty log.
#include <gtest/gtest.h>

#include "core/foundation/base/tests/explore_testing.h"
#include "core/replication/replica/replication_rules.h"

namespace ottla {
namespace {

struct FailureModel {
  static constexpr uint8_t kNone = 0xff;
  static constexpr uint8_t kChangesMax = 5;
  static constexpr BrokerId kLeader{1};
  static constexpr BrokerId kFollower{2};
  enum class Log : uint8_t { complete, damaged, empty };
  struct Image {
    uint8_t leader_epoch = 0;
    bool in_isr = true;
    bool in_elr = false;
  };
  // Images are named by their partition epochs.
  struct State {
    std::array<Image, kChangesMax + 1> images{};
    uint8_t controller = 0;
    uint8_t leader = 0;
    uint8_t follower = 0;
    Log log = Log::complete;
    uint8_t failed_in = 0;
    uint8_t progress_epoch = kNone;  // of a report that the follower has everything; it may arrive at any time
    uint8_t addition = kNone;        // the partition epoch of the leader's request
    uint8_t report = kNone;          // the leader epoch of the follower's
  };

  static State changed(State state, const std::function<void(LeaderAndIsr&)>& change) {
    const Image before = state.images[state.controller];
    ReplicaStatus replicas[] = {{kLeader, true, false, true}, {kFollower, before.in_isr, before.in_elr, true}};
    LeaderAndIsr partition{.replicas = replicas, .leader = kLeader, .min_isr_size = 2};
    change(partition);
    state.images[++state.controller] = {static_cast<uint8_t>(before.leader_epoch + partition.new_epoch),
                                        replicas[1].in_sync, replicas[1].in_elr};
    return state;
  }

  template <class Emit>
  static void steps(const State& now, Emit&& emit) {
    const auto with = [&](const char* what, bool is_possible, const std::function<void(State&)>& change) {
      State next = now;
      if (!is_possible) return;
      change(next);
      emit(what, next);
    };
    const Image leaders = now.images[now.leader];
    const Image own = now.images[now.follower];
    with("the leader reads", now.leader < now.controller, [](State& next) { ++next.leader; });
    with("the follower reads", now.follower < now.controller, [](State& next) { ++next.follower; });
    with("it reports progress", now.log == Log::complete, [&](State& next) { next.progress_epoch = own.leader_epoch; });
    with("it is damaged", now.log == Log::complete,
         [&](State& next) { next.log = Log::damaged, next.failed_in = own.leader_epoch; });
    with("it reports that", now.log == Log::damaged, [&](State& next) { next.report = own.leader_epoch; });
    with("it drops its log",
         now.log == Log::damaged &&
             may_discard_log(LeaderEpoch(now.failed_in), LeaderEpoch(own.leader_epoch), true, own.in_isr || own.in_elr),
         [](State& next) { next.log = Log::empty; });
    with("it has caught up", now.log == Log::empty, [](State& next) { next.log = Log::complete; });
    with("the leader asks to add it", !leaders.in_isr && now.progress_epoch == leaders.leader_epoch,
         [](State& next) { next.addition = next.leader; });
    if (now.controller == kChangesMax) return;
    static constexpr BrokerId kBoth[] = {kLeader, kFollower};
    emit("it lags", changed(now, [](LeaderAndIsr& partition) { set_isr(partition, std::span(kBoth).first(1)); }));
    emit("a new epoch begins", changed(now, [](LeaderAndIsr& partition) { lead(partition, kLeader); }));
    // A third replica joins the ISR, which clears the ELR.
    emit("the ISR is large enough", changed(now, [](LeaderAndIsr& partition) { update_min_isr(partition, 1); }));
    if (now.addition == now.controller)
      emit("it is added", changed(now, [](LeaderAndIsr& partition) { set_isr(partition, kBoth); }));
    if (now.report == now.images[now.controller].leader_epoch)
      emit("its report arrives", changed(now, [](LeaderAndIsr& partition) {
             on_follower_failure(partition, kFollower, ReplicaFailure::damaged);
           }));
  }

  static const char* broken(const State& state) {
    const Image image = state.images[state.controller];
    return state.log == Log::empty && (image.in_isr || image.in_elr) ? "an empty replica may be elected" : nullptr;
  }
};

TEST(FailureModel, a_damaged_follower_is_never_electable_after_it_has_dropped_its_log) {
  const auto found = explore_testing::explore(
      FailureModel::State(), [](const auto& state, auto&& emit) { FailureModel::steps(state, emit); },
      FailureModel::broken, 5'000'000);
  EXPECT_TRUE(found.holds()) << explore_testing::describe("a damaged follower", found);
  EXPECT_GT(found.states, 10'000U);
}

// Any of three replicas leads in a new epoch. Leaders write, also deposed ones, and a follower truncates or copies one
// record at a time.
struct LogsModel {
  static constexpr uint8_t kEpochMax = 4;
  static constexpr uint8_t kSizeMax = 3;
  struct Log {
    std::array<uint8_t, kSizeMax> epochs{};  // of its records
    uint8_t size = 0;
    uint8_t leads_in = 0;

    [[nodiscard]] LogExtent extent() const {
      return {Offset(0), Offset(size), size == 0 ? kNoLeaderEpoch : LeaderEpoch(epochs[size - 1])};
    }
    [[nodiscard]] bool is_prefix_of(const Log& other) const {
      return std::equal(epochs.begin(), epochs.begin() + size, other.epochs.begin());
    }
  };
  struct State {
    std::array<Log, 3> logs{};
    uint8_t epoch = 0;
  };

  template <class Emit>
  static void steps(const State& now, Emit&& emit) {
    for (size_t node = 0; node < now.logs.size(); ++node) {
      const auto with = [&](const char* what, bool is_possible, const std::function<void(Log&)>& change) {
        State next = now;
        if (!is_possible) return;
        change(next.logs[node]);
        next.epoch = std::max(next.epoch, next.logs[node].leads_in);
        emit(what, next);
      };
      const Log& own = now.logs[node];
      with("it is elected", now.epoch < kEpochMax, [&](Log& log) { log.leads_in = now.epoch + 1; });
      with("it writes", own.leads_in > 0 && own.size < kSizeMax,
           [](Log& log) { log.epochs[log.size++] = log.leads_in; });
      with("it truncates", own.size > 0, [](Log& log) { log.leads_in = log.epochs[--log.size] = 0; });
      for (const Log& leader : now.logs) {
        with("it copies", leader.leads_in > 0 && own.size < leader.size && own.is_prefix_of(leader),
             [&](Log& log) { log.leads_in = 0, log.epochs[log.size++] = leader.epochs[own.size]; });
      }
    }
  }

  static const char* broken(const State& state) {
    const auto& [own, other, third] = state.logs;
    return extends_log(own.extent(), other.extent()) && !own.is_prefix_of(other) ? "the successor lacks a record"
                                                                                 : nullptr;
  }
};

TEST(FailureModel, the_successor_of_a_truncated_leader_has_all_its_records) {
  const auto found = explore_testing::explore(
      LogsModel::State(), [](const auto& state, auto&& emit) { LogsModel::steps(state, emit); }, LogsModel::broken,
      5'000'000);
  EXPECT_TRUE(found.holds()) << explore_testing::describe("a truncated leader", found);
  EXPECT_GT(found.states, 10'000U);
}

}  // namespace
}  // namespace ottla
