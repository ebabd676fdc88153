#include "cluster/clients/mirror/restore_plan.h"

#include <deque>

#include "core/foundation/model/limits/mirrors.h"

namespace ottla::mirror {
namespace {

using Backup = RestorePlan::Backup;

void choose_backups(Host& host, Archive& archive, std::optional<Timestamp> until, RestorePlan& plan) {
  const std::vector<std::string> names = archive.list_manifests();
  if (names.empty()) throw Error(ErrorCode::invalid_argument, "there is no backup in " + archive.url());
  plan.time = std::min(until.value_or(Timestamp::from_ms(INT64_MAX)), *time_of_name(names.back()));
  std::set<std::string> damaged;
  const auto add_if = [&](const std::string& name, bool is_cut, const std::function<bool(const Manifest&)>& is_wanted) {
    try {
      if (damaged.contains(name)) return false;
      Manifest manifest = host.await(archive.read_manifest(name));
      if (!is_wanted(manifest)) return false;
      ArchivedState state = host.await(archive.read<ArchivedState>(manifest.state));
      plan.backups.push_back({std::move(manifest), std::move(state), is_cut});
      return true;
    } catch (const Error& error) {
      if (!is_damage(error)) throw;
      damaged.insert(name);
      plan.defects.push_back(std::string(error.what()) + ". Anything found only in that backup is lost");
      return false;
    }
  };
  const auto later =
      std::ranges::upper_bound(names, plan.time, {}, [](const std::string& name) { return *time_of_name(name); });
  auto next = later;
  while (next != names.begin() && !add_if(next[-1], false, &Manifest::is_complete)) --next;
  if (!plan.backups.empty() && (!until || plan.base().manifest.time() == plan.time)) {
    if (!until && next != later && damaged.empty())
      plan.warnings.push_back("left out the backup of " + time_text(plan.time) + ", which was not finished");
    plan.time = plan.base().manifest.time();
    return;
  }
  for (; next != names.end() && until; ++next) {
    const auto adds = [&](const Manifest& one) { return one.is_complete || std::next(next) == names.end(); };
    if (add_if(*next, true, adds) && plan.newest().manifest.begun >= plan.time) break;
  }
  for (auto name = names.rbegin(); name != names.rend() && plan.backups.empty(); ++name)
    add_if(*name, false, [](const Manifest&) { return true; });
  if (plan.backups.empty()) throw Error(ErrorCode::malformed, plan.defects.front() + ". No backup can be read");
}

void choose_topics(const TopicFilter& filter, RestorePlan& plan) {
  std::vector<std::string> gone;
  std::vector<std::string> others;
  for (const Backup& backup : plan.backups) {
    for (const auto& [name, archived] : backup.state.topics) {
      if (!filter.matches(name) && &backup == &plan.base() && !archived.missing_since) others.push_back(name);
      if (!filter.matches(name) || !plan.takes(backup, name)) continue;
      if (archived.missing_since && !filter.names_topics() && !plan.topics.contains(name)) {
        if (&backup == &plan.backups.front()) gone.push_back(name);
        continue;
      }
      if (archived.omits_records && !plan.topics.contains(name))
        plan.topics_without_records.try_emplace(name, &archived);
      if (plan.topics_without_records.contains(name)) continue;
      std::shared_ptr<RestorePlan::Topic>& topic = plan.topics[name];
      if (topic == nullptr) topic = std::make_shared<RestorePlan::Topic>(RestorePlan::Topic{{name}, &archived});
      if (topic->archived->origin != archived.origin) {
        plan.warnings.push_back("topic " + name +
                                " is restored as it was before it was recreated or copied again. --until " +
                                time_text(backup.manifest.time()) + " restores the later one");
      }
      for (size_t index = 0; topic->archived->origin == archived.origin && index < archived.partitions.size();
           ++index) {
        if (index == topic->partitions.size()) topic->partitions.push_back({Offset(0), Offset(0)});
        RestorePlan::Partition& partition = topic->partitions[index];
        // An unfinished backup has not seen all partitions. After a safe cut, a later log start would skip records
        // whose results are later than the moment.
        if (partition.end == Offset(0) && (!backup.is_cut || plan.base().is_cut))
          partition.start = archived.partitions[index].start;
        partition.end = std::max(partition.end, archived.partitions[index].end);
      }
    }
  }
  if (!gone.empty())
    plan.warnings.push_back(
        "left out " + names_text(gone) +
        ", which the source had deleted, or the backup had left out. --topics restores such a topic");
  if (!others.empty()) plan.warnings.push_back("left out " + names_text(others) + " because of --topics and --exclude");
  std::map<std::string, const ArchivedTopic*> chosen = plan.topics_without_records;
  for (const auto& [name, topic] : plan.topics) chosen[name] = topic->archived;
  for (const std::string& text : filter.unmatched(chosen, "the backup")) {
    if (chosen.empty())
      throw Error(ErrorCode::unknown_topic_or_partition, text + ". An earlier backup may have it; try --until");
    plan.warnings.push_back(text);
  }
}

// The intact batches at both ends of a damaged extent. No checksum covers the offset of a batch, so they must continue the
// extent's bounds without a gap.
std::vector<std::pair<Extent, BytesView>> intact_ends(const Extent& extent, BytesView bytes) {
  std::vector<BatchView> batches;
  size_t size = 0;
  for (auto batch = BatchView::first_of(bytes); batch.ok(); batch = BatchView::first_of(bytes.from(size)))
    batches.push_back(*batch), size += batch->size();
  Extent front{extent.partition, extent.first, extent.first};
  Extent back{extent.partition, extent.end, extent.end};
  auto first = batches.begin();
  for (; first != batches.end() && first->crc_matches() && first->base_offset() == front.end; ++first)
    front.end = first->next_offset(), front.size += static_cast<int64_t>(first->size());
  for (auto end = batches.end(); end != first && end[-1].crc_matches() && end[-1].next_offset() == back.first; --end)
    back.first = end[-1].base_offset(), back.size += static_cast<int64_t>(end[-1].size());
  return {{front, bytes.first(front.size)}, {back, bytes.slice(size - back.size, back.size)}};
}

// Some objects are fetched ahead.
class PlanReader {
 public:
  PlanReader(Host& host, Archive& archive, RestorePlan& plan, bool salvages, BatchSink& sink, Restoration& result)
      : host_(host), archive_(archive), plan_(plan), salvages_(salvages), sink_(sink), result_(result) {}

  void run() {
    for (const auto& [name, topic] : plan_.topics) {
      for (const RestorePlan::Partition& partition : topic->partitions)
        progress_.left += std::max<int64_t>(partition.end - std::max(partition.start, partition.position), 0);
    }
    for (const Backup& backup : plan_.backups) {
      backup_ = &backup;
      damage_.reset();
      for (const IndexPart& part : backup_->manifest.indexes) {
        Index index = read_index(part);
        std::erase_if(index, [&](const ArchivedObject& object) { return !is_needed(object); });
        std::deque<Future<std::string>> fetches;
        for (size_t at = 0, size = 0; at < index.size(); size -= index[at++].size, fetches.pop_front()) {
          for (size_t next = at + fetches.size();
               next < index.size() && fetches.size() < limits::kArchiveTransfersMax &&
               size < limits::kArchiveTransfersSizeMax;
               ++next)
            size += index[next].size, fetches.push_back(archive_.get(index[next]));
          read_object(index[at], fetches.front());
          host_.show(progress_);
        }
      }
      check_ends();
    }
  }

 private:
  // A damaged index matters only if records are missing without it.
  Index read_index(const IndexPart& part) {
    try {
      return host_.await(archive_.read_index(part));
    } catch (const Error& error) {
      if (!is_damage(error)) throw;
      damage_ = error;
      return {};
    }
  }

  // Null if the extent is of no topic that is restored, of another generation, or is not needed.
  [[nodiscard]] RestorePlan::Partition* partition_of(const ArchivedObject& object, const Extent& extent) const {
    const auto topic = plan_.topics.find(object.topic);
    const auto archived = backup_->state.topics.find(object.topic);
    if (topic == plan_.topics.end() || archived == backup_->state.topics.end() ||
        archived->second.generation != object.generation || !plan_.takes(*backup_, object.topic))
      return nullptr;
    if (archived->second.origin != topic->second->archived->origin ||
        extent.partition >= std::ssize(topic->second->partitions))
      return nullptr;
    RestorePlan::Partition& partition = topic->second->partitions[extent.partition];
    return partition.is_cut || extent.end <= std::max(partition.position, partition.start) ? nullptr : &partition;
  }

  [[nodiscard]] bool is_needed(const ArchivedObject& object) const {
    return std::ranges::any_of(object.extents,
                               [&](const Extent& extent) { return partition_of(object, extent) != nullptr; });
  }

  void report(const Error& error) {
    if (!salvages_ || !is_damage(error)) throw Error(error);
    if (std::ranges::count(result_.errors, error.what()) == 0) result_.errors.emplace_back(error.what());
    damage_ = error;
  }

  void read_object(const ArchivedObject& object, const Future<std::string>& fetch) {
    ++result_.object_count;
    std::string bytes;
    bool is_damaged = false;
    try {
      bytes = host_.await(fetch);
    } catch (const Error& error) {
      report(error);
      bytes = host_.await(archive_.get_damaged(object));
      is_damaged = true;
    }
    BytesView rest = BytesView::of(bytes);
    for (const Extent& extent : object.extents) {
      const BytesView batches = rest.first(std::min<size_t>(extent.size, rest.size()));
      rest = rest.from(batches.size());
      for (const auto& [part, some] :
           is_damaged ? intact_ends(extent, batches) : std::vector{std::pair(extent, batches)})
        read_extent(object, part, some);
    }
  }

  void read_extent(const ArchivedObject& object, const Extent& extent, BytesView batches) {
    RestorePlan::Partition* partition = partition_of(object, extent);
    if (partition == nullptr) return;
    const Offset from = std::max(partition->position, partition->start);
    const std::string name = object.topic + "-" + std::to_string(extent.partition);
    if (extent.first > from) {
      if (backup_->is_cut && !damage_) return stop_early(name, *partition);
      lose(object.topic, extent.partition, extent.first);
    }
    const Offset before = partition->position;
    BytesView wanted;
    try {
      wanted = select(batches, extent, name, *partition);
    } catch (const Error& error) {
      partition->position = before;
      return report(Error(ErrorCode::malformed, archive_.url(object.key) + " is damaged: " + error.what()));
    }
    const int64_t count = std::max<int64_t>(partition->position - from, 0);
    result_.size += std::ssize(wanted);
    progress_ = {progress_.done + count, std::max<int64_t>(progress_.left - count, 0), result_.size};
    sink_.take(plan_.topics.at(object.topic), extent.partition, Bytes::copy_of(wanted));
  }

  // The archive lacks the partition's offsets up to `end`.
  void lose(const std::string& name, int32_t index, Offset end) {
    const std::shared_ptr<RestorePlan::Topic>& topic = plan_.topics.at(name);
    RestorePlan::Partition& partition = topic->partitions[index];
    LostOffsets lost{{name, PartitionIndex(index)}, std::max(partition.position, partition.start), end};
    report(damage_.value_or(
        Error(ErrorCode::malformed, archive_.url(std::string(kManifestsFolder) + "/" + backup_->manifest.name) +
                                        " is damaged: its indexes lack " + lost.text())));
    partition.position = lost.end = std::max(end, sink_.skip(topic, index));
    const auto last =
        std::ranges::find(result_.lost.rbegin(), result_.lost.rend(), lost.partition, &LostOffsets::partition);
    last != result_.lost.rend() && last->end == lost.first ? void(last->end = lost.end) : result_.lost.push_back(lost);
  }

  // Returns those of the batches that continue the partition, and advances it.
  BytesView select(BytesView batches, const Extent& extent, const std::string& name,
                   RestorePlan::Partition& partition) {
    size_t skipped_size = 0;
    size_t size = 0;
    for_each_batch(batches, [&](const BatchView& batch) {
      if (batch.next_offset() <= partition.position && size == 0) {
        skipped_size += batch.size();
        return true;
      }
      if (backup_->is_cut && batch.base_offset() < partition.position) stop_early(name, partition);
      partition.is_cut |= backup_->is_cut && batch.max_timestamp() > plan_.time;
      if (partition.is_cut) return false;
      if (batch.base_offset() < partition.position || batch.next_offset() > extent.end ||
          batch.last_offset_delta() < 0 || !batch.crc_matches())
        throw Error(ErrorCode::malformed,
                    "the batch at offset " + std::to_string(batch.base_offset().value()) + " is invalid");
      size += batch.size();
      partition.position = batch.next_offset();
      result_.record_count += batch.attributes().control() ? 0 : batch.record_count();
      return true;
    });
    if (!partition.is_cut) partition.position = std::max(partition.position, extent.end);
    return batches.slice(skipped_size, size);
  }

  void stop_early(const std::string& name, RestorePlan::Partition& partition) {
    partition.is_cut = true;
    host_.warn("partition " + name + " ends at offset " + std::to_string(partition.position.value()) +
               ", because the next backup does not continue it there");
  }

  void check_ends() {
    for (const auto& [name, topic] : plan_.topics) {
      const auto archived = backup_->state.topics.find(name);
      if (archived == backup_->state.topics.end() || archived->second.origin != topic->archived->origin ||
          !plan_.takes(*backup_, name))
        continue;
      for (size_t index = 0; index < std::min(archived->second.partitions.size(), topic->partitions.size()); ++index) {
        const ArchivedPartition& listed = archived->second.partitions[index];
        RestorePlan::Partition& partition = topic->partitions[index];
        const Offset end = std::max(partition.position, partition.start);
        if (partition.is_cut || end >= listed.end) continue;
        if (backup_->is_cut && !damage_ && listed.start > end) {
          stop_early(name + "-" + std::to_string(index), partition);
        } else {
          lose(name, static_cast<int32_t>(index), listed.end);
        }
      }
    }
  }

  Host& host_;
  Archive& archive_;
  RestorePlan& plan_;
  const bool salvages_;
  BatchSink& sink_;
  Restoration& result_;
  const Backup* backup_ = nullptr;  // that is being read
  std::optional<Error> damage_;     // the last one of that backup, which explains a gap
  Progress progress_;
};

}  // namespace

RestorePlan plan_restore(Host& host, Archive& archive, const TopicFilter& filter, std::optional<Timestamp> until) {
  RestorePlan plan;
  choose_backups(host, archive, until, plan);
  choose_topics(filter, plan);
  const Manifest& manifest = plan.base().manifest;
  const std::string name = "the backup of " + time_text(manifest.time());
  if (!manifest.is_complete) plan.defects.push_back(name + " was not finished, so it lacks records and groups");
  for (const std::string& problem : manifest.problems) plan.defects.push_back(name + " has a problem: " + problem);
  for (const std::string& warning : manifest.warnings) plan.warnings.push_back("the backup: " + warning);
  if (plan.base().is_cut) {
    plan.warnings.push_back("the oldest backup is from " + time_text(manifest.time()) +
                            ", so record timestamps alone decide what is restored, groups start at their first "
                            "records, and persistent queries may skip work");
  }
  return plan;
}

void read_plan(Host& host, Archive& archive, RestorePlan& plan, bool salvages, BatchSink& sink, Restoration& result) {
  PlanReader(host, archive, plan, salvages, sink, result).run();
}

}  // namespace ottla::mirror
