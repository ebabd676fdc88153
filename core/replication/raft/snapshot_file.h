// Snapshots of the metadata log are files with Kafka's names, `<end offset, 20 digits>-<epoch, 10 digits>.checkpoint`,
// and Kafka's format. A snapshot is a sequence of batches: a control batch (SnapshotHeader, KRaftVersion, Voters), the
// batches of records, and a control batch (SnapshotFooter). Its offsets begin at 0, and every batch has the snapshot's
// epoch. If the footer is missing or anything is wrong, the whole file counts as damaged.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/io/disk.h"
#include "core/foundation/io/job.h"
#include "core/replication/raft/control_batches.h"
#include "core/replication/raft/quorum_state.h"
#include "core/storage/log/log_error.h"
#include "core/storage/log/replicated_log.h"

namespace ottla {

struct SnapshotId {
  Offset end;
  LeaderEpoch epoch = kNoLeaderEpoch;

  // Only a valid id can be turned into a file name.
  [[nodiscard]] bool is_valid() const { return end >= Offset(0) && epoch >= LeaderEpoch(0); }

  friend auto operator<=>(const SnapshotId&, const SnapshotId&) = default;
};
std::string snapshot_file_name(const SnapshotId& id);
std::optional<SnapshotId> parse_snapshot_file_name(std::string_view name);

void encode_snapshot(const ReplicatedLog::Snapshot& snapshot, const QuorumMembers& members, Timestamp now,
                     BytesBuffer& out);
// Checks every byte, and returns the batches of records as a slice of `bytes`. The voters that the snapshot names are
// put into `members`.
FormatResult<Bytes> decode_snapshot(const SnapshotId& id, const Bytes& bytes, QuorumMembers& members);

// Reads the other files of the log's directory: quorum-state, and the newest snapshot that is not damaged.
class QuorumFilesRead final : public Job {
 public:
  static constexpr std::string_view kName = "read quorum files";

  QuorumFilesRead(Disk& disk, std::string directory)
      : Job(JobPriority::metadata), disk_(disk), directory_(std::move(directory)) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }
  [[nodiscard]] const std::optional<QuorumState>& state() const { return state_; }
  [[nodiscard]] bool state_damaged() const { return state_damaged_; }
  // Returns the undamaged snapshots, sorted by their end offsets.
  [[nodiscard]] const std::vector<SnapshotId>& valid() const { return valid_; }
  [[nodiscard]] const std::vector<SnapshotId>& damaged() const { return damaged_; }
  // Returns the voters that the newest undamaged snapshot names.
  [[nodiscard]] const QuorumMembers& members() const { return members_; }
  // Returns the newest undamaged snapshot.
  std::optional<ReplicatedLog::Snapshot> take_snapshot() { return std::exchange(snapshot_, std::nullopt); }

 private:
  Step list_files();
  Step read_newest();

  Disk& disk_;
  std::string directory_;
  bool has_listed_ = false;
  // The snapshots that are still to be read, sorted by their end offsets.
  std::vector<SnapshotId> unread_;
  std::optional<IoError> error_;
  std::optional<QuorumState> state_;
  bool state_damaged_ = false;
  std::vector<SnapshotId> valid_;
  std::vector<SnapshotId> damaged_;
  QuorumMembers members_;
  std::optional<ReplicatedLog::Snapshot> snapshot_;
};

// Writes quorum-state durably. With `directory_is_new`, it first syncs the directory's entry in its parent.
class VoteSave final : public Job {
 public:
  static constexpr std::string_view kName = "save vote";

  VoteSave(Disk& disk, std::string directory, bool directory_is_new, QuorumState state)
      : Job(JobPriority::metadata),
        disk_(disk),
        directory_(std::move(directory)),
        is_directory_new_(directory_is_new),
        state_(std::move(state)) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }

 private:
  Disk& disk_;
  std::string directory_;
  bool is_directory_new_;
  QuorumState state_;
  std::optional<IoError> error_;
};

// Reads a chunk of a snapshot's file, for a follower that fetches it.
class SnapshotChunkRead final : public Job {
 public:
  static constexpr std::string_view kName = "read snapshot chunk";

  SnapshotChunkRead(Disk& disk, std::string directory, const SnapshotId& id, int64_t position)
      : Job(JobPriority::request), disk_(disk), directory_(std::move(directory)), id_(id), position_(position) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }
  [[nodiscard]] const SnapshotId& id() const { return id_; }
  [[nodiscard]] int64_t position() const { return position_; }
  // Returns the size of the whole snapshot file.
  [[nodiscard]] int64_t size() const { return size_; }
  [[nodiscard]] const Bytes& bytes() const { return bytes_; }

 private:
  IoResult<> read();

  Disk& disk_;
  std::string directory_;
  SnapshotId id_;
  int64_t position_;
  int64_t size_ = 0;
  Bytes bytes_;
  std::optional<IoError> error_;
};

// Checks a snapshot that came from another node, makes it durable, and then deletes the older snapshots.
class SnapshotStore final : public Job {
 public:
  static constexpr std::string_view kName = "store snapshot";

  SnapshotStore(Disk& disk, std::string directory, const SnapshotId& id, Bytes bytes, std::vector<SnapshotId> obsolete)
      : Job(JobPriority::metadata),
        disk_(disk),
        directory_(std::move(directory)),
        id_(id),
        bytes_(std::move(bytes)),
        obsolete_(std::move(obsolete)) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }
  [[nodiscard]] bool is_damaged() const { return is_damaged_; }
  [[nodiscard]] const SnapshotId& id() const { return id_; }
  [[nodiscard]] const QuorumMembers& members() const { return members_; }
  ReplicatedLog::Snapshot take_snapshot() { return std::move(snapshot_); }

 private:
  Disk& disk_;
  std::string directory_;
  SnapshotId id_;
  Bytes bytes_;
  std::vector<SnapshotId> obsolete_;
  bool is_damaged_ = false;
  std::optional<IoError> error_;
  QuorumMembers members_;
  ReplicatedLog::Snapshot snapshot_;
};

// Encodes a snapshot and makes it durable, and then deletes those that it makes obsolete.
class SnapshotSave final : public Job {
 public:
  static constexpr std::string_view kName = "save snapshot";

  SnapshotSave(Disk& disk, std::string directory, ReplicatedLog::Snapshot snapshot, const QuorumMembers& members,
               Timestamp now, std::vector<SnapshotId> obsolete)
      : Job(JobPriority::background),
        disk_(disk),
        directory_(std::move(directory)),
        snapshot_(std::move(snapshot)),
        members_(members),
        now_(now),
        obsolete_(std::move(obsolete)) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }
  [[nodiscard]] bool saved() const { return saved_; }
  [[nodiscard]] SnapshotId id() const { return {.end = snapshot_.end, .epoch = snapshot_.epoch}; }
  [[nodiscard]] const std::vector<SnapshotId>& obsolete() const { return obsolete_; }

 private:
  bool encode_some();

  Disk& disk_;
  std::string directory_;
  ReplicatedLog::Snapshot snapshot_;
  QuorumMembers members_;
  Timestamp now_;
  std::vector<SnapshotId> obsolete_;
  // The part of the file that is encoded so far.
  BytesBuffer bytes_;
  Offset next_offset_;
  size_t unlinked_ = 0;
  bool saved_ = false;
  std::optional<IoError> error_;
};

}  // namespace ottla
