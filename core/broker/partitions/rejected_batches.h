// Remembers batches that were refused with a retriable error, such as a full disk or too few replicas in sync, while
// the producer's next batches are in flight.
//
// The producer will resend the refused batch, followed by the later ones. If the batches that are already in flight
// were checked on their own, two things could go wrong:
//
//   * A partition that does not know the producer accepts any first sequence, since the producer's state may have
//     expired. It would store the second batch, and the first one could never be stored.
//   * A partition that knows the producer would return OUT_OF_ORDER_SEQUENCE_NUMBER. librdkafka takes that to mean lost
//     records, begins a new epoch, and resends records that are already stored.
//
// So the later batches are refused with the same error until the refused batch arrives again. The refusals are kept in
// memory only. When there are too many producers, the older half is forgotten, since most of them moved to a new leader
// long ago.
//
// A partition that does not know the producer waits only a minute for the refused batch. Another leader may have stored
// that batch and the producer may have expired since, in which case the batch never arrives again.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <utility>

#include "core/foundation/base/hash_map.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/ids.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/produce.h"
#include "core/protocol/record/batch_view.h"
#include "core/storage/log/log.h"
#include "core/storage/log/log_host.h"

namespace ottla {

class RejectedBatches {
 public:
  // `now` refers to the broker's clock, and must outlive this object.
  RejectedBatches(LogSink& sink, const Instant& now) : sink_(sink), now_(now) {}

  void refused(const Log& log, const BatchView& batch, ErrorCode why) {
    if (batch.producer_id() == kNoProducer || batch.base_sequence() == kNoSequence) return;
    if (batches_.size() >= limits::kRejectedBatchesMax) {
      if (!older_.empty()) report_limit(sink_, Limit::rejected_batches);
      older_ = std::exchange(batches_, {});
    }
    const Key key = key_of(log, batch);
    if (const Refused* older = older_.find(key)) {
      batches_[key] = *older;
      older_.erase(key);
    }
    const Refused now{.sequence = batch.base_sequence(), .why = why, .at = now_};
    const auto [known, is_new] = batches_.try_emplace(key, now);
    if (!is_new && (known->sequence == now.sequence || !is_next(log, batch, *known))) *known = now;
  }
  // Returns the error of the earlier refused batch that this one has to wait for. Returns nothing if the batch can be
  // checked on its own.
  [[nodiscard]] std::optional<ErrorCode> pending_error(const Log& log, const BatchView& batch) const {
    if (count() == 0 || batch.producer_id() == kNoProducer) return std::nullopt;
    const Refused* known = batches_.find(key_of(log, batch));
    if (known == nullptr) known = older_.find(key_of(log, batch));
    if (known == nullptr || !is_next(log, batch, *known)) return std::nullopt;
    const int32_t behind = (batch.base_sequence().value() - known->sequence.value()) & INT32_MAX;
    const bool is_behind = behind > 0 && behind < INT32_MAX / 2;
    return is_behind ? std::optional(known->why) : std::nullopt;
  }
  void appended(const Log& log, const BatchView& batch) {
    if (count() == 0 || batch.producer_id() == kNoProducer) return;
    if (!batches_.erase(key_of(log, batch))) older_.erase(key_of(log, batch));
  }
  // A test has advanced time, so all refusals so far count as old.
  void on_time_advanced() { advanced_at_ = now_; }
  [[nodiscard]] size_t count() const { return batches_.size() + older_.size(); }

 private:
  static constexpr Duration kUnknownProducerWait = Duration::from_s(60);

  struct Refused {
    Sequence sequence = kNoSequence;
    ErrorCode why = ErrorCode::none;
    Instant at;
  };
  struct Key {
    LogNumber log;
    ProducerId producer;
    ProducerEpoch epoch;
    friend bool operator==(const Key&, const Key&) = default;
    [[nodiscard]] auto fields() const { return std::tie(log, producer, epoch); }
  };
  static Key key_of(const Log& log, const BatchView& batch) {
    return {.log = log.number(), .producer = batch.producer_id(), .epoch = batch.producer_epoch()};
  }
  // Whether the log still expects the refused batch next. Another leader may have stored that batch, and this log may
  // have replicated it since.
  [[nodiscard]] bool is_next(const Log& log, const BatchView& batch, const Refused& refused) const {
    const auto known = log.producers().find(batch.producer_id());
    if (!known.has_value()) return refused.at >= advanced_at_ && now_ - refused.at < kUnknownProducerWait;
    if (known->epoch != batch.producer_epoch() || known->last_sequence == kNoSequence) return true;
    return sequence_after(known->last_sequence, 1) == refused.sequence;
  }

  LogSink& sink_;
  const Instant& now_;
  Instant advanced_at_;
  HashMap<Key, Refused> batches_;
  // The older half of the refusals. When batches_ is full, its entries replace these.
  HashMap<Key, Refused> older_;
};

}  // namespace ottla
