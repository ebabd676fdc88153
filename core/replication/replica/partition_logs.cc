#include "core/replication/replica/partition_logs.h"

#include <algorithm>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/log.h"
#include "core/foundation/model/node_event.h"

namespace ottla {

// A log that no checkpoint knew has no topic id until it is loaded, so its name is trusted. But it is the last choice:
// it may be the empty folder of a failed creation, which a crash has brought back.
Log* PartitionLogs::find(const TopicId& topic, const TopicPartition& partition) const {
  for (const TopicId& wanted : {topic, TopicId()}) {
    for (const OpenDirectory& each : directories_) {
      Log* log = each.logs->has_failed() ? nullptr : each.logs->find(partition);
      if (log != nullptr && log->topic_id() == wanted) return log;
    }
  }
  return nullptr;
}

Log* PartitionLogs::next(Position& position) const {
  for (; position.directory < directories_.size(); position = {.directory = position.directory + 1}) {
    if (Log* log = directories_[position.directory].logs->next_after(position.after)) {
      position.after = log->partition();
      return log;
    }
  }
  return nullptr;
}

// If the image names no directory, the one with the fewest partitions takes the log. A named directory that is missing
// is not mounted or has lost its disk, and an empty log elsewhere would be mistaken for the whole partition.
LogDirectory* PartitionLogs::choose_directory(const PartitionImage& image) const {
  if (image.has_assigned_directory(self_)) {
    const auto named = std::ranges::find(directories_, *image.directory_of(self_), &OpenDirectory::id);
    return named == directories_.end() || named->logs->has_failed() ? nullptr : named->logs.get();
  }
  LogDirectory* chosen = directories_.front().logs.get();
  for (const OpenDirectory& each : directories_) {
    if (!each.logs->has_failed() && each.logs->partition_count() < chosen->partition_count()) chosen = each.logs.get();
  }
  return chosen;
}

// A node may miss the image in which a replica was removed, before it was added again. Its old log must not join the
// ISR from another directory than the image names, or the controller would not know what a failure of that disk takes.
bool PartitionLogs::is_misplaced(const PartitionImage& image, const Log& log) const {
  const auto has_self = [this](std::span<const BrokerId> ids) { return std::ranges::count(ids, self_) > 0; };
  const LogDirectory* named = image.has_assigned_directory(self_) ? choose_directory(image) : nullptr;
  return has_self(image.adding()) && !has_self(image.isr()) && !has_self(image.elr()) && named != nullptr &&
         named != &directory(log.number());
}

bool PartitionLogs::has_lost_files(const Log& log) const {
  const LogManifest& manifest = log.manifest();
  if (!log.may_lack_records() || manifest.status.is_new || manifest.end() == Offset(0)) return false;
  const auto entries = directory(log.number()).disk.list(log.directory());
  return entries.ok() &&
         std::ranges::none_of(*entries, [](const DirectoryEntry& entry) { return entry.name.ends_with(".log"); });
}

void PartitionLogs::mark_stray(Log& log, std::string_view why) {
  // The directory destroys the log, and its name with it.
  const TopicPartition partition = log.partition();  // NOLINT(performance-unnecessary-copy-initialization)
  budget_.spend(kLogFilesWork);
  table_.destroy(log.number());
  const auto stray_path = directory(log.number()).mark_stray(partition);
  if (stray_path.ok()) {
    report_event(sink_, NodeEvent::stray_set_aside,
                 {{"partition", partition.text()}, {"why", why}, {"folder", *stray_path}});
  } else {
    sink_.error("left a stray partition in place",
                {{"partition", partition.text()}, {"why", why}, {"error", text(stray_path.error().code())}});
  }
}

void PartitionLogs::remove(const TopicId& topic, const TopicPartition& partition) {
  reconcile(partition);
  const Log* log = find(topic, partition);
  if (log == nullptr || log->topic_id() != topic) return;
  budget_.spend(kLogFilesWork);
  table_.destroy(log->number());
  if (const auto removed = directory(log->number()).remove(partition); !removed.ok()) {
    sink_.error("could not delete a partition",
                {{"partition", partition.text()}, {"error", text(removed.error().code())}});
  }
}

// --- Reconciling with the first image

void PartitionLogs::continue_reconciling() {
  while (is_reconciling() && budget_.has_left()) {
    if (Log* log = next(reconciled_)) {
      reconcile_log(*log);
    } else {
      first_image_ = nullptr;
    }
  }
}

void PartitionLogs::reconcile(const TopicPartition& partition) {
  if (!is_reconciling()) return;
  for (const OpenDirectory& each : directories_) {
    if (Log* log = each.logs->find(partition)) reconcile_log(*log);
  }
}

void PartitionLogs::reconcile_log(Log& log) {
  budget_.spend(1);
  const LogDirectory& own = directory(log.number());
  if (log.is_metadata_log() || !own.was_found(log)) return;
  // The disk may be back at the next start, before the controller has heard of its failure. Its logs count then.
  if (own.has_failed()) return;
  const TopicImage* topic = first_image_->find_topic(log.partition().topic);
  const PartitionImage* image = topic == nullptr ? nullptr : topic->find(log.partition().partition);
  if (image == nullptr) return mark_stray(log, kNoSuchPartition);
  if (!image->has_replica(self_)) return mark_stray(log, "not on this broker");
  if (belongs_to_other_topic(log, topic->id)) return mark_stray(log, "another topic of that name");
  if (!log.topic_id().is_zero()) log.loader.expect_topic(topic->id);
  // A disk that had failed may be back. Its replica was created again in the directory that the image names. The
  // start has already dealt with folders that an operator has moved or copied (folder_copies.h).
  LogDirectory* named = image->has_assigned_directory(self_) ? choose_directory(*image) : nullptr;
  Log* kept = named == nullptr ? nullptr : named->find(log.partition());
  if (kept == nullptr) kept = find(topic->id, log.partition());
  if (kept != &log) return mark_stray(log, "in two data directories");
  log.loader.expect_topic(topic->id);
}

// The journal has the topic id of each log, unless the log is to be imported. The partition's own file counts if the
// two differ, because somebody may have put back an older journal. If neither knows the log, its name is trusted.
bool PartitionLogs::belongs_to_other_topic(const Log& log, const TopicId& topic) {
  constexpr int64_t kReadFileWork = 15;
  if (log.topic_id() == topic) return false;
  budget_.spend(kReadFileWork);
  const bool known = !log.topic_id().is_zero();
  const std::string path = log.directory() + "/" + std::string(kPartitionMetadataFile);
  const auto bytes = read_whole_file(directory(log.number()).disk, path, limits::kPartitionMetadataSizeMax);
  if (!bytes.ok()) return known;
  const auto id = decode_partition_metadata(*bytes);
  return id.ok() ? *id != topic : known;
}

// --- Reports for the controller

std::vector<DirectoryPosition> PartitionLogs::journal_positions() const {
  std::vector<DirectoryPosition> positions;
  for (const auto& [logs, id] : directories_) {
    const JournalPosition position = logs->journal.position();
    // After a clean stop the logs are complete without the journal. After a crash, whole logs may be missing.
    const bool is_unknown = logs->has_lost_journal && logs->started_clean && position == JournalPosition();
    if (!logs->has_failed() && !is_unknown) positions.push_back({id, position});
  }
  return positions;
}

DiskUsage PartitionLogs::disk_usage() const {
  DiskUsage usage;
  int64_t other_size = 0;
  int64_t other_count = 0;
  const auto is_larger = [](const DiskUsage::Partition& a, const DiskUsage::Partition& b) { return a.size > b.size; };
  for (const OpenDirectory& each : directories_) {
    TopicPartition position{};
    each.logs->visit_from(position, [&](const Log& log) {
      if (log.is_metadata_log()) return true;
      usage.largest.push_back({log.topic_id(), log.partition().partition, log.size()});
      std::ranges::push_heap(usage.largest, is_larger);
      if (usage.largest.size() <= DiskUsage::kLargestMax) return true;
      std::ranges::pop_heap(usage.largest, is_larger);
      other_size += usage.largest.back().size;
      ++other_count;
      usage.largest.pop_back();
      return true;
    });
  }
  usage.usual_size = other_size / std::max<int64_t>(other_count, 1);
  return usage;
}

}  // namespace ottla
