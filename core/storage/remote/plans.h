// Decides what a leader uploads, and what retention deletes from both tiers. The functions are pure.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "core/foundation/model/remote_log.h"
#include "core/foundation/model/time_advances.h"
#include "core/storage/cleanup/compaction_plan.h"
#include "core/storage/log/log_settings.h"

namespace ottla::remote {

// Describes the part of a ready log in [start, end). The sizes of partial segments are estimates. The last segment is
// the active one if `end` lies in it.
std::vector<SegmentInfo> segments_between(const Log& log, Offset start, Offset end);
int64_t total_size(std::span<const SegmentInfo> segments);

struct UploadInputs {
  // The segments from the upload offset up to the last stable offset.
  std::span<const SegmentInfo> waiting;
  // Those that end at or below this offset are whole, closed segments.
  Offset closed_end;
  // The records below this offset are uploaded without delay, because something else waits for that.
  Offset urgent_end;
  // How long the first waiting record has waited at least.
  Duration waiting_time;
  Timestamp wall;
  // These come from ottla.remote.upload.bytes and ottla.remote.upload.ms. Without a time, no record is due by its age.
  int64_t size_due = 0;
  std::optional<Duration> time_due;
};

// Returns the offset at which the next upload ends, or nothing if none is due.
std::optional<Offset> plan_upload(const UploadInputs& inputs, const TieringSettings& settings);

struct RetentionInputs {
  const RemoteLog& log;
  // The spans of the committed root if that is in memory. Without them only the oldest span, or all, can be deleted.
  std::vector<RemoteSpan> spans;
  // The segments from the upload offset up to the log end.
  std::span<const SegmentInfo> local;
  Offset high_watermark;
  Timestamp wall;
  const RecordAges* added_ages = nullptr;
};

// Returns the log start that retention.ms and retention.bytes ask for. Each offset counts once.
Offset plan_log_start(RetentionInputs inputs, RetentionLimits limits);

}  // namespace ottla::remote
