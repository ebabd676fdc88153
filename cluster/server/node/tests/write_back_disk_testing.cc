#include "cluster/server/node/tests/write_back_disk_testing.h"

#include <utility>

#include "cluster/server/node/tests/write_back_file_testing.h"

namespace ottla {

std::string WriteBackDisk::Directory::base_path(std::string_view entry) const {
  std::string path = parent == nullptr ? std::string() : parent->base_path(base_name);
  if (!path.empty() && !entry.empty()) path += '/';
  return path.append(entry);
}

IoResult<std::unique_ptr<WriteBackDisk>> WriteBackDisk::open(std::unique_ptr<Disk> base) {
  std::unique_ptr<WriteBackDisk> disk(new WriteBackDisk(std::move(base)));
  OTTLA_TRY_DONE(disk->read_names(disk->root_));
  return disk;
}

IoResult<> WriteBackDisk::read_names(Directory& directory) {
  OTTLA_TRY(const std::vector<DirectoryEntry> entries, base_->list(directory.base_path()));
  for (const DirectoryEntry& entry : entries) {
    if (entry.name.starts_with(kStagingPrefix)) {
      OTTLA_TRY_DONE(remove_from_base(directory.base_path(entry.name), entry.is_directory));
    } else if (entry.is_directory) {
      auto below = std::make_shared<Directory>();
      below->parent = &directory;
      below->base_name = entry.name;
      directory.entries[entry.name].directory = below;
      OTTLA_TRY_DONE(read_names(*below));
    } else {
      directory.entries[entry.name].file = std::make_shared<Content>(entry.name);
    }
  }
  return {};
}

IoResult<> WriteBackDisk::remove_from_base(const std::string& path, bool is_directory) {
  if (!is_directory) return base_->unlink(path);
  OTTLA_TRY(const std::vector<DirectoryEntry> entries, base_->list(path));
  for (const DirectoryEntry& entry : entries) {
    OTTLA_TRY_DONE(remove_from_base(path + "/" + entry.name, entry.is_directory));
  }
  return base_->remove_directory(path);
}

IoResult<WriteBackDisk::Directory*> WriteBackDisk::directory_at(std::string_view path, IoOperation operation) {
  OTTLA_ASSERT(is_disk_path(path), path);
  if (path.empty()) return &root_;
  OTTLA_TRY(const Entry entry, entry_at(path, operation));
  if (entry.directory == nullptr) return Failure(IoError(IoError::wrong_kind, operation));
  return entry.directory.get();
}

IoResult<WriteBackDisk::Entry> WriteBackDisk::entry_at(std::string_view path, IoOperation operation) {
  OTTLA_ASSERT(is_disk_path(path), path);
  OTTLA_TRY(Directory * directory, directory_at(parent_path(path), operation));
  const auto at = directory->entries.find(base_name(path));
  if (at == directory->entries.end()) return Failure(IoError(IoError::not_found, operation));
  return at->second;
}

IoResult<WriteBackDisk::Directory*> WriteBackDisk::parent_for_new_entry(std::string_view path, IoOperation operation) {
  OTTLA_ASSERT(is_disk_path(path) && !path.empty(), path);
  OTTLA_TRY(Directory * directory, directory_at(parent_path(path), operation));
  if (directory->entries.contains(base_name(path))) return Failure(IoError(IoError::exists, operation));
  return directory;
}

IoResult<FilePtr> WriteBackDisk::create(std::string_view path) {
  const std::lock_guard lock(mutex_);
  OTTLA_TRY(Directory * directory, parent_for_new_entry(path, IoOperation::create));
  auto content = std::make_shared<Content>(staging_name());
  OTTLA_TRY(FilePtr file, base_->create(directory->base_path(content->base_name)));
  content->open_new(std::move(file));
  const std::string name(base_name(path));
  directory->entries[name].file = content;
  directory->changes.push_back({Change::Kind::add, {content, nullptr}, name});
  return FilePtr(std::make_shared<WriteBackFile>(std::move(content), path, Access::read_write));
}

IoResult<FilePtr> WriteBackDisk::open(std::string_view path, Access access) {
  const std::lock_guard lock(mutex_);
  OTTLA_TRY(const Entry entry, entry_at(path, IoOperation::open));
  if (entry.file == nullptr) return Failure(IoError(IoError::wrong_kind, IoOperation::open));
  OTTLA_TRY(const Directory* directory, directory_at(parent_path(path), IoOperation::open));
  OTTLA_TRY_DONE(entry.file->open(*base_, directory->base_path(entry.file->base_name)));
  return FilePtr(std::make_shared<WriteBackFile>(entry.file, path, access));
}

IoResult<> WriteBackDisk::make_directory(std::string_view path) {
  const std::lock_guard lock(mutex_);
  OTTLA_TRY(Directory * directory, parent_for_new_entry(path, IoOperation::make_directory));
  auto made = std::make_shared<Directory>();
  made->parent = directory;
  made->base_name = staging_name();
  OTTLA_TRY_DONE(base_->make_directory(made->base_path()));
  const std::string name(base_name(path));
  directory->entries[name].directory = made;
  directory->changes.push_back({Change::Kind::add, {nullptr, made}, name});
  return {};
}

IoResult<> WriteBackDisk::rename(std::string_view from, std::string_view to) {
  OTTLA_ASSERT(parent_path(from) == parent_path(to), from, to);
  const std::lock_guard lock(mutex_);
  OTTLA_TRY(const Entry entry, entry_at(from, IoOperation::rename));
  if (from == to) return {};
  OTTLA_TRY(Directory * directory, directory_at(parent_path(from), IoOperation::rename));
  const std::string new_name(base_name(to));
  const auto there = directory->entries.find(new_name);
  if (there != directory->entries.end()) {
    if (entry.directory != nullptr) return Failure(IoError(IoError::exists, IoOperation::rename));
    if (there->second.directory != nullptr) return Failure(IoError(IoError::wrong_kind, IoOperation::rename));
  }
  directory->entries.erase(std::string(base_name(from)));
  directory->entries[new_name] = entry;
  directory->changes.push_back({Change::Kind::rename, entry, new_name});
  return {};
}

IoResult<> WriteBackDisk::unlink(std::string_view path) {
  const std::lock_guard lock(mutex_);
  OTTLA_TRY(const Entry entry, entry_at(path, IoOperation::unlink));
  if (entry.file == nullptr) return Failure(IoError(IoError::wrong_kind, IoOperation::unlink));
  return remove(path, IoOperation::unlink);
}

IoResult<> WriteBackDisk::remove_directory(std::string_view path) {
  const std::lock_guard lock(mutex_);
  OTTLA_TRY(const Entry entry, entry_at(path, IoOperation::remove_directory));
  if (entry.directory == nullptr) return Failure(IoError(IoError::wrong_kind, IoOperation::remove_directory));
  if (!entry.directory->entries.empty()) return Failure(IoError(IoError::not_empty, IoOperation::remove_directory));
  return remove(path, IoOperation::remove_directory);
}

IoResult<> WriteBackDisk::remove(std::string_view path, IoOperation operation) {
  OTTLA_TRY(Directory * directory, directory_at(parent_path(path), operation));
  const auto at = directory->entries.find(base_name(path));
  directory->changes.push_back({Change::Kind::remove, at->second, at->first});
  directory->entries.erase(at);
  return {};
}

IoResult<std::vector<DirectoryEntry>> WriteBackDisk::list(std::string_view path) {
  const std::lock_guard lock(mutex_);
  OTTLA_TRY(const Directory* directory, directory_at(path, IoOperation::list));
  std::vector<DirectoryEntry> entries;
  for (const auto& [name, entry] : directory->entries) entries.push_back({name, entry.directory != nullptr});
  return entries;
}

IoResult<FileStatus> WriteBackDisk::status(std::string_view path) {
  const std::lock_guard lock(mutex_);
  if (path.empty()) return FileStatus{.is_directory = true, .size = 0};
  OTTLA_TRY(const Entry entry, entry_at(path, IoOperation::status));
  if (entry.directory != nullptr) return FileStatus{.is_directory = true, .size = 0};
  OTTLA_TRY(const Directory* directory, directory_at(parent_path(path), IoOperation::status));
  OTTLA_TRY(const int64_t size, entry.file->size(*base_, directory->base_path(entry.file->base_name)));
  return FileStatus{.is_directory = false, .size = size};
}

// --- Changes that go to the base

IoResult<> WriteBackDisk::sync_directory(std::string_view path) {
  const std::lock_guard lock(mutex_);
  OTTLA_TRY(Directory * directory, directory_at(path, IoOperation::sync_directory));
  return apply_to_base(*directory);
}

IoResult<> WriteBackDisk::apply_to_base(Directory& directory) {
  for (const Change& change : directory.changes) OTTLA_TRY_DONE(apply_to_base(directory, change));
  directory.changes.clear();
  return {};
}

IoResult<> WriteBackDisk::apply_to_base(const Directory& directory, const Change& change) {
  const bool file = change.entry.file != nullptr;
  if (change.kind == Change::Kind::remove) {
    if (file) return base_->unlink(directory.base_path(change.name));
    OTTLA_TRY_DONE(apply_to_base(*change.entry.directory));
    return base_->remove_directory(change.entry.directory->base_path());
  }
  std::string& base_name = file ? change.entry.file->base_name : change.entry.directory->base_name;
  OTTLA_TRY_DONE(base_->rename(directory.base_path(base_name), directory.base_path(change.name)));
  base_name = change.name;
  return {};
}

IoResult<> WriteBackDisk::sync_all() {
  const std::lock_guard lock(mutex_);
  return sync_below(root_);
}

IoResult<> WriteBackDisk::sync_below(Directory& directory) {
  OTTLA_TRY_DONE(apply_to_base(directory));
  for (const auto& [name, entry] : directory.entries) {
    OTTLA_TRY_DONE(entry.file != nullptr ? entry.file->sync() : sync_below(*entry.directory));
  }
  return {};
}

}  // namespace ottla
