#include "core/storage/log/segment/file_pool.h"

#include <utility>

#include "core/foundation/base/assert.h"

namespace ottla {

void PooledFile::close() {
  if (pool_ == nullptr) return;
  if (pinned_) pool_->unpin(*this);
  pool_->unlink(*this);
  --pool_->open_count_;
  if (lent_index_ != kNotLent) pool_->take_back(lent_index_);
  if (file_.use_count() > 1) pool_->lend(*this);
  if (lent_index_ != kNotLent) {
    pool_->lent_[std::exchange(lent_index_, kNotLent)].owner = nullptr;
    ++pool_->lingering_count_;
  }
  pool_ = nullptr;
  file_.reset();
}

FilePool::~FilePool() { OTTLA_ASSERT(open_count_ == 0, open_count_); }

void FilePool::adopt(PooledFile& file, FilePtr opened) {
  OTTLA_ASSERT(!file.is_open() && opened != nullptr);
  file.pool_ = this;
  file.file_ = std::move(opened);
  file.writable_ = true;
  ++open_count_;
  link(file);
  shrink();
}

IoResult<FilePtr> FilePool::create(const std::string& path) {
  auto created = disk_.create(path);
  while (!created.ok() && created.error() == IoError::too_many_files && close_one()) created = disk_.create(path);
  return created;
}

IoResult<FilePtr> FilePool::open(PooledFile& file, Access access, const std::string& path) {
  auto opened = disk_.open(path, access);
  while (!opened.ok() && opened.error() == IoError::too_many_files && close_one()) opened = disk_.open(path, access);
  if (!opened.ok()) return opened;
  OTTLA_ASSERT(!file.pinned_);  // a file with unsynced bytes is open and writable
  file.close();
  FilePtr result = opened.value();
  adopt(file, result);
  file.writable_ = access == Access::read_write;
  return result;
}

void FilePool::pin(PooledFile& file) {
  OTTLA_ASSERT(file.is_open());
  if (file.pinned_) return;
  unlink(file);
  file.pinned_ = true;
  ++pinned_count_;
}

void FilePool::unpin(PooledFile& file) {
  if (!file.pinned_) return;
  file.pinned_ = false;
  --pinned_count_;
  link(file);
  shrink();
}

void FilePool::touch(PooledFile& file) {
  if (file.pinned_ || newest_ == &file) return;
  unlink(file);
  link(file);
}

void FilePool::link(PooledFile& file) {
  file.older_ = newest_;
  file.newer_ = nullptr;
  if (newest_ != nullptr) newest_->newer_ = &file;
  newest_ = &file;
  if (oldest_ == nullptr) oldest_ = &file;
}

void FilePool::unlink(PooledFile& file) {
  (file.newer_ == nullptr ? newest_ : file.newer_->older_) = file.older_;
  (file.older_ == nullptr ? oldest_ : file.older_->newer_) = file.newer_;
  file.newer_ = nullptr;
  file.older_ = nullptr;
}

bool FilePool::close_one() {
  if (oldest_ == nullptr) return false;
  oldest_->close();
  return true;
}

void FilePool::shrink() {
  // The newest file stays, because it was asked for just now.
  while (open_count() > open_max_ && oldest_ != nullptr && oldest_ != newest_) close_one();
}

// --- Lent files

bool FilePool::can_lend(const PooledFile& file) {
  if (file.lent_index_ != PooledFile::kNotLent || lent_.size() < lent_max()) return true;
  if (all_lent_) return false;
  for (size_t index = lent_.size(); index > 0; --index) take_back(index - 1);
  all_lent_ = lent_.size() >= lent_max();
  return !all_lent_;
}

void FilePool::lend(PooledFile& file) {
  OTTLA_ASSERT(file.is_open());
  if (file.lent_index_ != PooledFile::kNotLent) return;
  file.lent_index_ = static_cast<uint32_t>(lent_.size());
  lent_.push_back({.file = file.file_, .owner = &file});
}

void FilePool::tick() {
  constexpr size_t kChecksMax = 16;
  all_lent_ = false;
  for (size_t left = std::min(kChecksMax, lingering_count_); left > 0; --left) {
    if (next_lent_ >= lent_.size()) next_lent_ = 0;
    if (!take_back(next_lent_)) ++next_lent_;
  }
}

bool FilePool::take_back(size_t index) {
  Lent& lent = lent_[index];
  if (lent.file.use_count() > (lent.owner != nullptr ? 1 : 0)) return false;
  if (lent.owner != nullptr) {
    lent.owner->lent_index_ = PooledFile::kNotLent;
  } else {
    --lingering_count_;
  }
  if (index + 1 < lent_.size()) {
    lent = std::move(lent_.back());
    if (lent.owner != nullptr) lent.owner->lent_index_ = static_cast<uint32_t>(index);
  }
  lent_.pop_back();
  return true;
}

}  // namespace ottla
