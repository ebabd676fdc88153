#include "core/foundation/model/limits/log.h"
#include "core/storage/log/files/checksums.h"
#include "core/storage/log/files/framed_file.h"

namespace ottla {
namespace {

constexpr std::string_view kSideFileMagic = "otsm";
constexpr int16_t kSideFileVersion = 2;
constexpr size_t kChunkEntrySize = 8;
constexpr size_t kSegmentEntrySizeMin = 6 * 8 + 3 * 8 + 4;

bool is_valid(const SegmentSummary& segment) {
  if (segment.base < Offset(0) || segment.base > segment.end) return false;
  if (segment.size < 0 || segment.size > limits::kSegmentSizeMax) return false;
  if (segment.largest_timestamp_offset < Offset(-1) || segment.largest_timestamp_offset >= segment.end) return false;
  int64_t end = 0;
  for (const ChunkChecksum& chunk : segment.chunks) {
    if (chunk.end <= end) return false;
    end = chunk.end;
  }
  return end <= segment.size;
}

void append(BytesBuffer& out, const FileChecksum& sum) {
  append_be(out, sum.size);
  append_be(out, sum.crc);
}

FileChecksum read_file_checksum(ByteReader& body) {
  FileChecksum sum;
  sum.size = body.number<uint32_t>();
  sum.crc = body.number<uint32_t>();
  return sum;
}

void append(BytesBuffer& out, const SegmentSummary& segment) {
  append_be(out, segment.base.value());
  append_be(out, segment.end.value());
  append_be(out, segment.size);
  append_be(out, segment.first_timestamp.ms());
  append_be(out, segment.largest_timestamp.ms());
  append_be(out, segment.largest_timestamp_offset.value());
  append(out, segment.index);
  append(out, segment.time_index);
  append(out, segment.aborted_index);
  append_be(out, static_cast<uint32_t>(segment.chunks.size()));
  for (const ChunkChecksum& chunk : segment.chunks) {
    append_be(out, chunk.end);
    append_be(out, chunk.crc);
  }
}

SegmentSummary read_segment(ByteReader& body) {
  SegmentSummary segment;
  segment.base = Offset(body.number<int64_t>());
  segment.end = Offset(body.number<int64_t>());
  segment.size = body.number<int64_t>();
  segment.first_timestamp = Timestamp::from_ms(body.number<int64_t>());
  segment.largest_timestamp = Timestamp::from_ms(body.number<int64_t>());
  segment.largest_timestamp_offset = Offset(body.number<int64_t>());
  segment.index = read_file_checksum(body);
  segment.time_index = read_file_checksum(body);
  segment.aborted_index = read_file_checksum(body);
  const size_t count = body.count(kChunkEntrySize);
  segment.chunks.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    ChunkChecksum chunk;
    chunk.end = body.number<uint32_t>();
    chunk.crc = body.number<uint32_t>();
    segment.chunks.push_back(chunk);
  }
  return segment;
}

}  // namespace

bool operator==(const SideFileContent& a, const SideFileContent& b) {
  return a.topic_id == b.topic_id && a.change_count == b.change_count && a.log_start == b.log_start &&
         a.synced_end == b.synced_end && a.segments == b.segments && a.snapshot_offset == b.snapshot_offset &&
         a.snapshot_crc == b.snapshot_crc && a.windows.view() == b.windows.view() && a.repair == b.repair;
}

void encode_side_file(const SideFileContent& content, BytesBuffer& out) {
  FramedFileWriter file(kSideFileMagic, kSideFileVersion, out);
  out.append(BytesView(content.topic_id.bytes));
  append_be(out, content.change_count);
  append_be(out, content.log_start.value());
  append_be(out, content.synced_end.value());
  append_be(out, static_cast<uint32_t>(content.segments.size()));
  const SegmentSummary* previous = nullptr;
  for (const SegmentSummary& segment : content.segments) {
    OTTLA_ASSERT(is_valid(segment), segment.base, segment.end, segment.size);
    OTTLA_ASSERT(previous == nullptr || (previous->base < segment.base && previous->end <= segment.base), segment.base);
    previous = &segment;
    append(out, segment);
  }
  append_be(out, content.snapshot_offset.value());
  append_be(out, content.snapshot_crc);
  append_be(out, static_cast<uint32_t>(content.windows.size()));
  out.append(content.windows);
  if (content.repair.has_value()) {
    append_be(out, static_cast<uint8_t>(content.repair->is_finished));
    append_be(out, static_cast<uint32_t>(content.repair->epochs.size()));
    out.append(BytesView::of(content.repair->epochs));
  }
  file.finish();
}

FormatResult<SideFileContent> decode_side_file(BytesView bytes) {
  OTTLA_TRY(ByteReader body, open_framed_file(kSideFileMagic, kSideFileVersion, limits::kSideFileSizeMax, bytes));
  SideFileContent content;
  const BytesView id = body.bytes(content.topic_id.bytes.size());
  std::copy(id.begin(), id.end(), content.topic_id.bytes.begin());
  content.change_count = body.number<uint32_t>();
  content.log_start = Offset(body.number<int64_t>());
  content.synced_end = Offset(body.number<int64_t>());
  const size_t count = body.count(kSegmentEntrySizeMin);
  if (count > limits::kSegmentsPerPartitionMax) return Failure(FormatError::too_large);
  content.segments.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    SegmentSummary segment = read_segment(body);
    if (body.failed()) return Failure(FormatError::size_mismatch);
    if (!is_valid(segment)) return Failure(FormatError::bad_number);
    if (!content.segments.empty()) {
      const SegmentSummary& previous = content.segments.back();
      if (previous.base >= segment.base || previous.end > segment.base) return Failure(FormatError::not_ascending);
    }
    content.segments.push_back(std::move(segment));
  }
  content.snapshot_offset = Offset(body.number<int64_t>());
  content.snapshot_crc = body.number<uint32_t>();
  const BytesView windows = body.bytes(body.number<uint32_t>());
  if (!body.done()) {
    const auto is_finished = body.number<uint8_t>();
    content.repair = {is_finished == 1, std::string(body.bytes(body.number<uint32_t>()).text())};
    if (body.done() && is_finished > 1) return Failure(FormatError::bad_number);
  }
  if (!body.done()) return Failure(FormatError::size_mismatch);
  if (content.snapshot_offset < Offset(-1) || std::min(content.log_start, content.synced_end) < Offset(0))
    return Failure(FormatError::bad_number);
  content.windows = Bytes::copy_of(windows);
  return content;
}

}  // namespace ottla
