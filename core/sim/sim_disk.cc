#include "core/sim/sim_disk.h"

#include <algorithm>
#include <string>
#include <utility>

#include "core/foundation/base/ascii.h"
#include "core/foundation/base/split.h"
#include "core/sim/sim_open_file.h"

namespace ottla::sim {

class SimLock final : public DirectoryLock {
 public:
  explicit SimLock(SimDisk& disk) : disk_(disk), boot_(disk.boot_) {
    disk_.locked_ = true;
    ++disk_.holders_;
  }
  ~SimLock() override {
    if (boot_ == disk_.boot_) disk_.locked_ = false;
    --disk_.holders_;
  }

 private:
  SimDisk& disk_;
  uint64_t boot_;
};

SimDisk::SimDisk(uint64_t seed, SimDiskOptions options)
    : options_(options),
      prng_(seed),
      space_{.capacity = options.capacity},
      history_(options.history_max),
      root_(std::make_shared<SimDirectory>()) {
  OTTLA_ASSERT(options.history_max > 0);
}

SimDisk::~SimDisk() { OTTLA_ASSERT(holders_ == 0, holders_); }

bool SimDisk::changes(IoOperation operation) {
  switch (operation) {
    case IoOperation::create:
    case IoOperation::write:
    case IoOperation::truncate:
    case IoOperation::preallocate:
    case IoOperation::sync:
    case IoOperation::rename:
    case IoOperation::unlink:
    case IoOperation::make_directory:
    case IoOperation::remove_directory:
    case IoOperation::sync_directory:
    case IoOperation::sync_all: return true;
    default: return false;
  }
}

bool SimDisk::checks_own_faults(IoOperation operation) {
  return operation == IoOperation::write || operation == IoOperation::sync || operation == IoOperation::sync_all;
}

IoResult<> SimDisk::begin(IoOperation operation, std::string_view path, int64_t position, int64_t size) {
  OTTLA_ASSERT(is_disk_path(path), path);
  history_.begin(operation, path, position, size);
  if (!powered_) return fail(IoError::io, operation);
  if (changes(operation)) {
    if (read_only_) return fail(IoError::read_only, operation);
    if (changes_left_.has_value()) {
      if (*changes_left_ == 0) powered_ = false;
      --*changes_left_;
    }
    ++change_count_;
  }
  if (!checks_own_faults(operation)) {
    if (const auto code = faults_.check(operation, path)) return fail(*code, operation);
  }
  return {};
}

IoResult<> SimDisk::end(IoOperation operation) {
  if (!powered_) return fail(IoError::io, operation);
  return {};
}

Failure<IoError> SimDisk::fail(IoError::Code code, IoOperation operation) {
  history_.fail(code);
  return Failure(IoError(code, operation));
}

IoResult<std::shared_ptr<SimDirectory>> SimDisk::directory_at(std::string_view path, IoOperation operation) {
  std::shared_ptr<SimDirectory> at = root_;
  while (!path.empty()) {
    const SimNode* node = at->find(take_token(path, '/'));
    if (node == nullptr) return fail(IoError::not_found, operation);
    if (!node->is_directory()) return fail(IoError::wrong_kind, operation);
    at = node->directory;
  }
  return at;
}

IoResult<SimNode> SimDisk::node_at(std::string_view path, IoOperation operation) {
  if (path.empty()) return SimNode{.file = nullptr, .directory = root_};
  OTTLA_TRY(const auto parent, directory_at(parent_path(path), operation));
  const SimNode* node = parent->find(base_name(path));
  if (node == nullptr) return fail(IoError::not_found, operation);
  return *node;
}

IoResult<FilePtr> SimDisk::open_node(std::shared_ptr<SimFile> file, std::string_view path, Access access,
                                     IoOperation operation) {
  if (files_open_.size() >= options_.files_open_max || (may_open && !may_open()))
    return fail(IoError::too_many_files, operation);
  return FilePtr(std::make_shared<SimOpenFile>(*this, std::move(file), path, access));
}

IoResult<FilePtr> SimDisk::create(std::string_view path) {
  constexpr auto kOperation = IoOperation::create;
  OTTLA_TRY_DONE(begin(kOperation, path));
  OTTLA_TRY(const auto parent, directory_at(parent_path(path), kOperation));
  if (parent->find(base_name(path)) != nullptr) return fail(IoError::exists, kOperation);
  auto file = std::make_shared<SimFile>(space_);
  OTTLA_TRY(FilePtr opened, open_node(file, path, Access::read_write, kOperation));
  parent->add(base_name(path), {.file = std::move(file), .directory = nullptr});
  OTTLA_TRY_DONE(end(kOperation));
  return opened;
}

IoResult<FilePtr> SimDisk::open(std::string_view path, Access access) {
  constexpr auto kOperation = IoOperation::open;
  OTTLA_TRY_DONE(begin(kOperation, path));
  if (access == Access::read_write && read_only_) return fail(IoError::read_only, kOperation);
  OTTLA_TRY(SimNode node, node_at(path, kOperation));
  if (node.is_directory()) return fail(IoError::wrong_kind, kOperation);
  return open_node(std::move(node.file), path, access, kOperation);
}

IoResult<> SimDisk::rename(std::string_view from, std::string_view to) {
  constexpr auto kOperation = IoOperation::rename;
  OTTLA_ASSERT(is_disk_path(from) && parent_path(from) == parent_path(to), from, to);
  OTTLA_TRY_DONE(begin(kOperation, to));
  OTTLA_TRY(const auto parent, directory_at(parent_path(from), kOperation));
  const SimNode* node = parent->find(base_name(from));
  if (node == nullptr) return fail(IoError::not_found, kOperation);
  if (from == to) return end(kOperation);
  if (const SimNode* there = parent->find(base_name(to)); there != nullptr) {
    if (node->is_directory()) return fail(IoError::exists, kOperation);
    if (there->is_directory()) return fail(IoError::wrong_kind, kOperation);
  }
  parent->rename(base_name(from), base_name(to));
  return end(kOperation);
}

IoResult<> SimDisk::unlink(std::string_view path) {
  constexpr auto kOperation = IoOperation::unlink;
  OTTLA_TRY_DONE(begin(kOperation, path));
  OTTLA_TRY(const auto parent, directory_at(parent_path(path), kOperation));
  const SimNode* node = parent->find(base_name(path));
  if (node == nullptr) return fail(IoError::not_found, kOperation);
  if (node->is_directory()) return fail(IoError::wrong_kind, kOperation);
  parent->remove(base_name(path));
  return end(kOperation);
}

IoResult<> SimDisk::make_directory(std::string_view path) {
  constexpr auto kOperation = IoOperation::make_directory;
  OTTLA_TRY_DONE(begin(kOperation, path));
  OTTLA_TRY(const auto parent, directory_at(parent_path(path), kOperation));
  const auto is_alike = [&](const auto& entry) { return lower_case(entry.first) == lower_case(base_name(path)); };
  if (parent->find(base_name(path)) != nullptr || (ignores_case() && std::ranges::any_of(parent->names(), is_alike)))
    return fail(IoError::exists, kOperation);
  parent->add(base_name(path), {.file = nullptr, .directory = std::make_shared<SimDirectory>()});
  return end(kOperation);
}

IoResult<> SimDisk::remove_directory(std::string_view path) {
  constexpr auto kOperation = IoOperation::remove_directory;
  OTTLA_TRY_DONE(begin(kOperation, path));
  OTTLA_TRY(const auto parent, directory_at(parent_path(path), kOperation));
  const SimNode* node = parent->find(base_name(path));
  if (node == nullptr) return fail(IoError::not_found, kOperation);
  if (!node->is_directory()) return fail(IoError::wrong_kind, kOperation);
  if (!node->directory->names().empty()) return fail(IoError::not_empty, kOperation);
  parent->remove(base_name(path));
  return end(kOperation);
}

IoResult<std::vector<DirectoryEntry>> SimDisk::list(std::string_view path) {
  OTTLA_TRY_DONE(begin(IoOperation::list, path));
  OTTLA_TRY(const auto directory, directory_at(path, IoOperation::list));
  std::vector<DirectoryEntry> entries;
  entries.reserve(directory->names().size());
  for (const auto& [name, node] : directory->names()) entries.push_back({name, node.is_directory()});
  return entries;
}

IoResult<FileStatus> SimDisk::status(std::string_view path) {
  OTTLA_TRY_DONE(begin(IoOperation::status, path));
  OTTLA_TRY(const SimNode node, node_at(path, IoOperation::status));
  return FileStatus{.is_directory = node.is_directory(), .size = node.is_directory() ? 0 : node.file->pages.size()};
}

IoResult<DiskSpace> SimDisk::space() {
  OTTLA_TRY_DONE(begin(IoOperation::space, ""));
  return DiskSpace{.capacity = space_.capacity, .available = space_.available()};
}

IoResult<std::unique_ptr<DirectoryLock>> SimDisk::lock() {
  OTTLA_TRY_DONE(begin(IoOperation::lock, ""));
  if (locked_) return fail(IoError::locked, IoOperation::lock);
  return std::unique_ptr<DirectoryLock>(std::make_unique<SimLock>(*this));
}

// --- Syncs, crashes and damage

IoResult<> SimDisk::sync_directory(std::string_view path) {
  constexpr auto kOperation = IoOperation::sync_directory;
  OTTLA_TRY_DONE(begin(kOperation, path));
  OTTLA_TRY(const auto directory, directory_at(path, kOperation));
  if (powered_) directory->sync();
  return end(kOperation);
}

std::vector<SimFile*> SimDisk::all_files() const {
  std::vector<SimFile*> files;
  root_->for_each_file([&](SimFile& file) { files.push_back(&file); });
  const size_t named_count = files.size();
  for (SimFile* file : files_open_) {
    if (file->is_linked) continue;
    if (std::find(files.begin() + static_cast<ptrdiff_t>(named_count), files.end(), file) == files.end()) {
      files.push_back(file);
    }
  }
  return files;
}

IoResult<> SimDisk::sync_all() {
  constexpr auto kOperation = IoOperation::sync_all;
  OTTLA_TRY_DONE(begin(kOperation, ""));
  if (!powered_) return end(kOperation);
  if (const auto code = faults_.check(kOperation, "")) {
    if (*code == IoError::unsupported) return fail(*code, kOperation);  // refused before anything was written
    for (SimFile* file : all_files()) {
      if (!file->pages.dirty()) continue;
      file->pages.fail_sync(prng_);
      ++file->write_errors;
    }
    ++sync_all_failures_;
    return fail(*code, kOperation);
  }
  for (SimFile* file : all_files()) {
    history_.counters().files_of_sync_all += file->pages.dirty() ? 1 : 0;
    file->pages.sync();
  }
  root_->sync_tree();
  if (sync_all_errors_unseen_ > 0) {
    sync_all_errors_unseen_ = 0;
    ++sync_all_failures_;
    return fail(IoError::io, kOperation);
  }
  return end(kOperation);
}

CrashReport SimDisk::crash() {
  CrashReport report;
  root_->crash(options_.may_keep_unsynced ? CrashProfile::draw(prng_) : CrashProfile(), prng_, report);
  ++boot_;
  files_open_.clear();
  locked_ = false;
  powered_ = true;
  changes_left_.reset();
  sync_all_errors_unseen_ = 0;
  history_.record_event(
      "crash: pages kept " + std::to_string(report.pages_kept) + " lost " + std::to_string(report.pages_lost) +
      " torn " + std::to_string(report.pages_torn) + ", sizes kept " + std::to_string(report.sizes_kept) + " lost " +
      std::to_string(report.sizes_lost) + " between " + std::to_string(report.sizes_between) + ", names kept " +
      std::to_string(report.names_kept) + " lost " + std::to_string(report.names_lost));
  return report;
}

bool SimDisk::is_dirty(std::string_view path) { return find_file(path)->pages.dirty(); }

std::shared_ptr<SimFile> SimDisk::find_file(std::string_view path) {
  OTTLA_ASSERT(is_disk_path(path) && !path.empty(), path);
  std::shared_ptr<SimDirectory> at = root_;
  while (true) {
    const size_t slash = path.find('/');
    const SimNode* node = at->find(path.substr(0, slash));
    if (node == nullptr) return nullptr;
    if (slash == std::string_view::npos) return node->file;
    if (!node->is_directory()) return nullptr;
    at = node->directory;
    path.remove_prefix(slash + 1);
  }
}

bool SimDisk::fail_write_back(std::string_view path) {
  const auto file = find_file(path);
  if (file == nullptr) return false;
  history_.record_event("write-back fails");
  file->pages.fail_sync(prng_);
  ++file->write_errors;
  ++sync_all_errors_unseen_;
  return true;
}

bool SimDisk::flip_bit(std::string_view path, int64_t position, unsigned bit) {
  const auto file = find_file(path);
  if (file == nullptr || !file->pages.flip_bit(position, bit)) return false;
  history_.record_event("bit flips");
  return true;
}

bool SimDisk::zero_page(std::string_view path, int64_t position) {
  const auto file = find_file(path);
  if (file == nullptr || !file->pages.zero_page(position)) return false;
  history_.record_event("page is zeroed");
  return true;
}

void SimDisk::drop_cache() {
  history_.record_event("cache dropped");
  for (SimFile* file : all_files()) file->pages.drop_cache();
}

}  // namespace ottla::sim
