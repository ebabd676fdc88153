// Reads any bytes as any file of a partition or a data directory. The first byte chooses the kind of file, and the rest
// is its content. If that kind has a checksum, it is corrected first, because nothing else would be accepted. An odd
// second byte leaves it as it is.
//
// A file that is accepted must be written again as it was read: with the same bytes if its content has only one
// encoding, and otherwise with the same meaning.
#include <algorithm>
#include <cstdint>
#include <optional>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/endian.h"
#include "core/storage/log/files/aborted_index.h"
#include "core/storage/log/files/checkpoints.h"
#include "core/storage/log/files/checksums.h"
#include "core/storage/log/files/leader_epochs.h"
#include "core/storage/log/files/offset_index.h"
#include "core/storage/log/files/time_index.h"
#include "core/storage/log/journal/journal_file.h"
#include "core/storage/log/producer_state.h"

namespace ottla {
namespace {

constexpr Offset kBase{1000};
constexpr Offset kEnd{5000};
constexpr int64_t kLogSize = 1 << 20;

template <class Encode>
void expect_written(BytesView bytes, Encode encode) {
  BytesBuffer out;
  encode(out);
  OTTLA_ASSERT(out.view() == bytes, out.size(), bytes.size());
}

// Expects the index to be written as `bytes`, without the preallocated tail of zeros.
template <class Index>
void expect_entries(BytesView bytes, const Index& index) {
  const size_t size = index.encoded_size();
  for (size_t i = size; i < bytes.size(); ++i) OTTLA_ASSERT(bytes[i] == 0, i);
  expect_written(bytes.first(size), [&](BytesBuffer& out) { index.encode(out); });
}

void offset_index(BytesView bytes) {
  auto index = OffsetIndex::decode(kBase, kLogSize, bytes);
  if (!index.ok()) return;
  expect_entries(bytes, *index);
  for (size_t i = 0; i < index->count(); ++i) {
    const IndexEntry entry = index->at(i);
    OTTLA_ASSERT(index->floor(entry.offset) == entry && index->floor_position(entry.position) == entry);
  }
  const int64_t middle = kLogSize / 2;
  index->truncate(middle);
  OTTLA_ASSERT(index->floor_position(INT64_MAX).position < middle);
}

void time_index(BytesView bytes) {
  auto index = TimeIndex::decode(kBase, kEnd, bytes);
  if (!index.ok()) return;
  expect_entries(bytes, *index);
  for (size_t i = 0; i < index->count(); ++i) {
    OTTLA_ASSERT(index->before(index->at(i).timestamp).timestamp < index->at(i).timestamp);
  }
  index->truncate(kBase + 100);
  OTTLA_ASSERT(index->last().offset < kBase + 100);
}

void aborted_index(BytesView bytes) {
  const auto index = AbortedIndex::decode(kBase, kEnd, bytes);
  if (!index.ok()) return;
  expect_written(bytes, [&](BytesBuffer& out) { index->encode(out); });
  std::vector<AbortedTransaction> found;
  (void)index->collect(Offset(0), Offset(INT64_MAX), found);
  OTTLA_ASSERT(found.size() == index->count(), found.size(), index->count());
}

void leader_epochs(BytesView bytes) {
  auto epochs = LeaderEpochs::decode(bytes);
  if (!epochs.ok()) return;
  expect_written(bytes, [&](BytesBuffer& out) { epochs->encode(out); });
  for (const EpochStart& line : epochs->lines()) {
    OTTLA_ASSERT(epochs->at(line.start_offset) == line.epoch && epochs->end_of(line.epoch, kEnd).epoch == line.epoch);
  }
  epochs->truncate_start(kBase);
  epochs->truncate_end(kEnd);
  epochs->assign(LeaderEpoch(7), kEnd);
  OTTLA_ASSERT(epochs->latest() == LeaderEpoch(7) && epochs->at(kEnd) == LeaderEpoch(7));
}

void offset_checkpoint(BytesView bytes) {
  const auto lines = decode_offset_checkpoint(bytes);
  if (lines.ok()) expect_written(bytes, [&](BytesBuffer& out) { encode_offset_checkpoint(*lines, out); });
}

void partition_metadata(BytesView bytes) {
  const auto id = decode_partition_metadata(bytes);
  if (!id.ok()) return;
  if (bytes[bytes.size() - 1] == '\n') bytes = bytes.first(bytes.size() - 1);
  expect_written(bytes, [&](BytesBuffer& out) { encode_partition_metadata(*id, out); });
}

// A manifest that has taken its records must be one that a checkpoint can write, and that reads back the same.
void expect_round_trip(const LogManifest& manifest) {
  BytesBuffer out;
  encode_record(RecordKind::manifest, manifest, out);
  ByteReader in(out.view());
  JournalRecord again;
  OTTLA_ASSERT(decode_record(in, again) && in.done());
  expect_written(out.view(), [&](BytesBuffer& second) { encode_record(again.kind, again.manifest, second); });
}

// The body of a frame. Its records are applied to the last whole manifest, as recovery does.
void journal_records(BytesView bytes) {
  std::optional<LogManifest> manifest;
  JournalRecord record;
  for (ByteReader in(bytes); in.left() > 0;) {
    const size_t start = bytes.size() - in.left();
    if (!decode_record(in, record)) return;
    const size_t end = bytes.size() - in.left();
    if (has_manifest(record.kind)) {
      manifest = record.manifest;
    } else {
      expect_written(bytes.slice(start, end - start), [&](BytesBuffer& out) { encode_record(record, out); });
      if (!manifest.has_value() || record.id != manifest->id || record.kind >= RecordKind::remove) continue;
      if (!apply(record, {.file = 1, .position = static_cast<uint32_t>(end)}, *manifest))
        manifest->begin_import(Offset(0));
    }
    expect_round_trip(*manifest);
  }
}

class FileOfBytes final : public File {
 public:
  explicit FileOfBytes(BytesView bytes) : bytes_(bytes) {}

  IoResult<size_t> read(int64_t position, std::span<uint8_t> out) const override {
    const BytesView rest = bytes_.from(static_cast<size_t>(position));
    const size_t count = std::min(rest.size(), out.size());
    std::copy_n(rest.begin(), count, out.begin());
    return count;
  }
  IoResult<size_t> read_cached(int64_t position, std::span<uint8_t> out) const override { return read(position, out); }
  IoResult<> write(int64_t, std::span<const BytesView>) override { OTTLA_UNREACHABLE("a reader writes"); }
  IoResult<> truncate(int64_t) override { OTTLA_UNREACHABLE("a reader truncates"); }
  IoResult<> preallocate(int64_t) override { OTTLA_UNREACHABLE("a reader preallocates"); }
  IoResult<> sync() override { return {}; }
  IoResult<int64_t> size() const override { return std::ssize(bytes_); }
  std::string_view path() const override { return "bytes"; }

 private:
  BytesView bytes_;
};

// A file of the journal, with the salt of its first frame.
void journal_frames(BytesView bytes) {
  constexpr size_t kSaltAt = 10;
  if (bytes.size() < kSaltAt + sizeof(uint64_t)) return;
  const FileOfBytes file(bytes);
  FrameReader reader(file, std::ssize(bytes), load_be<uint64_t>(bytes.data() + kSaltAt));
  for (int64_t position_min = 0;;) {
    const auto next = reader.next();
    OTTLA_ASSERT(next.ok() || next.error() == IoError::unsupported);
    if (!next.ok() || !next->has_value()) return;
    const FrameReader::Frame& frame = **next;
    OTTLA_ASSERT(frame.position >= position_min && frame.position % kFrameAlignment == 0, frame.position);
    position_min = frame.position + kFrameAlignment;
    if (frame.condition != FrameReader::Condition::intact) continue;
    position_min = frame.position + frame_size(frame.body.size());
    const BytesView stored = bytes.from(static_cast<size_t>(frame.position));
    OTTLA_ASSERT(frame.body == stored.slice(kFrameHeaderSize, frame.header.body_size));
    if (frame.header.number > 0)
      expect_written(stored.first(kFrameHeaderSize), [&](BytesBuffer& out) { encode_frame_header(frame.header, out); });
    journal_records(frame.body);
  }
}

void side_file(BytesView bytes) {
  const auto content = decode_side_file(bytes);
  if (!content.ok()) return;
  expect_written(bytes, [&](BytesBuffer& out) { encode_side_file(*content, out); });
  for (const SegmentSummary& segment : content->segments) {
    const ChunkChecksums checksums = ChunkChecksums::of(segment.chunks);
    OTTLA_ASSERT(checksums.all() == segment.chunks && checksums.covered_end() <= segment.size);
  }
}

// Kafka writes producers in any order, so our bytes may differ. The second reading must give the same producers.
void producer_snapshot(BytesView bytes) {
  const auto state = ProducerState::decode_snapshot(kEnd, bytes);
  if (!state.ok()) return;
  BytesBuffer first;
  state->encode_snapshot(first);
  OTTLA_ASSERT(first.size() == bytes.size());
  const auto again = ProducerState::decode_snapshot(kEnd, first.view());
  OTTLA_ASSERT(again.ok() && again->producers() == state->producers());
  expect_written(first.view(), [&](BytesBuffer& out) { again->encode_snapshot(out); });
}

void producer_windows(BytesView bytes) {
  ProducerState state;
  for (int64_t id = 0; id < 3; ++id) {
    ProducerBatch batch;
    batch.producer_id = ProducerId(id);
    batch.epoch = ProducerEpoch(0);
    batch.first_sequence = batch.last_sequence = Sequence(0);
    batch.first_offset = batch.last_offset = Offset(id);
    state.apply(batch);
  }
  const auto before = state.producers();
  const auto restored = state.restore_windows(bytes);
  const auto after = state.producers();
  OTTLA_ASSERT(after.size() == before.size());
  for (size_t i = 0; i < after.size(); ++i) OTTLA_ASSERT(after[i].last_offset == before[i].last_offset);
  OTTLA_ASSERT(restored.ok() || after == before);
}

void names(BytesView bytes) {
  const std::string_view name = bytes.text();
  if (const auto file = parse_offset_file_name(name)) {
    OTTLA_ASSERT(offset_file_name(file->base, file->suffix) + std::string(file->state) == name, name);
  }
  const auto directory = parse_partition_directory(name);
  if (directory) OTTLA_ASSERT(directory->text() == name, name);
  OTTLA_ASSERT(!directory || !is_deleted_directory(name), name);
}

// A batch's header may say anything. It is rejected, or producer state takes it and can be written and read.
void producer_batch(BytesView bytes) {
  const auto view = BatchView::first_of(bytes);
  if (!view.ok()) return;
  const auto batch = ProducerBatch::of(*view);
  if (!batch.ok()) return;
  ProducerState state;
  OTTLA_ASSERT(state.check(*batch, BatchOrigin::client).ok());
  const auto ended = state.apply(*batch);
  OTTLA_ASSERT(!ended.has_value());
  BytesBuffer out;
  state.encode_snapshot(out);
  OTTLA_ASSERT(ProducerState::decode_snapshot(state.map_end(), out.view()).ok());
}

constexpr void (*kReaders[])(BytesView) = {offset_index,      time_index,         aborted_index,   leader_epochs,
                                           offset_checkpoint, partition_metadata, journal_records, side_file,
                                           producer_snapshot, producer_windows,   names,           producer_batch,
                                           journal_frames};

// The positions of a file's checksum, of the first byte that it covers, and of the end of those bytes.
struct Checksum {
  size_t at;
  size_t from;
  size_t end = SIZE_MAX;
};
constexpr Checksum checksum_of(size_t kind) {
  if (kind == 7) return {4, 8};
  if (kind == 12) return {4, 8, kFrameHeaderSize};
  if (kind == 8) return {2, 6};
  return {0, 0};
}

}  // namespace
}  // namespace ottla

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ottla;
  if (size < 2) return 0;
  const size_t kind = data[0] % std::size(kReaders);
  BytesBuffer bytes;
  bytes.append(BytesView(data + 2, size - 2));
  const Checksum checksum = checksum_of(kind);
  if (checksum.from != 0 && bytes.size() >= checksum.from && data[1] % 2 == 0) {
    store_be(bytes.data() + checksum.at,
             crc32c(bytes.view().first(std::min(bytes.size(), checksum.end)).from(checksum.from)));
  }
  kReaders[kind](bytes.view());
  return 0;
}
