// Decides what recovery does at the point where a segment's valid batches end. The first case that applies decides.
// docs/internals/log-format.md has the same table.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "core/storage/log/marks.h"
#include "core/storage/log/segment/segment_scan.h"

namespace ottla {

// The facts that the scan of a segment has established.
struct SegmentEnding {
  SegmentScan::Stop stop = SegmentScan::Stop::end;
  bool is_import = false;
  // The flag is set if the segment's bytes do not match the size and checksum in the journal.
  bool differs = false;
  // The log is known to have been durable beyond the segment's last valid batch.
  bool was_durable = false;
  // The flag is set if no later segment file can be part of the log.
  bool is_last = false;
  // The next segment begins where this one ends, or the journal lists both segments.
  bool reaches_next = false;
  // Compaction or a jump of the offsets explains a gap before the next segment.
  bool may_skip = false;

  [[nodiscard]] bool is_whole() const { return stop == SegmentScan::Stop::end; }
};

enum class RecoveryAction : uint8_t {
  // Recovery continues with the next segment, if there is one.
  go_on,
  // The log ends here, and whatever follows is truncated.
  end_log,
  // The log is quarantined, and its files stay unchanged.
  quarantine,
};

struct RecoveryCase {
  Mark mark;
  bool (*applies)(const SegmentEnding& segment);
  RecoveryAction action;
  std::string_view text;
  // The flag marks the cases that point to disk damage rather than a crash, so committed records may be missing.
  bool may_lack_records = false;
};

// clang-format off
inline constexpr RecoveryCase kRecoveryCases[] = {
  {Mark::differs_from_journal, [](const SegmentEnding& s) { return s.differs; },
   RecoveryAction::quarantine, "the batches are not those that were written"},
  // If the valid batches reach the next segment, any further bytes in the file are harmless. A failed write has left
  // them, or a truncation has kept them for a reader.
  {Mark::reaches_next_segment, [](const SegmentEnding& s) { return s.reaches_next; },
   RecoveryAction::go_on, ""},
  {Mark::gap_explained, [](const SegmentEnding& s) { return s.is_whole() && !s.is_last && s.may_skip; },
   RecoveryAction::go_on, ""},
  {Mark::durable_batches_missing, [](const SegmentEnding& s) { return s.was_durable; },
   RecoveryAction::quarantine, "batches that were durable are damaged or missing"},
  // Without a manifest, no checksum covers the offsets of batches. If an offset decreases, the batch before it may be
  // the damaged one, so truncating there is not safe.
  {Mark::import_out_of_order, [](const SegmentEnding& s) { return s.is_import && s.stop == SegmentScan::Stop::out_of_order; },
   RecoveryAction::quarantine, "the offset or the leader epoch of a batch decreases"},
  {Mark::whole_tail, [](const SegmentEnding& s) { return s.is_whole() && s.is_last; },
   RecoveryAction::go_on, ""},
  // The cases below are what a crash makes of bytes that were never synced. A log has no holes, so all later bytes are
  // dropped too.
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
