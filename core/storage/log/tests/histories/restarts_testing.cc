// Crashes, kills and shutdowns in a history, and what must be there after the restart.
#include <algorithm>

#include "core/foundation/io/whole_file.h"
#include "core/storage/log/tests/histories/run_testing.h"

namespace ottla::log_testing {

void HistoryRun::make_log() {
  TopicId topic;
  topic.bytes.fill(7);
  auto created = directory_->create(partition_, topic, options_.settings);
  // The journal may still list the log that was lost.
  step_until(
      [&] {
        if (!created.ok() && created.error() == LogError::not_ready) {
          created = directory_->create(partition_, topic, options_.settings);
        }
        return created.ok() || created.error() != LogError::not_ready;
      },
      1000);
  if (!created.ok()) {
    if (!had_fault()) violate("a partition cannot be created");
    return;
  }
  number_ = (*created)->number();
  model_ = LogModel();
}

bool HistoryRun::start() {
  auto started = LogDirectory::start(disk_, *jobs_, lines_, marks_, entropy_, options_, clock_.now());
  if (!started.ok()) return false;
  directory_ = std::move(*started);
  cleaner_ = std::make_unique<Compactor>(*directory_, entropy_, Compactor::Options{.map_size_max = 1 << 12});
  return true;
}

void HistoryRun::drop_all() {
  jobs_->drop_all();
  cleaner_.reset();
  directory_.reset();
}

void HistoryRun::begin() {
  if (!start()) return violate("an empty directory does not start");
  make_log();
}

void HistoryRun::end_process(Shutdown shutdown, std::optional<Damage> damage) {
  bool exact = false;
  if (shutdown == Shutdown::stop) {
    disk_.faults().clear();
    disk_.set_capacity(int64_t{1} << 40);
    disk_full_ = false;
    exact = run_to_stop();
    if (over()) return;
    if (!disk_.has_power()) {
      ++outcome_.crashes;
      shutdown = Shutdown::power;
    }
  }
  if (shutdown == Shutdown::power && cleaner_->compacting()) ++outcome_.crashes_in_compaction;
  read_held(true);
  held_.clear();
  searches_.clear();
  if (directory_ != nullptr) journal_size_ = directory_->journal.metrics().size;
  drop_all();
  // After a failed sync the page cache shows bytes that the disk does not have, and a process that starts then cannot
  // know it. So the whole machine restarts here.
  const bool power_lost = shutdown == Shutdown::power || (sync_failed_ && !exact);
  if (power_lost) {
    disk_.crash();
  } else if (!damage.has_value()) {
    kept_end_ = model_.log_end;
  }
  disk_.faults().clear();
  disk_.set_capacity(int64_t{1} << 40);
  disk_full_ = was_full_ = false;
  // An error that no process has seen yet is still reported to the next one.
  if (power_lost) sync_failed_ = false;
  hits_at_start_ = disk_.faults().hit_count();
  // Recovery takes damaged batches behind the manifest's end for torn ones.
  if (damage.has_value() && (exact || !damage->log)) damage_files(*damage, exact);
  save_caches();
  recover(exact && !damage.has_value());
  if (damage.has_value()) find_every_batch();
  kept_end_.reset();
  is_journal_damaged_ = false;
}

// True when the whole shutdown succeeded, so that the next startup knows everything.
bool HistoryRun::run_to_stop() {
  const auto settled = [this] { return log() == nullptr || log()->state() != LogState::loading; };
  for (int turn = 0; turn < 100 && !settled() && disk_.has_power() && !over(); ++turn) advance(97);
  if (over() || !disk_.has_power()) return false;
  cleaner_->stop();
  directory_->stop();
  const auto stopped = [this] { return directory_->stopped(); };
  if (!step_until(stopped) || !disk_.has_power()) return false;
  Log* found = log();
  return found != nullptr && found->state() == LogState::ready && found->durability.synced_end() == found->log_end();
}

void HistoryRun::recover(bool exact) {
  for (int attempt = 0; !over(); ++attempt) {
    recovering_ = true;
    const bool done = start_and_load(exact);
    recovering_ = false;
    if (done || over()) break;
    ++outcome_.crashes_in_recovery;
    held_.clear();
    drop_all();
    disk_.crash();
    kept_end_.reset();
    exact = false;
    if (attempt > 20) violate("recovery does not come to an end");
  }
  observe();
}

bool HistoryRun::start_and_load(bool exact) {
  if (!start()) {
    if (disk_.has_power()) violate("the directory does not start");
    return false;
  }
  Log* found = log();
  if (found == nullptr) {
    if (directory_durable_) violate("the partition is gone");
    make_log();
    return disk_.has_power();
  }
  Log& log = *found;
  if (exact && (!directory_->started_clean || !log.ends_known() || log.log_end() != model_.log_end)) {
    violate("the log end is not known after a clean shutdown");
    return true;
  }
  log.loader.load();
  (void)step_until([&] { return log.state() != LogState::loading; });
  if (!disk_.has_power()) return false;
  if (over()) return true;
  // With a part of the journal, acknowledged batches may be gone. The log has to say so.
  const bool admits_loss = is_journal_damaged_ && (log.may_lack_records() || log.state() == LogState::quarantined);
  if (admits_loss || (log.state() == LogState::quarantined && quarantine_allowed_)) {
    outcome_.quarantined = 1;
    return true;
  }
  if (log.state() != LogState::ready) {
    violate("the log is " + std::string(text(log.state())) + " after a restart: " + log.failure_reason());
    return true;
  }
  log.durability.set_complete();
  if (exact && log.log_end() != model_.log_end) violate("a clean shutdown lost batches");
  if (exact && log.log_start() != model_.log_start) violate("a clean shutdown lost the start");
  const std::vector<std::pair<ProducerId, size_t>> sure = [&] {
    std::vector<std::pair<ProducerId, size_t>> counts;
    for (const auto& [id, producer] : model_.producers) counts.emplace_back(id, producer.guaranteed_count);
    return counts;
  }();
  if (!adopt(log)) return false;
  if (over()) return true;
  // A clean shutdown saves everything that is known of producers.
  if (exact) {
    for (const auto& [id, count] : sure) {
      ModelProducer& producer = model_.producers[id];
      producer.guaranteed_count = std::max(producer.guaranteed_count, std::min(count, producer.window.size()));
    }
  }
  return disk_.has_power();
}

void HistoryRun::maybe_unload(uint32_t draw) {
  const bool blocking = draw % 64 == 1;
  if ((draw % 8 != 0 && !blocking) || over()) return;
  if (blocking) directory_->sync();
  // unload() may begin a seal, and may have to wait for something else first. Both take time.
  for (int attempt = 0; attempt < (blocking ? 3 : 1); ++attempt) {
    Log* log = ready_log();
    if (log == nullptr || model_.truncating.has_value() || model_.restarting.has_value()) return;
    if (log->unload(clock_.now())) {
      ++outcome_.unloads;
      return;
    }
    if (blocking) run_while([&] { return log->has_running_jobs(); }, 100);
  }
}

void HistoryRun::reload() {
  Log* log = this->log();
  if (log == nullptr || log->state() != LogState::dormant || !disk_.has_power()) return;
  log->loader.load();
  (void)step_until([&] { return log->state() != LogState::loading; });
  if (!disk_.has_power() || over()) return;
  if (log->state() == LogState::ready) {
    (void)compare_all(*log);
  } else if (!had_fault()) {
    violate("the log is " + std::string(text(log->state())) + " after its reload: " + log->failure_reason());
  }
}

// Reads every batch by its last offset, so that each entry of the indexes is used.
void HistoryRun::find_every_batch() {
  for (size_t index = 0; index < model_.batches.size(); ++index) {
    Log* log = ready_log();
    if (log == nullptr || over()) return;
    const Offset last = model_.batches[index].last;
    if (last < model_.log_start) continue;
    const ReadRequest request{.offset = last, .end = model_.log_end, .size_max = 1};
    const uint64_t changes = changes_;
    const auto found = read_warm(*log, request);
    if (!found.has_value() || changes != changes_ || !check_read(*found, request, false)) return;
  }
}

// --- Damage

// Keeps some versions of the files beside the segments, to put them back later.
void HistoryRun::save_caches() {
  const auto entries = disk_.list(partition_.text());
  for (const DirectoryEntry& entry : entries.ok() ? *entries : std::vector<DirectoryEntry>()) {
    const auto name = parse_offset_file_name(entry.name);
    if (name.has_value() && (name->suffix == kLogSuffix || !name->state.empty())) continue;
    const std::string path = partition_.text() + "/" + entry.name;
    if (saved_caches_.contains(path) && prng_.chance(2, 3)) continue;
    if (auto bytes = read_whole_file(disk_, path, 1 << 20); bytes.ok()) saved_caches_[path] = std::move(*bytes);
  }
}

void HistoryRun::damage_files(const Damage& damage, bool was_stopped) {
  disk_.cut_power_after(uint64_t{1} << 60);  // not during this
  if (!damage.log && damage.b / 16'384 % 4 == 0) {
    for (const auto& [path, bytes] : saved_caches_) {
      if (prng_.chance(1, 2) && replace_file(disk_, path, bytes).ok()) ++outcome_.damaged_files;
    }
    return;
  }
  std::vector<std::string> paths;
  const std::string directory = partition_.text();
  for (const std::string& in : {std::string(), directory}) {
    const auto entries = disk_.list(in);
    if (!entries.ok()) continue;
    for (const DirectoryEntry& entry : *entries) {
      if (entry.is_directory || entry.name == ".lock") continue;
      const bool batches = entry.name.ends_with(kLogSuffix);
      // Compaction's file is no cache either: an intent may have made it a segment.
      if (batches != damage.log || entry.name.ends_with(kCleanedLogSuffix)) continue;
      paths.push_back(in.empty() ? entry.name : in + "/" + entry.name);
    }
  }
  // Index files are chosen more often than their number suggests, because they are trusted once their checksums fit.
  std::vector<std::string> indexes;
  std::copy_if(paths.begin(), paths.end(), std::back_inserter(indexes), [](const std::string& path) {
    return path.ends_with(kIndexSuffix) || path.ends_with(kTimeIndexSuffix);
  });
  if (!indexes.empty() && damage.b / 1'024 % 3 == 0) paths = std::move(indexes);
  if (paths.empty()) return;
  const std::string& path = paths[damage.a % paths.size()];
  const auto status = disk_.status(path);
  if (!status.ok()) return;
  // Kafka's own files have no checksums, so nobody could notice a digit that became another one.
  const bool unchecked =
      path.ends_with(kPartitionMetadataFile) || path.ends_with(kRecoveryPointFile) || path.ends_with(kLogStartFile);
  const bool is_journal = JournalFile::parse(path).has_value();
  const int64_t size = is_journal ? std::min(status->size, journal_size_) : status->size;
  int64_t at = size > 0 ? (damage.b >> 4) % size : 0;
  if (is_journal) at -= at % kFrameAlignment - at % 256;  // most frames are short
  // Without its last frames, a journal is that of an earlier crash. After a crash, nobody can notice that.
  is_journal_damaged_ = is_journal && !was_stopped;
  switch (is_journal_damaged_ ? 0 : damage.b % 4) {
    case 0:
      if (unchecked || !disk_.flip_bit(path, at, (damage.b >> 2) % 8)) return;
      break;
    case 1:
      if (!disk_.zero_page(path, at)) return;
      break;
    case 2: {
      auto file = disk_.open(path, Access::read_write);
      if (!file.ok() || !(*file)->truncate(at).ok() || !(*file)->sync().ok()) return;
      break;
    }
    default:
      if (!disk_.unlink(path).ok() || !disk_.sync_directory(parent_path(path)).ok()) return;
  }
  ++outcome_.damaged_files;
  disk_.drop_cache();
  // Another program, like a backup, may have read the file since. Then the damage is in the cache, and no reader has to
  // wait for it.
  if (damage.b / 4'096 % 2 == 0) (void)read_whole_file(disk_, path, 1 << 20);
  if (damage.log) quarantine_allowed_ = true;
}

}  // namespace ottla::log_testing
