// Walks a segment's file from its front, batch by batch, and trusts nothing. Recovery, scrubs and the rebuilding of
// indexes use it. The scan stops at the end, at a bound, or at the first bytes that are not a whole, valid batch. The
// caller decides what that means, because the caller knows how much of this file was synced.
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string_view>

#include "core/foundation/base/bytes.h"
#include "core/foundation/io/file.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/record/batch_view.h"
#include "core/storage/log/segment/segment_content.h"

namespace ottla {

class SegmentScan {
 public:
  enum class Stop : uint8_t {
    // The file ends after a whole batch.
    end,
    // The next batch would reach offset_max.
    bound,
    // The rest of the file is zeros, because the file's size reached the disk and its bytes did not.
    zeros,
    // The file ends inside a batch.
    incomplete_batch,
    // A batch has a wrong checksum or header.
    damaged,
    // A whole batch has a lower offset or leader epoch than the batch before it allows.
    out_of_order,
  };

  struct Bounds {
    // The scan takes no batch that reaches this offset.
    Offset offset_max = Offset(std::numeric_limits<int64_t>::max());
    // The scan reads at most this many bytes of the file.
    int64_t size_max = std::numeric_limits<int64_t>::max();
    // This is the leader epoch of the last batch before the segment.
    LeaderEpoch epoch_min = kNoLeaderEpoch;
    int64_t index_interval = 4096;
  };

  // A visitor sees each batch before the batch is added to the segment's content.
  class Visitor {
   public:
    virtual ~Visitor() = default;
    virtual void visit(const BatchView& batch, SegmentContent& content) = 0;
    // Returns false for a batch that the visitor knows to be wrong. The scan then stops with Stop::damaged.
    virtual bool accept(const BatchView&) { return true; }
  };

  SegmentScan(std::shared_ptr<const File> file, Offset base, const Bounds& bounds, Visitor* visitor);

  // Reads about one more MiB. Returns false when the scan has stopped.
  IoResult<bool> step();

  [[nodiscard]] Stop stop() const { return stop_; }
  // Describes the whole, valid batches before the point at which the scan stopped.
  [[nodiscard]] const SegmentContent& content() const { return content_; }
  [[nodiscard]] SegmentContent take_content() { return std::move(content_); }
  [[nodiscard]] LeaderEpoch last_epoch() const { return epoch_; }
  [[nodiscard]] int64_t file_size() const { return file_size_; }

 private:
  static constexpr size_t kWindow = size_t{1} << 20;

  IoResult<> fill(size_t wanted);
  std::optional<Stop> take_batch();
  [[nodiscard]] bool is_zero_filled(BytesView bytes) const;

  std::shared_ptr<const File> file_;
  Bounds bounds_;
  Visitor* visitor_;
  SegmentContent content_;
  LeaderEpoch epoch_;
  int64_t file_size_ = -1;
  BytesBuffer window_;
  // The next batch begins at this position in the read buffer.
  size_t window_at_ = 0;
  Stop stop_ = Stop::end;
  bool stopped_ = false;
};

}  // namespace ottla
