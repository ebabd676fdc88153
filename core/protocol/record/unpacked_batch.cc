#include "core/protocol/record/unpacked_batch.h"

#include <algorithm>

#include "core/foundation/base/crc32c.h"
#include "core/protocol/record/record_window.h"

namespace ottla {

std::optional<UnpackedBatch> UnpackedBatch::of(const Bytes& stored, DecompressionScratch& scratch, size_t size_max) {
  const auto batch = BatchView::only(stored.view());
  // The checksum of a new batch would hide damage from the client.
  if (!batch.ok() || !batch->crc_matches()) return std::nullopt;
  UnpackedBatch unpacked;
  std::copy_n(stored.view().begin(), batch_format::kHeaderSize, unpacked.header_.begin());
  unpacked.records_ = stored.slice(batch_format::kHeaderSize, batch->body().size());
  if (batch->compression() != CompressionType::none) {
    RecordWindow window(scratch, *batch, size_max);
    if (!window.fill_growing(size_max) || window.size() >= size_max) return std::nullopt;
    unpacked.records_ = Bytes::copy_of(BytesView(window.data(), window.size()));
  }
  const BytesView all = unpacked.records_.view();
  unpacked.index_.reserve(std::min(static_cast<size_t>(batch->record_count()), all.size()));
  for (record_parser::ContiguousCursor in(all.begin(), all.end()); !in.at_end();) {
    const auto position = static_cast<size_t>(in.position() - all.begin());
    int32_t length = 0;
    if (!in.varint(length) || length < 0 || !in.skip(length)) return std::nullopt;
    record_parser::ContiguousCursor body(in.position() - length, in.position());
    record_parser::RecordFields fields;
    if (!read_fields(body, fields)) return std::nullopt;
    unpacked.index_.push_back({batch->offset_at(fields.offset_delta), position});
  }
  return unpacked;
}

std::vector<UnpackedBatch::Entry>::const_iterator UnpackedBatch::find(Offset offset) const {
  return std::ranges::lower_bound(index_, offset, {}, &Entry::offset);
}

std::optional<Offset> UnpackedBatch::first_record(Offset offset) const {
  const auto found = find(offset);
  return found == index_.end() ? std::nullopt : std::optional(found->offset);
}

UnpackedBatch::Run UnpackedBatch::records(Offset first, Offset end) const {
  const auto position = [&](auto entry) { return entry == index_.end() ? records_.size() : entry->position; };
  const auto from = find(first);
  const auto to = find(end);
  return {records_.view().slice(position(from), position(to) - position(from)), static_cast<int32_t>(to - from)};
}

Offset UnpackedBatch::shrink(Offset first, size_t size) {
  std::vector<Entry> kept;
  Offset end = first;
  const auto from = find(first);
  for (auto at = from; at != index_.end() && records(first, at->offset + 1).bytes.size() <= size; ++at) {
    kept.push_back({at->offset, at->position - from->position});
    end = at->offset + 1;
  }
  records_ = Bytes::copy_of(records(first, end).bytes);
  index_ = std::move(kept);
  return end;
}

void UnpackedBatch::append_batch(std::span<const Run> runs, BytesBuffer& out) const {
  int32_t count = 0;
  for (const Run& run : runs) count += run.count;
  if (count == 0) return;
  const size_t start = out.size();
  out.append(BytesView(header_.data(), header_.size()));
  for (const Run& run : runs) out.append(run.bytes);
  uint8_t* batch = out.data() + start;
  const auto attributes = load_be<uint16_t>(batch + batch_format::kAttributes);
  store_be(batch + batch_format::kAttributes, static_cast<uint16_t>(attributes & ~BatchAttributes::kCompression));
  store_be(batch + batch_format::kRecordCount, count);
  store_be(batch + batch_format::kLength, static_cast<int32_t>(out.size() - start - batch_format::kLengthEnd));
  store_be(batch + batch_format::kCrc, crc32c(out.view().from(start + batch_format::kAttributes)));
}

}  // namespace ottla
