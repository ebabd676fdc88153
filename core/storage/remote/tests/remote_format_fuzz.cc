// Reads any bytes as a root, an index page, a block or a key. The first byte chooses which, and the rest is the body of
// a frame. The frame and the entry that leads to it are made to fit, because nothing else would be accepted.
//
// What is accepted must be written again as it was read.
#include "core/storage/remote/format.h"

namespace ottla::remote {
namespace {

const RemoteFolder kFolder{TopicId{{4}}, PartitionIndex(7), Uuid{{8}}};
const UploadId kUpload{Offset(12), 3, Uuid{{9}}};

Bytes framed(std::string_view magic, BytesView body) {
  BytesBuffer out;
  FramedFileWriter frame(magic, 0, out);
  out.append(body);
  frame.finish();
  return out.freeze();
}

IndexEntry entry_for(BytesView frame, Offset end, uint8_t level) {
  return {.start = Offset(5), .end = end, .level = level, .crc = load_be<uint32_t>(frame.data() + 4)};
}

void read_root(BytesView bytes) {
  auto root = decode_root(kFolder, kUpload, bytes);
  if (!root.ok()) return;
  OTTLA_ASSERT(root->summary().all.end == kUpload.end && root->start <= kUpload.end);
  for (const IndexEntry& entry : root->entries) {
    const std::string key = object_key(kFolder, entry.object);
    OTTLA_ASSERT(&*find_entry(root->entries, entry.start) == &entry, key);
  }
  const Bytes again = encode_root(*root);
  OTTLA_ASSERT(decode_root(kFolder, kUpload, again).value() == *root);
}

void read_page(BytesView bytes, uint8_t level) {
  const auto page = decode_page(entry_for(bytes, kUpload.end, level), bytes);
  if (!page.ok()) return;
  BytesBuffer again;
  const IndexEntry entry = encode_page(*page, {kUpload, 0}, again);
  OTTLA_ASSERT(entry.level == level && entry.size >= 0 && decode_page(entry, again.view()).value() == *page);
}

void read_block(BytesView bytes) {
  IndexEntry entry = entry_for(bytes, Offset(8), 0);
  const auto block = decode_block(entry, bytes);
  if (!block.ok()) return;
  BytesBuffer again;
  BlockWriter writer(again);
  again.append(block->batches);
  writer.finish(block->aborted, entry);
  OTTLA_ASSERT(decode_block(entry, again.view()).value().batches.view() == block->batches.view());
}

void read_name(std::string_view name) {
  if (const auto upload = parse_root_name(name)) OTTLA_ASSERT(upload_name(*upload) == name);
  if (const auto object = parse_object_name(name)) OTTLA_ASSERT(object_key(kFolder, *object).ends_with(name));
  if (const auto folder = parse_folder_name(kFolder.topic, name)) OTTLA_ASSERT(folder->path().ends_with(name));
}

}  // namespace
}  // namespace ottla::remote

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ottla::remote;
  if (size == 0) return 0;
  const ottla::BytesView body(data + 1, size - 1);
  switch (data[0] % 4) {
    case 0: read_root(framed("otrr", body)); break;
    case 1: read_page(framed("otrp", body), static_cast<uint8_t>(1 + data[0] / 4)); break;
    case 2: read_block(framed("otrb", body)); break;
    default: read_name(body.text()); break;
  }
  return 0;
}
