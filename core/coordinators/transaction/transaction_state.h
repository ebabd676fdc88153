// A transaction coordinator's hard state: the contents of its partition of __transaction_state. There is one record for
// each transactional id, in Kafka's schema. A tombstone removes the id.
//
//           init          add           end                  all markers written
//   (none) ------> empty -----> ongoing -----> prepare_commit ------------------> complete_commit
//                    ^                  -----> prepare_abort  ------------------> complete_abort
//                    |                                                               |
//                    +--------------------------- init ------------------------------+   (add: to ongoing, from there)
//
// Epochs. A producer that starts with a transactional id (init) gets a new epoch, which fences the producer before it.
// With transactions v2 (KIP-890) every end bumps the epoch too, so that records of an earlier transaction cannot get
// into a later one. The last epoch of a producer id is never given to a producer: it only fences. After it the id
// changes, and epochs begin again at 0.
//
// Only replay() changes this state.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/wire/arena.h"
#include "core/replication/state_machine/coordinator_shard.h"

namespace ottla {

// The statuses have Kafka's numbers. Ottla never writes the last two statuses, because an expired transactional id gets
// a tombstone, and fencing is an ordinary abort.
enum class TransactionStatus : int8_t {
  empty = 0,
  ongoing = 1,
  prepare_commit = 2,
  prepare_abort = 3,
  complete_commit = 4,
  complete_abort = 5,
  dead = 6,
  prepare_epoch_fence = 7,
};
// Returns the name that clients see, such as "PrepareCommit".
std::string_view name_of(TransactionStatus status);
std::optional<TransactionStatus> transaction_status(std::string_view name);

// Version 2 of transactions (KIP-890). The number is both a level of the feature transaction.version and a client's
// transaction version.
inline constexpr int16_t kTransactionsV2 = 2;

inline size_t owned_size(const TopicPartition& partition) { return owned_size(partition.topic); }

struct Transaction {
  ProducerId producer = kNoProducer;
  ProducerEpoch epoch = kNoProducerEpoch;
  // The producer id before the last epoch bump, or unset if another producer took over the transactional id. It
  // distinguishes a retry after a lost response from a fenced producer that tries to come back (KIP-360).
  ProducerId previous_producer = kNoProducer;
  // If the epoch of `producer` is exhausted, this field holds the producer's next id while the transaction ends.
  ProducerId next_producer = kNoProducer;
  Duration timeout = {};
  TransactionStatus status = TransactionStatus::empty;
  // The producer may have written to these partitions. They are sorted.
  std::vector<TopicPartition> partitions = {};
  Timestamp updated_at = Timestamp::none();
  Timestamp started_at = Timestamp::none();
  // The producer's last request used this version of transactions.
  int16_t client_version = 0;

  // Returns whether the commit or abort is decided, while some partitions may still lack their marker.
  [[nodiscard]] bool is_prepared() const {
    return status == TransactionStatus::prepare_commit || status == TransactionStatus::prepare_abort;
  }
  [[nodiscard]] bool open() const { return status == TransactionStatus::ongoing || is_prepared(); }
  [[nodiscard]] bool contains(const TopicPartition& partition) const;
  // The last epoch is reserved for fencing, so a producer's epoch is exhausted one below it.
  [[nodiscard]] bool is_epoch_exhausted() const { return epoch.value() >= INT16_MAX - 1; }
  [[nodiscard]] ProducerEpoch next_epoch() const { return epoch.value() == INT16_MAX ? epoch : epoch + 1; }
  [[nodiscard]] bool matches_producer(const ProducerIdAndEpoch& claimed) const {
    return producer == claimed.producer && epoch == claimed.epoch && epoch.value() < INT16_MAX;
  }
  [[nodiscard]] auto owned_parts() const { return std::tie(partitions); }
};
// Two equal pointers refer to the same record in the log.
using TransactionPtr = std::shared_ptr<const Transaction>;

struct TransactionState {
  explicit TransactionState(Timeline& timeline) : transactions(timeline, 2) {}

  bool replay(const ReplayedRecord& record, wire::Arena& arena);
  // Returns the whole state as text. Equal states give equal texts.
  [[nodiscard]] std::string dump() const;

  TimelineMap<std::string, TransactionPtr> transactions;
};

}  // namespace ottla
