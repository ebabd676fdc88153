// What it means that the valid batches of a segment end where they do. The first case that applies decides.
// docs/internals/log-format.md has the same table.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "core/storage/log/marks.h"
#include "core/storage/log/segment/segment_scan.h"

namespace ottla {

// The facts after the scan of a segment.
struct SegmentEnding {
  SegmentScan::Stop stop = SegmentScan::Stop::end;
  bool is_import = false;
  bool differs = false;       // the journal lists other bytes for this segment
  bool was_durable = false;   // the offset after its last valid batch is one that the log is known to have passed
  bool is_last = false;       // of the files that may belong to the log
  bool reaches_next = false;  // the next segment begins where this one ends, or the journal lists both
  bool may_skip = false;      // compaction or a jump of the offsets explains a gap before the next segment

  [[nodiscard]] bool is_whole() const { return stop == SegmentScan::Stop::end; }
};

enum class RecoveryAction : uint8_t {
  go_on,       // with the next segment, if there is one
  end_log,     // here; an intent truncates what follows
  quarantine,  // nothing changes
};

struct RecoveryCase {
  Mark mark;
  bool (*applies)(const SegmentEnding& segment);
  RecoveryAction action;
  std::string_view text;
  bool may_lack_records = false;  // damage can look like this, and a crash seldom does
};

// clang-format off
inline constexpr RecoveryCase kRecoveryCases[] = {
  {Mark::differs_from_journal, [](const SegmentEnding& s) { return s.differs; },
   RecoveryAction::quarantine, "the batches are not those that were written"},
  // The rest of the file was left to a reader by a truncation, or by a write that failed.
  {Mark::reaches_next_segment, [](const SegmentEnding& s) { return s.reaches_next; },
   RecoveryAction::go_on, ""},
  {Mark::gap_explained, [](const SegmentEnding& s) { return s.is_whole() && !s.is_last && s.may_skip; },
   RecoveryAction::go_on, ""},
  {Mark::durable_batches_missing, [](const SegmentEnding& s) { return s.was_durable; },
   RecoveryAction::quarantine, "batches that were durable are damaged or missing"},
  // No checksum covers the offsets of an imported segment, so the batch before may be the wrong one.
  {Mark::import_out_of_order, [](const SegmentEnding& s) { return s.is_import && s.stop == SegmentScan::Stop::out_of_order; },
   RecoveryAction::quarantine, "the offset or the leader epoch of a batch decreases"},
  {Mark::whole_tail, [](const SegmentEnding& s) { return s.is_whole() && s.is_last; },
   RecoveryAction::go_on, ""},
  // The cases below are what a crash makes of bytes that were never synced. A log has no holes, so later ones go too.
  {Mark::tail_lost_before_next, [](const SegmentEnding& s) { return s.is_whole() || s.stop == SegmentScan::Stop::bound; },
   RecoveryAction::end_log, "batches are missing before the next segment"},
  {Mark::zero_tail, [](const SegmentEnding& s) { return s.stop == SegmentScan::Stop::zeros; },
   RecoveryAction::end_log, "the file has zeros in place of a batch"},
  {Mark::short_tail, [](const SegmentEnding& s) { return s.stop == SegmentScan::Stop::incomplete_batch; },
   RecoveryAction::end_log, "the file ends inside a batch"},
  {Mark::torn_tail, [](const SegmentEnding&) { return true; },
   RecoveryAction::end_log, "a batch has a wrong checksum or header", true},
};
// clang-format on

inline const RecoveryCase& find_recovery_case(const SegmentEnding& segment) {
  return *std::ranges::find_if(kRecoveryCases, [&](const RecoveryCase& row) { return row.applies(segment); });
}

}  // namespace ottla
