#include "core/log/sync/sync_progress.h"

#include <utility>

namespace ottla {

void SyncProgress::set_end(Offset end) {
  end_ = end;
  bytes_dirty_ = names_dirty_ = flush_requested_ = false;
  metadata_.close();
  directory_ = DirectoryState::durable;
}

void SyncProgress::on_directory_created(FilePool& files, const FilePtr& metadata, bool may_pin,
                                        uint64_t sync_all_failures) {
  directory_ = DirectoryState::created;
  sync_all_failures_ = sync_all_failures;
  if (!may_pin) return;
  files.adopt(metadata_, metadata);
  files.pin(metadata_);
}

void SyncProgress::begin(FilePool& files, bool all, SyncItem& item) {
  OTTLA_ASSERT(!running_);
  running_ = true;
  item.directory_is_new = directory_ == DirectoryState::created;
  item.closed.sync_all_failures = sync_all_failures_;
  if (metadata_.is_open()) {
    auto file = files.use(metadata_, Access::read_write, [] { return std::string(); });
    OTTLA_ASSERT(file.ok());
    item.files.push_back(std::move(*file));
  } else if (item.directory_is_new) {
    item.closed.paths.push_back(item.directory + "/" + std::string(kPartitionMetadataFile));
  }
  if (item.directory_is_new) directory_ = DirectoryState::syncing;
  names_dirty_ = false;
  if (all) bytes_dirty_ = flush_requested_ = false;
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
