// A CoordinatorShard is the replicated state machine of one partition of __consumer_offsets or __transaction_state. It
// runs in the runtime (coordinator_runtime.h). It makes decisions based on its hard state, but never changes that state
// directly. It writes records, and only their replay changes hard state, both now and after every load. So a
// coordinator knows exactly what its log says, at every offset.
//
//   hard state   lies in TimelineMaps; only replay() and replay_end_transaction_marker() change it
//   soft state   sessions and waiting requests; on_loaded() and on_rolled_back() make it from the hard state
//   timers       there are none: a shard reports when it needs its next tick
//
// An operation reads the newest hard state, writes what it has decided (CoordinatorWriter::write), and gives its reply
// to the writer. The reply goes out when everything that was written so far is committed, because the operation may
// have looked at all of it. An operation that reads only committed state may respond at once.
//
// A shard is created for one leader epoch, and is destroyed when that ends.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/time.h"
#include "core/foundation/base/turn_budget.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/ids.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/replication/state_machine/coordinator_memory.h"
#include "core/replication/state_machine/timeline.h"

namespace ottla {

// The response channel to a client. It is used once: send() sends the response that was prepared, refuse() an error in
// its place. A reply may also be destroyed unused, when its client has gone.
class Reply {
 public:
  virtual ~Reply() = default;
  virtual void send() = 0;
  virtual void refuse(ErrorCode error) = 0;
  // Returns the client's user for log lines, or an empty string if it is not known.
  [[nodiscard]] virtual std::string user() const { return {}; }
  // Returns the user who owns the state that the operation creates. The name is empty for an anonymous client.
  [[nodiscard]] virtual std::string_view owner() const { return {}; }
};
using ReplyPtr = std::unique_ptr<Reply>;

// Decides whether an operation may make the state grow (coordinator_memory.h).
struct StateAdmission {
  StateGrowth growth = StateGrowth::progress;
  const Reply* client = nullptr;
  // The error if there is no memory for a new group or transactional id. A refused write to an existing one gets
  // coordinator_not_available instead, which clients retry.
  ErrorCode refusal = ErrorCode::group_max_size_reached;
};

// The records of one operation, which are written together or not at all. Adding a record copies its key and value.
class CoordinatorRecords {
 public:
  struct View {
    BytesView key;
    // A record without a value is a tombstone.
    std::optional<BytesView> value;
  };

  // `write_key` and `write_value` each get a buffer, and append their bytes to it.
  template <class WriteKey, class WriteValue>
  void add(WriteKey&& write_key, WriteValue&& write_value) {
    write_key(bytes_);
    const size_t key_end = bytes_.size();
    write_value(bytes_);
    record_bounds_.push_back({key_end, bytes_.size(), false});
  }
  template <class WriteKey>
  void add_tombstone(WriteKey&& write_key) {
    write_key(bytes_);
    record_bounds_.push_back({bytes_.size(), bytes_.size(), true});
  }

  [[nodiscard]] size_t size() const { return record_bounds_.size(); }
  [[nodiscard]] bool empty() const { return record_bounds_.empty(); }
  [[nodiscard]] View operator[](size_t index) const;
  // An upper bound for the space that the records take in a batch.
  [[nodiscard]] size_t size_in_batch() const;
  // Whether the records are too large for any batch, so that there is no point in adding more.
  [[nodiscard]] bool is_oversized() const { return bytes_.size() > limits::kMaxMessageBytesDefault; }
  // Whether the records are so large that the caller should write them now, unless more must be written with them.
  [[nodiscard]] bool is_large() const { return bytes_.size() > limits::kMaxMessageBytesDefault / 2; }
  void clear();

  StateAdmission admission;

 private:
  struct RecordBounds {
    size_t key_end;
    size_t value_end;
    bool tombstone;
  };
  BytesBuffer bytes_;
  std::vector<RecordBounds> record_bounds_;
};

// The transaction that a record belongs to. Most records belong to none.
struct ProducerIdAndEpoch {
  ProducerId producer = kNoProducer;
  ProducerEpoch epoch = kNoProducerEpoch;
  friend bool operator==(const ProducerIdAndEpoch&, const ProducerIdAndEpoch&) = default;
};

class CoordinatorWriter {
 public:
  virtual ~CoordinatorWriter() = default;
  // Writes all the records, or none of them. On success they have been replayed, but may still be lost, in which case
  // on_rolled_back() is called. Fails with message_too_large if they do not fit in one batch. Records that make the
  // state grow may be refused as in admit().
  virtual ErrorCode write(const CoordinatorRecords& records, const ProducerIdAndEpoch& transaction = {}) = 0;
  // Sends the reply when everything written so far is committed. Refuses the reply if those records are lost, or if
  // their commit times out.
  virtual void respond(ReplyPtr reply) = 0;
  // The epoch in which this node leads the partition.
  [[nodiscard]] virtual LeaderEpoch epoch() const = 0;
  // Returns the age of a timestamp that a broker has set. The age includes any time by which a test has advanced the
  // cluster since.
  [[nodiscard]] virtual Duration age_of(Timestamp stamped, Timestamp wall) const = 0;
  // Returns the budget for background work, such as expiration. Work that exceeds it continues in the next tick.
  virtual TurnBudget& budget() = 0;
  virtual CoordinatorMemory& memory() = 0;
  // Checks that there is room for `size` more bytes. Otherwise reports the limit, and returns the error for the client.
  virtual ErrorCode admit(const StateAdmission& admission, size_t size) = 0;
};

// Returns the error for the client after CoordinatorWriter::write() has failed. message_too_large is replaced by
// `too_large`, because the client would take it to be about a batch of its own.
[[nodiscard]] constexpr ErrorCode client_error_of_write(ErrorCode error,
                                                        ErrorCode too_large = ErrorCode::unknown_server_error) {
  return error == ErrorCode::message_too_large ? too_large : error;
}

struct ReplayedRecord {
  Offset offset;
  Timestamp timestamp;
  BytesView key;
  std::optional<BytesView> value;
  ProducerIdAndEpoch transaction;
};

class CoordinatorShard {
 public:
  virtual ~CoordinatorShard() = default;

  // --- Hard state
  // Returns false, and ignores the record, if it is of an unknown kind. A newer version has probably written it.
  virtual bool replay(const ReplayedRecord& record) = 0;
  virtual void replay_end_transaction_marker(const ProducerIdAndEpoch& transaction, bool committed) {
    (void)transaction;
    (void)committed;
  }

  // --- Soft state
  // The runtime calls this when the hard state is completely loaded. Operations may follow.
  virtual void on_loaded(Instant now, Timestamp wall) = 0;
  // The runtime calls this after it has undone records that could not be appended. The shard refuses the requests that
  // wait in its soft state, and rebuilds that state, because it may depend on those records.
  virtual void on_rolled_back(ErrorCode reason) = 0;
  // The runtime calls this before it destroys the shard. The shard refuses the requests that wait in its soft state.
  virtual void on_unloaded(ErrorCode reason) = 0;

  virtual void tick(Instant now, Timestamp wall) = 0;
  [[nodiscard]] virtual Instant next_deadline() const = 0;
  // Whether the shard is waiting for a result from another module. If so, it is ticked in every turn. Otherwise it is
  // ticked only at its deadline, and before an operation.
  [[nodiscard]] virtual bool awaits_results() const { return false; }

  // A test has advanced time (core/foundation/model/time_advances.h). The next ticks expire what is old enough now.
  virtual void expire_now() {}
  // Whether the shard still has records to write for the last expire_now().
  [[nodiscard]] virtual bool is_expiring() const { return false; }

  // Checks the conditions that must hold between two operations.
  virtual void check_invariants(const InvariantCheck& /*check*/) const {}
};

class CoordinatorShardFactory {
 public:
  virtual ~CoordinatorShardFactory() = default;
  // The timeline and the writer outlive the shard.
  virtual std::unique_ptr<CoordinatorShard> make(Timeline& timeline, CoordinatorWriter& writer) = 0;
};

}  // namespace ottla
