// The jobs of a data directory: its sync rounds, its checkpoints, and the deletion of partitions.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/io/disk.h"
#include "core/io/job.h"
#include "core/log/log.h"

namespace ottla {

// A part of a sync round: the files and directories of some logs. Each log has a result of its own.
class SyncJob final : public Job {
 public:
  static constexpr std::string_view kName = "sync";

  // `all`: there are so many files that one sync of the whole disk is cheaper.
  SyncJob(Disk& disk, std::vector<SyncItem> items, bool all) : disk_(disk), items_(std::move(items)), all_(all) {
    succeeded_.assign(items_.size(), true);
  }

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] const std::vector<SyncItem>& items() const { return items_; }
  [[nodiscard]] bool succeeded(size_t item) const { return succeeded_[item]; }

 private:
  Disk& disk_;
  std::vector<SyncItem> items_;
  bool all_;
  bool root_synced_ = false;
  size_t item_ = 0;
  size_t file_ = 0;
  std::vector<bool> succeeded_;
};

// Replaces small files one after another, up to the first failure.
class ReplaceFilesJob final : public Job {
 public:
  static constexpr std::string_view kName = "replace files";

  ReplaceFilesJob(Disk& disk, std::vector<std::pair<std::string, Bytes>> files)
      : disk_(disk), files_(std::move(files)) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }

 private:
  Disk& disk_;
  std::vector<std::pair<std::string, Bytes>> files_;
  size_t done_ = 0;
  std::optional<IoError> error_;
};

// Deletes a partition directory that was renamed for it. If it fails, or a crash comes, the next startup finds the rest
// and deletes it.
class DeleteDirectoryJob final : public Job {
 public:
  static constexpr std::string_view kName = "delete folder";

  DeleteDirectoryJob(Disk& disk, std::string directory) : disk_(disk), directory_(std::move(directory)) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const std::string& directory() const { return directory_; }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }

 private:
  Step fail(IoError error) {
    error_ = error;
    return Step::done;
  }

  Disk& disk_;
  std::string directory_;
  std::optional<std::vector<DirectoryEntry>> entries_;
  size_t unlinked_ = 0;
  std::optional<IoError> error_;
};

}  // namespace ottla
