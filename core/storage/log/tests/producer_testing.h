// A partition with producer state alone: it counts offsets and stores no records.
#pragma once

#include <set>
#include <string>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/model/limits/producers.h"
#include "core/storage/log/producer_state.h"

namespace ottla::producer_testing {

// The snapshot with its entries in the order of producer ids, as Kafka's golden files have them.
inline std::string sorted_by_producer(std::string snapshot) {
  constexpr size_t kCrcAt = 2, kCountAt = 6, kEntriesAt = 10, kEntrySize = 46;
  std::set<std::string> entries;  // each begins with its id, in big-endian order
  for (size_t at = kEntriesAt; at < snapshot.size(); at += kEntrySize) entries.insert(snapshot.substr(at, kEntrySize));
  snapshot.resize(kEntriesAt);
  for (const std::string& entry : entries) snapshot += entry;
  store_be(reinterpret_cast<uint8_t*>(snapshot.data()) + kCrcAt, crc32c(BytesView::of(snapshot).from(kCountAt)));
  return snapshot;
}

struct MarkerOptions {
  int32_t coordinator_epoch = 0;
  int16_t transaction_version = 0;
  BatchOrigin origin = BatchOrigin::coordinator;
};

struct Partition {
  explicit Partition(size_t producers_max = limits::kProducersMax) : state(producers_max) {}

  ProducerState state;
  int64_t now = 0;

  [[nodiscard]] Offset end() const { return state.map_end(); }
  // The last stable offset if everything is replicated.
  [[nodiscard]] Offset stable() const { return state.first_unstable_offset(end()).value_or(end()); }

  // A batch of `count` records at the end; sequence -1: none.
  [[nodiscard]] ProducerBatch data(int64_t id, int16_t epoch, int32_t sequence, int32_t count,
                                   bool transactional = false) const {
    ProducerBatch batch;
    batch.producer_id = ProducerId(id);
    batch.epoch = ProducerEpoch(epoch);
    batch.first_sequence = Sequence(sequence);
    batch.last_sequence = sequence < 0 ? kNoSequence : sequence_after(Sequence(sequence), count - 1);
    batch.first_offset = end();
    batch.last_offset = end() + (count - 1);
    batch.timestamp = Timestamp::from_ms(now);
    batch.transactional = transactional;
    return batch;
  }
  [[nodiscard]] ProducerBatch marker(int64_t id, int16_t epoch, bool commit, MarkerOptions options = {}) const {
    ProducerBatch batch = data(id, epoch, -1, 1, true);
    batch.control = true;
    batch.marker = {commit, options.coordinator_epoch, options.transaction_version};
    return batch;
  }

  // "5-9": it was stored there; "again 0-3": it was there already; otherwise the reason for the rejection.
  std::string send(int64_t id, int16_t epoch, int32_t sequence, int32_t count, bool transactional = false,
                   BatchOrigin origin = BatchOrigin::client) {
    return send(data(id, epoch, sequence, count, transactional), origin);
  }
  std::string send(const ProducerBatch& batch, BatchOrigin origin) {
    const auto check_result = state.check(batch, origin);
    if (!check_result.ok()) return std::string(text(check_result.error().code()));
    if (check_result->duplicate) {
      return "again " + range(check_result->duplicate->first_offset, check_result->duplicate->last_offset);
    }
    state.apply(batch);
    return range(batch.first_offset, batch.last_offset);
  }
  // "aborted 5-9, stable 7": the transaction from its first offset to the marker, and the last stable offset then.
  std::string mark(int64_t id, int16_t epoch, bool commit, MarkerOptions options = {}) {
    const ProducerBatch batch = marker(id, epoch, commit, options);
    const auto check_result = state.check(batch, options.origin);
    if (!check_result.ok()) return std::string(text(check_result.error().code()));
    const auto ended = state.apply(batch);
    if (!ended) return "nothing ended";
    return (ended->aborted ? "aborted " : "committed ") + range(ended->first_offset, ended->last_offset) + ", stable " +
           std::to_string(state.last_stable_after(*ended).value());
  }

  static std::string range(Offset first, Offset last) {
    return std::to_string(first.value()) + "-" + std::to_string(last.value());
  }
};

}  // namespace ottla::producer_testing
