#include "core/metadata/remote_logs.h"

#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/records/metadata_tiering.h"

namespace ottla {
namespace {

wire::RemoteLogRecord::Span span_record(const RemoteSpan& span) {
  return {span.end.value(), span.last_epoch.value(), span.size, span.largest_timestamp.ms()};
}

RemoteSpan read_span(const wire::RemoteLogRecord::Span& span) {
  return {Offset(span.end), LeaderEpoch(span.last_epoch), span.size, Timestamp::from_ms(span.largest_timestamp)};
}

// The record points into `log`.
wire::RemoteLogRecord remote_log_record(const RemoteLog& log) {
  OTTLA_ASSERT(log.root.all.end == log.end() && log.folder.index == log.index, log.root.all.end, log.end());
  return {.topic_id = log.topic,
          .partition_id = log.index.value(),
          .folder_topic_id = log.folder.topic,
          .folder_id = log.folder.id,
          .state = static_cast<int8_t>(log.state),
          .start = log.start.value(),
          .version = log.version(),
          .nonce = log.root.upload.nonce,
          .root_crc = log.root.crc,
          .topic_crc = log.root.topic_crc,
          .root_start = log.root.start.value(),
          .root_start_epoch = log.root.start_epoch.value(),
          .all = span_record(log.root.all),
          .oldest = span_record(log.root.oldest),
          .halt_reason = std::string_view(log.halt_reason),
          .deleted_at = log.deleted_at.ms(),
          .foreign_start = log.foreign.start.value(),
          .foreign_end = log.foreign.end.value(),
          .missing_start = log.missing.start.value(),
          .missing_end = log.missing.end.value()};
}

}  // namespace

void add_remote_log(const RemoteLog& log, RecordList& records) { records.add(remote_log_record(log)); }

void add_tombstone_removal(const RemoteLog& tombstone, RecordList& records) {
  wire::RemoteLogRecord record = remote_log_record(tombstone);
  record.is_removed = true;
  records.add(record);
}

std::optional<RemoteLog> read_remote_log(const wire::RemoteLogRecord& record) {
  const bool is_valid = record.state >= 0 && record.state <= static_cast<int8_t>(RemoteLogState::emptying) &&
                        !record.folder_id.is_zero() && record.version >= 0 && record.root_start >= 0 &&
                        record.root_start <= std::min(record.start, record.all.end);
  if (!is_valid) return std::nullopt;
  const PartitionIndex index(record.partition_id);
  return RemoteLog{.topic = record.topic_id,
                   .index = index,
                   .folder = {record.folder_topic_id, index, record.folder_id},
                   .state = static_cast<RemoteLogState>(record.state),
                   .start = Offset(record.start),
                   .root = {.upload = {Offset(record.all.end), record.version, record.nonce},
                            .crc = record.root_crc,
                            .topic_crc = record.topic_crc,
                            .start = Offset(record.root_start),
                            .start_epoch = LeaderEpoch(record.root_start_epoch),
                            .all = read_span(record.all),
                            .oldest = read_span(record.oldest)},
                   .halt_reason = std::string(record.halt_reason.view()),
                   .deleted_at = Timestamp::from_ms(record.deleted_at),
                   .foreign = {Offset(record.foreign_start), Offset(record.foreign_end)},
                   .missing = {Offset(record.missing_start), Offset(record.missing_end)}};
}

bool is_attached(const MetadataImage& image, const TopicImage& topic) {
  if (!image.is_tiered(topic)) return false;
  for (size_t index = 0; index < topic.partitions.size(); ++index) {
    const RemoteLogPtr log = image.remote_log(topic.id, PartitionIndex(static_cast<int32_t>(index)));
    if (log != nullptr && log->is_read_only()) return true;
  }
  return false;
}

Bytes encode_remote_log_change(const RemoteLogChange& change) {
  BytesBuffer record;
  wire::encode(remote_log_record(change.log), 0, record).value();
  BytesBuffer out;
  const wire::RemoteLogChangeMessage message{static_cast<int8_t>(change.kind), change.leader_epoch.value(),
                                             change.previous_version, record.view()};
  wire::encode(message, 0, out).value();
  return out.freeze();
}

std::optional<RemoteLogChange> decode_remote_log_change(BytesView bytes) {
  wire::Arena arena;
  wire::RemoteLogChangeMessage message;
  wire::RemoteLogRecord record;
  if (!wire::decode(bytes, 0, arena, message).ok() || !wire::decode(message.record, 0, arena, record).ok())
    return std::nullopt;
  std::optional<RemoteLog> log = read_remote_log(record);
  if (!log || message.kind < 0 || message.kind > static_cast<int8_t>(RemoteLogChange::Kind::set_missing))
    return std::nullopt;
  return RemoteLogChange{static_cast<RemoteLogChange::Kind>(message.kind), std::move(*log),
                         LeaderEpoch(message.leader_epoch), message.previous_version};
}

}  // namespace ottla
