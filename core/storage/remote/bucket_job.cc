#include "core/storage/remote/bucket_job.h"

#include "core/foundation/model/limits/tiering.h"

namespace ottla::remote {

void Traffic::add(const Traffic& other) {
  for (size_t at = 0; at < requests.size(); ++at) {
    requests[at] += other.requests[at];
    failures[at] += other.failures[at];
  }
  written_size += other.written_size;
  read_size += other.read_size;
}

Job::Step BucketJob::step() {
  // A store fails a small share of all requests, and one of them must not waste a long upload.
  constexpr int kAttemptsMax = 3;
  if (stop_ != nullptr && stop_->load()) {
    error_ = {BucketError::unavailable, "the job was stopped"};
    return Step::done;
  }
  auto advanced = advance();
  if (advanced.ok()) {
    failed_attempts_ = 0;
    return *advanced;
  }
  const BucketError::Kind kind = advanced.error().kind;
  const bool may_pass = kind == BucketError::unavailable || kind == BucketError::damaged;
  if (may_pass && ++failed_attempts_ < kAttemptsMax) return Step::more;
  error_ = std::move(advanced).error();
  return Step::done;
}

template <class T>
BucketResult<T> BucketJob::counted(Traffic::Request request, BucketResult<T> result) {
  ++traffic_.requests[request];
  if (!result.ok()) ++traffic_.failures[request];
  return result;
}

BucketResult<> BucketJob::put(const std::string& key, BytesView bytes) {
  OTTLA_TRY_DONE(counted(Traffic::put, bucket_.put(key, bytes, is_cancelled())));
  traffic_.written_size += bytes.size();
  return {};
}

BucketResult<Bytes> BucketJob::get(const std::string& key, std::optional<Bucket::Range> range) {
  OTTLA_TRY(Bytes bytes, counted(Traffic::get, bucket_.get(key, range, is_cancelled())));
  traffic_.read_size += bytes.size();
  if (range.has_value() && std::ssize(bytes) != range->size) return damage(key, text(FormatError::size_mismatch));
  return bytes;
}

BucketResult<> BucketJob::remove(const std::string& key) {
  return counted(Traffic::remove, bucket_.remove(key, is_cancelled()));
}

BucketResult<std::vector<std::string>> BucketJob::list(const std::string& folder, Cursor& cursor, Bucket::Listed what) {
  OTTLA_TRY(Bucket::Listing listing, counted(Traffic::list, bucket_.list(folder, what, cursor.after, is_cancelled())));
  cursor.is_done = !listing.has_more;
  if (!listing.names.empty()) cursor.after = listing.names.back();
  return std::move(listing.names);
}

BucketResult<> BucketJob::list_roots(const RemoteFolder& folder, Cursor& cursor, std::vector<UploadId>& roots) {
  OTTLA_TRY(const std::vector<std::string> names, list(roots_folder(folder), cursor));
  for (const std::string& name : names) {
    if (const std::optional<UploadId> upload = parse_root_name(name)) roots.push_back(*upload);
  }
  if (roots.size() <= limits::kRemoteRootsMax) return {};
  return Failure(BucketError{BucketError::refused, bucket_.url(roots_folder(folder)) + " has too many roots"});
}

BucketResult<RootPtr> BucketJob::get_root(const RemoteFolder& folder, const UploadId& upload) {
  const std::string key = root_key(folder, upload);
  OTTLA_TRY(const Bytes bytes, get(key, std::nullopt));
  auto root = decode_root(folder, upload, bytes);
  if (!root.ok()) return damage(key, text(root.error()));
  return std::make_shared<const Root>(std::move(*root));
}

BucketResult<RootPtr> BucketJob::get_committed_root(const RemoteLog& log) {
  OTTLA_TRY(RootPtr root, get_root(log.folder, log.root.upload));
  if (root->crc != log.root.crc) return damage(root_key(log.folder, log.root.upload), "it is not the committed root");
  return root;
}

BucketResult<IndexPagePtr> BucketJob::get_page(const RemoteFolder& folder, const IndexEntry& entry) {
  const std::string key = object_key(folder, entry.object);
  OTTLA_TRY(const Bytes bytes, get(key, Bucket::Range{entry.position, entry.length}));
  auto page = decode_page(entry, bytes);
  if (!page.ok()) return damage(key, text(page.error()));
  return std::make_shared<const IndexPage>(std::move(*page));
}

BucketResult<std::vector<Block>> BucketJob::get_blocks(const RemoteFolder& folder,
                                                       std::span<const IndexEntry> entries) {
  const std::string key = object_key(folder, entries.front().object);
  const int64_t position = entries.front().position;
  OTTLA_TRY(const Bytes bytes,
            get(key, Bucket::Range{position, entries.back().position + entries.back().length - position}));
  std::vector<Block> blocks;
  for (const IndexEntry& entry : entries) {
    auto block = decode_block(
        entry, bytes.view().slice(static_cast<size_t>(entry.position - position), static_cast<size_t>(entry.length)));
    // Damage in a later block must not keep readers from this one.
    if (!block.ok() && !blocks.empty()) break;
    if (!block.ok()) return damage(key, text(block.error()));
    blocks.push_back(std::move(*block));
  }
  return blocks;
}

Failure<BucketError> BucketJob::damage(const std::string& key, std::string_view why) const {
  return Failure(BucketError{BucketError::damaged, bucket_.url(key) + " is damaged: " + std::string(why)});
}

}  // namespace ottla::remote
