// The recorder's copy of what one replica holds, record by record. It reads only what was appended since the last time,
// unless something was removed.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "core/sim/lab/lab_world.h"
#include "core/sim/lab/recording/recording.h"

namespace ottla::sim {

class ReplicaCopy {
 public:
  enum class Status : uint8_t { committed, open, aborted };
  struct Entry {
    RecordNumber record = 0;  // 0: the marker of a transaction with this status
    Status status = Status::committed;
    bool is_duplicate = false;
  };
  using Entries = std::map<Offset, Entry>;
  struct Change {
    std::vector<Offset> appended;
    std::vector<RecordNumber> committed;  // by markers
    std::vector<RecordNumber> aborted;
    Entries removed;
  };

  // Both write what has changed into `state`.
  Change update(Recording& recording, SimMachine& machine, const Log& log, StateObject& state);
  // After a power cut, drops what is neither synced nor intact in the files.
  Change drop_unsynced(SimMachine& machine, const TopicPartition& partition, StateObject& state);

  [[nodiscard]] const Entries& entries() const { return entries_; }
  [[nodiscard]] bool contains(RecordNumber record) const { return copies_.contains(record); }
  [[nodiscard]] bool has_once(RecordNumber record) const { return contains(record) && copies_.at(record) == 1; }
  [[nodiscard]] std::vector<RecordNumber> records_between(Offset start, Offset end) const;
  [[nodiscard]] Offset end() const { return seen_.end; }

 private:
  // What changes whenever the content of a log does.
  struct Fingerprint {
    uint64_t generation = 0;
    Offset start{};
    Offset end{};
    int64_t size = 0;
    friend bool operator==(const Fingerprint&, const Fingerprint&) = default;
  };

  // Returns the size of the batches that it has read.
  int64_t read(Recording& recording, SimMachine& machine, const Log& log, Change& change);
  void add(Recording& recording, const BatchView& batch, Offset log_start, Change& change);
  void end_transaction(ProducerId producer, Status status, Change& change);
  void write(Offset offset, StateObject& state) const;

  Entries entries_;
  std::map<RecordNumber, int> copies_;              // that are not aborted
  std::map<ProducerId, std::vector<Offset>> open_;  // records of transactions that have no marker yet
  std::vector<Offset> ended_;                       // records whose transaction has ended in this update
  Fingerprint seen_;
  Offset synced_end_{};
  // Where the next batch will be, unless the log begins another segment.
  Offset segment_{};
  int64_t position_ = 0;
};

}  // namespace ottla::sim
