// A leader behind a network partition may have been replaced without knowing it, and would serve stale data. So a
// request that depends on the leadership sends a probe to the followers of its partitions, and waits here until they
// have confirmed that this broker still leads (like Raft's ReadIndex). One round trip serves all requests of a turn.
#pragma once

#include <algorithm>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "core/broker/runtime/broker_state.h"
#include "core/broker/runtime/purgatory.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {

// How long a request waits for the followers to confirm the leadership. After that the client retries, perhaps at
// another broker.
inline constexpr Duration kConfirmationWait = Duration::from_s(5);

struct LeadershipProbe {
  LogNumber log;
  // The epoch in which this broker led the partition when it sent the probe.
  LeaderEpoch epoch;
  // The number that Replica::request_leadership_check() returned.
  uint64_t number = 0;
  // The probe is not confirmed until this log start offset is durable on this broker.
  Offset log_start{};
  // The probe is not confirmed until the high watermark reaches this offset.
  Offset committed_end{};
  // The controller had yet to commit `log_start`, so the followers learn it only with a later check.
  bool awaits_log_start = false;

  [[nodiscard]] bool is_confirmed(const Replica& replica) {
    if (replica.log_start() >= log_start && std::exchange(awaits_log_start, false))
      number = std::max(number, replica.log_start_check());
    return replica.has_confirmed(number) && replica.durable_log_start() >= log_start &&
           replica.high_watermark() >= committed_end;
  }
};
enum class LeadershipStatus : uint8_t { unknown, confirmed, lost };
inline bool all_confirmed(std::span<const LeadershipStatus> outcomes) {
  return std::ranges::count(outcomes, LeadershipStatus::confirmed) == std::ssize(outcomes);
}

// Waits for leadership probes, and calls respond(std::span<const LeadershipStatus>) once with their outcomes in order.
template <class Respond>
class DelayedLeadershipCheck final : public DelayedOperation {
 public:
  DelayedLeadershipCheck(ReplicaManager& replicas, std::vector<LeadershipProbe> probes, bool is_read_only,
                         Respond respond)
      : replicas_(replicas), probes_(std::move(probes)), is_read_only_(is_read_only), respond_(std::move(respond)) {}

  // Thousands of logs may each wake the request, so the check resumes at the first probe that has no outcome yet.
  bool wake(Wake why, LogNumber) override {
    while (outcomes_.size() < probes_.size()) {
      const LeadershipStatus status = outcome_of(probes_[outcomes_.size()]);
      if (status == LeadershipStatus::unknown && why == Wake::advanced) return false;
      outcomes_.push_back(status);
    }
    respond_(outcomes_);
    return true;
  }
  [[nodiscard]] bool is_read_only() const override { return is_read_only_; }

 private:
  [[nodiscard]] LeadershipStatus outcome_of(LeadershipProbe& probe) const {
    const Replica* replica = replicas_.find(probe.log);
    if (replica == nullptr || !replica->is_leader() || replica->leader_epoch() != probe.epoch)
      return LeadershipStatus::lost;
    return probe.is_confirmed(*replica) ? LeadershipStatus::confirmed : LeadershipStatus::unknown;
  }

  ReplicaManager& replicas_;
  std::vector<LeadershipProbe> probes_;
  std::vector<LeadershipStatus> outcomes_;
  const bool is_read_only_;
  Respond respond_;
};

inline bool is_non_retriable(ErrorCode error) { return error != ErrorCode::none && !is_retriable(error); }

class LeadershipConfirmations {
 public:
  // All arguments must outlive this object.
  LeadershipConfirmations(const BrokerState& broker, ReplicaManager& replicas, Purgatory& purgatory)
      : broker_(broker), replicas_(replicas), purgatory_(purgatory) {}

  // Calls `respond` when all probes have an outcome or `at_most` has passed, and at once if there are no probes. A
  // read-only request gets its response as soon as the broker begins to stop.
  template <class Respond>
  void respond_when_confirmed(std::vector<LeadershipProbe> probes, Duration at_most, bool is_read_only,
                              Respond respond) {
    if (probes.empty()) return respond({});
    std::vector<LogNumber> logs;
    for (const LeadershipProbe& probe : probes) logs.push_back(probe.log);
    std::sort(logs.begin(), logs.end());
    logs.erase(std::unique(logs.begin(), logs.end()), logs.end());
    // If the request took several turns, the followers may have confirmed its probes already, and nothing would wake
    // it.
    const Replica* last = replicas_.find(probes.back().log);
    const bool may_be_known =
        last == nullptr || last->leader_epoch() != probes.back().epoch || probes.back().is_confirmed(*last);
    const DelayedId id = purgatory_.park(std::make_unique<DelayedLeadershipCheck<Respond>>(
                                             replicas_, std::move(probes), is_read_only, std::move(respond)),
                                         broker_.now + at_most, logs);
    if (may_be_known) purgatory_.wake_later(id);
  }

  // A coordinator that has been replaced without knowing it may refuse what its successor has allowed, and a producer
  // treats such an error as fatal. So a non-retriable error is reported only once the leadership is confirmed.
  //
  // Calls report(error) once, without delay if the error is retriable or none. If the followers do not confirm in time,
  // the reported error is coordinator_not_available. `log` is the log of the coordinator's partition.
  template <class Report>
  void report_when_confirmed(LogNumber log, ErrorCode error, Report report) {
    std::vector<LeadershipProbe> probes;
    if (is_non_retriable(error)) {
      Replica* replica = replicas_.find(log);
      const uint64_t probe_number = replica == nullptr ? 0 : replica->request_leadership_check();
      if (probe_number != 0) probes.push_back({log, replica->leader_epoch(), probe_number});
    }
    respond_when_confirmed(std::move(probes), kConfirmationWait, true,
                           [report = std::move(report), error](std::span<const LeadershipStatus> outcomes) mutable {
                             report(all_confirmed(outcomes) ? error : ErrorCode::coordinator_not_available);
                           });
  }

 private:
  const BrokerState& broker_;
  ReplicaManager& replicas_;
  Purgatory& purgatory_;
};

}  // namespace ottla
