#include "cluster/clients/mirror/restore.h"

#include <deque>

#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/share_offsets.h"
#include "cluster/clients/admin/topics.h"
#include "cluster/clients/mirror/restore_plan.h"
#include "cluster/clients/mirror/schemas.h"
#include "core/foundation/model/handles/topics.h"
#include "core/foundation/model/limits/mirrors.h"
#include "core/foundation/model/settings.h"
#include "core/protocol/record/batch_check.h"

namespace ottla::mirror {
namespace {

// Appends the batches of each partition in their order. It keeps them until the target has committed them.
class OrderedAppender final : public BatchSink {
 public:
  OrderedAppender(Host& host, const Cluster& target, int64_t rate, Restoration& result)
      : host_(host), appends_(host, target), rate_(rate), result_(result) {}

  void take(const std::shared_ptr<RestorePlan::Topic>& topic, int32_t index, Bytes batches) override {
    if (rate_ > 0)
      throttle_.take(TokenBucket::cost(static_cast<double>(batches.size()), static_cast<double>(rate_)),
                     Duration::from_ms(250), host_.now());
    if (throttle_.paid_until() > host_.now()) drain(), host_.run_until([&] { return throttle_.paid_until(); });
    add(topic, index, std::move(batches), topic->partitions[index].position);
  }

  // The lost offsets may have had abort markers. Without them, a later commit would make aborted records visible.
  Offset skip(const std::shared_ptr<RestorePlan::Topic>& topic, int32_t index) override {
    drain();
    while (true) {
      const Offset end = committed_end(topic->name, index);
      add(topic, index, {}, Offset(-1), Offset(-1), true);
      drain();
      if (committed_end(topic->name, index) == end) return end;
      result_.aborted_counts[topic->name] += committed_end(topic->name, index) - end;
    }
  }

  // The log ends at `end` afterwards, or later. With `start` it begins there.
  void add(const std::shared_ptr<RestorePlan::Topic>& topic, int32_t index, Bytes batches, Offset end,
           Offset start = Offset(-1), bool aborts_transactions = false) {
    Queue& queue = queues_[{topic->name, index}];
    size_ += batches.size() + kOverhead;
    queue.appends.push_back({{topic, index}, Offset(0), std::move(batches), end, start, aborts_transactions});
    if (queue.appends.size() == 1) send(queue, queue.committed_end);
    drain(limits::kArchiveTransfersSizeMax);
  }

  // Waits until so many bytes are left.
  void drain(size_t size_max = 0) {
    while (size_ > size_max || appends_.due() <= host_.now()) {
      host_.run_until([&] { return appends_.due(); });
      for (const Append& done : appends_.poll()) on_appended(done);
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

  void on_appended(const Append& done) {
    Queue& queue = queues_.at({done.topic->name, done.index});
    if (done.has_missed() && done.log_end >= queue.committed_end) return send(queue, done.log_end);
    if (done.error != ErrorCode::none) {
      const std::string why = done.has_missed() ? "the target has lost records that it had acknowledged" : done.why();
      throw Error(done.error, "partition " + done.name() + ": " + why + (why.ends_with('.') ? "" : ".") +
                                  " Run the same command again to continue the restore");
    }
    queue.committed_end = done.log_end;
    if (done.log_start >= done.new_start)
      size_ -= queue.appends.front().batches.size() + kOverhead, queue.appends.pop_front();
    if (!queue.appends.empty()) send(queue, done.log_end);
  }

  Host& host_;
  PartitionRequests<Append> appends_;
  const int64_t rate_;
  Restoration& result_;
  TokenBucket throttle_;
  std::map<std::pair<std::string, int32_t>, Queue> queues_;
  size_t size_ = 0;
};

// Checks what the target's leaders would.
class BatchChecker final : public BatchSink {
 public:
  explicit BatchChecker(std::vector<std::string>& errors) : errors_(errors) {}

  void take(const std::shared_ptr<RestorePlan::Topic>& topic, int32_t index, Bytes batches) override {
    for_each_batch(batches, [&](const BatchView& batch) {
      const auto checked = check_stored(batch, scratch_);
      if (checked.ok()) return true;
      errors_.push_back("partition " + PartitionCall{topic, index}.name() + ", offset " +
                        std::to_string(batch.base_offset().value()) + ": " +
                        std::string(batch_error_message(checked.error().kind)));
      return false;
    });
  }
  Offset skip(const std::shared_ptr<RestorePlan::Topic>&, int32_t) override { return Offset(0); }

 private:
  std::vector<std::string>& errors_;
  DecompressionScratch scratch_;
};

TopicCatalog fetch_all_topics(Host& host, const Cluster& target) {
  return host.await(fetch_catalog(target, [](const std::string&) { return true; }));
}

MirrorToken token_of(const RestorePlan& plan, const RestorePlan::Topic& topic) {
  return {plan.newest().manifest.cluster_id + "/" + topic.archived->id.text(), plan.time,
          MirrorToken::Phase::restoring};
}

// Returns the topics of the plan as the target has them. Throws an Error if one is not from this restore.
std::vector<MirrorTopic> find_restored_topics(const TopicCatalog& present, const RestorePlan& plan) {
  std::vector<MirrorTopic> topics;
  std::vector<std::string> others;
  for (const auto& [name, topic] : plan.topics) {
    const auto found = present.topics.find(name);
    if (found == present.topics.end()) continue;
    const auto token = MirrorToken::parse(found->second.mirror_token);
    const bool is_ours = token && token->source == token_of(plan, *topic).source && token->time == plan.time &&
                         token->phase != MirrorToken::Phase::mirroring;
    if (token && token->phase == MirrorToken::Phase::restoring && token->time != plan.time) {
      throw Error(ErrorCode::topic_already_exists, "topic " + name + " belongs to an unfinished restore to " +
                                                       time_text(token->time) +
                                                       ". Continue that without --until, or delete its topics");
    }
    is_ours ? topics.push_back({name, found->second.mirror_token, "", found->second.partition_count})
            : others.push_back(name);
  }
  if (others.empty()) return topics;
  throw Error(ErrorCode::topic_already_exists,
              "the cluster already has " + names_text(others) +
                  ", and a restore never overwrites a topic. Delete such a topic, or leave it out with --exclude");
}

// The moment of an unfinished restore from this archive into this cluster. The archive may have got newer backups since.
std::optional<Timestamp> find_unfinished_restore(Host& host, Archive& archive, const Cluster& target,
                                                 const TopicFilter& filter) {
  RestorePlan newest;
  for (const MirrorTopic& topic : host.await(admin::fetch_mirror_topics(target.admin()))) {
    const auto token = MirrorToken::parse(topic.token);
    if (!token || !topic.bootstrap.empty() || !filter.matches(topic.name)) continue;
    if (newest.backups.empty()) newest = plan_restore(host, archive, filter, std::nullopt);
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

// Persistent queries that have gone on must not take an older copy for the topic that they have read.
bool has_later_queries(const TopicCatalog& target, const RestorePlan& plan) {
  return target.topics.contains(kSqlCatalogTopic) && !plan.topics.contains(kSqlCatalogTopic);
}

// The total retention becomes unlimited, which must not keep a tiered topic's whole history on the disks.
void keep_local_retention(SourceTopic& topic) {
  Settings& settings = topic.settings;
  if (!topic.is_tiered() || !settings.contains("retention.ms")) return;
  const auto local = settings.try_emplace("local.retention.ms", "-2").first;
  if (local->second == "-2") local->second = settings.at("retention.ms");
}

// Gives the plan's topics their tokens.
std::vector<MirrorTopic> create_restored_topics(Host& host, const Cluster& target, RestorePlan& plan, int16_t factor,
                                                bool keeps_origins) {
  std::vector<std::pair<SourceTopic, MirrorToken>> wanted;
  std::map<std::string, int32_t> replica_counts;
  TopicCatalog archived;
  for (const auto& [name, topic] : plan.topics)
    archived.topics[name] = {name, {}, static_cast<int32_t>(topic->partitions.size()), topic->archived->settings};
  const bool has_bucket = archived.has_tiered_topics() && host.await(fetch_has_bucket(target));
  if (std::string text = fit_tiering(archived, {}, has_bucket); !text.empty()) plan.warnings.push_back(std::move(text));
  for (const auto& [name, topic] : plan.topics) {
    wanted.emplace_back(archived.topics.at(name), token_of(plan, *topic));
    keep_local_retention(wanted.back().first);
    wanted.back().first.settings["retention.ms"] = "-1";  // or old records would vanish within minutes
    if (!keeps_origins) wanted.back().first.settings.erase(std::string(settings::kOriginId.name));
    replica_counts[name] = topic->archived->replica_count;
  }
  host.await(for_each_in_turn(wanted, 8, [target, factor](const auto& topic) {
    return create_mirror_topic(target, topic.first, topic.second, "", factor);
  }));
  for (const Instant deadline = host.now() + Duration::from_s(30);;) {
    const TopicCatalog present = fetch_all_topics(host, target);
    if (std::vector<MirrorTopic> topics = find_restored_topics(present, plan); topics.size() == plan.topics.size()) {
      for (const MirrorTopic& topic : topics) plan.topics.at(topic.name)->token = topic.token;
      if (std::string text = fewer_replicas_text(present, replica_counts); !text.empty())
        plan.warnings.push_back(std::move(text));
      return topics;
    }
    if (host.now() >= deadline)
      throw Error(ErrorCode::timed_out, "the cluster does not show the topics that were created");
    host.sleep(Duration::from_ms(50));
  }
}

void restore_records(Host& host, Archive& archive, const Cluster& target, RestorePlan& plan,
                     const RestoreOptions& options, Restoration& result) {
  OrderedAppender appender(host, target, options.rate, result);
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
  read_plan(host, archive, plan, options.salvages, appender, result);
  for_each_partition([&](const auto& topic, int32_t index, Partition& partition) {
    partition.position = std::max(partition.position, partition.start);
    appender.add(topic, index, {}, partition.position, partition.start > Offset(0) ? partition.start : Offset(-1));
  });
}

// The registry of a cluster that gets only some topics is in use. The last backup has the schemas of the last records,
// and a deleted topic has its own. The source itself keeps its range of ids. With `errors` it goes on after a file that is damaged.
void restore_schemas(Host& host, Archive& archive, const Cluster* target, RestorePlan& plan, bool is_partial,
                     bool is_source, std::vector<std::string>* errors) {
  std::vector<std::optional<Part>> parts{plan.base().manifest.schemas, plan.newest().manifest.schemas};
  for (const auto& [name, topic] : plan.topics) parts.push_back(topic->archived->schemas);
  for (const auto& [name, topic] : plan.topics_without_records) parts.push_back(topic->schemas);
  std::set<std::string> seen;
  for (const std::optional<Part>& part : parts) {
    if (!part || !seen.insert(part->key).second) continue;
    if (target != nullptr && !target->import_schemas)
      return void(plan.warnings.emplace_back("left out the schemas because of --no-schemas"));
    std::string text;
    try {
      text = host.await(archive.get(*part));
    } catch (const Error& error) {
      if (errors == nullptr || !is_damage(error)) throw;
      errors->push_back(std::string(error.what()) + ". Its schemas are lost");
    }
    if (target == nullptr || text.empty()) continue;
    const auto import = [text = std::move(text), target = *target, floor = plan.newest().state.schema_id_floor,
                         is_source, only_adds = is_partial || &part != parts.data()] {
      std::vector<std::string> warnings = target.import_schemas(text, only_adds);
      if (is_source) return warnings;
      if (std::string warning = separate_schema_ids(target, text, floor); !warning.empty())
        warnings.push_back(std::move(warning));
      return warnings;
    };
    try {
      std::ranges::move(host.await(host.offload<std::vector<std::string>>(import)), std::back_inserter(plan.warnings));
    } catch (const Error& error) {
      throw Error(error.code, std::string("cannot restore the schemas: ") + error.what());
    }
  }
}

// Returns the groups' offsets in the topics whose records come from a bucket. The bucket may lack the last records that a
// group had read, and new records will get their offsets. So each offset is capped at its partition's end. An offset
// that the target has already is left alone, because its group may have gone on there.
Groups find_offsets_in_attached_topics(Host& host, const Cluster& target, const TopicCatalog& present,
                                       RestorePlan& plan) {
  std::vector<std::string> attached;
  std::vector<std::string> absent;
  for (const auto& [name, topic] : plan.topics_without_records)
    (present.topics.contains(name) && present.topics.at(name).is_tiered() ? attached : absent).push_back(name);
  if (!absent.empty()) {
    plan.warnings.push_back("left out " + names_text(absent) +
                            ", whose records are not in the backup. Attach such a topic with `ottla tier attach`, and "
                            "then restore it with --topics to get the offsets of its groups");
  }
  Groups groups;
  if (attached.empty() || plan.base().is_cut) return groups;
  std::map<TopicPartition, Offset> ends;
  const admin::OffsetQuery query{.topics = attached, .timestamps = {kOffsetLatest}};
  for (const auto& partition : host.await(admin::fetch_offsets(target.admin(), query)).partitions)
    ends[partition.id()] = *partition.offsets.at(0);
  for (const auto& [name, group] : plan.base().state.groups) {
    if (std::ranges::none_of(group.offsets, [&](const auto& entry) { return ends.contains(entry.first); })) continue;
    const auto committed = host.await(admin::fetch_committed_offsets(target.admin(), name, false)).offsets;
    for (const auto& [partition, offset] : group.offsets) {
      if (!ends.contains(partition) || committed.contains(partition)) continue;
      GroupOffsets& wanted = groups.try_emplace(name, GroupOffsets{group.is_share}).first->second;
      wanted.settings = group.settings;
      wanted.offsets[partition] = std::min(offset, ends.at(partition));
      if (group.metadata.contains(partition)) wanted.metadata[partition] = group.metadata.at(partition);
    }
  }
  return groups;
}

// Only the base has offsets that are safe. Where a group has none there, it begins at the first record.
size_t restore_groups(Host& host, const Cluster& target, RestorePlan& plan, Groups groups = {}) {
  Tokens tokens;
  for (const RestorePlan::Backup* backup : {&plan.newest(), &plan.base()}) {
    for (const auto& [name, group] : backup->state.groups) {
      for (const auto& [partition, offset] : group.offsets) {
        const auto topic = plan.topics.find(partition.topic);
        const auto archived = backup->state.topics.find(partition.topic);
        if (topic == plan.topics.end() || partition.partition.value() >= std::ssize(topic->second->partitions) ||
            (archived != backup->state.topics.end() && archived->second.origin != topic->second->archived->origin))
          continue;
        tokens[partition.topic] = topic->second->token;
        const RestorePlan::Partition& restored = topic->second->partitions[partition.partition.value()];
        GroupOffsets& wanted = groups.try_emplace(name, GroupOffsets{group.is_share}).first->second;
        wanted.settings = group.settings;
        wanted.offsets[partition] = backup->is_cut ? restored.start : std::min(offset, restored.position);
        if (!backup->is_cut && group.metadata.contains(partition))
          wanted.metadata[partition] = group.metadata.at(partition);
      }
    }
  }
  const StoredGroups stored = host.await(store_groups(target, groups, tokens));
  if (!stored.failed.empty())
    throw Error(ErrorCode::invalid_state,
                stored.failed.begin()->second + ". Run the same command again to continue the restore");
  for (const std::string& name : stored.in_use)
    plan.warnings.push_back("group " + name + " has members, so its offsets are not restored");
  return groups.size() - stored.in_use.size();
}

Error no_topic() { return {ErrorCode::unknown_topic_or_partition, "the backup has no topic to restore"}; }

// Says what else the user can do.
std::string with_choices(Archive& archive, const RestorePlan& plan, const std::string& defect) {
  std::vector<std::string> names = archive.list_manifests();
  std::erase_if(names, [&](const std::string& name) { return name > plan.base().manifest.name; });
  const std::optional<Manifest> good = archive.find_last_good(names);
  return "nothing was restored, because " + defect + ". --salvage restores what is intact" +
         (good ? ", and --until " + time_text(good->time()) + " restores the last good backup" : "");
}

}  // namespace

std::string LostOffsets::text() const {
  return "offsets " + std::to_string(first.value()) + " to " + std::to_string(end.value() - 1) + " of partition " +
         partition.text();
}

Restoration restore(Host& host, Archive& archive, const Cluster& target, const RestoreOptions& options) {
  RestorePlan plan =
      plan_restore(host, archive, options.topics,
                   options.until ? options.until : find_unfinished_restore(host, archive, target, options.topics));
  if (!plan.defects.empty() && !options.salvages)
    throw Error(ErrorCode::malformed, with_choices(archive, plan, plan.defects.front()));
  if (!plan.has_topics() && !options.with_acls && !options.with_quotas) throw no_topic();
  Restoration result{.time = plan.time, .errors = plan.defects};
  result.as_of = plan.newest().is_cut ? plan.time : plan.base().manifest.begun;
  const TopicCatalog present = fetch_all_topics(host, target);
  result.was_continued = !find_restored_topics(present, plan).empty();  // it throws before anything has changed
  std::vector<MirrorTopic> topics;
  try {
    const bool is_source =
        source_of(plan.base().manifest, plan.base().state).match(present) == ClusterIdentity::Match::same;
    restore_schemas(host, archive, &target, plan, options.topics.is_partial(), options.topics.is_partial() && is_source,
                    options.salvages ? &result.errors : nullptr);
    AccessRules rules = plan.base().state.rules;
    if (options.with_acls && rules.acls.empty()) plan.warnings.emplace_back("the backup has no ACLs");
    if (options.with_quotas && rules.quotas.empty()) plan.warnings.emplace_back("the backup has no quotas");
    for (const std::string& text : rules.keep_only(options.with_acls, options.with_quotas))
      plan.warnings.push_back(text + ". You can do that afterwards with --exclude '.*'");
    if (std::string users = host.await(store_access_rules(target, rules)); !users.empty())
      plan.warnings.push_back(std::move(users));

    const bool keeps_origins = !has_later_queries(present, plan);
    if (!keeps_origins)
      plan.warnings.emplace_back(
          "this cluster's persistent queries that use the restored topics will pause, and must be recreated");
    topics = create_restored_topics(host, target, plan, options.replication_factor, keeps_origins);
    for (const MirrorTopic& topic : topics) {
      result.topics.push_back(topic.name);
      const Settings& settings = plan.topics.at(topic.name)->archived->settings;
      const auto retention = read_integer(admin::OffsetDetails::find(settings, std::string("retention.ms")));
      if (retention.value_or(-1) >= 0) result.retentions[topic.name] = *retention;
      // It has all its records, and perhaps abort markers after them.
      if (topic.state() == "promoting") plan.topics.erase(topic.name);
    }
    restore_records(host, archive, target, plan, options, result);
  } catch (const Error& error) {
    if (!is_damage(error) || options.salvages) throw;
    throw Error(error.code, std::string(error.what()) +
                                ". Run the same command with --salvage to restore what is intact. For an earlier "
                                "backup, first delete the unfinished topics, which `ottla mirror status` shows");
  }
  result.group_count = restore_groups(host, target, plan, find_offsets_in_attached_topics(host, target, present, plan));
  enter_phase(host, target, topics, MirrorToken::Phase::promoting);
  for (const auto& [topic, count] : release_topics(host, target, topics)) result.aborted_counts[topic] += count;
  for (const std::string& warning : plan.warnings) host.warn(warning);
  return result;
}

Restoration check_archive(Host& host, Archive& archive, const RestoreOptions& options, const Cluster* scratch) {
  RestorePlan plan;
  try {
    plan = plan_restore(host, archive, options.topics, options.until);
  } catch (const Error& error) {
    if (!is_damage(error)) throw;
    return {.time = options.until.value_or(host.wall()), .errors = {error.what()}};
  }
  if (!plan.has_topics()) throw no_topic();
  Restoration result{.time = plan.time, .errors = plan.defects};
  for (const auto& [name, topic] : plan.topics) result.topics.push_back(name);
  for (const auto& [name, topic] : plan.topics_without_records)
    plan.warnings.push_back("the backup has no records of topic " + name + ", because of --no-records");
  BatchChecker checker(result.errors);
  read_plan(host, archive, plan, true, checker, result);
  const auto attempt = [&](const std::function<void()>& work) {
    try {
      work();
    } catch (const Error& error) {
      result.errors.emplace_back(error.what());
    }
  };
  attempt([&] { restore_schemas(host, archive, scratch, plan, false, false, &result.errors); });
  for (const std::string& warning : plan.warnings) host.warn(warning);  // the later ones are about `scratch`
  if (scratch == nullptr) return result;
  attempt([&] {
    create_restored_topics(host, *scratch, plan, -1, true);
    result.group_count = restore_groups(host, *scratch, plan);
  });
  return result;
}

}  // namespace ottla::mirror
