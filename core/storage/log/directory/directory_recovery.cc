#include "core/storage/log/directory/directory_recovery.h"

#include <algorithm>
#include <map>
#include <utility>

#include "core/foundation/base/ascii.h"
#include "core/foundation/model/limits/log.h"
#include "core/foundation/model/node_event.h"
#include "core/foundation/model/topic_name.h"
#include "core/storage/log/journal/journal_recovery.h"
#include "core/storage/log/load/partition_directory.h"

namespace ottla {
namespace {

class DirectoryRecovery {
 public:
  DirectoryRecovery(LogHost& host, const OtherDirectories& others) : host_(host), others_(others) {}

  IoResult<RecoveredDirectory> run(size_t sync_all_above) {
    OTTLA_TRY(entries_, disk_.list(""));
    if (has(kOldCheckpointFile)) return Failure(IoError::unsupported);
    std::vector<JournalFile> files = find_journal_files(entries_);
    if (has(kHighWatermarkFile)) OTTLA_TRY_DONE(remove_own_files(std::exchange(files, {})));
    const bool was_stopped = has(kCleanShutdownFile);
    const bool has_journal = !files.empty();
    OTTLA_TRY(RecoveredJournal journal, read_journal(disk_, host_.marks, std::move(files), was_stopped));
    host_.started_clean = was_stopped && (journal.ends_with_shutdown || !has_journal);
    if (host_.started_clean) host_.marks.hit(Mark::clean_shutdown);
    if (has_journal && !host_.started_clean) OTTLA_TRY_DONE(rewrite_last_frame(disk_, journal.end));
    host_.journal.open(std::move(journal.end));
    // With the same name, the later log has the higher id, and the record of the other one's removal is lost.
    for (RecoveredLog& log : journal.logs) {
      const auto [at, is_new] = known_.try_emplace(log.manifest.partition);
      if (!is_new) host_.journal.append_removal(at->second.manifest);
      at->second = std::move(log);
    }
    if (disk_.ignores_case()) remove_older_spellings();
    OTTLA_TRY_DONE(find_logs(was_stopped));
    OTTLA_TRY_DONE(redo(sync_all_above));
    // The journal must have what Kafka's checkpoints have said, before these are removed.
    if (is_checkpoint_read_) OTTLA_TRY_DONE(host_.journal.write_frame_now());
    OTTLA_TRY_DONE(remove_exports());
    return std::move(found_);
  }

 private:
  [[nodiscard]] bool has(std::string_view name) const {
    return std::ranges::binary_search(entries_, name, {},
                                      [](const auto& entry) { return std::string_view(entry.name); });
  }

  // Recovery would report Kafka's changes as damage.
  IoResult<> remove_own_files(const std::vector<JournalFile>& journal) {
    host_.sink.info("Apache Kafka has used this data directory, so each log is read in full at its first use",
                    {{"directory", disk_.name()}});
    for (const DirectoryEntry& entry : entries_) {
      const std::string side_file = entry.name + "/" + std::string(kSideFile);
      if (!entry.is_directory || !disk_.status(side_file).ok()) continue;
      OTTLA_TRY_DONE(disk_.unlink(side_file));
      OTTLA_TRY_DONE(disk_.sync_directory(entry.name));
    }
    for (const JournalFile& file : journal) OTTLA_TRY_DONE(disk_.unlink(file.name()));
    return disk_.sync_directory("");
  }

  // Whether a crash has come between the rename that removes a log and the journal's record of that. The folder is
  // deleted only after the record (detached_folders.h). Its name tells it from the folder of an earlier log. A damaged log
  // that was being set aside has no such name, so it counts as missing, and as damaged again.
  [[nodiscard]] bool was_renamed(const LogManifest& log) const {
    constexpr size_t kRandomDigits = 16;
    const auto has_folder = [&](const std::string& example) {
      const std::string_view prefix = std::string_view(example).substr(0, example.rfind('-') - kRandomDigits);
      const auto entry =
          std::ranges::lower_bound(entries_, prefix, {}, [](const auto& each) { return std::string_view(each.name); });
      return entry != entries_.end() && entry->name.starts_with(prefix);
    };
    const Uuid unique = unique_of_log(log.id.value(), Uuid());
    return has_folder(deleted_directory_name(log.partition, unique)) ||
           (!host_.started_clean && has_folder(stray_directory_name(log.partition, unique)));
  }

  // Names that differ only in case are one name here, so the same holds for them.
  void remove_older_spellings() {
    std::map<TopicPartition, uint64_t> newest;
    const auto newest_of = [&](const TopicPartition& name) -> uint64_t& {
      return newest[{lower_case(name.topic), name.partition}];
    };
    for (const auto& [name, log] : known_)
      newest_of(name) = std::max<uint64_t>(newest_of(name), log.manifest.id.value());
    std::erase_if(known_, [&](const auto& entry) {
      const bool is_older = entry.second.manifest.id.value() < newest_of(entry.first) && !has(entry.first.text());
      if (is_older) host_.journal.append_removal(entry.second.manifest);
      return is_older;
    });
  }

  IoResult<> find_logs(bool was_stopped) {
    std::map<TopicPartition, LogManifest> unknown;
    const auto doubted_count =
        static_cast<size_t>(std::ranges::count_if(known_, [](const auto& each) { return each.second.is_in_doubt; }));
    const auto add_known = [&](RecoveredLog& log) {
      LogStatus& status = log.manifest.status;
      status.is_closed &= host_.started_clean && !log.is_in_doubt && !log.manifest.needs_import();
      if (log.is_in_doubt) {
        status.may_lack_records |= !was_stopped;
        if (log.manifest.needs_import()) host_.marks.hit(Mark::manifest_lost);
        host_.journal.append_manifest(RecordKind::manifest, log.manifest, Urgency::now);
      }
      found_.logs.push_back(std::move(log.manifest));
    };
    const auto add_with_new_folder = [&](RecoveredLog& log) -> IoResult<> {
      IoResult<> made = disk_.make_directory(log.manifest.partition.text());
      if (made.ok()) add_known(log);
      if (made.ok() || made.error() != IoError::exists || !disk_.ignores_case()) return made;
      host_.journal.append_removal(log.manifest);  // a later log has the folder, under another spelling
      return {};
    };
    for (const DirectoryEntry& entry : entries_) {
      auto partition = entry.is_directory ? parse_partition_directory(entry.name) : std::nullopt;
      if (!partition.has_value() || partition->text() != entry.name) {
        found_.others.push_back(entry);
      } else if (auto log = known_.extract(*partition); !log.empty()) {
        add_known(log.mapped());
      } else {
        unknown[*partition].partition = *partition;
      }
    }
    // The metadata log does not wait for the journal to learn that its folder is durable. But it is older than any other.
    const bool has_logs_here = !found_.logs.empty() || !unknown.empty() || known_.size() > 1;
    const auto has_other_logs = [&] { return has_logs_here || (others_.have_logs && others_.have_logs()); };
    for (auto& [partition, log] : known_) {
      // After a crash a log stays new until it is loaded. But a clean shutdown has made its folder durable.
      const bool may_lack_folder = log.manifest.status.is_new && !host_.started_clean;
      if (may_lack_folder && (partition.topic != kMetadataTopic || !has_other_logs())) {
        host_.marks.hit(Mark::new_directory_created);
        OTTLA_TRY_DONE(add_with_new_folder(log));
      } else if (was_renamed(log.manifest)) {
        host_.journal.append_removal(log.manifest);
      } else if (partition.topic == kMetadataTopic) {
        host_.has_lost_metadata_log = true;
        host_.journal.append_removal(log.manifest);
      } else if (others_.have_folder && others_.have_folder(log.manifest)) {
        found_.moved.push_back(std::move(log.manifest));
      } else {
        report_event(host_.sink, NodeEvent::folder_missing, {{"partition", partition.text()}});
        log.is_in_doubt = log.manifest.status.may_lack_records = true;
        OTTLA_TRY_DONE(add_with_new_folder(log));
      }
    }
    if (doubted_count > 0) {
      host_.sink.warn("a frame of the journal is torn or damaged, so its logs are checked against their files",
                      {{"directory", disk_.name()}, {"partitions", doubted_count}});
    }
    if (unknown.empty()) return {};
    OTTLA_TRY_DONE(read_checkpoints(unknown));
    host_.has_lost_journal = host_.journal.durable_frame() == 0;
    if (host_.has_lost_journal && !is_checkpoint_read_) {
      host_.sink.warn("the journal is missing or has no intact frame, so deleted records may be back",
                      {{"directory", disk_.name()}});
    }
    host_.sink.info("importing logs that are not in the journal",
                    {{"directory", disk_.name()}, {"partitions", unknown.size()}});
    for (auto& [partition, manifest] : unknown) {
      manifest.id = host_.journal.next_id();
      manifest.status.may_lack_records = !was_stopped;
      host_.journal.append_manifest(RecordKind::create, manifest, Urgency::now);
      found_.logs.push_back(std::move(manifest));
    }
    return {};
  }

  IoResult<> read_checkpoints(std::map<TopicPartition, LogManifest>& logs) {
    for (const std::string_view file : {kRecoveryPointFile, kLogStartFile}) {
      OTTLA_TRY(const auto bytes, read_if_readable(disk_, file, limits::kCheckpointFileSizeMax));
      if (!bytes.has_value()) continue;
      const auto lines = decode_offset_checkpoint(*bytes);
      if (!lines.ok()) {
        host_.marks.hit(Mark::checkpoint_damaged);
        host_.sink.warn("ignoring a damaged checkpoint", {{"file", file}, {"flaw", text(lines.error())}});
        continue;
      }
      is_checkpoint_read_ = true;
      for (const auto& [partition, offset] : *lines) {
        if (const auto log = logs.find(partition); log != logs.end())
          (file == kLogStartFile ? log->second.status.log_start : log->second.import_end) = offset;
      }
    }
    return {};
  }

  // A log for which this fails keeps its copies, and its load tries again. So does one whose folder may have been moved.
  IoResult<> redo(size_t sync_all_above) {
    std::vector<LogManifest*> logs;
    for (LogManifest& log : found_.logs) {
      if (!log.copies.empty() && !(others_.have_folder && others_.have_folder(log))) logs.push_back(&log);
    }
    const auto redo_each = [&](bool syncs) {
      std::erase_if(logs, [&](const LogManifest* log) {
        RedoJob job(disk_, host_.marks, host_.journal.files(), *log, syncs);
        run_to_completion(job);
        if (job.error().has_value())
          host_.sink.warn("cannot write a log's batches from the journal",
                          {{"error", describe(*job.error(), log->partition.text())}});
        return job.error().has_value();
      });
    };
    const bool are_many = !logs.empty() && logs.size() >= sync_all_above;
    if (are_many) redo_each(false);
    if (!are_many || !disk_.sync_all().ok()) redo_each(true);
    for (LogManifest* log : logs) {
      JournalRecord& record = host_.journal.begin_record(RecordKind::synced, log->id, log->status);
      record.synced_base = kNoOffsetMax;
      host_.journal.append(record, *log, Urgency::later);
    }
    return {};
  }

  // These files describe the last shutdown, and would mislead Kafka and an import from now on. Kafka's own file goes
  // first: as long as it is there, the next start begins anew and needs the others.
  IoResult<> remove_exports() {
    if (has(kHighWatermarkFile)) {
      OTTLA_TRY_DONE(disk_.unlink(kHighWatermarkFile));
      OTTLA_TRY_DONE(disk_.sync_directory(""));
    }
    bool has_removed = false;
    for (const std::string_view file : {kCleanShutdownFile, kRecoveryPointFile, kLogStartFile, kCleanerFile}) {
      if (has(file)) OTTLA_TRY_DONE(disk_.unlink(file));
      has_removed |= has(file);
    }
    return has_removed ? disk_.sync_directory("") : IoResult<>();
  }

  LogHost& host_;
  const OtherDirectories& others_;
  Disk& disk_ = host_.disk;
  std::vector<DirectoryEntry> entries_;
  std::map<TopicPartition, RecoveredLog> known_;  // until their directories are found
  bool is_checkpoint_read_ = false;
  RecoveredDirectory found_;
};

}  // namespace

IoResult<RecoveredDirectory> recover_directory(LogHost& host, size_t sync_all_above, const OtherDirectories& others) {
  return DirectoryRecovery(host, others).run(sync_all_above);
}

}  // namespace ottla
