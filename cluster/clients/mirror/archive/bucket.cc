#include "cluster/clients/mirror/archive/bucket.h"

#include <sys/stat.h>

#include "cluster/clients/admin/error.h"
#include "cluster/clients/mirror/archive/s3_bucket.h"
#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/http.h"
#include "core/foundation/os/posix_disk.h"

namespace ottla::mirror {
namespace {

class DirectoryBucket final : public Bucket {
 public:
  DirectoryBucket(std::string path, bool creates) : path_(std::move(path)) {
    if (creates) (void)::mkdir(path_.c_str(), S_IRWXU);  // for its owner alone; the next call reports a failure
    auto opened = creates ? PosixDisk::open_or_create(path_) : PosixDisk::open(path_);
    if (!opened.ok() && opened.error() == IoError::not_found) {
      throw admin::Error(ErrorCode::resource_not_found,
                         creates ? "cannot create the archive " + path_ + ": its parent directory does not exist"
                                 : "there is no archive at " + path_ + ": the directory does not exist");
    }
    disk_ = value_of(std::move(opened), "");
  }

  void put(const std::string& key, const std::string& bytes) override {
    const std::string_view folder = parent_path(key);
    if (const auto made = disk_->make_directory(folder); made.ok() || made.error() != IoError::exists)
      value_of(made, key);
    value_of(disk_->sync_directory(""), "");
    value_of(replace_file(*disk_, key, BytesView::of(bytes)), key);
  }

  std::string get(const std::string& key) override {
    return std::string(value_of(read_whole_file(*disk_, key, limits::kHttpResponseSizeMax), key).view().text());
  }

  std::vector<std::string> list(const std::string& folder, const std::string& after) override {
    auto entries = disk_->list(folder);
    std::vector<std::string> names;
    if (!entries.ok() && entries.error() == IoError::not_found) return names;
    for (DirectoryEntry& entry : value_of(std::move(entries), folder)) {
      if (!entry.is_directory && entry.name > after) names.push_back(std::move(entry.name));
    }
    return names;
  }

  // The sync keeps a removed manifest from coming back without its objects.
  void remove(const std::string& key) override {
    if (const auto removed = disk_->unlink(key); removed.ok() || removed.error() != IoError::not_found)
      value_of(removed, key);
    value_of(disk_->sync_directory(parent_path(key)), key);
  }

  [[nodiscard]] std::string url(const std::string& key) const override {
    return key.empty() ? path_ : path_ + "/" + key;
  }

 private:
  template <class T>
  T value_of(IoResult<T> result, const std::string& key) const {
    if (!result.ok()) {
      const bool is_missing = result.error() == IoError::not_found;
      throw admin::Error(is_missing ? ErrorCode::resource_not_found : ErrorCode::invalid_state,
                         is_missing ? url(key) + " is missing" : describe(result.error(), url(key)));
    }
    if constexpr (!std::is_void_v<T>) return std::move(result).value();
  }

  const std::string path_;
  std::unique_ptr<PosixDisk> disk_;
};

}  // namespace

std::shared_ptr<Bucket> open_bucket(const std::string& location, bool creates, std::function<bool()> is_cancelled) {
  if (location.starts_with("s3://")) return open_s3_bucket(location, std::move(is_cancelled));
  std::string path = location.substr(location.starts_with("file://") ? 7 : location.starts_with("file:") ? 5 : 0);
  if (path.empty() || path.find("://") != std::string::npos)
    throw admin::Error(ErrorCode::invalid_argument, "an archive is a directory, or s3://BUCKET/PREFIX");
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return std::make_shared<DirectoryBucket>(std::move(path), creates);
}

}  // namespace ottla::mirror
