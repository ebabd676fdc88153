// Feeds the batches of a scan to producer state, and enters aborted transactions into the segment's aborted index.
#pragma once

#include "core/storage/log/producer_state.h"
#include "core/storage/log/segment/segment_scan.h"

namespace ottla {

// Applies a batch that is in the log, after an append or during a scan.
inline void replay(const std::optional<ProducerBatch>& batch, ProducerState& producers, SegmentContent& content,
                   Timestamp now) {
  if (!batch.has_value()) return;
  const std::optional<CompletedTransaction> ended = producers.apply(*batch, now);
  if (!ended.has_value() || !ended->aborted) return;
  content.append_aborted({.producer_id = ended->producer_id,
                          .first_offset = ended->first_offset,
                          .last_offset = ended->last_offset,
                          .last_stable_offset = producers.last_stable_after(*ended)});
}

class ProducerReplay : public SegmentScan::Visitor {
 public:
  // `producers` must already have every batch below its map_end(). The producers of replayed batches count as active at
  // `now`.
  explicit ProducerReplay(ProducerState& producers, Timestamp now = Timestamp::none())
      : producers_(producers), now_(now) {}

  // A marker that cannot be read counts as damage. Its checksum is right, so no working program can have written it.
  bool accept(const BatchView& batch) override {
    batch_.reset();
    if (!batch.has_producer() || batch.base_offset() < producers_.map_end()) return true;
    auto producer_batch = ProducerBatch::of(batch);
    if (!producer_batch.ok()) return false;
    batch_ = *producer_batch;
    return true;
  }
  void visit(const BatchView& batch, SegmentContent& content) override {
    replay(batch_, producers_, content, now_);
    if (producers_.map_end() < batch.next_offset()) producers_.set_map_end(batch.next_offset());
  }

 private:
  ProducerState& producers_;
  const Timestamp now_;
  std::optional<ProducerBatch> batch_;
};

}  // namespace ottla
