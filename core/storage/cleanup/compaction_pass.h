// One pass of compaction over a log. First it gathers the keys of the dirty part, as many as fit into memory. Then it
// writes the segments from the log's start up to there again, without the records that those keys supersede, one group
// of segments at a time. It reads immutable inputs in steps of about a MiB and changes nothing in the log.
//
// What a group does on the disk:
//
//   1. Its batches go to "<first base>.log.cleaned". The file and its name are synced.
//   2. The log receives the group (LogCompaction::replace_segments), and announces the replacement in the journal.
//   3. The file becomes "<first base>.log", and the other originals are unlinked (change_job.h).
//
// After a crash before 2 is durable, all originals count, and the ".cleaned" file is thrown away. After a later crash,
// recovery repeats 3. The originals must not count again then: one may have a value whose tombstone a later group has
// dropped.
//
// A group's last batch is kept, at least as a placeholder, so that a compacted file records its own end offset.
#pragma once

#include <atomic>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/foundation/io/disk.h"
#include "core/foundation/io/job.h"
#include "core/foundation/model/limits/cleanup.h"
#include "core/storage/cleanup/batch_filter.h"
#include "core/storage/cleanup/compaction_plan.h"
#include "core/storage/cleanup/offset_map.h"
#include "core/storage/log/files/aborted_index.h"
#include "core/storage/log/files/checkpoints.h"
#include "core/storage/log/segment/segment.h"
#include "core/storage/log/segment/segment_scan.h"

namespace ottla {

// A closed segment to read.
struct CompactionSource {
  SegmentInfo info;
  ChunkChecksums checksums;

  // Returns whether a scan has read the whole segment as it was written. The checksums are compared only if they cover
  // the whole segment.
  [[nodiscard]] bool matches(const SegmentContent& read) const {
    return read.size() == info.size &&
           (checksums.covered_end() != info.size || read.checksums().all() == checksums.all());
  }
};

struct CompactionInput {
  Disk* disk = nullptr;
  Marks* marks = nullptr;
  std::string directory;
  // The sources are the segments below compactable_end, sorted by base offset.
  std::vector<CompactionSource> sources;
  Offset first_dirty;
  Offset compactable_end;
  // Followers are still replicating from this offset on (batch_filter.h).
  Offset read_from{INT64_MAX};
  // Lists all aborted transactions that overlap the source segments.
  std::vector<AbortedTransaction> aborted;
  LastRecordsOfProducers producers;
  // Lists the offsets at which one leader epoch ends and the next begins, in ascending order.
  std::vector<Offset> epoch_bounds{};
  LogSettingsPtr settings;
  Timestamp now = Timestamp::none();
  RecordAges ages{};
  HashSecret secret{};
  size_t map_size_max = limits::kCleanerMapSizeMax;
  // Once this flag is true, the pass fails at its next step.
  std::shared_ptr<const std::atomic<bool>> cancelled;
};

// A compacted segment that replaces the segments whose base offsets are in [first, end).
struct CompactedGroup {
  Offset first;
  Offset end;
  LoadedSegment segment;
  int64_t size_before = 0;
  // This is the offset after the last tombstone or marker that the pass has dropped so far.
  Offset removed_tombstones_end{};
};

class CompactionPass {
 public:
  explicit CompactionPass(CompactionInput input);

  enum class Progress : uint8_t {
    more,
    // A compacted segment is ready in take_group(). The pass may continue once the log has taken that segment over.
    group_done,
    // The pass has finished, and the log is compacted below compacted_end().
    finished,
    // The pass has failed, and error(), damage() or oversized_batch() has the cause. If none is set, it was cancelled.
    failed,
  };
  [[nodiscard]] Progress step();

  [[nodiscard]] CompactedGroup take_group();
  [[nodiscard]] Offset compacted_end() const { return mapped_end_; }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }
  // Describes the damage if the log's bytes are not those that were written. The log must then be quarantined.
  [[nodiscard]] const std::optional<std::string>& damage() const { return damage_; }
  // Returns the base offset of a batch that has a record above max.decompressed.message.bytes. The log is not damaged,
  // and keeps the batch.
  [[nodiscard]] const std::optional<Offset>& oversized_batch() const { return oversized_batch_; }
  [[nodiscard]] const FilterCounts& counts() const { return filter_->counts(); }
  // Returns the number of bytes that the pass has read and written so far.
  [[nodiscard]] int64_t io_size() const { return io_size_; }
  [[nodiscard]] bool is_cancelled() const {
    return (input_.cancelled != nullptr && *input_.cancelled) || (job_cancelled != nullptr && *job_cancelled);
  }
  // Points to the job's cancellation flag during a step. A job is cancelled only when its host stops, and the host then
  // drops the pass.
  const std::atomic<bool>* job_cancelled = nullptr;

 private:
  class MapVisitor;
  class CopyVisitor;
  enum class Phase : uint8_t { mapping, opening, copying, syncing, naming, over };

  void run_phase();
  void note(const IoResult<>& done);
  IoResult<bool> scan_step();
  IoResult<> map_step();
  void begin_compaction();
  IoResult<> open_group();
  void copy_step();
  IoResult<> write_out(int64_t position);
  IoResult<> close_compacted_file();
  IoResult<> sync_name();

  void map_batch(const BatchView& batch);
  void copy_batch(const BatchView& batch);
  void reject(const BatchView& batch, BatchError why);
  [[nodiscard]] bool has_bad_batch() const { return damage_.has_value() || oversized_batch_.has_value(); }
  [[nodiscard]] bool is_at_epoch_bound(const BatchView& batch) const;
  void keep(BytesView batch);
  IoResult<> open_source(SegmentScan::Visitor& visitor);
  // Returns whether the finished scan has read the whole source segment and found it as it was written.
  bool is_intact(const CompactionSource& source);
  Progress fail();
  [[nodiscard]] const SegmentGroup& group() const { return groups_[group_index_]; }
  [[nodiscard]] std::string path_of(Offset base, std::string_view suffix = kLogSuffix) const;

  CompactionInput input_;
  Phase phase_ = Phase::mapping;
  Progress progress_ = Progress::more;
  std::optional<IoError> error_;
  std::optional<std::string> damage_;
  std::optional<Offset> oversized_batch_;

  int64_t io_size_ = 0;
  // This is the index of the source segment that is being read.
  size_t source_ = 0;
  std::unique_ptr<SegmentScan::Visitor> visitor_;
  std::optional<SegmentScan> scan_;

  OffsetMap keys_;
  // Maps each producer to the last offset of its data in the dirty part of the log.
  HashMap<ProducerId, Offset> last_offsets_;
  Offset mapped_end_;
  bool map_full_ = false;
  std::optional<CompactionTransactions> map_transactions_;
  DecompressionScratch scratch_;

  std::vector<SegmentGroup> groups_;
  size_t group_index_ = 0;
  std::optional<CompactionTransactions> transactions_;
  std::optional<BatchFilter> filter_;
  FilePtr compacted_file_;
  // `content_` describes the compacted file, and `out_` has the bytes that are not yet written to that file.
  std::optional<SegmentContent> content_;
  BytesBuffer out_;
  // Counts the bytes of the segment group that are still to be copied, including the current batch.
  int64_t unread_ = 0;
  bool changed_ = false;
  // Holds the header of the last batch that was read, if that batch was dropped.
  BytesBuffer dropped_header_;
};

// Runs the pass until it has finished a group, has read and written `size_max` bytes, or has done everything. The owner
// then takes the pass out, hands a finished group to the log and starts the next job with the same pass.
class CompactionJob final : public Job {
 public:
  static constexpr std::string_view kName = "compact log";

  explicit CompactionJob(std::unique_ptr<CompactionPass> pass, int64_t size_max = std::numeric_limits<int64_t>::max())
      : pass_(std::move(pass)), size_max_(size_max) {}
  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] CompactionPass::Progress progress() const { return progress_; }
  [[nodiscard]] int64_t io_size() const { return io_size_; }
  [[nodiscard]] std::unique_ptr<CompactionPass> take_pass() { return std::move(pass_); }

 private:
  std::unique_ptr<CompactionPass> pass_;
  int64_t size_max_;
  int64_t io_size_ = 0;
  CompactionPass::Progress progress_ = CompactionPass::Progress::more;
};

}  // namespace ottla
