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
    end,               // the file's end, after a whole batch
    bound,             // the next batch would reach offset_max
    zeros,             // only zeros from here on: the file's size reached the disk and its bytes did not
    incomplete_batch,  // the file ends inside a batch
    damaged,           // a batch whose checksum or header is wrong
    out_of_order,      // a whole batch whose offset or leader epoch decreases
  };

  struct Bounds {
    Offset offset_max = Offset(std::numeric_limits<int64_t>::max());  // the scan takes no batch that reaches it
    int64_t size_max = std::numeric_limits<int64_t>::max();           // the scan reads no further in the file
    LeaderEpoch epoch_min = kNoLeaderEpoch;                           // of the batch before the segment
    int64_t index_interval = 4096;
  };

  // Sees each batch before it is added to the content.
  class Visitor {
   public:
    virtual ~Visitor() = default;
    virtual void visit(const BatchView& batch, SegmentContent& content) = 0;
    // False for a batch that the caller knows to be wrong. The scan then stops as damaged.
    virtual bool accept(const BatchView&) { return true; }
  };

  SegmentScan(std::shared_ptr<const File> file, Offset base, const Bounds& bounds, Visitor* visitor);

  // Reads the next MiB or so. False when the scan has stopped.
  IoResult<bool> step();

  [[nodiscard]] Stop stop() const { return stop_; }
  // The content of the whole, valid batches before the stop.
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
  size_t window_at_ = 0;  // where the next batch begins in the window
  Stop stop_ = Stop::end;
  bool stopped_ = false;
};

}  // namespace ottla
