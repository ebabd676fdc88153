// Writes the auxiliary files: the index files of closed segments, a producer snapshot, the leader epochs,
// and the side file, which has the checksums of all of them and of the batches.
//
// The order matters: the side file is durable, and every index that it lists was written before. If a crash leaves
// one of them torn, it does not match its checksum, and is written again. The snapshot follows the side file, which has
// its windows. Otherwise a load could start from it, and know only the last batch of each producer.
//
// Sealing one log takes a handful of syncs, each a wait for the device. So many logs, or many segments at a shutdown,
// are sealed in one job (SealAllJob). It writes every file under a temporary name, makes all of them durable with one
// sync_all(), and then renames the side files and the others, with a sync_all() after each kind. If that fails, it does
// the seals one by one.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/io/disk.h"
#include "core/foundation/io/job.h"
#include "core/storage/log/files/checksums.h"
#include "core/storage/log/files/segment_files.h"
#include "core/storage/log/log_number.h"
#include "core/storage/log/sync/pending_seal.h"

namespace ottla {

class SealJob final : public Job {
 public:
  static constexpr std::string_view kName = "seal log";

  struct Input {
    Disk* disk = nullptr;
    std::string directory;
    uint64_t generation = 0;
    // Each segment that the job seals has its encoded indexes here.
    std::vector<std::pair<Offset, EncodedIndexes>> indexes;
    std::vector<PendingSeal::Snapshot> snapshots;
    Bytes epochs;
    SideFileContent side;
    // At a shutdown the index files are synced too.
    bool durable = false;
    // The job seals the segments with these base offsets.
    std::vector<Offset> segments;
    // The journal has recorded the release of these segments, so their files may be unlinked.
    std::vector<Offset> to_unlink;
  };
  explicit SealJob(Input input) : Job(JobPriority::background), input_(std::move(input)) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] const Input& input() const { return input_; }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }

  // Returns how many of the released segments were unlinked. The count is also valid after an error.
  [[nodiscard]] size_t unlinked_count() const { return unlinked_; }

  // Estimates how many syncs the job needs. The producer snapshot, the leader epoch file and ottla.sums take two each,
  // and at a shutdown so does each segment's pair of indexes.
  [[nodiscard]] size_t sync_count() const { return 6 + 2 * (input_.durable ? input_.indexes.size() : 1); }

  // --- The steps of a seal without their syncs, for SealAllJob
  IoResult<> write_all();
  IoResult<> rename_side_file();
  IoResult<> rename_auxiliary_files();
  // After this call step() only unlinks files. Few logs have files to unlink.
  void skip_to_unlinking() { phase_ = Phase::unlinking; }
  [[nodiscard]] bool unlinks() const { return !input_.to_unlink.empty(); }
  void fail(IoError error) { error_ = error; }

 private:
  IoResult<bool> next();
  [[nodiscard]] std::string path_of(std::string_view name) const { return input_.directory + "/" + std::string(name); }
  [[nodiscard]] std::string snapshot_path(Offset offset) const;
  [[nodiscard]] Bytes side_file() const;

  Input input_;
  size_t indexes_done_ = 0;
  size_t unlinked_ = 0;
  enum class Phase : uint8_t { indexes, epochs, side_file, snapshot, unlinking } phase_ = Phase::indexes;
  std::optional<IoError> error_;
};

// Writes the indexes, snapshots and checksums of many logs in one job.
class SealAllJob final : public Job {
 public:
  static constexpr std::string_view kName = "seal logs";

  struct Seal {
    LogNumber log{0};
    std::unique_ptr<SealJob> job;
  };
  SealAllJob(Disk& disk, std::vector<Seal> seals)
      : Job(JobPriority::background), disk_(disk), seals_(std::move(seals)) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const std::vector<Seal>& seals() const { return seals_; }

 private:
  enum class Phase : uint8_t { write, side_files, auxiliary, rest, individually };

  void sync();
  Step step_of(SealJob& seal);

  Disk& disk_;
  std::vector<Seal> seals_;
  const uint64_t sync_all_failures_ = disk_.sync_all_failure_count();
  Phase phase_ = Phase::write;
  size_t at_ = 0;
};

}  // namespace ottla
