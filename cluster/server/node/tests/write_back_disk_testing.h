// A Disk that keeps unsynced changes in the memory of the process, so that killing the process loses them like a power
// failure. (With a PosixDisk they would survive in the system's page cache, and killing the process would not test its
// syncs.)
//
// It has a tree of names in memory, and the bytes of all files that were written. The Disk beneath it gets changes
// later:
//
//   bytes and sizes   at File::sync()
//   names             at sync_directory(), in the order in which they came to be. Until then a new file or directory lies
//                     there under a name of kStagingPrefix, and the next open() removes it.
//
// disk.h allows a crash to do more than that. This disk does only the simplest thing: it loses all unsynced changes.
// The
// simulated disk (core/sim) does the rest. It is for small files, because it keeps each written one in memory
// completely.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "core/foundation/io/disk.h"

namespace ottla {

class WriteBackDisk final : public Disk {
 public:
  static constexpr std::string_view kStagingPrefix = ".held-";  // followed by a number

  // Reads all names. Nothing else may use `base`.
  static IoResult<std::unique_ptr<WriteBackDisk>> open(std::unique_ptr<Disk> base);

  IoResult<FilePtr> create(std::string_view path) override;
  IoResult<FilePtr> open(std::string_view path, Access access) override;
  IoResult<> rename(std::string_view from, std::string_view to) override;
  IoResult<> unlink(std::string_view path) override;
  IoResult<> make_directory(std::string_view path) override;
  IoResult<> remove_directory(std::string_view path) override;
  IoResult<std::vector<DirectoryEntry>> list(std::string_view path) override;
  IoResult<FileStatus> status(std::string_view path) override;
  IoResult<> sync_directory(std::string_view path) override;
  IoResult<> sync_all() override;
  IoResult<DiskSpace> space() override { return base_->space(); }
  IoResult<std::unique_ptr<DirectoryLock>> lock() override { return base_->lock(); }
  [[nodiscard]] std::string_view name() const override { return base_->name(); }

 private:
  class Content;        // the bytes of a file
  class WriteBackFile;  // an open file
  struct Directory;
  struct Entry {  // either a file or a directory
    std::shared_ptr<Content> file;
    std::shared_ptr<Directory> directory;
  };
  // A change of names in a directory that the base does not have yet.
  struct Change {
    enum class Kind : uint8_t { add, rename, remove };
    Kind kind;
    Entry entry;
    std::string name;  // for rename: the new one
  };
  struct Directory {
    std::map<std::string, Entry, std::less<>> entries;
    std::vector<Change> changes;
    const Directory* parent = nullptr;  // null: the data directory
    std::string base_name;
    [[nodiscard]] std::string base_path(std::string_view entry = {}) const;
  };

  explicit WriteBackDisk(std::unique_ptr<Disk> base) : base_(std::move(base)) {}
  IoResult<> read_names(Directory& directory);
  IoResult<> remove_from_base(const std::string& path, bool is_directory);
  IoResult<Directory*> directory_at(std::string_view path, IoOperation operation);
  IoResult<Directory*> parent_for_new_entry(std::string_view path, IoOperation operation);
  IoResult<Entry> entry_at(std::string_view path, IoOperation operation);
  IoResult<> remove(std::string_view path, IoOperation operation);
  std::string staging_name() { return std::string(kStagingPrefix) + std::to_string(next_staging_id_++); }
  IoResult<> apply_to_base(Directory& directory);
  IoResult<> apply_to_base(const Directory& directory, const Change& change);
  IoResult<> sync_below(Directory& directory);

  std::unique_ptr<Disk> base_;
  std::mutex mutex_;  // guards all names
  Directory root_;
  uint64_t next_staging_id_ = 1;
};

}  // namespace ottla
