// Remembers a partition's producers, so that a batch sent twice is stored once, a missing one is noticed, and a
// transaction's records stay hidden until it ends. These are Kafka's rules (ProducerStateManager), without files: the
// log checks a batch before it writes it, and applies it afterwards, in the order of offsets.
//
//   OTTLA_TRY(const ProducerCheckResult verdict, producers.check(batch, origin));
//   if (verdict.duplicate) return the original offsets;
//   ...write...
//   const auto ended = producers.apply(batch);           // a marker ended a transaction
//
// The state depends on the batches applied and on what was forgotten (expire, truncate_start). Only the moment at which
// a producer expires also depends on when this replica has applied its last batch.
//
// Producers without an open transaction are idle. They are ordered by their last batch in the log, and are forgotten
// only in that order: when there are too many, and when they expire. Replicas expire
// producers at different moments, but each has only dropped a prefix of the same order. So the bound never makes a
// replica forget a producer that another replica would keep, and the same holds after a reload or a truncation. The
// log refuses a client's new producer at the limit for producers (producer_limit.h). Replication and recovery are never
// rejected.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/hash_map.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/foundation/model/limits/producers.h"
#include "core/protocol/record/batch_view.h"
#include "core/protocol/record/control_records.h"
#include "core/storage/log/files/aborted_index.h"
#include "core/storage/log/log_error.h"

namespace ottla {

// The sender of a batch. Clients are checked, the coordinator's markers are fenced, replication is trusted.
enum class BatchOrigin : uint8_t { client, coordinator, replication };

// The part of a batch that producer state depends on. The batch has a producer id.
struct ProducerBatch {
  ProducerId producer_id = kNoProducer;
  ProducerEpoch epoch = kNoProducerEpoch;
  Sequence first_sequence = kNoSequence;
  Sequence last_sequence = kNoSequence;
  // Before a leader's append, this is the base offset that the batch will get.
  Offset first_offset;
  Offset last_offset;
  // This is the largest timestamp in the batch.
  Timestamp timestamp = Timestamp::none();
  bool transactional = false;
  // A control batch may have no marker, because compaction may have removed it.
  bool control = false;
  struct Marker {
    bool commit = false;
    int32_t coordinator_epoch = 0;
    // This is the transaction version of the request for the marker, which the log does not store. From version 2 on
    // (KIP-890), each transaction has its own epoch. The marker's epoch is above that of the data, and fences batches
    // that are still in flight.
    int16_t transaction_version = 0;

    friend bool operator==(const Marker&, const Marker&) = default;
  };
  // Only a control batch that ends a transaction has a marker.
  std::optional<Marker> marker;

  // Extracts the producer's fields from a batch, and the marker from the record of a control batch. Other control
  // batches, such as a leader change, have no marker. The function never fails for a validated batch.
  static LogResult<ProducerBatch> of(const BatchView& batch);
};

// A guard stands for the coordinator's confirmation that this partition is in the client's transaction. It ties that
// confirmation to the state at the time of the request, so a marker in between invalidates the guard. The value 0 means
// no guard.
using VerificationGuard = StrongId<struct VerificationGuardTag, uint64_t>;

struct ProducerCheckResult {
  struct Duplicate {
    Offset first_offset;
    Offset last_offset;
    Timestamp timestamp;

    friend bool operator==(const Duplicate&, const Duplicate&) = default;
  };
  // A duplicate is a retry of one of the producer's last kProducerWindow batches. It is acknowledged, but not appended.
  std::optional<Duplicate> duplicate;
};

struct CompletedTransaction {
  ProducerId producer_id = kNoProducer;
  Offset first_offset;
  // The last offset is that of the transaction's marker.
  Offset last_offset;
  bool aborted = false;

  friend bool operator==(const CompletedTransaction&, const CompletedTransaction&) = default;
};

// Describes one producer, for DescribeProducers and for compaction.
struct ProducerView {
  ProducerId producer_id = kNoProducer;
  ProducerEpoch epoch = kNoProducerEpoch;
  Sequence last_sequence = kNoSequence;
  // This is the last offset of the producer's last data batch, or -1 if no batch is remembered.
  Offset last_offset{-1};
  Timestamp last_timestamp = Timestamp::none();
  int32_t coordinator_epoch = -1;
  std::optional<Offset> transaction_first_offset;

  friend bool operator==(const ProducerView&, const ProducerView&) = default;
};

class ProducerState {
 public:
  explicit ProducerState(size_t producers_max = limits::kProducersMax) : producers_max_(producers_max) {}

  // Checks whether a batch may be appended now, without changing anything. As in Kafka, a client's batch that opens a
  // transaction needs a `guard` if `verification_required` is set.
  [[nodiscard]] LogResult<ProducerCheckResult> check(const ProducerBatch& batch, BatchOrigin origin,
                                                     VerificationGuard guard = VerificationGuard(0),
                                                     bool verification_required = false) const;
  // Returns whether the batch begins with the sequence number of a batch whose transaction has ended. librdkafka sends
  // new records like that after it has aborted with a batch in doubt. check() follows Kafka, and may take them for a
  // retry.
  [[nodiscard]] bool reuses_sequence(const ProducerBatch& batch) const;
  // Must be called when a batch was written at its offsets. Its producer counts as active at `now`, however old the
  // batch's timestamp is. The call allocates only for a new producer.
  std::optional<CompletedTransaction> apply(const ProducerBatch& batch, Timestamp now = Timestamp::none());

  // Returns a guard for a producer that wants to open a transaction in this partition. Returns 0 if its transaction is
  // already open, or if its epoch is old. Many producers may start a verification and never return. So once
  // producers_max guards are outstanding, all are forgotten, and batches that bring one fail with invalid_transaction.
  //
  // Anybody can claim a producer's id and any epoch. So all requests for one id share a guard, whatever their epochs,
  // and none of them can take it from another.
  VerificationGuard start_verification(ProducerId producer, ProducerEpoch epoch);
  // Called when the coordinator did not confirm a request. The guard ends only when all requests that got it have
  // dropped it, because a producer's retry shares the guard with the earlier attempt.
  void drop_verification(ProducerId producer, VerificationGuard guard);
  // Checks whether a producer with this `guard` (0 for none) may now write to a transaction in this partition. Fails
  // with invalid_producer_epoch or invalid_transaction. It is for callers whose batches do not go through check(),
  // which includes this check.
  [[nodiscard]] LogResult<> check_verified(ProducerId producer, ProducerEpoch epoch, VerificationGuard guard) const;
  [[nodiscard]] bool has_verifications() const { return !verifications_.empty(); }
  [[nodiscard]] bool has_open_transaction(ProducerId producer, ProducerEpoch epoch) const;

  // Returns the first offset that readers of committed data must not see yet. That is the start of the earliest
  // transaction that is open, or whose marker is not below the high watermark. Returns nothing if there is no such
  // transaction.
  [[nodiscard]] std::optional<Offset> first_unstable_offset(Offset high_watermark) const;
  // Forgets the completed transactions below the high watermark. Call it when the high watermark has advanced.
  void remove_replicated_transactions(Offset high_watermark);
  [[nodiscard]] size_t unreplicated_transaction_count() const { return unreplicated_.size(); }
  // Returns the last stable offset after the transaction `ended` has completed. The aborted index stores that offset
  // with each abort.
  [[nodiscard]] Offset last_stable_after(const CompletedTransaction& ended) const;

  // Returns the time that tests have added to the age of a producer's last batch. `data` is the batch's offset, and is
  // empty for a marker.
  using AddedAge = std::function<Duration(std::optional<Offset> data, Timestamp stamped)>;
  // Forgets producers that have been idle for `expiration`, up to the first one that has not. Returns how many.
  size_t expire(Timestamp now, Duration expiration, const AddedAge& added = nullptr);
  // Returns whether a batch is older than its producer's remembered batches, and is certainly stored below `end`.
  // Java's producer retries such a batch if a new leader has accepted later batches before the old leader has
  // responded.
  [[nodiscard]] bool has_stored(const BatchView& batch, Offset end) const;
  // Returns whether the least recently active producer without an open transaction has no batch at or above `end`.
  [[nodiscard]] bool can_forget_below(Offset end) const;
  // Forgets producers that have no open transaction and no batch at or above `end`, until `count_max` are left.
  void forget_below(Offset end, size_t count_max);
  // Forgets the transactions that ended below the new log start. Producers stay, and so do open transactions, which may
  // then begin below the log start.
  void truncate_start(Offset log_start);

  [[nodiscard]] std::optional<ProducerView> find(ProducerId producer) const;
  // Returns all producers, sorted by id.
  [[nodiscard]] std::vector<ProducerView> producers() const;
  // Returns the last offset of the producer's last remembered batch below `end`, or -1 if there is none.
  [[nodiscard]] Offset last_offset_below(ProducerId producer, Offset end) const;
  // Returns the last offset of the oldest batch that the producer may retry, or -1 if no batch is remembered.
  [[nodiscard]] Offset window_start(ProducerId producer) const;
  [[nodiscard]] bool contains(ProducerId producer) const { return producers_.contains(producer); }
  [[nodiscard]] size_t count() const;
  [[nodiscard]] bool empty() const { return count() == 0; }
  // Returns whether this producer is new and the limit on producers is reached, so that another would be forgotten.
  [[nodiscard]] bool displaces_another(ProducerId producer) const {
    return count() >= producers_max_ && oldest_idle_ != kNoProducer && !producers_.contains(producer);
  }
  // Returns the offset after the last applied batch. Recovery continues from there.
  [[nodiscard]] Offset map_end() const { return map_end_; }
  void set_map_end(Offset end) { map_end_ = end; }

  // Kafka's <offset>.snapshot has the last batch of each producer, and no room for the window of earlier ones. The
  // windows go into our side file, and are restored on top of the snapshot that was made with them. Kafka gives the
  // order of a snapshot's entries no meaning. Here it is the order of the idle producers.
  void encode_snapshot(BytesBuffer& out) const;
  static FormatResult<ProducerState> decode_snapshot(Offset snapshot_offset, BytesView bytes,
                                                     size_t producers_max = limits::kProducersMax);
  void encode_windows(BytesBuffer& out) const;
  // Restores the producers' earlier batches from the result of encode_windows(). It skips producers whose last batch
  // differs from the one in `bytes`, and returns false if there were any. It changes nothing if it fails.
  FormatResult<bool> restore_windows(BytesView bytes);
  // Copies the earlier batches of each producer's window from `before`, the state before a truncation. This state was
  // read from files after that truncation. The files may have only each producer's last batch before a snapshot, and a
  // producer sends up to a whole window again.
  void merge_windows(const ProducerState& before);

  // Returns the producer state for a log that begins at `start`. It has the remembered batches that end below `start`,
  // and the epochs that markers have set. A transaction is open in the result only if it began below `start` and is
  // still open. Any other transaction is opened by its first batch from `start` on, and without such a batch it has no
  // records to hide.
  [[nodiscard]] ProducerState below(Offset start) const;
  // Encodes the result of below() for another replica, without open transactions. Returns no bytes if there are no
  // producers.
  [[nodiscard]] Bytes encode_below(Offset start) const;
  static FormatResult<ProducerState> decode_below(Offset start, BytesView bytes);

 private:
  struct Batch {
    Offset last_offset{-1};
    Timestamp timestamp;
    Sequence last_sequence = kNoSequence;
    int32_t offset_delta = 0;

    [[nodiscard]] Offset first_offset() const { return last_offset - offset_delta; }
  };
  // A producer's last batches, the oldest first.
  struct Window {
    std::array<Batch, limits::kProducerWindow> batches;
    uint8_t count = 0;
    // The log is known to have this many of the producer's records without a gap, up to the last sequence number. The
    // count is not stored in any file.
    int32_t contiguous_count = 0;

    void push(const Batch& batch);
    [[nodiscard]] Sequence last_sequence() const { return count == 0 ? kNoSequence : batches[count - 1].last_sequence; }
    [[nodiscard]] const Batch* with_sequences(Sequence first, Sequence last) const;
  };
  struct Producer {
    // The offset is -1 if the producer has no open transaction.
    Offset transaction_first_offset{-1};
    // This is the timestamp of the producer's last batch or marker, or its arrival time if that is later.
    Timestamp last_timestamp = Timestamp::none();
    int32_t coordinator_epoch = -1;
    ProducerEpoch epoch = kNoProducerEpoch;
    Window window;
    // Idle producers form a doubly linked list, in the order of their last batches.
    ProducerId older = kNoProducer;
    ProducerId newer = kNoProducer;

    [[nodiscard]] bool in_transaction() const { return transaction_first_offset >= Offset(0); }
    // Returns the producer's last batch, or null if a marker came after it.
    [[nodiscard]] const Batch* last_batch() const;
    void update_epoch(ProducerEpoch now);
  };
  struct Verification {
    VerificationGuard guard{0};
    uint32_t holder_count = 0;
  };
  struct OpenTransaction {
    Offset first_offset;
    ProducerId producer_id;
  };

  [[nodiscard]] LogResult<> check_marker(const ProducerBatch& batch) const;
  [[nodiscard]] LogResult<> check_sequence(const ProducerBatch& batch) const;
  [[nodiscard]] bool is_verified(ProducerId producer, ProducerEpoch epoch, VerificationGuard guard) const;
  void apply_data(const ProducerBatch& batch, Producer& producer);
  std::optional<CompletedTransaction> apply_marker(const ProducerBatch& batch, Producer& producer);
  static ProducerView view(ProducerId id, const Producer& producer);
  void link_newest(ProducerId id, Producer& producer);
  void unlink(const Producer& producer);
  void forget_oldest();

  size_t producers_max_;
  HashMap<ProducerId, Producer> producers_;
  ProducerId oldest_idle_ = kNoProducer;
  ProducerId newest_idle_ = kNoProducer;
  HashMap<ProducerId, Verification> verifications_;
  // The open transactions are sorted by first offset.
  std::vector<OpenTransaction> open_;
  // These completed transactions do not end below the high watermark yet. They are sorted by last offset.
  std::vector<CompletedTransaction> unreplicated_;
  Offset map_end_{0};
  uint64_t next_guard_ = 1;
};

}  // namespace ottla
