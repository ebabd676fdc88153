#include "core/storage/log/directory_jobs.h"

#include <algorithm>

#include "core/foundation/io/whole_file.h"

namespace ottla {

Job::Step SyncJob::step() {
  if (all_) {
    const auto synced = disk_.sync_all();
    if (!synced.ok() && synced.error() == IoError::unsupported) {
      // The system cannot sync everything at once (a kernel before 5.8), so each file is synced by itself.
      all_ = false;
      return Step::more;
    }
    // Another sync_all() may have taken the error of these bytes.
    const uint64_t failures = disk_.sync_all_failure_count();
    for (const SyncItem& item : items_) {
      const bool has_bytes = !item.files.empty() || !item.closed.paths.empty();
      *item.has_failed = !synced.ok() || (has_bytes && item.closed.sync_all_failures != failures);
    }
    return Step::done;
  }
  // The names of new partitions' directories go first, with one sync for all of them.
  if (!root_synced_) {
    root_synced_ = true;
    const auto is_new = [](const SyncItem& item) { return item.directory_is_new; };
    if (std::any_of(items_.begin(), items_.end(), is_new)) {
      const bool synced = disk_.sync_directory("").ok();
      for (const SyncItem& item : items_) {
        if (is_new(item) && !synced) *item.has_failed = true;
      }
      return items_.empty() ? Step::done : Step::more;
    }
  }
  if (item_ == items_.size()) return Step::done;
  const SyncItem& item = items_[item_];
  if (file_ < item.files.size()) {
    if (!item.files[file_++]->sync().ok()) *item.has_failed = true;
    return Step::more;
  }
  if (!item.closed.sync_each(disk_).ok()) *item.has_failed = true;
  // A load writes partition.metadata again if it is damaged, so it need not have been kept open.
  if (item.directory_is_new &&
      !ClosedFiles{.paths = {item.directory + "/" + std::string(kPartitionMetadataFile)}}.sync_each(disk_).ok())
    *item.has_failed = true;
  if (!item.directory.empty() && !disk_.sync_directory(item.directory).ok()) *item.has_failed = true;
  file_ = 0;
  ++item_;
  return item_ == items_.size() ? Step::done : Step::more;
}

Job::Step ExportJob::step() {
  constexpr std::string_view kFiles[] = {kRecoveryPointFile, kLogStartFile, kCleanShutdownFile};
  const std::string_view file = kFiles[written_count_++];
  BytesBuffer bytes;
  if (file == kCleanShutdownFile) {
    encode_clean_shutdown(-1, bytes);
  } else {
    encode_offset_checkpoint(file == kLogStartFile ? offsets_.log_starts : offsets_.recovery_points, bytes);
  }
  if (const auto replaced = replace_file(disk_, file, bytes.view()); !replaced.ok()) error_ = replaced.error();
  return error_.has_value() || file == kCleanShutdownFile ? Step::done : Step::more;
}

Job::Step DeleteDirectoriesJob::step() {
  // The new names must be durable first. Otherwise a crash could give the rest of a directory back to its partition.
  if (!std::exchange(renames_synced_, true) || directories_.empty()) {
    const auto synced = disk_.sync_directory("");
    if (!synced.ok()) errors_.push_back(describe(synced.error(), ""));
    return synced.ok() && !directories_.empty() ? Step::more : Step::done;
  }
  const auto more = delete_more(directories_.back());
  if (!more.ok()) errors_.push_back(describe(more.error(), directories_.back()));
  if (!more.ok() || !*more) {
    directories_.pop_back();
    entries_.reset();
  }
  return Step::more;
}

IoResult<bool> DeleteDirectoriesJob::delete_more(const std::string& directory) {
  if (!entries_.has_value()) {
    OTTLA_TRY(entries_, disk_.list(directory));
  }
  if (entries_->empty()) {
    OTTLA_TRY_DONE(disk_.remove_directory(directory));
    return false;
  }
  OTTLA_TRY_DONE(disk_.unlink(directory + "/" + entries_->back().name));
  entries_->pop_back();
  return true;
}

}  // namespace ottla
