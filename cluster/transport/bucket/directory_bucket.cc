// A put writes and syncs a temporary file in the top directory, and renames it into its folder. A remove also removes
// the folders that it leaves empty. So a put may find that a folder has gone since it made it, and then makes it again.
#include "cluster/transport/bucket/directory_bucket.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cstdio>
#include <filesystem>

#include "cluster/transport/bucket/keys.h"
#include "core/foundation/base/split.h"
#include "core/foundation/base/uuid.h"
#include "core/foundation/model/limits/http.h"
#include "core/foundation/os/os_error.h"
#include "core/foundation/os/posix_clock.h"
#include "core/foundation/os/posix_disk.h"
#include "core/foundation/os/posix_entropy.h"

namespace ottla {
namespace {

constexpr std::string_view kUploadPrefix = ".ottla-upload-";

class DirectoryBucket final : public Bucket {
 public:
  explicit DirectoryBucket(std::string path) : shown_path_(std::move(path)) {
    std::error_code error;
    path_ = std::filesystem::absolute(shown_path_, error).string();
    if (error) path_ = shown_path_;
  }

  BucketResult<> put(const std::string& key, BytesView bytes, const Cancelled& cancelled) override {
    OTTLA_TRY_DONE(check_bucket_key(key));
    OTTLA_TRY(const auto top, open_top(cancelled));
    remove_abandoned_uploads(*top);
    PosixEntropy entropy;
    const std::string upload = std::string(kUploadPrefix) + Uuid::random(entropy).text();
    auto stored = write(*top, upload, bytes);
    if (stored.ok()) stored = move_into_place(*top, upload, key);
    if (stored.ok()) return {};
    (void)top->unlink(upload);
    return failure(stored.error(), key);
  }

  BucketResult<Bytes> get(const std::string& key, std::optional<Range> range, const Cancelled& cancelled) override {
    OTTLA_TRY_DONE(check_bucket_key(key));
    OTTLA_TRY(const auto top, open_top(cancelled));
    auto bytes = read(*top, key, range);
    if (bytes.ok()) return std::move(*bytes);
    if (bytes.error() == IoError::not_found)
      return Failure(BucketError{BucketError::missing, url(key) + " is missing"});
    if (bytes.error() == IoError::short_read)
      return Failure(BucketError{BucketError::damaged, url(key) + " is damaged: it is too short"});
    return failure(bytes.error(), key);
  }

  // Each page would have to read the whole folder, so there is only one.
  BucketResult<Listing> list(const std::string& folder, Listed what, const std::string& after,
                             const Cancelled& cancelled) override {
    if (!folder.empty()) OTTLA_TRY_DONE(check_bucket_key(folder));
    OTTLA_TRY(const auto top, open_top(cancelled));
    auto entries = top->list(folder);
    Listing listing;
    if (!entries.ok() && entries.error() == IoError::not_found) return listing;
    if (!entries.ok()) return failure(entries.error(), folder);
    for (DirectoryEntry& entry : *entries) {
      if (entry.is_directory == (what == Listed::folders) && is_bucket_name(entry.name) && entry.name > after)
        listing.names.push_back(std::move(entry.name));
    }
    return listing;
  }

  BucketResult<> remove(const std::string& key, const Cancelled& cancelled) override {
    OTTLA_TRY_DONE(check_bucket_key(key));
    OTTLA_TRY(const auto top, open_top(cancelled));
    if (const auto removed = unlink(*top, key); !removed.ok()) return failure(removed.error(), key);
    std::string_view folder = parent_path(key);
    while (!folder.empty() && top->remove_directory(folder).ok()) folder = parent_path(folder);
    return {};
  }

  [[nodiscard]] std::string url(const std::string& key) const override {
    return key.empty() ? shown_path_ : shown_path_ + "/" + key;
  }

 private:
  [[nodiscard]] Failure<BucketError> failure(const IoError& error, const std::string& key) const {
    const bool may_pass = error == IoError::io || error == IoError::too_many_files || error == IoError::not_found;
    return Failure(BucketError{may_pass ? BucketError::unavailable : BucketError::refused, describe(error, url(key))});
  }

  [[nodiscard]] BucketResult<std::unique_ptr<PosixDisk>> open_top(const Cancelled& cancelled) const {
    if (cancelled) return Failure(BucketError{BucketError::unavailable, url("") + ": the request was cancelled"});
    auto top = PosixDisk::open(path_);
    if (top.ok()) return std::move(*top);
    if (top.error() != IoError::not_found) return failure(top.error(), "");
    return Failure(
        BucketError{BucketError::refused, "the directory " + url("") + " does not exist, or is not mounted"});
  }

  static IoResult<Bytes> read(Disk& top, const std::string& key, std::optional<Range> range) {
    OTTLA_TRY(const FilePtr file, top.open(key, Access::read));
    if (!range.has_value()) {
      OTTLA_TRY(const int64_t size, file->size());
      if (static_cast<uint64_t>(size) > limits::kHttpResponseSizeMax)
        return Failure(IoError(IoError::too_large, IoOperation::read));
      range = Range{0, size};
    }
    BytesBuffer buffer;
    buffer.resize(static_cast<size_t>(range->size));
    OTTLA_TRY_DONE(read_exactly(*file, range->position, {buffer.data(), buffer.size()}));
    return buffer.freeze();
  }

  static IoResult<> write(Disk& top, const std::string& name, BytesView bytes) {
    OTTLA_TRY(const FilePtr file, top.create(name));
    OTTLA_TRY_DONE(file->write(0, bytes));
    return file->sync();
  }

  // Opens a folder name by name, so that no symbolic link leads out of the bucket.
  static IoResult<FileDescriptor> open_folder(const PosixDisk& top, std::string_view folder, bool creates) {
    constexpr mode_t kMode = 0777;  // The umask reduces it.
    FileDescriptor opened;
    do {
      const int parent = opened.is_open() ? opened.number() : top.descriptor();
      const std::string name(folder.empty() ? "." : take_token(folder, '/'));
      if (creates && ::mkdirat(parent, name.c_str(), kMode) != 0 && errno != EEXIST)
        return last_os_failure(IoOperation::make_directory);
      constexpr int kFlags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
      const int number = retry_interrupted([&] { return ::openat(parent, name.c_str(), kFlags); });
      if (number < 0) return last_os_failure(IoOperation::open);
      opened = FileDescriptor(number);
    } while (!folder.empty());
    return opened;
  }

  static IoResult<> rename(const PosixDisk& top, const std::string& upload, const std::string& key) {
    OTTLA_TRY(const FileDescriptor folder, open_folder(top, parent_path(key), true));
    if (::renameat(top.descriptor(), upload.c_str(), folder.number(), std::string(base_name(key)).c_str()) == 0)
      return {};
    return last_os_failure(IoOperation::rename);
  }

  static IoResult<> move_into_place(PosixDisk& top, const std::string& upload, const std::string& key) {
    constexpr int kAttemptsMax = 100;
    auto moved = rename(top, upload, key);
    for (int attempt = 1; attempt < kAttemptsMax && !moved.ok() && moved.error() == IoError::not_found; ++attempt)
      moved = rename(top, upload, key);
    OTTLA_TRY_DONE(moved);
    // Another put may have made a folder on the way, and not synced it yet.
    for (std::string_view path = key; !path.empty();) {
      path = parent_path(path);
      OTTLA_TRY_DONE(top.sync_directory(path));
    }
    return {};
  }

  // The sync keeps a root or a manifest from coming back after its objects have gone. It is needed even if the file is
  // missing, because an earlier attempt may have failed before its sync.
  static IoResult<> unlink(PosixDisk& top, const std::string& key) {
    if (const auto folder = open_folder(top, parent_path(key), false); !folder.ok()) {
      if (folder.error() != IoError::not_found) return Failure(folder.error());
    } else if (::unlinkat(folder->number(), std::string(base_name(key)).c_str(), 0) != 0 && errno != ENOENT) {
      return last_os_failure(IoOperation::unlink);
    }
    for (std::string_view path = parent_path(key);; path = parent_path(path)) {
      auto synced = top.sync_directory(path);
      if (synced.ok() || synced.error() != IoError::not_found || path.empty()) return synced;
    }
  }

  // A crash leaves temporary files behind. If one is removed too early, its put only fails.
  void remove_abandoned_uploads(PosixDisk& top) {
    constexpr int64_t kHourSeconds = 3600;
    const int64_t now_s = wall_now().ms() / 1000;
    if (cleaned_hour_.exchange(now_s / kHourSeconds) == now_s / kHourSeconds) return;
    for (const DirectoryEntry& entry : top.list("").value_or({})) {
      struct stat status{};
      if (entry.name.starts_with(kUploadPrefix) && ::fstatat(top.descriptor(), entry.name.c_str(), &status, 0) == 0 &&
          status.st_mtime < now_s - kHourSeconds)
        (void)top.unlink(entry.name);
    }
  }

  const std::string shown_path_;
  std::string path_;
  std::atomic<int64_t> cleaned_hour_ = 0;
};

}  // namespace

std::unique_ptr<Bucket> open_directory_bucket(std::string path) {
  return std::make_unique<DirectoryBucket>(std::move(path));
}

}  // namespace ottla
