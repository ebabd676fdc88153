// Runs retention, compaction and expiration at once when a test has advanced time (core/foundation/model/time_advances.h), instead
// of at their intervals. Only the brokers of a test cluster have one.
//
// A round visits each coordinator and each aged partition of this broker until it has nothing left to do. A broker that
// starts or resumes runs the round that it has missed. A partition is visited again when its leader or its ISR changes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/broker/runtime/broker_state.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/time_advances.h"
#include "core/metadata/delta.h"

namespace ottla {

class GroupCoordinators;
class RejectedBatches;
class ReplicaManager;
class TransactionCoordinators;

class TimeCatchUp {
 public:
  struct LogRange {
    Offset start;
    Offset end;
  };

  // All arguments must outlive this object.
  TimeCatchUp(const BrokerState& broker, ReplicaManager& replicas, GroupCoordinators& groups,
              TransactionCoordinators& transactions, RejectedBatches& rejected_batches, const TimeAdvances& advances)
      : broker_(broker),
        replicas_(replicas),
        groups_(groups),
        transactions_(transactions),
        rejected_batches_(rejected_batches),
        advances_(advances) {}

  void apply(const MetadataDelta& delta);
  // Call it only while the broker is ready.
  void tick();
  [[nodiscard]] Instant next_deadline() const;

  // Something that the latest round waits for: "the compaction of orders-0". Empty when the round has ended.
  [[nodiscard]] std::string waits_for() const;
  // Nothing if this broker has no such log, or has yet to recover it.
  [[nodiscard]] std::optional<LogRange> log_range(const TopicImage& topic, PartitionIndex index) const;

 private:
  void begin_round();
  void enqueue(const TimeAdvances::Partition& partition);
  void visit_partitions();

  const BrokerState& broker_;
  ReplicaManager& replicas_;
  GroupCoordinators& groups_;
  TransactionCoordinators& transactions_;
  RejectedBatches& rejected_batches_;
  const TimeAdvances& advances_;
  uint64_t round_ = 0;
  std::map<TimeAdvances::Partition, std::string_view> pending_;  // each with what it waits for
  TimeAdvances::Partition last_visited_{};
  std::string pending_coordinator_;  // the name of its partition
  Instant progress_at_;
  Instant next_step_ = Instant::never();
};

}  // namespace ottla
