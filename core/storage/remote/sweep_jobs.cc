#include "core/storage/remote/sweep_jobs.h"

#include <algorithm>

#include "core/storage/remote/rules.h"

namespace ottla::remote {

// --- Sweep

Sweep::Sweep(Bucket& bucket, RemoteLogPtr log, std::vector<UploadId> roots, Scope scope, RootPtr committed)
    : BucketJob(bucket, JobPriority::background),
      log_(std::move(log)),
      scope_(scope),
      committed_(std::move(committed)) {
  std::erase_if(roots, [this](const UploadId& root) { return root == log_->root.upload || !may_sweep(*log_, root); });
  for (const UploadId& root : roots) doomed_.push_back(root_key(log_->folder, root));
  cursor_.is_done = scope == Scope::roots;
}

BucketResult<Job::Step> Sweep::advance() {
  // The root is read first, since the next commit makes it garbage.
  if (scope_ == Scope::everything && !has_read_root_) {
    RootPtr root = committed_;
    if (root == nullptr) {
      OTTLA_TRY(root, get_committed_root(*log_));
    }
    note_entries(root->entries);
    has_read_root_ = true;
  } else if (!doomed_.empty()) {
    OTTLA_TRY_DONE(remove(doomed_.back()));
    doomed_.pop_back();
  } else if (!unread_pages_.empty()) {
    OTTLA_TRY(const IndexPagePtr page, get_page(log_->folder, unread_pages_.back()));
    unread_pages_.pop_back();
    note_entries(*page);
  } else if (!cursor_.is_done) {
    OTTLA_TRY(const std::vector<std::string> names, list(data_folder(log_->folder), cursor_));
    for (const std::string& name : names) {
      if (const std::optional<ObjectId> object = parse_object_name(name)) judge(*object);
    }
  }
  if (!doomed_.empty() || !unread_pages_.empty() || !cursor_.is_done) return Step::more;
  for (const auto& [upload, used] : used_) {
    if (used.last < 0 || used.found_count > used.last - used.first) continue;
    missing_ = {missing_.end > Offset(0) ? missing_.start : used.start, upload.end};
  }
  return Step::done;
}

void Sweep::note_entries(const IndexPage& page) {
  for (const IndexEntry& entry : page) {
    UsedObjects& used = used_[entry.object.upload];
    if (entry.level > 0) {
      unread_pages_.push_back(entry);
      continue;
    }
    used.start = std::min(used.start, entry.start);
    used.first = std::min(used.first, entry.object.number);
    used.last = std::max(used.last, entry.object.number);
  }
}

void Sweep::judge(const ObjectId& object) {
  const auto used = used_.find(object.upload);
  if (used != used_.end()) {
    used->second.found_count += object.number >= used->second.first && object.number <= used->second.last ? 1 : 0;
  } else if (scope_ == Scope::expired && !is_expired(*log_, object.upload)) {
    cursor_.is_done = true;
  } else if (may_sweep(*log_, object.upload)) {
    doomed_.push_back(object_key(log_->folder, object));
  }
}

// --- EmptyFolder

BucketResult<Job::Step> EmptyFolder::advance() {
  if (!roots_cursor_.is_done) {
    OTTLA_TRY_DONE(list_roots(log_->folder, roots_cursor_, roots_));
    if (!roots_cursor_.is_done) return Step::more;
    skip_reason_ = find_foreign_change(*log_, roots_, Offset(0)).value_or(log_->halt_reason);
    if (!skip_reason_.empty()) return Step::done;
    for (const UploadId& root : roots_) {
      if (root != log_->root.upload) doomed_.push_back(root_key(log_->folder, root));
    }
  } else if (!doomed_.empty()) {
    OTTLA_TRY_DONE(remove(doomed_.back()));
    doomed_.pop_back();
    if (doomed_.empty() && !data_cursor_.is_done) {
      roots_cursor_ = {};
      roots_.clear();
    }
  } else if (!data_cursor_.is_done) {
    OTTLA_TRY(const std::vector<std::string> names, list(data_folder(log_->folder), data_cursor_));
    for (const std::string& name : names) {
      // An object that is further ahead belongs to a cluster that has just taken the folder over.
      const std::optional<ObjectId> object = parse_object_name(name);
      if (object.has_value() && object->upload.version <= log_->version() + 1)
        doomed_.push_back(object_key(log_->folder, *object));
    }
  } else {
    if (log_->version() > 0) OTTLA_TRY_DONE(remove(root_key(log_->folder, log_->root.upload)));
    return Step::done;
  }
  return Step::more;
}

}  // namespace ottla::remote
