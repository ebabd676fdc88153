// This node's replica of the metadata log, with the state that must change together with it: the voters that it names,
// its snapshots, and its high watermark. All roles share it.
//
// The high watermark never goes back, and no truncation is requested below it. The journal stores it within a second,
// so that a node also refuses a leader that lacks what was committed before its restart.
#pragma once

#include <algorithm>
#include <map>
#include <optional>

#include "core/foundation/base/log_sink.h"
#include "core/foundation/io/job.h"
#include "core/protocol/record/decompression_scratch.h"
#include "core/replication/raft/quorum_options.h"
#include "core/replication/raft/quorum_snapshots.h"
#include "core/replication/raft/rules.h"
#include "core/replication/raft/voter_history.h"
#include "core/storage/log/log_directory.h"
#include "core/storage/log/read/records_reader.h"

namespace ottla {

// Kafka's fixed id for the metadata log, which is not a topic of the cluster.
inline constexpr TopicId kMetadataTopicId{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}};

namespace raft {

// Returns the offset after the last batch, or nothing if the batches are malformed.
std::optional<Offset> next_offset_after(BytesView batches);

class MetadataLog {
 public:
  // The arguments must outlive this object.
  MetadataLog(const QuorumOptions& options, LogDirectory& directory, Jobs& jobs, LogSink& sink);

  [[nodiscard]] const TopicPartition& partition() const { return partition_; }
  // The log directory owns the log, and keeps it for as long as the directory exists.
  void attach(Log* log) { log_ = log; }
  // Returns null until the log has been created.
  [[nodiscard]] Log* local() const { return log_; }
  // Like local(), but also returns null while the log loads, truncates or recovers from a failed sync, and while the
  // directory stops.
  [[nodiscard]] Log* ready() const;

  [[nodiscard]] Offset start() const { return log_ == nullptr ? Offset(0) : log_->log_start(); }
  [[nodiscard]] Offset end() const { return log_ == nullptr ? Offset(0) : log_->log_end(); }
  [[nodiscard]] Offset durable_end() const { return log_ == nullptr ? Offset(0) : log_->durable_end(); }
  [[nodiscard]] bool empty() const { return end() == Offset(0); }
  [[nodiscard]] LogPosition position() const;

  [[nodiscard]] Offset high_watermark() const { return high_watermark_; }
  void advance_high_watermark(Offset offset);
  void store_high_watermark();
  // Returns the current high watermark, or the one that the data directory's journal has stored if that is higher.
  [[nodiscard]] Offset known_committed_end() const { return std::max(high_watermark_, log_->last_high_watermark()); }

  // Returns the checksum of the batch that began the epoch, or 0 if that is no longer known. Voters that have lost
  // their state may use an epoch number again, and the checksum tells the two epochs apart.
  [[nodiscard]] uint32_t epoch_id(LeaderEpoch epoch) const;
  void note_epoch_start(const BatchView& batch, LeaderEpoch epoch);

  // This reader is used at startup and to send batches to followers. The controller reads with a separate one.
  RecordsReader& reader() { return reader_; }
  // Whether the batches are whole, and their checksums match.
  bool are_intact(BytesView batches);

  // --- Voters

  VoterHistory& history() { return history_; }
  [[nodiscard]] const VoterHistory& history() const { return history_; }
  // Applies the changes of voters and epochs that these batches contain. Returns false if one of them cannot be read.
  [[nodiscard]] bool apply_voter_changes(BytesView batches);

  // --- Truncation

  // Begins to truncate the log. If the log refuses, nothing changes.
  void truncate_to(Offset offset);
  // Begins to replace the log with a snapshot from the leader, which is already on disk. Returns false if the log
  // refuses.
  [[nodiscard]] bool install(SnapshotStore& stored);
  // Returns true from truncate_to() or install() until finish_truncation().
  [[nodiscard]] bool is_truncating() const { return is_truncating_; }
  // Call this when the log is ready again after a truncation.
  void finish_truncation();

  QuorumSnapshots& snapshots() { return snapshots_; }
  [[nodiscard]] const QuorumSnapshots& snapshots() const { return snapshots_; }

 private:
  // The metadata log's TopicPartition is cached, because every turn needs it and constructing its long name allocates.
  const TopicPartition partition_;
  LogDirectory& directory_;
  Log* log_ = nullptr;
  VoterHistory history_;
  QuorumSnapshots snapshots_;
  Offset high_watermark_;
  bool is_truncating_ = false;
  // Only the ids of the latest epochs are kept.
  std::map<LeaderEpoch, uint32_t> epoch_ids_;
  RecordsReader reader_;
  DecompressionScratch scratch_;
};

}  // namespace raft
}  // namespace ottla
