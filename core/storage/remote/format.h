// The keys and the objects of a remote log (docs/internals/tiering.md).
//
//   FOLDER/roots/END-VERSION-NONCE          a root
//   FOLDER/data/END-VERSION-NONCE.NUMBER    blocks, or one index page
//
// The numbers in a key have a fixed width, so a listing is in the order of the uploads' ends. Blocks, pages and roots
// are framed files (core/storage/log/files/framed_file.h). Whatever refers to one repeats its checksum.
//
// The decoders take any bytes, because an attached folder was written by somebody else.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/model/remote_log.h"
#include "core/storage/log/files/aborted_index.h"
#include "core/storage/log/files/framed_file.h"
#include "core/storage/log/log_error.h"

namespace ottla::remote {

struct ObjectId {
  UploadId upload;
  int32_t number = 0;

  friend auto operator<=>(const ObjectId&, const ObjectId&) = default;
};

// --- Keys

std::string roots_folder(const RemoteFolder& folder);
std::string data_folder(const RemoteFolder& folder);
// The name of the upload's root. The names of its objects begin with it.
std::string upload_name(const UploadId& upload);
std::string root_key(const RemoteFolder& folder, const UploadId& upload);
std::string object_key(const RemoteFolder& folder, const ObjectId& object);
// These return nothing for a name that Ottla does not write. Such an object is never touched.
std::optional<UploadId> parse_root_name(std::string_view name);
std::optional<ObjectId> parse_object_name(std::string_view name);
std::optional<RemoteFolder> parse_folder_name(const TopicId& topic, std::string_view name);

// --- The index

struct IndexEntry {
  // The entries of a page cover its offsets without gaps, although the batches may have some.
  Offset start;
  Offset end;
  LeaderEpoch last_epoch = kNoLeaderEpoch;
  Timestamp largest_timestamp = Timestamp::none();
  // The size of all batches that the entry leads to.
  int64_t size = 0;
  // An entry of level 0 points to a block. Any other points to a page whose entries are one level lower.
  uint8_t level = 0;
  // The block is the last of a segment or of an upload. Retention deletes up to such a block.
  bool ends_span = false;
  ObjectId object{};
  int64_t position = 0;
  int64_t length = 0;
  uint32_t crc = 0;

  friend bool operator==(const IndexEntry&, const IndexEntry&) = default;
};
using IndexPage = std::vector<IndexEntry>;
using IndexPagePtr = std::shared_ptr<const IndexPage>;

// Returns the entry that covers the offset, or the first one after it, or the page's end.
IndexPage::const_iterator find_entry(const IndexPage& page, Offset offset);

// Encodes the entries, and returns the entry that points to them.
IndexEntry encode_page(std::span<const IndexEntry> entries, const ObjectId& object, BytesBuffer& out);
FormatResult<IndexPage> decode_page(const IndexEntry& entry, BytesView bytes);

// What another cluster needs to attach the topic.
struct TopicDescription {
  std::string name;
  int32_t partition_count = 0;
  std::vector<std::pair<std::string, std::string>> settings;

  [[nodiscard]] uint32_t crc() const;
  friend bool operator==(const TopicDescription&, const TopicDescription&) = default;
};

// An upload ends at or below the last stable offset, so its transactions are decided. But one of them may have its
// marker beyond that end. A take-over that drops the records beyond the end has to write that marker again.
struct PendingMarker {
  ProducerEpoch producer_epoch = kNoProducerEpoch;
  // The transaction's last offset in the bucket.
  Offset last_offset;
  bool commits = true;

  friend bool operator==(const PendingMarker&, const PendingMarker&) = default;
};
using PendingMarkers = std::map<ProducerId, PendingMarker>;

struct Root {
  RemoteFolder folder;
  UploadId upload;
  // The upload has put the objects with the numbers below this one.
  int32_t object_count = 0;
  Offset start;
  TopicDescription topic;
  // The first entry points to a block, and covers `start`. The last one ends at upload.end.
  IndexPage entries;
  PendingMarkers pending_markers{};
  // encode_root() and decode_root() set the checksum.
  uint32_t crc = 0;

  // Divides the entries into the units that retention deletes. A page is one unit, until it becomes the first entry.
  [[nodiscard]] std::vector<RemoteSpan> spans() const;
  [[nodiscard]] RootSummary summary() const;
  friend bool operator==(const Root&, const Root&) = default;
};
using RootPtr = std::shared_ptr<const Root>;

inline IndexPagePtr entries_of(const RootPtr& root) { return {root, &root->entries}; }

Bytes encode_root(Root& root);
FormatResult<Root> decode_root(const RemoteFolder& folder, const UploadId& upload, BytesView bytes);

// --- Blocks

// Whole batches of one leader epoch. The last one ends at the block's end. The first one may begin below its start, if
// the log start lay in that batch.
struct Block {
  Offset start;
  Offset end;
  Bytes batches;
  // All aborted transactions that overlap the block, also those whose markers lie above it.
  std::vector<AbortedTransaction> aborted;
};

// Appends a block to an object. The caller appends its batches to `out` between the constructor and finish().
class BlockWriter {
 public:
  explicit BlockWriter(BytesBuffer& out);

  // Sets the entry's size, position, length and checksum. `aborted` may have transactions outside the block.
  void finish(std::span<const AbortedTransaction> aborted, IndexEntry& entry);

 private:
  BytesBuffer& out_;
  const size_t position_;
  FramedFileWriter frame_;
};

// The batches are copied, so the block does not keep `bytes` alive.
FormatResult<Block> decode_block(const IndexEntry& entry, BytesView bytes);

}  // namespace ottla::remote
