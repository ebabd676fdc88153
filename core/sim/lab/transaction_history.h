// The transactions of one producer, from the beginning until now: their state at the coordinator, and what that means
// in each partition.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/sim/lab/lab_world.h"
#include "core/sim/lab/table.h"

namespace ottla::sim {

class TransactionHistory {
 public:
  // `target` is the topic to which the producer writes.
  TransactionHistory(LabWorld& world, std::string id, std::string target)
      : world_(world), id_(std::move(id)), target_(std::move(target)) {}

  [[nodiscard]] const std::string& id() const { return id_; }
  // Samples the current state. A row is kept if it differs from the last one.
  void sample();
  // A row for each change, and one from now for each partition.
  [[nodiscard]] Table table() const;
  [[nodiscard]] std::string explain() const;

 private:
  struct State {
    TransactionStatus status = TransactionStatus::empty;
    // The first offset of the transaction that is open in the partition, or -1 if none is.
    Offset first{-1};
    Offset log_end{0};
    Offset high_watermark{0};
    Offset last_stable_offset{0};
    friend bool operator==(const State&, const State&) = default;
  };
  struct Row {
    Duration at;
    PartitionIndex partition;
    State state;
  };
  static const char* text(TransactionStatus status);
  void add(Table& table, const Row& row) const;
  [[nodiscard]] const TransactionCoordinator* coordinator() const;
  // Null if nobody knows it at this moment.
  [[nodiscard]] TransactionPtr find() const;

  LabWorld& world_;
  const std::string id_;
  const std::string target_;
  std::vector<Row> rows_;
  std::map<PartitionIndex, State> last_;
};

}  // namespace ottla::sim
