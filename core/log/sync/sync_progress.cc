#include "core/log/sync/sync_progress.h"

#include <utility>

namespace ottla {

void SyncProgress::set_end(Offset end) {
  end_ = end;
  bytes_dirty_ = names_dirty_ = false;
  directory_ = DirectoryState::durable;
}

void SyncProgress::on_directory_created(FilePool& files, const FilePtr& metadata) {
  directory_ = DirectoryState::created;
  // When many partitions are created at once, some of their files are closed, and a sync of everything covers them.
  metadata_closed_ = files.pinned_count() >= kPinnedMetadataFilesMax;
  if (metadata_closed_) return;
  files.adopt(metadata_, metadata);
  files.pin(metadata_);
}

void SyncProgress::begin(FilePool& files, bool all, SyncItem& item) {
  OTTLA_ASSERT(!running_);
  running_ = true;
  item.all = std::exchange(metadata_closed_, false);
  if (metadata_.is_open()) {
    auto file = files.use(metadata_, Access::read_write, [] { return std::string(); });
    OTTLA_ASSERT(file.ok());
    item.files.push_back(std::move(*file));
    metadata_.close();
  }
  item.directory_is_new = directory_ == DirectoryState::created;
  if (item.directory_is_new) directory_ = DirectoryState::syncing;
  names_dirty_ = false;
  if (all) bytes_dirty_ = false;
}

bool SyncProgress::succeeded(const SyncItem& item) {
  failures_ = 0;
  if (!item.directory.empty()) directory_ = DirectoryState::durable;
  if (item.end <= end_) return false;
  end_ = item.end;
  batches_.release(end_);
  return true;
}

void SyncProgress::abandon() {
  metadata_.close();
  bytes_dirty_ = false;
}

}  // namespace ottla
