// Runs retention, compaction and expiration immediately when a test has advanced time
// (core/foundation/model/time_advances.h), instead of at their usual intervals. Only the brokers of a test cluster do
// this.
//
// A round visits each coordinator on this broker, and each partition whose time was advanced, until they have nothing
// left to do. A broker that starts or resumes runs the round that it has missed. A partition is visited again when its
// leader or its ISR changes.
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
class TieringModule;
class TransactionCoordinators;

class TimeCatchUp {
 public:
  struct LogRange {
    Offset start;
    Offset end;
  };

  // All arguments must outlive this object.
  TimeCatchUp(const BrokerState& broker, ReplicaManager& replicas, GroupCoordinators& groups,
              TransactionCoordinators& transactions, TieringModule& tiering, RejectedBatches& rejected_batches,
              const TimeAdvances& advances)
      : broker_(broker),
        replicas_(replicas),
        groups_(groups),
        transactions_(transactions),
        tiering_(tiering),
        rejected_batches_(rejected_batches),
        advances_(advances) {}

  void apply(const MetadataDelta& delta);
  // Call tick() only while the broker is ready.
  void tick();
  [[nodiscard]] Instant next_deadline() const;

  // Names something that the latest round is waiting for, such as "the compaction of orders-0". Returns an empty string
  // when the round has ended.
  [[nodiscard]] std::string waits_for() const;
  // Returns nothing if this broker has no log for the partition, or has not recovered it yet.
  [[nodiscard]] std::optional<LogRange> log_range(const TopicImage& topic, PartitionIndex index) const;

 private:
  void begin_round();
  void enqueue(const TimeAdvances::Partition& partition);
  void visit_partitions();

  const BrokerState& broker_;
  ReplicaManager& replicas_;
  GroupCoordinators& groups_;
  TransactionCoordinators& transactions_;
  TieringModule& tiering_;
  RejectedBatches& rejected_batches_;
  const TimeAdvances& advances_;
  uint64_t round_ = 0;
  // Maps each partition that has not caught up to the work that it is waiting for.
  std::map<TimeAdvances::Partition, std::string_view> pending_;
  TimeAdvances::Partition last_visited_{};
  // The partition name of a coordinator that has not caught up, or empty if all have.
  std::string pending_coordinator_;
  Instant progress_at_;
  Instant next_step_ = Instant::never();
};

}  // namespace ottla
