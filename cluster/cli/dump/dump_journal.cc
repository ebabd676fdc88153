// A file of the journal: a line for each record, and a problem for each frame that is torn, damaged or missing.
#include <map>
#include <utility>

#include "cluster/cli/dump/dump_files.h"
#include "core/storage/log/journal/journal_file.h"

namespace ottla::cli {
namespace {

void dump_manifest_parts(const JournalRecord& record, FileDump& dump) {
  for (const SegmentEntry& entry : record.segments) {
    DumpLine line = dump.line("journalSegment");
    line.number("baseOffset", entry.base.value());
    line.number("endOffset", entry.end.value());
    line.number("size", entry.size);
    line.number("crc", entry.crc);
    line.number("snapshotCrc", entry.snapshot_crc);
    dump.print(std::move(line));
  }
  for (const EpochStart& start : record.epochs) {
    DumpLine line = dump.line("leaderEpoch");
    line.number("epoch", start.epoch.value());
    line.number("startOffset", start.start_offset.value());
    dump.print(std::move(line));
  }
}

// `names` has the partitions of the manifests so far.
void dump_journal_record(const FrameReader::Frame& frame, const JournalRecord& record,
                         std::map<ManifestId, std::string>& names, FileDump& dump) {
  DumpLine line = dump.line("journalRecord");
  line.number("frame", static_cast<int64_t>(frame.header.number));
  line.number("position", frame.position);
  line.text("kind", text(record.kind));
  if (ends_checkpoint(record.kind)) return dump.print(std::move(line));
  const LogStatus& status = record.status;
  line.number("log", static_cast<int64_t>(record.id.value()));
  if (has_manifest(record.kind)) {
    names[record.id] = record.manifest.partition.text();
    line.text("topicId", record.manifest.topic_id.text());
  }
  if (const auto name = names.find(record.id); name != names.end()) line.text("partition", name->second);
  line.number("logStart", status.log_start.value());
  if (!record.segments.empty() && record.kind != RecordKind::release && record.kind != RecordKind::replace)
    line.number("logEnd", record.segments.back().end.value());
  line.number("highWatermark", status.high_watermark.value());
  if (!record.batches.empty()) line.number("copiedSize", std::ssize(record.batches.front()));
  if (status.compacted_end > Offset(0)) line.number("compactedEnd", status.compacted_end.value());
  if (status.retries_start > Offset(0)) line.number("retriesStart", status.retries_start.value());
  line.number("changes", status.change_count);
  line.boolean("intent", status.intent != Intent::none);
  line.boolean("new", status.is_new);
  line.boolean("mayLackRecords", status.may_lack_records);
  line.boolean("closed", status.is_closed);
  dump.print(std::move(line));
  if (dump.records()) dump_manifest_parts(record, dump);
}

}  // namespace

void dump_journal(const File& file, uint64_t salt, FileDump& dump) {
  const auto size = file.size();
  if (!size.ok()) return dump.problem(size.error());
  FrameReader frames(file, *size, salt);
  std::map<ManifestId, std::string> names;
  JournalRecord record;
  for (int64_t expected = 0;;) {
    const auto next = frames.next();
    if (!next.ok()) return dump.problem(next.error());
    if (!next->has_value() && expected == 0 && *size > 0) dump.problem(0, "The file has no frame.");
    if (!next->has_value()) return;
    const FrameReader::Frame& frame = **next;
    if (expected >= 0 && frame.position != expected) dump.problem(expected, "Frames are missing.");
    const bool is_intact = frame.condition == FrameReader::Condition::intact;
    expected = is_intact ? frame.position + frame_size(frame.body.size()) : -1;
    if (!is_intact) dump.problem(frame.position, "A frame has a wrong checksum. A crash may tear the last one.");
    for (ByteReader body(frame.body); is_intact && body.left() > 0;) {
      if (!decode_record(body, record)) return dump.problem(frame.position, "A frame has a malformed record.");
      dump_journal_record(frame, record, names, dump);
    }
  }
}

}  // namespace ottla::cli
