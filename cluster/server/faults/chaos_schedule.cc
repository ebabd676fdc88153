#include "cluster/server/faults/chaos_schedule.h"

#include <algorithm>
#include <span>

namespace ottla::faults {
namespace {

// The arguments of `inject`. Each round has one row of each table.
constexpr std::string_view kChaosForProducers[] = {
    R"({"api": "Produce", "times": 1, "applied": true, "disconnect": true})",
    R"({"api": "Produce", "times": 1, "applied": true, "error": "REQUEST_TIMED_OUT"})",
    R"({"api": "Produce", "times": 1, "applied": true, "error": "NOT_ENOUGH_REPLICAS_AFTER_APPEND"})",
    R"({"api": "Produce", "times": 1, "disconnect": true})",
    R"({"api": "Produce", "times": 1, "error": "NOT_LEADER_OR_FOLLOWER"})",
    R"({"api": "Produce", "times": 1, "error": "NOT_ENOUGH_REPLICAS"})",
    R"({"api": "Produce", "times": 2, "throttleMs": 50})",
};
constexpr std::string_view kChaosForOthers[] = {
    R"({"times": 5, "delayMs": 30})",
    R"({"api": "Fetch", "times": 1, "disconnect": true})",
    R"({"api": "Fetch", "times": 1, "error": "NOT_LEADER_OR_FOLLOWER"})",
    R"({"api": "FindCoordinator", "times": 1, "error": "COORDINATOR_NOT_AVAILABLE"})",
    R"({"api": "OffsetCommit", "times": 1, "error": "NOT_COORDINATOR"})",
    R"({"api": "OffsetCommit", "times": 1, "applied": true, "disconnect": true})",
    R"({"api": "TxnOffsetCommit", "times": 1, "error": "COORDINATOR_LOAD_IN_PROGRESS"})",
    R"({"api": "EndTxn", "times": 1, "error": "NOT_COORDINATOR"})",
    R"({"api": "EndTxn", "times": 1, "applied": true, "disconnect": true})",
};

// The rests grow. So a short test meets many faults, and a client whose backoff has grown still makes progress.
constexpr Duration kChaosRestStep = Duration::from_ms(50);
constexpr Duration kChaosRestMax = Duration::from_s(2);

ChaosStep draw_injection(Prng& random, std::span<const std::string_view> table) {
  return {.operation = "inject", .arguments = parse_json(random.pick(table)).value()};
}

ChaosStep step_on_node(std::string_view operation, int64_t node) {
  ChaosStep step{.operation = operation, .needs = ChaosStep::Needs::health};
  step.arguments.add("node", JsonValue::of_integer(node));
  return step;
}

}  // namespace

ChaosRound ChaosSchedule::next() {
  ChaosRound round{.rest = std::min(kChaosRestStep * round_count_++, kChaosRestMax)};
  round.steps.push_back(draw_injection(random_, kChaosForProducers));
  round.steps.push_back(draw_injection(random_, kChaosForOthers));
  round.steps.back().pause = draw_ms(50, 200);
  add_cluster_fault(round.steps);
  round.steps.back().pause = draw_ms(50, 250);
  return round;
}

void ChaosSchedule::add_cluster_fault(std::vector<ChaosStep>& steps) {
  using Needs = ChaosStep::Needs;
  const auto add = [&](std::string_view operation, Needs needs) {
    steps.push_back({.operation = operation, .needs = needs, .choice = random_.next()});
  };
  // A move needs two nodes. Only three keep a majority while one of them is down.
  const uint64_t kind = random_.below(8);
  if (kind == 0) return add("rebalance", Needs::group);
  if (node_count_ < 2) return;
  if (kind <= 2) return add("move_leader", Needs::partition);
  if (kind == 3) return add("move_leader", Needs::coordinator);
  if (node_count_ < 3) return;
  if (kind == 4) return steps.push_back(step_on_node("pause", random_.between(1, node_count_)));
  add_crash(steps);
}

// The other nodes lag when this one dies, as they do on a real network. So records with acks=1 are lost.
void ChaosSchedule::add_crash(std::vector<ChaosStep>& steps) {
  const int64_t victim = random_.between(1, node_count_);
  const Duration lag = draw_ms(100, 250);
  for (int64_t node = 1; node <= node_count_; ++node) {
    if (node == victim) continue;
    steps.push_back(step_on_node("slow_follower", node));
    steps.back().arguments.add("delayMs", JsonValue::of_integer(lag.ms()));
  }
  steps.back().pause = lag;
  steps.push_back(step_on_node("kill", victim));
}

}  // namespace ottla::faults
