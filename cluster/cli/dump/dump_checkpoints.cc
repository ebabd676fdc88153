// The small files of a data directory and of a partition: Kafka's text files, and our own two.
#include <utility>

#include "cluster/cli/dump/dump_files.h"
#include "core/foundation/base/crc32c.h"
#include "core/storage/log/files/checksums.h"
#include "core/storage/log/files/leader_epochs.h"

namespace ottla::cli {

void dump_leader_epochs(BytesView bytes, FileDump& dump) {
  const auto epochs = LeaderEpochs::decode(bytes);
  if (!epochs.ok()) return dump.problem(epochs.error());
  for (const EpochStart& start : epochs->lines()) {
    DumpLine line = dump.line("leaderEpoch");
    line.number("epoch", start.epoch.value());
    line.number("startOffset", start.start_offset.value());
    dump.print(std::move(line));
  }
}

void dump_offset_checkpoint(BytesView bytes, FileDump& dump) {
  const auto lines = decode_offset_checkpoint(bytes);
  if (!lines.ok()) return dump.problem(lines.error());
  for (const OffsetCheckpointLine& at : *lines) {
    DumpLine line = dump.line("offset");
    line.text("topic", at.partition.topic);
    line.number("partition", at.partition.partition.value());
    line.number("offset", at.offset.value());
    dump.print(std::move(line));
  }
}

void dump_partition_metadata(BytesView bytes, FileDump& dump) {
  const auto topic_id = decode_partition_metadata(bytes);
  if (!topic_id.ok()) return dump.problem(topic_id.error());
  DumpLine line = dump.line("partitionMetadata");
  line.text("topicId", topic_id->text());
  dump.print(std::move(line));
}

// Kafka checks only whether this file exists. Its content means nothing.
void dump_clean_shutdown(BytesView bytes, FileDump& dump) {
  DumpLine line = dump.line("cleanShutdown");
  line.bytes("content", bytes);
  dump.print(std::move(line));
}

void dump_side_file(BytesView bytes, FileDump& dump) {
  const auto content = decode_side_file(bytes);
  if (!content.ok()) return dump.problem(content.error());
  DumpLine whole = dump.line("checksums");
  whole.text("topicId", content->topic_id.text());
  whole.number("changes", content->change_count);
  whole.number("logStart", content->log_start.value());
  whole.number("syncedEnd", content->synced_end.value());
  whole.number("segments", static_cast<int64_t>(content->segments.size()));
  whole.number("snapshotOffset", content->snapshot_offset.value());
  whole.number("snapshotCrc", content->snapshot_crc);
  whole.number("windowsSize", static_cast<int64_t>(content->windows.size()));
  dump.print(std::move(whole));
  for (const SegmentSummary& segment : content->segments) {
    DumpLine line = dump.line("segment");
    line.number("baseOffset", segment.base.value());
    line.number("endOffset", segment.end.value());
    line.number("size", segment.size);
    line.time("firstTimestamp", segment.first_timestamp);
    line.time("largestTimestamp", segment.largest_timestamp);
    line.number("largestTimestampOffset", segment.largest_timestamp_offset.value());
    line.number("indexSize", segment.index.size);
    line.number("indexCrc", segment.index.crc);
    line.number("timeIndexSize", segment.time_index.size);
    line.number("timeIndexCrc", segment.time_index.crc);
    line.number("abortedIndexSize", segment.aborted_index.size);
    line.number("abortedIndexCrc", segment.aborted_index.crc);
    line.number("chunks", static_cast<int64_t>(segment.chunks.size()));
    dump.print(std::move(line));
    if (!dump.records()) continue;
    for (const ChunkChecksum& chunk : segment.chunks) {
      DumpLine part = dump.line("chunk");
      part.number("baseOffset", segment.base.value());
      part.number("end", chunk.end);
      part.number("crc", chunk.crc);
      dump.print(std::move(part));
    }
  }
}

}  // namespace ottla::cli
