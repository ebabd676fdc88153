#include "core/storage/log/journal/log_manifest.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/model/limits/log.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {
namespace {

constexpr uint8_t kIntentMask = 3;
constexpr uint8_t kIsNewFlag = 4;
constexpr uint8_t kMayLackRecordsFlag = 8;
constexpr uint8_t kIsClosedFlag = 16;
constexpr uint8_t kIsCompactedFlag = 32;
constexpr uint8_t kHasRetriesStartFlag = 64;
constexpr size_t kEncodedEpochSize = 12;
constexpr size_t kEncodedCopySize = 28;

Offset read_offset(ByteReader& in) { return Offset(in.number<int64_t>()); }

void write_head(RecordKind kind, ManifestId id, const LogStatus& status, BytesBuffer& out) {
  const bool is_compacted = status.compacted_end > Offset(0);
  const bool has_retries_start = status.retries_start > Offset(0);
  append_be(out, static_cast<uint8_t>(kind));
  append_be(out, id.value());
  append_be(out, static_cast<uint8_t>(static_cast<uint8_t>(status.intent) | (status.is_new ? kIsNewFlag : 0) |
                                      (status.may_lack_records ? kMayLackRecordsFlag : 0) |
                                      (status.is_closed ? kIsClosedFlag : 0) | (is_compacted ? kIsCompactedFlag : 0) |
                                      (has_retries_start ? kHasRetriesStartFlag : 0)));
  append_be(out, status.change_count);
  append_be(out, status.log_start.value());
  append_be(out, status.high_watermark.value());
  if (status.intent == Intent::replace) append_be(out, status.replaced.value());
  if (is_compacted) append_be(out, status.compacted_end.value());
  if (has_retries_start) append_be(out, status.retries_start.value());
}

bool read_status(ByteReader& in, LogStatus& status) {
  const auto flags = in.number<uint8_t>();
  status.intent = static_cast<Intent>(flags & kIntentMask);
  status.is_new = (flags & kIsNewFlag) != 0;
  status.may_lack_records = (flags & kMayLackRecordsFlag) != 0;
  status.is_closed = (flags & kIsClosedFlag) != 0;
  status.change_count = in.number<uint32_t>();
  status.log_start = read_offset(in);
  status.high_watermark = read_offset(in);
  if (status.intent == Intent::replace) status.replaced = read_offset(in);
  const auto read_optional = [&](uint8_t flag, Offset& offset) {
    return (flags & flag) == 0 || (offset = read_offset(in)) > Offset(0);
  };
  return read_optional(kIsCompactedFlag, status.compacted_end) &&
         read_optional(kHasRetriesStartFlag, status.retries_start) && flags < 2 * kHasRetriesStartFlag &&
         status.intent <= Intent::replace &&
         std::min({status.log_start, status.high_watermark, status.replaced}) >= Offset(0);
}

bool are_valid(const std::vector<SegmentEntry>& segments) {
  const SegmentEntry* before = nullptr;
  for (const SegmentEntry& entry : segments) {
    if (entry.base < Offset(0) || entry.end < entry.base || entry.size < 0 || entry.size > limits::kSegmentSizeMax)
      return false;
    if ((entry.size == 0) != (entry.end == entry.base)) return false;
    if (before != nullptr && (entry.base <= before->base || entry.base < before->end)) return false;
    before = &entry;
  }
  return true;
}

void write_lists(const std::vector<SegmentEntry>& segments, const std::vector<EpochStart>& epochs, BytesBuffer& out) {
  OTTLA_ASSERT(are_valid(segments), segments.size());
  append_be(out, static_cast<uint32_t>(segments.size()));
  for (const SegmentEntry& entry : segments) {
    append_be(out, entry.base.value());
    append_be(out, entry.end.value());
    append_be(out, static_cast<uint32_t>(entry.size));
    append_be(out, entry.largest_timestamp.ms());
    append_be(out, entry.crc);
    append_be(out, entry.snapshot_crc);
  }
  append_be(out, static_cast<uint32_t>(epochs.size()));
  for (const EpochStart& line : epochs) {
    append_be(out, line.epoch.value());
    append_be(out, line.start_offset.value());
  }
}

bool read_lists(ByteReader& in, JournalRecord& record) {
  for (size_t left = in.count(kEncodedEntrySize); left > 0; --left) {
    record.segments.push_back({.base = read_offset(in),
                               .end = read_offset(in),
                               .size = in.number<uint32_t>(),
                               .largest_timestamp = Timestamp::from_ms(in.number<int64_t>()),
                               .crc = in.number<uint32_t>(),
                               .snapshot_crc = in.number<uint32_t>()});
  }
  for (size_t left = in.count(kEncodedEpochSize); left > 0; --left) {
    const EpochStart line{.epoch = LeaderEpoch(in.number<int32_t>()), .start_offset = read_offset(in)};
    if (line.epoch < LeaderEpoch(0) || line.start_offset < Offset(0)) return false;
    record.epochs.push_back(line);
  }
  return are_valid(record.segments);
}

bool read_manifest(ByteReader& in, JournalRecord& record) {
  LogManifest& manifest = record.manifest = LogManifest();
  manifest.id = record.id;
  manifest.status = record.status;
  manifest.segments = record.segments;
  for (const EpochStart& line : record.epochs) manifest.epochs.assign(line.epoch, line.start_offset);
  manifest.partition.topic = in.bytes(in.number<uint16_t>()).text();
  manifest.partition.partition = PartitionIndex(in.number<int32_t>());
  std::ranges::copy(in.bytes(manifest.topic_id.bytes.size()), manifest.topic_id.bytes.begin());
  manifest.import_end = read_offset(in);
  for (size_t left = in.count(kEncodedCopySize); left > 0; --left) {
    const JournalCopy copy{.base = read_offset(in),
                           .position = in.number<uint32_t>(),
                           .size = in.number<uint32_t>(),
                           .crc = in.number<uint32_t>(),
                           .address = {.file = in.number<uint32_t>(), .position = in.number<uint32_t>()}};
    if (copy.base < Offset(0) || copy.size > limits::kJournalRoundSizeMax) return false;
    manifest.copies.push_back(copy);
  }
  return !validate_topic_name(manifest.partition.topic) && manifest.partition.partition >= PartitionIndex(0) &&
         manifest.import_end >= Offset(0) && (manifest.status.intent == Intent::none || !manifest.needs_import());
}

// The entries continue the manifest: the first one is a longer version of its last one, or begins after it.
bool extend(const JournalRecord& record, LogManifest& manifest) {
  if (record.segments.empty() || manifest.needs_import()) return true;
  const SegmentEntry last = manifest.segments.back();
  const SegmentEntry& next = record.segments.front();
  if (next.base == last.base ? next.size < last.size || next.end < last.end : next.base < last.end) return false;
  if (next.base == last.base) manifest.segments.pop_back();
  manifest.segments.insert(manifest.segments.end(), record.segments.begin(), record.segments.end());
  manifest.epochs.truncate_end(last.end);
  for (const EpochStart& line : record.epochs) manifest.epochs.assign(line.epoch, line.start_offset);
  return true;
}

bool add_copy(const JournalRecord& record, JournalAddress end, LogManifest& manifest) {
  if (record.segments.size() != 1) return false;
  const SegmentEntry& entry = record.segments.front();
  JournalCopy copy{.base = entry.base, .address = end};
  for (const BytesView part : record.batches) {
    copy.size += static_cast<uint32_t>(part.size());
    copy.crc = crc32c_extend(copy.crc, part);
  }
  if (copy.size > std::min<int64_t>(entry.size, limits::kJournalRoundSizeMax)) return false;
  copy.position = static_cast<uint32_t>(entry.size) - copy.size;
  copy.address.position -= copy.size;
  if (!manifest.needs_import()) {
    const SegmentEntry& last = manifest.segments.back();
    if (copy.position != (last.base == entry.base ? last.size : 0)) return false;
  }
  if (copy.size > 0) manifest.copies.push_back(copy);
  return extend(record, manifest);
}

// Removes the segments with bases from `first` up to that of `next`, and lists `next` if it is not listed yet.
bool remove_segments(Offset first, const SegmentEntry& next, LogManifest& manifest) {
  const auto is_removed = [&](const auto& item) { return item.base >= first && item.base < next.base; };
  std::erase_if(manifest.copies, is_removed);
  if (manifest.needs_import()) return true;
  if (manifest.segments.back().base < next.base) manifest.segments.push_back(next);
  const auto at = [&](Offset base) {
    return std::ranges::lower_bound(manifest.segments, base, {}, &SegmentEntry::base);
  };
  if (next.base < first) return false;
  const auto found = manifest.segments.erase(at(first), at(next.base));
  return found->base == next.base && (found == manifest.segments.begin() || std::prev(found)->end <= first);
}

bool replace_segments(const JournalRecord& record, LogManifest& manifest) {
  if (record.segments.size() != 2) return false;
  const SegmentEntry& entry = record.segments.front();
  if (!remove_segments(entry.base, record.segments.back(), manifest)) return false;
  if (manifest.needs_import()) return true;
  manifest.segments.insert(std::ranges::lower_bound(manifest.segments, entry.base, {}, &SegmentEntry::base), entry);
  return true;
}

}  // namespace

std::string_view text(RecordKind kind) {
  constexpr std::string_view kNames[] = {"create",  "manifest", "truncate", "status",     "synced",  "batches",
                                         "release", "replace",  "remove",   "checkpoint", "shutdown"};
  return kNames[static_cast<size_t>(kind) - 1];
}

void LogManifest::begin_import(Offset known_end) {
  segments.clear();
  epochs = {};
  import_end = known_end;
  status.intent = Intent::none;
  status.is_closed = false;
}

void JournalRecord::reset(RecordKind new_kind, ManifestId log, const LogStatus& new_status) {
  kind = new_kind;
  id = log;
  status = new_status;
  segments.clear();
  epochs.clear();
  synced_base = Offset(0);
  synced_size = 0;
  batches.clear();
}

void encode_record(const JournalRecord& record, BytesBuffer& out) {
  OTTLA_ASSERT(!has_manifest(record.kind), text(record.kind));
  if (ends_checkpoint(record.kind)) return append_be(out, static_cast<uint8_t>(record.kind));
  write_head(record.kind, record.id, record.status, out);
  write_lists(record.segments, record.epochs, out);
  if (record.kind == RecordKind::synced) {
    append_be(out, record.synced_base.value());
    append_be(out, static_cast<uint32_t>(record.synced_size));
  }
  if (record.kind != RecordKind::batches) return;
  size_t size = 0;
  for (const BytesView part : record.batches) size += part.size();
  append_be(out, static_cast<uint32_t>(size));
  for (const BytesView part : record.batches) out.append(part);
}

void encode_record(RecordKind kind, const LogManifest& manifest, BytesBuffer& out) {
  OTTLA_ASSERT(has_manifest(kind), text(kind));
  OTTLA_ASSERT(manifest.status.intent == Intent::none || !manifest.needs_import(), manifest.id);
  write_head(kind, manifest.id, manifest.status, out);
  write_lists(manifest.segments, manifest.epochs.lines(), out);
  append_be(out, static_cast<uint16_t>(manifest.partition.topic.size()));
  out.append(BytesView::of(manifest.partition.topic));
  append_be(out, manifest.partition.partition.value());
  out.append(BytesView(manifest.topic_id.bytes));
  append_be(out, manifest.import_end.value());
  append_be(out, static_cast<uint32_t>(manifest.copies.size()));
  for (const JournalCopy& copy : manifest.copies) {
    append_be(out, copy.base.value());
    append_be(out, copy.position);
    append_be(out, copy.size);
    append_be(out, copy.crc);
    append_be(out, copy.address.file);
    append_be(out, copy.address.position);
  }
}

bool decode_record(ByteReader& in, JournalRecord& record) {
  record.reset(static_cast<RecordKind>(in.number<uint8_t>()), ManifestId(), LogStatus());
  if (record.kind < RecordKind::create || record.kind > RecordKind::shutdown) return false;
  if (ends_checkpoint(record.kind)) return true;
  record.id = ManifestId(in.number<uint64_t>());
  if (!read_status(in, record.status) || !read_lists(in, record)) return false;
  if (has_manifest(record.kind) && !read_manifest(in, record)) return false;
  if (record.kind == RecordKind::synced) {
    record.synced_base = read_offset(in);
    record.synced_size = in.number<uint32_t>();
  }
  if (record.kind == RecordKind::batches) record.batches.push_back(in.bytes(in.number<uint32_t>()));
  return !in.failed();
}

bool apply(const JournalRecord& record, JournalAddress end, LogManifest& manifest) {
  OTTLA_ASSERT(record.id == manifest.id, record.id, manifest.id);
  // Recovery has missed an intent, so the files may no longer be those that the copies were made for.
  if (record.kind != RecordKind::replace && record.status.change_count != manifest.status.change_count)
    manifest.copies.clear();
  bool fits = record.status.log_start >= manifest.status.log_start;
  manifest.status = record.status;
  if (manifest.needs_import()) manifest.status.intent = Intent::none;
  switch (record.kind) {
    case RecordKind::status: break;
    case RecordKind::synced:
      std::erase_if(manifest.copies, [&](const JournalCopy& copy) {
        return std::pair(copy.base, int64_t{copy.position} + copy.size) <=
               std::pair(record.synced_base, record.synced_size);
      });
      fits &= extend(record, manifest);
      break;
    case RecordKind::batches: fits &= add_copy(record, end, manifest); break;
    case RecordKind::release:
      fits &= record.segments.size() == 1 && remove_segments(Offset(0), record.segments.front(), manifest);
      if (fits && !manifest.needs_import())
        manifest.segments.front().snapshot_crc = record.segments.front().snapshot_crc;
      break;
    case RecordKind::replace: fits &= replace_segments(record, manifest); break;
    default: OTTLA_UNREACHABLE("a record that changes no manifest");
  }
  manifest.epochs.truncate_start(manifest.status.log_start);
  return fits;
}

}  // namespace ottla
