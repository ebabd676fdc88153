#include "cluster/mirror/restore.h"

#include <deque>

#include "cluster/admin/share_offsets.h"
#include "core/model/settings.h"
#include "core/record/batch_check.h"

namespace ottla::mirror {
namespace {

struct Backup {
  Manifest manifest;
  ArchivedState state;
  bool is_cut = false;  // it is later than the moment, so only batches up to the moment count
};

// What is restored: all of the last backup before `time`, if there is one, and then a part of the next ones.
struct RestorePlan {
  struct Partition {
    Offset start;
    Offset end;          // as far as it is known
    Offset position{0};  // up to where the archive has been read, or the target has it
    bool is_cut = false;
  };
  struct Topic : TopicHandle {
    const ArchivedTopic* archived = nullptr;
    std::vector<Partition> partitions{};
  };

  Timestamp time;
  std::vector<Backup> backups{};  // the oldest first
  std::map<std::string, std::shared_ptr<Topic>> topics{};

  [[nodiscard]] const Backup& newest() const { return backups.back(); }
  // The one whose groups, schemas and ACLs are those of the moment.
  [[nodiscard]] const Backup& closest() const {
    const auto has_begun = [this](const Backup& backup) { return backup.manifest.begun <= time; };
    const auto found = std::find_if(backups.rbegin(), backups.rend(), has_begun);
    return found == backups.rend() ? backups.front() : *found;
  }
};

void choose_backups(Host& host, Archive& archive, std::optional<Timestamp> until, RestorePlan& plan) {
  const std::vector<std::string> names = archive.list_manifests();
  if (names.empty()) throw Error(ErrorCode::invalid_argument, "there is no backup in " + archive.url());
  const auto add = [&](Manifest manifest) {
    ArchivedState state = host.await(archive.read<ArchivedState>(manifest.state));
    const bool is_cut = manifest.time() > plan.time;
    plan.backups.push_back({std::move(manifest), std::move(state), is_cut});
  };
  plan.time = std::min(until.value_or(Timestamp::from_ms(INT64_MAX)), *time_of_name(names.back()));
  auto next =
      std::ranges::upper_bound(names, plan.time, {}, [](const std::string& name) { return *time_of_name(name); });
  if (next != names.begin()) add(host.await(archive.read_manifest(next[-1])));
  if (next != names.begin() && plan.newest().manifest.time() == plan.time) return;
  for (bool is_last = false; !is_last;) {
    Manifest later = host.await(archive.read_manifest(*next++));
    is_last = next == names.end() || (later.is_complete && later.begun >= plan.time);
    if (is_last || later.is_complete) add(std::move(later));
  }
}

void choose_topics(Host& host, const TopicFilter& filter, RestorePlan& plan) {
  std::vector<std::string> gone;
  for (const Backup& backup : plan.backups) {
    for (const auto& [name, archived] : backup.state.topics) {
      if (!filter.matches(name)) continue;
      if (archived.missing_since && !filter.names_topics() && !plan.topics.contains(name)) {
        if (&backup == &plan.backups.front()) gone.push_back(name);
        continue;
      }
      std::shared_ptr<RestorePlan::Topic>& topic = plan.topics[name];
      if (topic == nullptr) topic = std::make_shared<RestorePlan::Topic>(RestorePlan::Topic{{name}, &archived});
      for (size_t index = 0; topic->archived->origin == archived.origin && index < archived.partitions.size();
           ++index) {
        if (index == topic->partitions.size()) topic->partitions.push_back({Offset(0), Offset(0)});
        RestorePlan::Partition& partition = topic->partitions[index];
        // An unfinished backup has not seen all partitions.
        if (partition.end == Offset(0)) partition.start = archived.partitions[index].start;
        partition.end = std::max(partition.end, archived.partitions[index].end);
      }
    }
  }
  if (!gone.empty())
    host.warn("the backup also has " + names_text(gone) +
              ", which the source had deleted, or the backup had left out. --topics restores such a topic");
  for (const std::string& text : filter.unmatched(plan.topics, "the backup")) {
    if (plan.topics.empty()) throw Error(ErrorCode::unknown_topic_or_partition, text);
    host.warn(text);
  }
}

// `plan` has its time even if this throws for a damaged file.
void make_plan(Host& host, Archive& archive, const TopicFilter& filter, std::optional<Timestamp> until,
               RestorePlan& plan) {
  choose_backups(host, archive, until, plan);
  choose_topics(host, filter, plan);
  const Manifest& manifest = plan.newest().manifest;
  if (!manifest.is_complete)
    host.warn("the backup of " + time_text(manifest.time()) +
              " was not finished, so some topics lack their newest records, or all");
  if (plan.backups.front().is_cut)
    host.warn("the oldest backup is of " + time_text(plan.backups.front().manifest.time()) +
              ", so only the timestamps of records decide what is restored");
  for (const std::string& problem : manifest.problems) host.warn("the backup had a problem: " + problem);
}

// Reads the batches of a plan, each partition's in their order. Some objects are fetched ahead.
class PlanReader {
 public:
  // Gets the batches up to the partition's new position.
  using Take = std::function<void(const std::shared_ptr<RestorePlan::Topic>&, int32_t index, Bytes batches)>;

  PlanReader(Host& host, Archive& archive, RestorePlan& plan, Restoration& result)
      : host_(host), archive_(archive), plan_(plan), result_(result) {}

  // With `on_error` it goes on after a file that is damaged or missing.
  void run(const Take& take, const std::function<void(const Error&)>& on_error = nullptr) {
    for (const auto& [name, topic] : plan_.topics) {
      for (const RestorePlan::Partition& partition : topic->partitions)
        progress_.left += std::max<int64_t>(partition.end - std::max(partition.start, partition.position), 0);
    }
    const auto attempt = [&](const std::function<void()>& work) {
      try {
        work();
      } catch (const Error& error) {
        if (!on_error || !is_damage(error)) throw;
        has_failed_ = true;
        on_error(error);
      }
    };
    for (const Backup& backup : plan_.backups) {
      backup_ = &backup;
      index_error_.reset();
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
          attempt([&] { read_object(index[at], host_.await(fetches.front()), take); });
          host_.show(progress_);
        }
      }
      if (!has_failed_) attempt([&] { check_ends(); });
    }
  }

 private:
  // A damaged index matters only if records are missing without it.
  Index read_index(const Part& part) {
    try {
      return host_.await(archive_.read<Index>(part));
    } catch (const Error& error) {
      if (!is_damage(error)) throw;
      index_error_ = error;
      return {};
    }
  }

  // Null if the extent is of no topic that is restored, of another generation, or is not needed.
  [[nodiscard]] RestorePlan::Partition* partition_of(const ArchivedObject& object, const Extent& extent) const {
    const auto topic = plan_.topics.find(object.topic);
    const auto archived = backup_->state.topics.find(object.topic);
    if (topic == plan_.topics.end() || archived == backup_->state.topics.end() ||
        archived->second.generation != object.generation)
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

  void read_object(const ArchivedObject& object, const std::string& bytes, const Take& take) {
    ++result_.object_count;
    BytesView rest = BytesView::of(bytes);
    for (const Extent& extent : object.extents) {
      const BytesView batches = rest.first(extent.size);
      rest = rest.from(batches.size());
      RestorePlan::Partition* partition = partition_of(object, extent);
      if (partition == nullptr) continue;
      const Offset from = std::max(partition->position, partition->start);
      const std::string name = object.topic + "-" + std::to_string(extent.partition);
      if (extent.first > from && !has_failed_) {
        if (!backup_->is_cut || index_error_) throw gap(name, from, extent.first);
        stop_early(name, *partition);
        continue;
      }
      BytesView wanted;
      try {
        wanted = select(batches, extent, name, *partition);
      } catch (const Error& error) {
        throw Error(ErrorCode::malformed, archive_.url(object.key) + " is damaged: " + error.what());
      }
      const int64_t count = std::max<int64_t>(partition->position - from, 0);
      result_.size += std::ssize(wanted);
      progress_ = {progress_.done + count, std::max<int64_t>(progress_.left - count, 0), result_.size};
      take(plan_.topics.at(object.topic), extent.partition, Bytes::copy_of(wanted));
    }
  }

  // Returns those of the batches that continue the partition, and advances it.
  BytesView select(BytesView batches, const Extent& extent, const std::string& name,
                   RestorePlan::Partition& partition) {
    size_t skipped_size = 0;
    size_t size = 0;
    for_each_batch(batches, [&](const BatchView& batch) {
      if (batch.next_offset() <= partition.position && size == 0) return skipped_size += batch.size(), true;
      if (backup_->is_cut && batch.base_offset() < partition.position) stop_early(name, partition);
      partition.is_cut |= backup_->is_cut && batch.max_timestamp() > plan_.time;
      if (partition.is_cut) return false;
      if (batch.base_offset() < partition.position || batch.next_offset() > extent.end ||
          batch.last_offset_delta() < 0 || !batch.crc_matches())
        throw Error(ErrorCode::malformed,
                    "the batch at offset " + std::to_string(batch.base_offset().value()) + " is wrong");
      size += batch.size();
      partition.position = batch.next_offset();
      result_.record_count += batch.attributes().control() ? 0 : batch.record_count();
      return true;
    });
    if (!partition.is_cut) partition.position = extent.end;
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
      if (archived == backup_->state.topics.end() || archived->second.origin != topic->archived->origin) continue;
      for (size_t index = 0; index < std::min(archived->second.partitions.size(), topic->partitions.size()); ++index) {
        const ArchivedPartition& listed = archived->second.partitions[index];
        RestorePlan::Partition& partition = topic->partitions[index];
        const Offset end = std::max(partition.position, partition.start);
        if (partition.is_cut || end >= listed.end) continue;
        if (!backup_->is_cut || index_error_ || listed.start <= end)
          throw gap(name + "-" + std::to_string(index), end, listed.end);
        stop_early(name + "-" + std::to_string(index), partition);
      }
    }
  }

  [[nodiscard]] Error gap(const std::string& partition, Offset first, Offset end) const {
    if (index_error_) return *index_error_;
    return {ErrorCode::malformed, archive_.url(std::string(kManifestsFolder) + "/" + backup_->manifest.name) +
                                      " is damaged: its indexes lack the offsets " + std::to_string(first.value()) +
                                      " to " + std::to_string(end.value() - 1) + " of partition " + partition};
  }

  Host& host_;
  Archive& archive_;
  RestorePlan& plan_;
  Restoration& result_;
  const Backup* backup_ = nullptr;    // that is being read
  std::optional<Error> index_error_;  // of that backup
  bool has_failed_ = false;
  Progress progress_;
};

// Appends the batches of each partition in their order. It keeps them until the target has committed them.
class OrderedAppender {
 public:
  OrderedAppender(Host& host, const Cluster& target) : host_(host), appends_(host, target) {}

  // The log ends at `end` afterwards, or later. With `start` it begins there.
  void add(const std::shared_ptr<RestorePlan::Topic>& topic, int32_t index, Bytes batches, Offset end,
           Offset start = Offset(-1)) {
    Queue& queue = queues_[{topic->name, index}];
    size_ += batches.size() + kOverhead;
    queue.appends.push_back({{topic, index}, Offset(0), std::move(batches), end, start});
    if (queue.appends.size() == 1) send(queue, queue.committed_end);
    drain(limits::kArchiveTransfersSizeMax);
  }

  // Waits until so many bytes are left.
  void drain(size_t size_max = 0) {
    while (size_ > size_max || appends_.due() <= host_.now()) {
      host_.run_until([&] { return appends_.due(); });
      for (const Append& done : appends_.poll()) take(done);
    }
  }

  [[nodiscard]] Offset committed_end(const std::string& topic, int32_t index) const {
    return queues_.at({topic, index}).committed_end;
  }

 private:
  static constexpr size_t kOverhead = 512;

  struct Queue {
    std::deque<Append> appends;  // the first one is in progress
    Offset committed_end{0};
  };

  void send(const Queue& queue, Offset log_end) {
    Append append = queue.appends.front();
    size_t present_size = 0;
    for_each_batch(append.batches, [&](const BatchView& batch) {
      return batch.next_offset() <= log_end && (present_size += batch.size()) > 0;
    });
    append.batches = append.batches.slice(present_size, append.batches.size() - present_size);
    append.expected_end = log_end;
    appends_.add(std::move(append));
  }

  void take(const Append& done) {
    Queue& queue = queues_.at({done.topic->name, done.index});
    if (done.has_missed() && done.log_end >= queue.committed_end) return send(queue, done.log_end);
    if (done.error != ErrorCode::none) {
      const std::string why = done.has_missed() ? "the target has lost records that it had acknowledged" : done.why();
      throw Error(done.error, "partition " + done.name() + ": " + why + (why.ends_with('.') ? "" : ".") +
                                  " The same command continues the restore");
    }
    queue.committed_end = done.log_end;
    if (done.log_start >= done.new_start)
      size_ -= queue.appends.front().batches.size() + kOverhead, queue.appends.pop_front();
    if (!queue.appends.empty()) send(queue, done.log_end);
  }

  Host& host_;
  PartitionRequests<Append> appends_;
  std::map<std::pair<std::string, int32_t>, Queue> queues_;
  size_t size_ = 0;
};

MirrorToken token_of(const RestorePlan& plan, const RestorePlan::Topic& topic) {
  return {plan.newest().manifest.cluster_id + "/" + topic.archived->id.text(), plan.time,
          MirrorToken::Phase::restoring};
}

// Returns the topics of the plan as the target has them. Throws an Error if one is not from this restore.
std::vector<MirrorTopic> find_restored_topics(Host& host, const Cluster& target, const RestorePlan& plan) {
  const TopicCatalog present = host.await(fetch_catalog(target, [](const std::string&) { return true; }));
  std::vector<MirrorTopic> topics;
  std::vector<std::string> others;
  for (const auto& [name, topic] : plan.topics) {
    const auto found = present.topics.find(name);
    if (found == present.topics.end()) continue;
    const auto token = MirrorToken::parse(found->second.mirror_token);
    const bool is_ours = token && token->source == token_of(plan, *topic).source && token->time == plan.time &&
                         token->phase != MirrorToken::Phase::mirroring;
    if (token && token->phase == MirrorToken::Phase::restoring && token->time != plan.time) {
      throw Error(ErrorCode::topic_already_exists, "topic " + name + " is of an unfinished restore to " +
                                                       time_text(token->time) +
                                                       ". Continue that without --until, or delete its topics");
    }
    is_ours ? topics.push_back({name, found->second.mirror_token, "", found->second.partition_count})
            : others.push_back(name);
  }
  if (others.empty()) return topics;
  throw Error(
      ErrorCode::topic_already_exists,
      "the cluster has " + names_text(others) +
          " already, and a restore never overwrites a topic. Delete such a topic, or leave it out with --exclude");
}

// The moment of an unfinished restore from this archive into this cluster. The archive may have got newer backups since.
std::optional<Timestamp> find_unfinished_restore(Host& host, Archive& archive, const Cluster& target,
                                                 const TopicFilter& filter) {
  RestorePlan newest;
  for (const MirrorTopic& topic : host.await(admin::fetch_mirror_topics(target.admin()))) {
    const auto token = MirrorToken::parse(topic.token);
    if (!token || !topic.bootstrap.empty() || !filter.matches(topic.name)) continue;
    if (newest.backups.empty()) choose_backups(host, archive, std::nullopt, newest);
    if (token->cluster_id() != newest.newest().manifest.cluster_id ||
        !newest.newest().state.topics.contains(topic.name))
      continue;
    if (token->time != newest.time) {
      host.warn("this continues the restore to " + time_text(token->time) +
                ". For the newest backup, first delete the topics that `ottla mirror status` shows");
    }
    return token->time;
  }
  return std::nullopt;
}

std::vector<MirrorTopic> create_restored_topics(Host& host, const Cluster& target, const RestorePlan& plan,
                                                int16_t factor) {
  std::vector<std::pair<SourceTopic, MirrorToken>> wanted;
  for (const auto& [name, topic] : plan.topics) {
    wanted.emplace_back(
        SourceTopic{name, {}, static_cast<int32_t>(topic->partitions.size()), topic->archived->settings},
        token_of(plan, *topic));
    wanted.back().first.settings["retention.ms"] = "-1";  // or old records would vanish within minutes
  }
  host.await(for_each_in_turn(wanted, 8, [target, factor](const auto& topic) {
    return create_mirror_topic(target, topic.first, topic.second, "", factor);
  }));
  for (const Instant deadline = host.now() + Duration::from_s(30);;) {
    std::vector<MirrorTopic> topics = find_restored_topics(host, target, plan);
    if (topics.size() == plan.topics.size()) return topics;
    if (host.now() >= deadline)
      throw Error(ErrorCode::timed_out, "the cluster does not show the topics that were created");
    host.run_until([next = host.now() + Duration::from_ms(50)] { return next; });
  }
}

void restore_records(Host& host, Archive& archive, const Cluster& target, RestorePlan& plan, int64_t rate,
                     Restoration& result) {
  OrderedAppender appender(host, target);
  const auto for_each_partition = [&](const auto& visit) {
    for (const auto& [name, topic] : plan.topics) {
      for (int32_t index = 0; index < std::ssize(topic->partitions); ++index)
        visit(topic, index, topic->partitions[index]);
    }
    appender.drain();
  };
  using Partition = RestorePlan::Partition;
  for_each_partition([&](const auto& topic, int32_t index, Partition&) { appender.add(topic, index, {}, Offset(-1)); });
  for_each_partition([&](const auto& topic, int32_t index, Partition& partition) {
    partition.position = appender.committed_end(topic->name, index);
  });
  TokenBucket throttle;
  PlanReader(host, archive, plan, result)
      .run([&](const std::shared_ptr<RestorePlan::Topic>& topic, int32_t index, Bytes batches) {
        if (rate > 0)
          throttle.take(TokenBucket::cost(static_cast<double>(batches.size()), static_cast<double>(rate)),
                        Duration::from_ms(250), host.now());
        if (throttle.paid_until() > host.now()) appender.drain(), host.run_until([&] { return throttle.paid_until(); });
        appender.add(topic, index, std::move(batches), topic->partitions[index].position);
      });
  for_each_partition([&](const auto& topic, int32_t index, Partition& partition) {
    partition.position = std::max(partition.position, partition.start);
    if (partition.start > Offset(0)) appender.add(topic, index, {}, partition.position, partition.start);
  });
}

// The registry of a cluster that gets only some topics is in use. The last backup has the schemas of the last records.
void restore_schemas(Host& host, Archive& archive, const Cluster& target, const RestorePlan& plan, bool is_partial) {
  std::string imported;
  for (const Backup* backup : {&plan.closest(), &plan.newest()}) {
    const std::optional<Part>& schemas = backup->manifest.schemas;
    if (!target.import_schemas || !schemas || std::exchange(imported, schemas->key) == schemas->key) continue;
    const auto import = [text = host.await(archive.get(*schemas)), to = target.import_schemas,
                         only_adds = is_partial || backup != &plan.closest()] { return to(text, only_adds), Done(); };
    host.await(host.offload<Done>(import).recover([](const Error& error) -> Done {
      throw Error(error.code, std::string("cannot restore the schemas: ") + error.what());
    }));
  }
}

size_t restore_groups(Host& host, const Cluster& target, const RestorePlan& plan) {
  Groups groups;
  Tokens tokens;
  for (const auto& [name, group] : plan.closest().state.groups) {
    for (const auto& [partition, offset] : group.offsets) {
      const auto topic = plan.topics.find(partition.topic);
      if (topic == plan.topics.end() || partition.partition.value() >= std::ssize(topic->second->partitions)) continue;
      if (plan.closest().state.topics.contains(partition.topic) &&
          plan.closest().state.topics.at(partition.topic).origin != topic->second->archived->origin)
        continue;
      tokens[partition.topic] = topic->second->token;
      GroupOffsets& restored =
          groups.try_emplace(name, GroupOffsets{group.is_share, false, {}, group.metadata}).first->second;
      restored.offsets[partition] = std::min(offset, topic->second->partitions[partition.partition.value()].position);
    }
  }
  const StoredGroups stored = host.await(store_groups(target, groups, tokens));
  if (!stored.failed.empty())
    throw Error(ErrorCode::invalid_state, stored.failed.begin()->second + ". The same command continues the restore");
  for (const std::string& name : stored.in_use)
    host.warn("group " + name + " has members, so its offsets are not restored");
  return groups.size() - stored.in_use.size();
}

}  // namespace

Restoration restore(Host& host, Archive& archive, const Cluster& target, const RestoreOptions& options) {
  RestorePlan plan;
  make_plan(host, archive, options.topics,
            options.until ? options.until : find_unfinished_restore(host, archive, target, options.topics), plan);
  Restoration result{plan.time};
  result.was_continued = !find_restored_topics(host, target, plan).empty();  // it throws before anything has changed
  restore_schemas(host, archive, target, plan, options.topics.is_partial());
  AccessRules rules = plan.closest().state.rules;
  if (options.with_acls && rules.acls.empty())
    host.warn("the backup has no ACLs: there were none, or it was made without --acls");
  if (options.with_quotas && rules.quotas.empty())
    host.warn("the backup has no quotas: there were none, or it was made without --quotas");
  if (!options.with_acls) rules.acls.clear();
  if (!options.with_quotas) rules.quotas.clear();
  if (const std::string users = host.await(store_access_rules(target, rules)); !users.empty()) host.warn(users);

  std::vector<MirrorTopic> topics = create_restored_topics(host, target, plan, options.replication_factor);
  for (const MirrorTopic& topic : topics) {
    result.topics.push_back(topic.name);
    RestorePlan::Topic& planned = *plan.topics.at(topic.name);
    planned.token = topic.token;
    const auto retention =
        read_integer(admin::OffsetDetails::find(planned.archived->settings, std::string("retention.ms")));
    if (retention.value_or(-1) >= 0) result.retentions[topic.name] = *retention;
    // It has all its records, and perhaps abort markers after them.
    if (topic.state() == "promoting") plan.topics.erase(topic.name);
  }
  restore_records(host, archive, target, plan, options.rate, result);
  result.group_count = restore_groups(host, target, plan);
  enter_phase(host, target, topics, MirrorToken::Phase::promoting);
  result.aborted_counts = release_topics(host, target, topics);
  return result;
}

Restoration check_archive(Host& host, Archive& archive, const RestoreOptions& options) {
  RestorePlan plan{options.until.value_or(host.wall())};
  Restoration result{plan.time};
  const auto on_error = [&](const Error& error) { result.errors.emplace_back(error.what()); };
  try {
    make_plan(host, archive, options.topics, options.until, plan);
    for (const Backup* backup : {&plan.closest(), &plan.newest()}) {
      if (backup->manifest.schemas) host.await(archive.get(*backup->manifest.schemas));
    }
  } catch (const Error& error) {
    if (!is_damage(error)) throw;
    on_error(error);
  }
  result.time = plan.time;
  if (plan.topics.empty() && !result.errors.empty()) return result;
  for (const auto& [name, topic] : plan.topics) result.topics.push_back(name);
  DecompressionScratch scratch;
  const auto check = [&](const std::shared_ptr<RestorePlan::Topic>& topic, int32_t index, const Bytes& batches) {
    for_each_batch(batches, [&](const BatchView& batch) {
      const auto checked = check_stored(batch, scratch);
      if (checked.ok()) return true;
      throw Error(ErrorCode::malformed, "partition " + PartitionCall{topic, index}.name() + ", offset " +
                                            std::to_string(batch.base_offset().value()) + ": " +
                                            std::string(batch_error_message(checked.error().kind)));
    });
  };
  PlanReader(host, archive, plan, result).run(check, on_error);
  return result;
}

}  // namespace ottla::mirror
