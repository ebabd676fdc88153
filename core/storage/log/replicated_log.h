// A log that several nodes agree on, as the state machines built on it see it. Raft implements it for the metadata log,
// and a replica for every other partition; the state machine runtime uses it. Neither side knows the other.
//
// The ends are ordered: log_end >= durable_end >= committed_end >= last_stable_offset. Readers of committed
// transactions stop at the last of these. Records below committed_end never change.
//
// Everything happens on one loop. Notifications come in the implementation's own turn, never during a call of the
// consumer.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/storage/log/log_error.h"

namespace ottla {

class ReplicatedLog {
 public:
  struct Appended {
    Offset first_offset;
    Offset last_offset;
  };
  // Whole batches in order.
  struct Records {
    Bytes batches;
    Offset first_base;
  };

  // The state that follows from everything below `end`. The consumer writes it, and gets it back after a restart. The
  // batches hold its records, and their offsets mean nothing.
  struct Snapshot {
    Offset end;
    // The epoch and the timestamp are those of the last batch below `end`.
    LeaderEpoch epoch = kNoLeaderEpoch;
    Timestamp last_timestamp = Timestamp::none();
    Bytes batches;
    // When a snapshot is saved, this function produces further batches until it returns an empty one. A job calls it,
    // on any thread.
    std::function<Bytes()> next_batch{};
  };

  class Observer {
   public:
    virtual ~Observer() = default;
    // Everything below `end` is committed, and is as durable as the partition's setting requires. The metadata log's
    // first notification covers all that was committed before this node started.
    virtual void committed(Offset end) = 0;
    // This node leads in `epoch`, from `start` on. It has everything below `start`, which may not be committed yet.
    virtual void leadership_gained(LeaderEpoch epoch, Offset start) = 0;
    // This node does not lead any more: records that were appended and not committed may vanish.
    virtual void leadership_lost(LeaderEpoch epoch) = 0;
    // Everything at and above `end` is gone. `end` is never below committed_end.
    virtual void truncated(Offset end) = 0;
    // The observer has not applied everything below `start`, and the log may not have those records any more. The
    // observer must get the log's snapshot from take_snapshot(), and continue to read at `start`.
    virtual void snapshot_needed(Offset start) = 0;
    // A read that had to wait for the disk may be tried again.
    virtual void readable(Offset offset) = 0;
    // A part of the log cannot be read or written any more.
    virtual void failed(LogError error) = 0;
  };

  virtual ~ReplicatedLog() = default;

  // Appends one batch, which gets its offsets here. It is committed in `expected_epoch` or not at all, and
  // Observer::committed(end) beyond last_offset says that it was. Fails with epoch_too_old when this node does not lead
  // in that epoch, with not_ready when the log takes nothing for a moment, and with not_enough_replicas when too few
  // replicas would have it (min.insync.replicas). A batch with a producer id is checked like a client's, and a
  // duplicate returns the original offsets.
  virtual LogResult<Appended> append(LeaderEpoch expected_epoch, Bytes batch) = 0;
  // Appends a transaction marker (record/control_records.h) like append(), with the transaction version of the marker's
  // request. An outdated marker is rejected with producer_fenced or coordinator_fenced. A log without producer state
  // treats a marker like any other batch.
  virtual LogResult<Appended> append_marker(LeaderEpoch expected_epoch, Bytes marker, int16_t transaction_version) {
    (void)transaction_version;
    return append(expected_epoch, std::move(marker));
  }
  // Reads committed batches, beginning with the batch that holds `offset`. Returns about `size_max` bytes, and at least
  // one batch unless `offset` is the committed end. Returns nullopt if the batches must be fetched from the disk first.
  // Observer::readable(offset) is then called when they are in memory.
  virtual LogResult<std::optional<Records>> read(Offset offset, size_t size_max) = 0;

  [[nodiscard]] virtual Offset log_start() const = 0;
  [[nodiscard]] virtual Offset log_end() const = 0;
  [[nodiscard]] virtual Offset durable_end() const = 0;
  [[nodiscard]] virtual Offset committed_end() const = 0;
  [[nodiscard]] virtual Offset last_stable_offset() const = 0;
  // Returns the epoch in which this node leads, or nothing if it is not the leader.
  [[nodiscard]] virtual std::optional<LeaderEpoch> leading() const = 0;

  // A snapshot that covers everything below `end` is durable, so the log may drop that prefix. `end` is at or below
  // committed_end.
  virtual LogResult<> drop_prefix(Offset end) = 0;

  // Returns the log's snapshot once after snapshot_needed(). Only logs that keep snapshots themselves implement this,
  // such as the metadata log.
  virtual std::optional<Snapshot> take_snapshot() { return std::nullopt; }
  // Returns true if a new snapshot is due and none is being written. A snapshot is due when enough was committed since
  // the last one, or when the last one is old enough.
  [[nodiscard]] virtual bool should_snapshot() const { return false; }
  // Writes a snapshot in the background, and then removes the data that the snapshot replaces. The snapshot's `end` is
  // at or below committed_end. If the write fails later, the failure is logged and a snapshot is due again.
  // NOLINTNEXTLINE(performance-unnecessary-value-param): who overrides this keeps the snapshot
  virtual LogResult<> save_snapshot(Snapshot /*snapshot*/) { return Failure(LogError::not_ready); }

  // Sets the only observer, or removes it if the pointer is null. The observer's first notifications report what
  // happened before.
  virtual void observe(Observer* observer) = 0;
};

}  // namespace ottla
