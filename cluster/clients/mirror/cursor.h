// A copy's place in the log of its source. It decides what to fetch next, and checks that the source's log is still the
// one that was copied.
#pragma once

#include <optional>
#include <string>

#include "cluster/clients/mirror/calls.h"
#include "cluster/clients/mirror/catalog.h"
#include "core/protocol/record/batch_view.h"

namespace ottla::mirror {

// Calls visit(batch) for each of these whole batches, until it returns false. Throws an Error if one is malformed.
template <class Visit>
void for_each_batch(BytesView batches, Visit visit) {
  while (!batches.empty()) {
    const auto batch = BatchView::first_of(batches);
    if (!batch.ok()) throw Error(ErrorCode::malformed, std::string(batch_error_message(batch.error().kind)));
    if (!visit(*batch)) return;
    batches = batches.from(batch->size());
  }
}

// The checksums of a batch's records, by offset. Throws an Error if it is malformed.
std::map<Offset, uint32_t> record_checksums(const BatchView& batch);

// Recognizes a batch, also after compaction has rewritten it.
struct BatchDigest {
  Offset base;
  uint32_t crc = 0;
  Offset last_record{-1};  // -1: it has none
  uint32_t last_record_crc = 0;

  static BatchDigest of(const BatchView& batch);
};

inline constexpr Timestamp kNeverComplete = Timestamp::from_ms(0);  // a partition is copied for the first time

// The source at the last moment when the copy was complete or empty. It could not miss a tombstone then.
struct Completion {
  Timestamp at = kNeverComplete;
  // The rest is -1 if only the time is known.
  Offset source_end{-1};
  Offset removed_tombstones_end{-1};
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
};

class SourceCursor {
 public:
  struct Step {
    Offset first;           // the step covers the offsets from here to end(); it is above the last end only after a gap
    Bytes batches{};        // may be empty, or end earlier
    std::string problem{};  // why there is no progress
    bool is_final = false;  // the logs differ, so the partition has to stop
    std::string warning{};  // records may be missing from the copy, which goes on
    bool may_lack_tombstones = false;  // and markers, because the copy has lagged for longer than delete.retention.ms
    bool needs_new_cursor = false;     // only the copy's last batch can tell whether the source continues it
  };

  // The copy ends at `end`, with the batch `last` if that is known.
  SourceCursor(Offset end, std::optional<BatchDigest> last, const Completion& completion)
      : end_(end), first_(end), unchecked_(last), completion_(completion) {}

  [[nodiscard]] Offset end() const { return end_; }
  [[nodiscard]] const Completion& completion() const { return completion_; }
  // Whether the source has been seen to continue the copy.
  [[nodiscard]] bool is_checked() const { return is_checked_; }

  void prepare(Read& read) const;
  // Takes the result of that read, and advances. The caller drops the cursor if it cannot store the step.
  Step take(const Read& read, const SourceTopic& topic, Timestamp now);

 private:
  void take_out_of_range(const Read& read, Step& step);
  void take_batches(const Read& read, const SourceTopic& topic, Timestamp now, Step& step);
  [[nodiscard]] bool continues_copy(const BatchView& batch) const;
  [[nodiscard]] bool may_have_lost_tombstones(const Read& read) const;

  Offset end_;
  // The first offset of the next step. It is end_, or the source's log start if that is higher.
  Offset first_;
  // The leader epoch of the last batch.
  LeaderEpoch epoch_ = kNoLeaderEpoch;
  // The epoch of the leader that sent the last batch.
  LeaderEpoch sender_epoch_ = kNoLeaderEpoch;
  std::optional<BatchDigest> unchecked_;
  Completion completion_;
  int32_t empty_count_ = 0;  // responses in a row that had nothing, although the source's end is higher
  bool is_checked_ = false;
  bool was_beyond_source_ = false;
  // The source's high watermark is below end_. A read at end_ tells whether it only lags, as it does at a new leader.
  bool is_probing_ = false;
};

}  // namespace ottla::mirror
