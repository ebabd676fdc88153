// Extracts the intact batches from the files of a damaged log, and rebuilds the log from them. Only the last replica of
// a partition is salvaged. Any other replica is copied anew (core/replication/replica/replica_repair.h).
//
//   SurveyJob    finds the gaps: the offsets whose batches are damaged or missing
//   ExtractJob   reads the intact batches of a gap from another replica's files, which may be damaged elsewhere
//   MendJob      rewrites the segments that have gaps
//
// A batch is intact if its checksum matches, and the fields outside the checksum fit its neighbours and the leader
// epochs. An offset that no replica has gets an empty batch, as compaction leaves them, so that no offset is used
// twice. A loss report in the data directory names these offsets, and keeps the damaged bytes.
//
// Each segment is replaced by one rename, after its loss report is durable. Before that, the side file counts a change
// that the journal does not know, so the next load is an import. An import cannot see all damage. So it quarantines
// the log again unless the side file says that the repair has finished.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/io/job.h"
#include "core/protocol/record/batch_view.h"
#include "core/storage/log/files/leader_epochs.h"
#include "core/storage/log/journal/log_manifest.h"
#include "core/storage/log/load/partition_directory.h"

namespace ottla {

// The first line of a loss report is "<partition> <first offset> <last offset>".
inline constexpr std::string_view kLossReportPrefix = "ottla.lost.";
// A report with this prefix says that some offsets of a compacted log could not be restored exactly. No value is
// missing, but deleted or aborted values may be back, or a batch may have another offset.
inline constexpr std::string_view kUnverifiedReportPrefix = "ottla.lost.unverified.";

struct OffsetRange {
  Offset start;
  Offset end;
};

struct Gap : OffsetRange {
  // These are the leader epochs of the intact batches before and after the gap.
  LeaderEpoch epoch_before{0};
  LeaderEpoch epoch_after{INT32_MAX};
};

// The facts that are known about a quarantined log.
struct DamagedLog {
  std::string directory;
  TopicId topic_id;
  Offset log_start;
  // The log is known to have had all offsets below this one.
  Offset trusted_end;
  // The leader epochs are empty if they are unknown.
  LeaderEpochs epochs;
  bool is_compacted = false;
  // The count of truncations and replacements, and the list of segments, come from the log's manifest.
  uint32_t change_count = 0;
  std::vector<SegmentEntry> segments{};
};

struct LogSurvey {
  struct Segment {
    Offset base;
    // A segment's offsets end at the next segment's base.
    Offset offset_end;
    bool exists = true;
    std::vector<Gap> gaps{};
    bool has_wrong_checksum = false;
  };
  DamagedLog log;
  // Only the damaged segments are listed.
  std::vector<Segment> segments{};
  // Another replica has no damage in these ranges. If it lacks an offset there, compaction has removed that record.
  std::vector<OffsetRange> complete{};
  // The repaired log begins with the segment at this base offset, which may lie below the log start.
  Offset first_base{0};

  // The log start may lie inside a batch. If the first segment is missing and `batch` holds the log start, the segment
  // is made to begin with that batch.
  void align_start(const BatchView& batch);
  // Returns whether a batch from another replica is one that this log has lost.
  [[nodiscard]] bool lacks(const BatchView& batch) const;
  [[nodiscard]] bool is_complete_elsewhere(OffsetRange range) const;
};

// Compares the batches of a segment with the manifest's checksum. Nothing else shows that a flipped bit has
// moved a batch to offsets that compaction has freed.
class SegmentChecksum {
 public:
  SegmentChecksum() = default;
  SegmentChecksum(const DamagedLog& log, Offset base);
  void add(BytesView batch);
  // Returns the XOR of the computed checksum and the manifest's checksum, or 0 if they do not cover the same number of
  // bytes.
  [[nodiscard]] uint32_t syndrome() const { return size_left_ == 0 ? crc_ ^ listed_crc_ : 0; }
  // Returns the bit of the next batch's base offset whose flip would cause this checksum difference, or 0 if there is
  // no such bit.
  [[nodiscard]] int64_t flipped_offset_bit(uint32_t syndrome) const;

 private:
  int64_t size_left_ = 0;
  uint32_t listed_crc_ = 0;
  uint32_t crc_ = 0;
};

// Returns the batch that these bytes begin with, if one flipped bit explains their damage. Otherwise it returns
// nothing. The base offset and the leader epoch are outside the checksum, so they may still be wrong.
Bytes correct_flipped_bit(BytesView damaged);

class IntactBatches;

// The base class of the salvage jobs, which read segments and stop at the first error.
class SalvageJob : public Job {
 public:
  ~SalvageJob() override;
  Step step() final;
  [[nodiscard]] bool is_throttled() const final { return true; }
  // The error is empty if the job has succeeded.
  [[nodiscard]] const std::string& error() const { return error_; }

 protected:
  SalvageJob(Disk& disk, Marks& marks, std::string directory);
  virtual LoadResult<Step> advance() = 0;
  // Returns the partition directory's segments, sorted by base offset.
  static std::vector<LogSurvey::Segment> segments_of(const PartitionFiles& files);
  IoResult<> open(const LogSurvey::Segment& segment, Offset trusted_end, const LeaderEpochs& epochs);

  PartitionDirectory directory_;
  std::unique_ptr<IntactBatches> reader_;
  SegmentChecksum checksum_;

 private:
  std::string error_;
};

class SurveyJob final : public SalvageJob {
 public:
  static constexpr std::string_view kName = "survey log";
  SurveyJob(Disk& disk, Marks& marks, DamagedLog log);
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] LogSurvey& survey() { return survey_; }

 private:
  LoadResult<Step> advance() override;
  LoadResult<> list();

  LogSurvey survey_;
  // This is the index of the next segment to read. It is unset until the directory is listed.
  std::optional<size_t> next_;
  LeaderEpoch last_epoch_{0};
  // Lists the segments that end in missing or damaged batches, with no intact batch found after them yet.
  std::vector<size_t> open_gaps_;
};

// An ExtractJob changes no file, so the log may be in use meanwhile.
class ExtractJob final : public SalvageJob {
 public:
  static constexpr std::string_view kName = "extract batches";
  // `directories` all belong to one partition. They hold its log, and earlier logs that were set aside.
  ExtractJob(Disk& disk, Marks& marks, std::vector<std::string> directories, OffsetRange wanted);
  [[nodiscard]] std::string_view name() const override { return kName; }
  // Returns the intact batches from the start of the wanted range up to end(). If the range holds too many bytes, end()
  // is below the range's end.
  [[nodiscard]] Bytes batches() const;
  [[nodiscard]] Offset end() const { return wanted_.end; }
  // Returns whether one of the directories covers the wanted range up to end(), and has no damage there.
  [[nodiscard]] bool is_complete() const { return is_complete_; }

 private:
  LoadResult<Step> advance() override;

  // These directories and segments are still to be read. Both lists are in reverse order.
  std::vector<std::string> directories_;
  std::vector<LogSurvey::Segment> segments_;
  OffsetRange wanted_;
  std::map<Offset, Bytes> found_;
  size_t found_size_ = 0;
  bool is_complete_ = false;
  // The following fields describe the directory that is being read.
  Offset segment_end_;
  bool is_intact_ = false;
  // Counts the batches that were found beyond the offsets that the damaged log needs.
  int later_count_ = 0;
};

class MendJob final : public SalvageJob {
 public:
  static constexpr std::string_view kName = "mend log";
  struct Loss {
    std::string file;
    OffsetRange offsets;
  };
  // `donated` are batches that the log lacks, by their base offsets.
  MendJob(Disk& disk, Marks& marks, LogSurvey survey, std::map<Offset, Bytes> donated, Timestamp now);
  [[nodiscard]] std::string_view name() const override { return kName; }
  // Returns the offset ranges that could not be restored. The list is also valid after an error.
  [[nodiscard]] const std::vector<Loss>& losses() const { return losses_; }

 private:
  LoadResult<Step> advance() override;
  IoResult<> note_repair(bool is_finished);
  IoResult<> end_segment(const LogSurvey::Segment& segment);
  IoResult<> fill(Gap gap);
  IoResult<> report_loss(OffsetRange offsets);
  IoResult<> write_empty(OffsetRange offsets);
  IoResult<> write(BytesView batch);

  LogSurvey survey_;
  std::map<Offset, Bytes> donated_;
  // An empty batch that stands in for lost offsets gets the timestamp of the batch that was written last.
  Timestamp last_timestamp_;
  // This is the index of the next segment to rewrite.
  std::optional<size_t> next_;
  size_t next_gap_ = 0;
  FilePtr out_;
  int64_t out_size_ = 0;
  Offset out_end_;
  // Holds SegmentChecksum::syndrome(). If it is not 0, the segment is being written again to correct a flipped bit in
  // an offset.
  uint32_t syndrome_ = 0;
  LeaderEpoch last_epoch_ = kNoLeaderEpoch;
  std::vector<Loss> losses_;
};

}  // namespace ottla
