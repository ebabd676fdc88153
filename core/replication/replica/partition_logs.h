// The logs of this broker's partitions, across its data directories: which directory has a log, which one gets a new
// log, and which logs are strays.
//
// After a start, every log on the disks is reconciled with the first metadata image. A log that the image does not
// assign to this broker is a stray, and its folder is renamed to "...-stray". The topic may have been deleted while the
// broker was down. But a wrong or lost metadata log looks the same, so a stray is never deleted.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "core/metadata/image.h"
#include "core/replication/replica/data_directories.h"
#include "core/replication/replica/replica_log_info.h"
#include "core/replication/replica/replica_table.h"

namespace ottla {

class PartitionLogs {
 public:
  // The cost of creating, deleting or renaming a log, in the units of turn_budget.h.
  static constexpr int64_t kLogFilesWork = 100;
  // The position of a walk over all logs.
  struct Position {
    size_t directory = 0;
    // The last log that the walk has visited.
    TopicPartition after{};
  };

  // The arguments outlive this object. A log's replica is destroyed in `table` before the log is deleted or set aside.
  PartitionLogs(BrokerId self, std::span<const OpenDirectory> directories, ReplicaTable& table, LogSink& sink,
                int64_t turn_work_max)
      : self_(self), directories_(directories), table_(table), sink_(sink), budget_(turn_work_max) {}

  [[nodiscard]] std::span<const OpenDirectory> directories() const { return directories_; }
  [[nodiscard]] LogDirectory& directory(LogNumber log) const { return *directories_[directory_of(log)].logs; }
  // Returns the log without loading it, or null if there is none or it belongs to another topic of that name.
  [[nodiscard]] Log* find(const TopicId& topic, const TopicPartition& partition) const;
  [[nodiscard]] Log* find(const TopicImage& topic, PartitionIndex index) const {
    return find(topic.id, {topic.name, index});
  }
  // Advances the walk. Returns null at its end.
  [[nodiscard]] Log* next(Position& position) const;

  // Returns the directory for a new log, or null if the image names one that is missing or has failed.
  [[nodiscard]] LogDirectory* choose_directory(const PartitionImage& image) const;
  // Whether the replica is being added again, and the image names another directory than the one with its old log.
  [[nodiscard]] bool is_misplaced(const PartitionImage& image, const Log& log) const;
  // Whether the journal knows of records in the log, but its folder has no segment at all.
  [[nodiscard]] bool has_lost_files(const Log& log) const;
  void mark_stray(Log& log, std::string_view why);
  void remove(const TopicId& topic, const TopicPartition& partition);

  void begin_reconciling(const ImagePtr& first_image) { first_image_ = first_image; }
  void continue_reconciling();
  // Reconciles one partition's log with the first image ahead of the others, because it is needed now. Doing so twice
  // is harmless.
  void reconcile(const TopicPartition& partition);
  [[nodiscard]] bool is_reconciling() const { return first_image_ != nullptr; }

  // Limits the file operations of a turn. A log that a request needs is created even if the budget is used up.
  [[nodiscard]] TurnBudget& budget() { return budget_; }
  [[nodiscard]] const TurnBudget& budget() const { return budget_; }

  // Returns how far the journal of each working data directory is durable, where that is known.
  [[nodiscard]] std::vector<DirectoryPosition> journal_positions() const;
  // Computes the disk usage by visiting every log. The caller fills in the free size.
  [[nodiscard]] DiskUsage disk_usage() const;

 private:
  void reconcile_log(Log& log);
  [[nodiscard]] bool belongs_to_other_topic(const Log& log, const TopicId& topic);

  const BrokerId self_;
  const std::span<const OpenDirectory> directories_;
  ReplicaTable& table_;
  LogSink& sink_;
  TurnBudget budget_;
  // The first metadata image after the start. It is held only while the logs are being reconciled with it.
  ImagePtr first_image_;
  Position reconciled_;
};

}  // namespace ottla
