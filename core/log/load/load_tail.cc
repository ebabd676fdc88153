// Checks the end of a segment's batches: the log continues after it, it ends here, or something is damaged. Each state
// that a crash can leave is explained below.
#include <algorithm>
#include <limits>

#include "core/log/load/load_replay.h"

namespace ottla {
namespace {

class TailChecker {
 public:
  TailChecker(const std::string& directory, const LoadPlan& plan, size_t index, const SegmentRead& read, Marks& marks)
      : plan_(plan),
        segment_(plan.segments[index]),
        read_(read),
        marks_(marks),
        log_path_(segment_file_path(directory, segment_.base, kLogSuffix)),
        end_(read.content.end()),
        next_base_(plan.next_base(index)),
        last_(index + 1 == plan.segments.size()),
        first_(index == 0),
        whole_(read.stop == SegmentScan::Stop::end || read.stop == SegmentScan::Stop::bound) {}

  // This process wrote these batches, or read them before: they are there, or the disk has damaged them.
  LoadResult<ContinueReplay> after_truncation() const {
    if (whole_ || end_ >= next_base_) return ContinueReplay::yes;
    return Failure(Damage{"batches damaged in " + position()});
  }

  LoadResult<ContinueReplay> after_recovery(const std::string& directory) const {
    if (contradicts_side_file() || has_damaged_offset() || (last_ && contradicts_checkpoint())) {
      return damage(Mark::damage_below_recovery_point, "batches in " + log_path_ + " are not those that were written");
    }
    const bool reaches_next = read_.stop == SegmentScan::Stop::bound;
    // The batches run on into the offsets of the next segment, and do not end where it begins. So one of the two is
    // compaction's file, and the other one of its originals. The replacement note that would tell them apart is lost,
    // so it is unknown which batches are valid.
    if (reaches_next && end_ < next_base_ && (segment_.listed == nullptr || segment_.listed->end <= next_base_)) {
      return damage(Mark::damage_below_recovery_point,
                    position() + " overlaps " + segment_file_path(directory, next_base_, kLogSuffix));
    }
    // The next segment begins where this one's last batch ended, and what is left in the file does not count: a
    // truncation leaves bytes that a reader was given, and an append that failed half way leaves some too.
    const bool hole = !last_ && end_ < std::min(next_base_, plan_.trusted_end) && !may_end_before_next();
    if (end_ >= next_base_ || (!last_ && reaches_next && !hole)) {
      if (read_.file_size > read_.content.size()) marks_.hit(Mark::overlap_with_next_segment);
      return ContinueReplay::yes;
    }
    if (end_ < plan_.trusted_end) {
      if (!whole_) {
        return damage(Mark::damage_below_recovery_point, "batches damaged in " + position() + ", which was synced");
      }
      if (hole) {
        return damage(Mark::gap_below_recovery_point,
                      position() + " is followed by " + segment_file_path(directory, next_base_, kLogSuffix) +
                          ", and batches from " + std::to_string(end_.value()) + " on were synced");
      }
      if (last_) {
        return damage(Mark::checkpoint_ahead_of_log, position() + " is the end, but batches up to " +
                                                         std::to_string(plan_.trusted_end.value()) + " were synced");
      }
    }
    if (!whole_) return tail_torn();
    // Offsets jumped further than an index can say, so this segment is empty and the next one far away. If batches had
    // been lost, the next segment would be nearer.
    const bool jumped =
        read_.content.empty() && !last_ && next_base_ - segment_.base > std::numeric_limits<int32_t>::max();
    if (!jumped && !last_ && next_base_ > plan_.trusted_end) return tail_lost_before_next();
    // The log had rolled, and the crash came before the first batch reached the disk. It continues from here.
    if (last_ && !first_ && read_.content.empty()) marks_.hit(Mark::empty_segment_at_end);
    return ContinueReplay::yes;
  }

 private:
  LoadResult<ContinueReplay> damage(Mark mark, std::string what) const {
    marks_.hit(mark);
    return Failure(Damage{std::move(what)});
  }
  [[nodiscard]] std::string position() const { return log_path_ + " at " + std::to_string(read_.content.size()); }

  // Normally a segment ends at the base of the next one: a roll begins the next one at the log end, and compaction
  // keeps the last batch of the segments that it merges. There are three exceptions. While originals are left,
  // compaction's file has its replacement note, or is listed in the side file, which says what must be there. Kafka's
  // compaction does not keep last batches; its directories have no side file. And offsets may jump further than an
  // index can express.
  [[nodiscard]] bool may_end_before_next() const {
    if (!plan_.has_side_file || segment_.replaced || segment_.listed != nullptr) return true;
    return next_base_ - segment_.base > std::numeric_limits<int32_t>::max() / 2;
  }

  // The side file has no checksums of the active segment yet. So if damage made a base offset greater, the batch would
  // look like one behind a gap. But the last checkpoint says how many bytes of the file lie below the recovery point,
  // and this number must fit. A truncation below that place lowers the recovery point first. (A segment that is active
  // again since a truncation took the later ones may have been compacted before. Then it has a replacement note, or is
  // shorter.)
  [[nodiscard]] bool contradicts_checkpoint() const {
    if (!plan_.synced.has_value() || plan_.synced->base != segment_.base) return false;
    if (segment_.replaced || read_.file_size < plan_.synced->size) return false;
    return read_.trusted_size != plan_.synced->size;
  }

  // The checkpoint of a log that had unsynced batches does not have that number. A base offset that damage has raised
  // above the recovery point then shows in the next batch, which goes back. If there is none, the batch fits its gap.
  [[nodiscard]] bool has_damaged_offset() const {
    if (!read_.jump.has_value() || read_.jump->end != end_) return false;
    if (read_.stop == SegmentScan::Stop::out_of_order) return true;
    return read_.jump->fits_gap && last_ && !segment_.replaced && segment_.listed == nullptr;
  }

  // Compares a segment that was read with its description in the side file. A batch's own checksum does not cover its
  // base offset and leader epoch, and a batch with a wrong offset looks like one behind a gap.
  [[nodiscard]] bool contradicts_side_file() const {
    const SegmentSummary* listed = segment_.listed;
    if (listed == nullptr || listed->end > plan_.trusted_end) return false;
    const std::vector<ChunkChecksum> chunks = read_.content.checksums().all();
    size_t comparable = listed->chunks.size();
    if (read_.content.size() < listed->size) {
      // Compaction's file reaches over originals that a crash has left: it counts up to the first of them.
      if (listed->end <= next_base_ || read_.stop != SegmentScan::Stop::bound) return true;
      comparable = std::min(comparable, chunks.empty() ? 0 : chunks.size() - 1);
    } else if (read_.content.size() > listed->size && comparable > 0) {
      --comparable;  // the last chunk may have grown since
    }
    return !std::equal(listed->chunks.begin(), listed->chunks.begin() + static_cast<std::ptrdiff_t>(comparable),
                       chunks.begin());
  }

  // Batches were written and not synced when the crash came. Some of their pages reached the disk and some did not, and
  // the file's size may fit neither. The log ends at the first batch that is not whole. Later ones may be whole, but a
  // log has no holes, and they were never acknowledged as durable.
  LoadResult<ContinueReplay> tail_torn() const {
    switch (read_.stop) {
      case SegmentScan::Stop::zeros: marks_.hit(Mark::zero_tail); break;
      case SegmentScan::Stop::out_of_order: marks_.hit(Mark::epoch_going_back); break;
      default: marks_.hit(Mark::torn_tail); break;
    }
    if (!last_) marks_.hit(Mark::gap_above_recovery_point);
    return ContinueReplay::no;
  }

  // The tail of a closed segment was lost, exactly at a batch's end, while the next segment is there: its size reached
  // the disk and this one's did not. A log has no holes, so the next segment is dropped.
  LoadResult<ContinueReplay> tail_lost_before_next() const {
    marks_.hit(Mark::gap_above_recovery_point);
    return ContinueReplay::no;
  }

  const LoadPlan& plan_;
  const PlannedSegment& segment_;
  const SegmentRead& read_;
  Marks& marks_;
  const std::string log_path_;
  const Offset end_;
  const Offset next_base_;
  const bool last_;
  const bool first_;
  const bool whole_;
};

}  // namespace

LoadResult<ContinueReplay> check_segment_end(const std::string& directory, const LoadPlan& plan, size_t index,
                                             const SegmentRead& read, Marks& marks) {
  const TailChecker checker(directory, plan, index, read, marks);
  return plan.truncate_to.has_value() ? checker.after_truncation() : checker.after_recovery(directory);
}

}  // namespace ottla
