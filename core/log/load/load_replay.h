// Reads the segments that a plan wants read, batch by batch, and replays them: producer state, leader epochs and
// indexes follow from the batches. Segments that need no reading are taken as they are recorded.
//
// Where the batches of a segment end decides what becomes of the log (load_tail.cc): it continues with the next
// segment, it ends here, or something is damaged.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/log/files/leader_epochs.h"
#include "core/log/load/load_directory.h"
#include "core/log/load/load_plan.h"
#include "core/log/log_settings.h"
#include "core/log/producer_replay.h"
#include "core/log/producer_state.h"
#include "core/log/segment/segment.h"
#include "core/log/segment/segment_scan.h"

namespace ottla {

// Bytes of segments that a recovery has removed.
struct RecoveryTruncation {
  std::string_view reason;
  Offset at;  // where they began
  int64_t size = 0;
  size_t segment_count = 0;    // that were deleted whole
  bool may_be_damage = false;  // they begin with a wrong batch, which a crash seldom leaves
};

// A log as a load found it.
struct LoadedLog {
  TopicId topic_id;
  Offset log_start;
  Offset log_end;
  std::vector<LoadedSegment> segments;  // the last is the active one
  std::vector<bool> kept;               // for each segment: it is unchanged, so the log keeps its Segment object
  LeaderEpochs epochs;
  std::optional<Offset> epochs_unsaved_from;
  ProducerState producers;
  // The offset of a producer snapshot, and its windows from the side file. Set only if the snapshot's file exists.
  std::optional<std::pair<Offset, Bytes>> windows;

  // For the log lines of a recovery.
  SegmentScan::Stop stop = SegmentScan::Stop::end;  // of the last segment that was read
  std::vector<RecoveryTruncation> truncations;
  bool exceeds_checkpoint = false;

  void add(LoadedSegment segment, bool is_kept) {
    segments.push_back(std::move(segment));
    kept.push_back(is_kept);
  }
  void add_empty(Offset base) { add({.content = SegmentContent(base), .verified = true, .sealed = false}, false); }
};

// A segment's file that was read and is to be synced.
struct OpenSegment {
  Offset base;
  FilePtr file;
};

// A batch that begins after a gap in the offsets, and extends beyond the trusted end because of that gap.
struct OffsetJump {
  Offset end;             // of that batch
  bool fits_gap = false;  // without the jump, it would end exactly at the trusted end
};

class LogReplay final : private SegmentScan::Visitor {
 public:
  static constexpr size_t kOpenMax = 2;  // files that were read and wait for their sync

  // `plan` outlives the replay. `producers` is the state at its map_end, which is where the plan begins to read.
  LogReplay(const PartitionDirectory& directory, const LoadPlan& plan, LogSettingsPtr settings, ProducerState producers,
            std::unique_ptr<SegmentIndexes> active_indexes);

  // Replays about one MiB. Returns false when the log has ended.
  LoadResult<bool> step();

  [[nodiscard]] LoadedLog take_log() { return std::move(log_); }
  [[nodiscard]] std::vector<OpenSegment> take_open() { return std::move(open_); }

 private:
  bool accept(const BatchView& batch) override;
  void visit(const BatchView& batch, SegmentContent& content) override;

  LoadResult<bool> begin_scan(const PlannedSegment& segment);
  LoadResult<bool> end_scan();
  void record_trusted_size(const SegmentContent& content) {
    if (content.end() == plan_.trusted_end) trusted_size_ = content.size();
  }

  const PartitionDirectory& directory_;
  const LoadPlan& plan_;
  const LogSettingsPtr settings_;
  LoadedLog log_;
  ProducerReplay producers_;
  std::unique_ptr<SegmentIndexes> active_indexes_;
  std::vector<OpenSegment> open_;

  std::optional<SegmentScan> scan_;          // of the segment after the last one in log_
  std::optional<OffsetJump> jump_;           // in it
  int64_t trusted_size_ = -1;                // where the trusted end stands in it
  LeaderEpoch last_epoch_ = kNoLeaderEpoch;  // of the last batch that was read
  bool ended_ = false;
};

// --- What it means that a segment's batches end where they do (load_tail.cc)

struct SegmentRead {
  const SegmentContent& content;
  SegmentScan::Stop stop = SegmentScan::Stop::end;
  int64_t file_size = 0;
  int64_t trusted_size = -1;  // where the trusted end stands in the file; -1: not in this one
  std::optional<OffsetJump> jump;
};
enum class ContinueReplay : bool { no, yes };  // with the next segment

LoadResult<ContinueReplay> check_segment_end(const std::string& directory, const LoadPlan& plan, size_t index,
                                             const SegmentRead& read, Marks& marks);

}  // namespace ottla
