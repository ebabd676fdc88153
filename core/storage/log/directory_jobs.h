// The jobs of a data directory: its sync rounds, Kafka's checkpoints, and the deletion of partitions.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/io/disk.h"
#include "core/foundation/io/job.h"
#include "core/storage/log/log.h"

namespace ottla {

// Syncs the files and directories of some logs, as a part of a sync round. Each log has its own result.
class SyncJob final : public Job {
 public:
  static constexpr std::string_view kName = "sync";

  // If `all` is set, the job syncs the whole disk. That is cheaper for many files, and necessary if some of the files
  // are closed.
  SyncJob(Disk& disk, std::vector<SyncItem> items, bool all, JobPriority priority)
      : Job(priority), disk_(disk), items_(std::move(items)), all_(all) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] const std::vector<SyncItem>& items() const { return items_; }
  // Drops the job's references to the synced files, so that the file pool can close them.
  void release_files() {
    for (SyncItem& item : items_) item.files.clear();
  }
  [[nodiscard]] bool succeeded(size_t item) const { return !*items_[item].has_failed; }

 private:
  Disk& disk_;
  std::vector<SyncItem> items_;
  bool all_;
  bool root_synced_ = false;
  size_t item_ = 0;
  size_t file_ = 0;
};

// Syncs the whole disk, for the logs that have not been loaded since the start.
class SyncDiskJob final : public Job {
 public:
  static constexpr std::string_view kName = "sync disk";

  SyncDiskJob(Disk& disk, JobPriority priority) : Job(priority), disk_(disk) {}

  Step step() override {
    succeeded_ = disk_.sync_all().ok() && disk_.sync_all_failure_count() == sync_all_failures_;
    return Step::done;
  }
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] bool succeeded() const { return succeeded_; }

 private:
  Disk& disk_;
  const uint64_t sync_all_failures_ = disk_.sync_all_failure_count();
  bool succeeded_ = false;
};

// Writes the files that Kafka expects after a clean shutdown: two offset checkpoints, and then the clean shutdown file.
class ExportJob final : public Job {
 public:
  static constexpr std::string_view kName = "export checkpoints";

  struct Offsets {
    std::vector<OffsetCheckpointLine> recovery_points;
    std::vector<OffsetCheckpointLine> log_starts;
  };
  ExportJob(Disk& disk, Offsets offsets) : disk_(disk), offsets_(std::move(offsets)) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }

 private:
  Disk& disk_;
  const Offsets offsets_;
  size_t written_count_ = 0;
  std::optional<IoError> error_;
};

// Deletes partition directories that were renamed for deletion. After a failure or a crash, the next startup finds the
// rest and deletes it.
class DeleteDirectoriesJob final : public Job {
 public:
  static constexpr std::string_view kName = "delete directories";

  DeleteDirectoriesJob(Disk& disk, std::vector<std::string> directories)
      : Job(JobPriority::background), disk_(disk), directories_(std::move(directories)) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }
  // Returns a message for each failure.
  [[nodiscard]] const std::vector<std::string>& errors() const { return errors_; }

 private:
  // Deletes a part of the directory. Returns false when the directory is gone.
  IoResult<bool> delete_more(const std::string& directory);

  Disk& disk_;
  // The directories are deleted from the back of the list.
  std::vector<std::string> directories_;
  std::optional<std::vector<DirectoryEntry>> entries_;
  bool renames_synced_ = false;
  std::vector<std::string> errors_;
};

}  // namespace ottla
