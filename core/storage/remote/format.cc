#include "core/storage/remote/format.h"

#include <algorithm>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/parse_integer.h"
#include "core/foundation/model/limits/tiering.h"
#include "core/protocol/record/batch_view.h"

namespace ottla::remote {
namespace {

constexpr std::string_view kBlockMagic = "otrb";
constexpr std::string_view kPageMagic = "otrp";
constexpr std::string_view kRootMagic = "otrr";
constexpr int16_t kFormatVersion = 0;
constexpr size_t kFrameCrcPosition = 4;
constexpr size_t kFrameHeaderSize = 10;
constexpr size_t kKeyNumberWidth = 20;
constexpr size_t kObjectNumberWidth = 10;
constexpr size_t kEntrySize = 94;
constexpr size_t kAbortedSize = 24;
constexpr size_t kPendingMarkerSize = 19;
// Sums and steps of these numbers cannot overflow.
constexpr int64_t kOffsetMax = INT64_MAX / 4 * 3;
constexpr int64_t kEntryBatchesSizeMax = INT64_MAX / (limits::kRemotePageSizeMax / kEntrySize) / 2;

std::string padded(int64_t number, size_t width) {
  const std::string digits = std::to_string(number);
  return std::string(width - digits.size(), '0') + digits;
}

uint32_t frame_crc(BytesView frame) { return load_be<uint32_t>(frame.data() + kFrameCrcPosition); }

FormatResult<ByteReader> open_frame(std::string_view magic, const IndexEntry& entry, BytesView bytes) {
  OTTLA_TRY(ByteReader body, open_framed_file(magic, kFormatVersion, limits::kRemoteBlockSizeMax, bytes));
  if (frame_crc(bytes) != entry.crc) return Failure(FormatError::bad_checksum);
  return body;
}

void append_uuid(BytesBuffer& out, const Uuid& id) { out.append(BytesView(id.bytes)); }

Uuid read_uuid(ByteReader& from) {
  Uuid id;
  std::ranges::copy(from.bytes(id.bytes.size()), id.bytes.begin());
  return id;
}

void append_string(BytesBuffer& out, std::string_view text) {
  append_be(out, static_cast<uint32_t>(text.size()));
  out.append(BytesView::of(text));
}

std::string read_string(ByteReader& from) { return std::string(from.bytes(from.count(1)).text()); }

void append_upload(BytesBuffer& out, const UploadId& upload) {
  append_be(out, upload.end.value());
  append_be(out, upload.version);
  append_uuid(out, upload.nonce);
}

UploadId read_upload(ByteReader& from) {
  return {Offset(from.number<int64_t>()), from.number<int64_t>(), read_uuid(from)};
}

void append_entries(BytesBuffer& out, std::span<const IndexEntry> entries) {
  append_be(out, static_cast<uint32_t>(entries.size()));
  for (const IndexEntry& entry : entries) {
    append_be(out, entry.start.value());
    append_be(out, entry.end.value());
    append_be(out, entry.last_epoch.value());
    append_be(out, entry.largest_timestamp.ms());
    append_be(out, entry.size);
    append_be(out, entry.level);
    append_be(out, static_cast<uint8_t>(entry.ends_span));
    append_upload(out, entry.object.upload);
    append_be(out, entry.object.number);
    append_be(out, entry.position);
    append_be(out, entry.length);
    append_be(out, entry.crc);
  }
}

bool is_in_range(const IndexEntry& entry) {
  const auto length_max =
      static_cast<int64_t>(entry.level == 0 ? limits::kRemoteBlockSizeMax : limits::kRemotePageSizeMax);
  const UploadId& upload = entry.object.upload;
  return entry.start >= Offset(0) && entry.start < entry.end && entry.end <= upload.end &&
         upload.end <= Offset(kOffsetMax) && upload.version > 0 && entry.object.number >= 0 &&
         entry.last_epoch < LeaderEpoch(INT32_MAX / 2) && entry.size >= 0 && entry.size <= kEntryBatchesSizeMax &&
         entry.position >= 0 && entry.position <= kOffsetMax && entry.length > 0 && entry.length <= length_max;
}

FormatResult<IndexPage> read_entries(ByteReader& from) {
  IndexPage entries(from.count(kEntrySize));
  for (size_t at = 0; at < entries.size(); ++at) {
    entries[at] = {.start = Offset(from.number<int64_t>()),
                   .end = Offset(from.number<int64_t>()),
                   .last_epoch = LeaderEpoch(from.number<int32_t>()),
                   .largest_timestamp = Timestamp::from_ms(from.number<int64_t>()),
                   .size = from.number<int64_t>(),
                   .level = from.number<uint8_t>(),
                   .ends_span = from.number<uint8_t>() != 0,
                   .object = {read_upload(from), from.number<int32_t>()},
                   .position = from.number<int64_t>(),
                   .length = from.number<int64_t>(),
                   .crc = from.number<uint32_t>()};
    if (!is_in_range(entries[at])) return Failure(FormatError::bad_number);
    if (at > 0 && entries[at].start != entries[at - 1].end) return Failure(FormatError::not_ascending);
  }
  return entries;
}

void append_pending_markers(BytesBuffer& out, const PendingMarkers& markers) {
  append_be(out, static_cast<uint32_t>(markers.size()));
  for (const auto& [producer, marker] : markers) {
    append_be(out, producer.value());
    append_be(out, marker.producer_epoch.value());
    append_be(out, marker.last_offset.value());
    append_be(out, static_cast<uint8_t>(marker.commits));
  }
}

FormatResult<void> read_pending_markers(ByteReader& from, Root& root) {
  for (size_t left = from.count(kPendingMarkerSize); left > 0; --left) {
    const ProducerId producer(from.number<int64_t>());
    const PendingMarker marker{ProducerEpoch(from.number<int16_t>()), Offset(from.number<int64_t>()),
                               from.number<uint8_t>() != 0};
    if (producer < ProducerId(0) || marker.producer_epoch < ProducerEpoch(0) || marker.last_offset < root.start ||
        marker.last_offset >= root.upload.end || !root.pending_markers.emplace(producer, marker).second)
      return Failure(FormatError::bad_number);
  }
  return {};
}

void append_topic(BytesBuffer& out, const TopicDescription& topic) {
  append_string(out, topic.name);
  append_be(out, topic.partition_count);
  append_be(out, static_cast<uint32_t>(topic.settings.size()));
  for (const auto& [name, value] : topic.settings) {
    append_string(out, name);
    append_string(out, value);
  }
}

void extend(RemoteSpan& span, const IndexEntry& entry) {
  span = {entry.end, entry.last_epoch, span.size + entry.size,
          std::max(span.largest_timestamp, entry.largest_timestamp)};
}

}  // namespace

// --- Keys

std::string roots_folder(const RemoteFolder& folder) { return folder.path() + "/roots"; }
std::string data_folder(const RemoteFolder& folder) { return folder.path() + "/data"; }

std::string upload_name(const UploadId& upload) {
  return padded(upload.end.value(), kKeyNumberWidth) + "-" + padded(upload.version, kKeyNumberWidth) + "-" +
         upload.nonce.text();
}

std::string root_key(const RemoteFolder& folder, const UploadId& upload) {
  return roots_folder(folder) + "/" + upload_name(upload);
}

std::string object_key(const RemoteFolder& folder, const ObjectId& object) {
  return data_folder(folder) + "/" + upload_name(object.upload) + "." + padded(object.number, kObjectNumberWidth);
}

std::optional<UploadId> parse_root_name(std::string_view name) {
  constexpr size_t kField = kKeyNumberWidth + 1;
  if (name.size() <= 2 * kField) return std::nullopt;
  const auto end = parse_integer<int64_t>(name.substr(0, kKeyNumberWidth));
  const auto version = parse_integer<int64_t>(name.substr(kField, kKeyNumberWidth));
  const auto nonce = Uuid::parse(name.substr(2 * kField));
  if (!end || !version || !nonce || *end < 0 || *end > kOffsetMax || *version <= 0 || *version > kOffsetMax)
    return std::nullopt;
  const UploadId upload{Offset(*end), *version, *nonce};
  return upload_name(upload) == name ? std::optional(upload) : std::nullopt;
}

std::optional<ObjectId> parse_object_name(std::string_view name) {
  const size_t dot = name.rfind('.');
  if (dot == std::string_view::npos || name.size() - dot - 1 != kObjectNumberWidth) return std::nullopt;
  const auto upload = parse_root_name(name.substr(0, dot));
  const auto number = parse_integer<uint32_t>(name.substr(dot + 1));
  if (!upload || !number || *number > INT32_MAX) return std::nullopt;
  return ObjectId{*upload, static_cast<int32_t>(*number)};
}

std::optional<RemoteFolder> parse_folder_name(const TopicId& topic, std::string_view name) {
  const size_t dash = name.find('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const auto index = parse_integer<int32_t>(name.substr(0, dash));
  const auto id = Uuid::parse(name.substr(dash + 1));
  if (!index || !id || id->is_zero()) return std::nullopt;
  const RemoteFolder folder{topic, PartitionIndex(*index), *id};
  return folder.path() == topic.text() + "/" + std::string(name) ? std::optional(folder) : std::nullopt;
}

// --- The index

IndexPage::const_iterator find_entry(const IndexPage& page, Offset offset) {
  return std::ranges::upper_bound(page, offset, {}, &IndexEntry::end);
}

IndexEntry encode_page(std::span<const IndexEntry> entries, const ObjectId& object, BytesBuffer& out) {
  OTTLA_ASSERT(out.empty() && !entries.empty());
  FramedFileWriter frame(kPageMagic, kFormatVersion, out);
  append_entries(out, entries);
  frame.finish();
  RemoteSpan all;
  for (const IndexEntry& entry : entries) extend(all, entry);
  return {.start = entries.front().start,
          .end = all.end,
          .last_epoch = all.last_epoch,
          .largest_timestamp = all.largest_timestamp,
          .size = all.size,
          .level = static_cast<uint8_t>(entries.front().level + 1),
          .ends_span = true,
          .object = object,
          .length = std::ssize(out.view()),
          .crc = frame_crc(out.view())};
}

FormatResult<IndexPage> decode_page(const IndexEntry& entry, BytesView bytes) {
  OTTLA_TRY(ByteReader body, open_frame(kPageMagic, entry, bytes));
  OTTLA_TRY(IndexPage entries, read_entries(body));
  if (!body.done()) return Failure(FormatError::size_mismatch);
  // The levels fall, so every descent ends.
  if (entries.empty() || entries.front().start != entry.start || entries.back().end != entry.end ||
      std::ranges::count(entries, entry.level - 1, &IndexEntry::level) != std::ssize(entries))
    return Failure(FormatError::bad_identity);
  return entries;
}

uint32_t TopicDescription::crc() const {
  BytesBuffer bytes;
  append_topic(bytes, *this);
  return crc32c(bytes.view());
}

std::vector<RemoteSpan> Root::spans() const {
  std::vector<RemoteSpan> all;
  bool is_open = false;
  for (const IndexEntry& entry : entries) {
    if (!is_open || entry.level > 0) all.emplace_back();
    extend(all.back(), entry);
    is_open = !entry.ends_span;
  }
  return all;
}

RootSummary Root::summary() const {
  RootSummary summary{.upload = upload, .crc = crc, .topic_crc = topic.crc(), .start = start};
  summary.all.end = summary.oldest.end = upload.end;
  if (entries.empty()) return summary;
  summary.start_epoch = entries.front().last_epoch;
  for (const IndexEntry& entry : entries) extend(summary.all, entry);
  summary.oldest = spans().front();
  return summary;
}

Bytes encode_root(Root& root) {
  BytesBuffer out;
  FramedFileWriter frame(kRootMagic, kFormatVersion, out);
  append_string(out, root.folder.path());
  append_upload(out, root.upload);
  append_be(out, root.object_count);
  append_be(out, root.start.value());
  append_topic(out, root.topic);
  append_entries(out, root.entries);
  append_pending_markers(out, root.pending_markers);
  frame.finish();
  root.crc = frame_crc(out.view());
  return out.freeze();
}

FormatResult<Root> decode_root(const RemoteFolder& folder, const UploadId& upload, BytesView bytes) {
  OTTLA_TRY(ByteReader body, open_framed_file(kRootMagic, kFormatVersion, limits::kRemotePageSizeMax, bytes));
  const std::string path = read_string(body);
  Root root{.folder = folder,
            .upload = read_upload(body),
            .object_count = body.number<int32_t>(),
            .start = Offset(body.number<int64_t>()),
            .topic = {.name = read_string(body), .partition_count = body.number<int32_t>(), .settings = {}},
            .entries = {},
            .crc = frame_crc(bytes)};
  for (size_t left = body.count(2 * sizeof(uint32_t)); left > 0; --left)
    root.topic.settings.push_back({read_string(body), read_string(body)});
  OTTLA_TRY(root.entries, read_entries(body));
  OTTLA_TRY_DONE(read_pending_markers(body, root));
  if (!body.done()) return Failure(FormatError::size_mismatch);
  if (path != folder.path() || root.upload != upload) return Failure(FormatError::bad_identity);
  const bool covers_its_offsets =
      root.entries.empty() ? root.start == upload.end
                           : root.entries.front().level == 0 && root.entries.front().start <= root.start &&
                                 root.start < root.entries.front().end && root.entries.back().end == upload.end;
  if (!covers_its_offsets || root.object_count < 0) return Failure(FormatError::bad_number);
  return root;
}

// --- Blocks
//
// The body has the size of the batches, the batches, the block's offsets and the aborted transactions. So the writer
// can read the batches into place before it knows where the block ends.

BlockWriter::BlockWriter(BytesBuffer& out)
    : out_(out), position_(out.size()), frame_(kBlockMagic, kFormatVersion, out) {
  append_be(out, uint32_t{0});
}

void BlockWriter::finish(std::span<const AbortedTransaction> aborted, IndexEntry& entry) {
  entry.size = static_cast<int64_t>(out_.size() - position_ - kFrameHeaderSize - sizeof(uint32_t));
  store_be(out_.data() + position_ + kFrameHeaderSize, static_cast<uint32_t>(entry.size));
  append_be(out_, entry.start.value());
  append_be(out_, entry.end.value());
  const auto overlaps = [&](const AbortedTransaction& transaction) {
    return transaction.last_offset >= entry.start && transaction.first_offset < entry.end;
  };
  append_be(out_, static_cast<uint32_t>(std::ranges::count_if(aborted, overlaps)));
  for (const AbortedTransaction& transaction : aborted) {
    if (!overlaps(transaction)) continue;
    append_be(out_, transaction.producer_id.value());
    append_be(out_, transaction.first_offset.value());
    append_be(out_, transaction.last_offset.value());
  }
  frame_.finish();
  entry.position = static_cast<int64_t>(position_);
  entry.length = static_cast<int64_t>(out_.size() - position_);
  entry.crc = frame_crc(out_.view().from(position_));
}

FormatResult<Block> decode_block(const IndexEntry& entry, BytesView bytes) {
  OTTLA_TRY(ByteReader body, open_frame(kBlockMagic, entry, bytes));
  const BytesView batches = body.bytes(body.count(1));
  Block block{
      .start = Offset(body.number<int64_t>()), .end = Offset(body.number<int64_t>()), .batches = {}, .aborted = {}};
  block.aborted.resize(body.count(kAbortedSize));
  for (AbortedTransaction& transaction : block.aborted) {
    transaction = {.producer_id = ProducerId(body.number<int64_t>()),
                   .first_offset = Offset(body.number<int64_t>()),
                   .last_offset = Offset(body.number<int64_t>()),
                   .last_stable_offset = Offset(0)};
  }
  if (!body.done()) return Failure(FormatError::size_mismatch);
  if (block.start != entry.start || block.end != entry.end) return Failure(FormatError::bad_identity);
  Offset next(0);
  for (BytesView rest = batches; !rest.empty();) {
    const auto batch = BatchView::first_of(rest);
    if (!batch.ok()) return Failure(FormatError::size_mismatch);
    if (batch->base_offset() < next || batch->next_offset() <= batch->base_offset())
      return Failure(FormatError::not_ascending);
    next = batch->next_offset();
    rest = rest.from(batch->size());
  }
  if (next != block.end) return Failure(FormatError::beyond_log);
  block.batches = Bytes::copy_of(batches);
  return block;
}

}  // namespace ottla::remote
