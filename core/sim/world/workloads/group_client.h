// A program that reads as a member of a group with the client of core/client, as applications use it. GroupMember makes
// its own requests instead, and so tries more than a correct client does.
//
// ProcessedRecords checks the guarantees of such a group:
//
//   * while a member has a partition, it gets all its records, in order and once;
//   * whoever gets the partition next begins at or above everything that was committed, so nothing comes again without a
//     reason, and at or below the first record that nobody has handled, so nothing is lost.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/sim/world/workloads/record_clients.h"

namespace ottla::sim {

// The partitions must not have gaps between their offsets.
class ProcessedRecords {
 public:
  ProcessedRecords(Invariants& invariants, std::string group) : invariants_(invariants), group_(std::move(group)) {}

  // A member gets records. `before` is the last one that it got since it got the partition.
  void received(const TopicPartition& partition, std::optional<Offset> before, const std::vector<int64_t>& offsets);
  void handled(const TopicPartition& partition, Offset offset);
  // A commit of everything below `end` was acknowledged.
  void committed(const TopicPartition& partition, Offset end);
  // Everything below it is handled.
  [[nodiscard]] Offset end(const TopicPartition& partition) { return progress_[partition].end; }
  [[nodiscard]] const std::string& group() const { return group_; }

 private:
  struct Progress {
    Offset end{0};
    std::set<Offset> ahead;  // handled, but not everything before them
    Offset committed{0};
  };
  Invariants& invariants_;
  const std::string group_;
  std::map<TopicPartition, Progress> progress_;
};

class GroupClient {
 public:
  GroupClient(World& world, Invariants& invariants, ProcessedRecords& handled, uint32_t number,
              GroupConsumerOptions options);

  [[nodiscard]] uint64_t operation_count() const { return operations_; }  // acknowledged commits
  [[nodiscard]] uint64_t departure_count() const { return departures_; }
  // It starts, if it does not run, and stays.
  void quiesce() { quiescing_ = true; }
  [[nodiscard]] const std::string& group() const { return handled_.group(); }

 private:
  // What it has got of a partition since it has it.
  struct PartitionWork {
    uint64_t assignment_id = 0;
    std::optional<Offset> last;
    std::vector<Offset> pending;
  };
  void act();
  bool churn();
  void poll();
  void work();
  void commit();

  World& world_;
  Invariants& invariants_;
  ProcessedRecords& handled_;
  const uint32_t number_;
  GroupConsumerOptions options_;
  Prng prng_;
  SimClient& client_;
  GroupConsumer* consumer_ = nullptr;
  std::map<TopicPartition, PartitionWork> work_;
  Instant down_until_;
  uint64_t processes_ = 0;
  bool leaving_ = false;
  bool quiescing_ = false;
  bool committing_ = false;
  uint64_t operations_ = 0;
  uint64_t departures_ = 0;
  PeriodicTask task_;
};

}  // namespace ottla::sim
