#include "cluster/clients/mirror/backup.h"

#include <deque>
#include <set>

#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/share_offsets.h"
#include "cluster/clients/admin/topics.h"
#include "cluster/clients/admin/transactions.h"
#include "cluster/clients/mirror/archive/archive_writer.h"
#include "cluster/clients/mirror/archive/pruner.h"
#include "cluster/clients/mirror/schemas.h"
#include "core/foundation/model/limits/mirrors.h"

namespace ottla::mirror {
namespace {

constexpr size_t kBackedUpAtOnceMax = 256;  // partitions; they are of few topics, so that objects fill
constexpr size_t kProblemsMax = 20;         // in a manifest
// A compacted topic is automatically copied again at most once in this interval.
constexpr int64_t kRenewalIntervalMinMs = 3'600'000;
constexpr int kRoundsMax = 10;
constexpr size_t kOtherTopicIdsMax = 8;  // in a manifest

using PartitionOffsets = std::map<TopicPartition, Offset>;

// Partitions without a leader are left out.
PartitionOffsets fetch_bounds(Host& host, const Cluster& cluster, std::vector<std::string> topics, Timestamp which,
                              bool reads_committed = false) {
  PartitionOffsets found;
  if (topics.empty()) return found;
  const admin::OffsetQuery query{.topics = std::move(topics),
                                 .timestamps = {which},
                                 .reads_committed = reads_committed,
                                 .required = admin::OffsetQuery::Required::none};
  for (const auto& partition :
       host.await(admin::fetch_offsets(cluster.admin(Duration::from_s(10)), query)).partitions) {
    if (!partition.offsets.empty() && partition.offsets[0]) found[partition.id()] = *partition.offsets[0];
  }
  return found;
}

std::optional<Offset> find_offset(const PartitionOffsets& offsets, const std::string& topic, int32_t index) {
  const auto found = offsets.find({topic, PartitionIndex(index)});
  return found == offsets.end() ? std::nullopt : std::optional(found->second);
}

// Waits until each transaction that is committed by now has its markers in these topics. The last stable offsets show
// that soon, unless a transaction stays open for long or a leader is missing. Then the coordinators are asked.
void await_commit_markers(Host& host, const Cluster& cluster, std::vector<std::string> topics, size_t partition_count) {
  const Instant began = host.now();
  PartitionOffsets open = fetch_bounds(host, cluster, topics, kOffsetLatest);
  const bool has_all_leaders = open.size() >= partition_count;
  for (Duration pause = Duration::from_ms(5); has_all_leaders && host.now() - began < Duration::from_s(2);
       pause = pause * 2) {
    for (const auto& [partition, stable] :
         fetch_bounds(host, cluster, std::exchange(topics, {}), kOffsetLatest, true)) {
      if (open.contains(partition) && stable >= open[partition]) open.erase(partition);
    }
    if (open.empty()) return;
    for (const auto& [partition, end] : open) {
      if (topics.empty() || topics.back() != partition.topic) topics.push_back(partition.topic);
    }
    host.sleep(pause);
  }
  for (std::optional<std::set<std::string>> awaited;; host.sleep(Duration::from_ms(50))) {
    const admin::TransactionList list = host.await(admin::fetch_committing_transactions(cluster.admin()));
    if (!list.missing.is_complete) throw Error(ErrorCode::coordinator_not_available, list.missing.text());
    std::set<std::string> left;
    for (const admin::TransactionDescription& each : list.transactions) {
      if (!awaited || awaited->contains(each.id)) left.insert(each.id);
    }
    if (left.empty()) return;
    if (host.now() - began > Duration::from_s(60))
      throw Error(ErrorCode::timed_out, "transaction " + *left.begin() + " is committed, but still lacks its markers");
    awaited = std::move(left);
  }
}

Error nothing_to_back_up(const TopicCatalog& catalog) {
  return {ErrorCode::unknown_topic_or_partition,
          catalog.other_topics.empty()
              ? "no backup was made, because the source has no topic, or none that this user may describe"
              : "--topics and --exclude select no topic at the source"};
}

// The newest backup of an archive.
struct Newest {
  Manifest manifest{};
  ArchivedState state{};
  // Describes the damage in newer backups, which were skipped.
  std::vector<std::string> damage{};
};

// One backup. It is a safe cut: what an application has made of a record is in it, if the record counts as processed or
// is deleted. So it reads the source in this order, and each step begins after the one before has ended:
//
//   1. the log starts. A later one, such as that of a topic that Kafka Streams purges, does not count
//   2. the offsets of groups, and then the topics that hold positions
//   3. the markers of the transactions that have committed these
//   4. the other topics, up to their ends
//   5. the schemas
//
// If the source deletes records after step 1 that the archive lacks, the steps 1 to 4 are repeated.
class BackupPass {
 public:
  BackupPass(Host& host, const Cluster& source, Archive& archive, const BackupOptions& options, const Newest& parent)
      : host_(host),
        source_(source),
        archive_(archive),
        options_(options),
        writer_(host, archive, parent.manifest),
        reader_(host, source, options.rate),
        identity_(source_of(parent.manifest, parent.state)),
        state_(parent.state),
        schemas_(parent.manifest.schemas),
        generation_(parent.manifest.name.empty() ? 0 : parent.manifest.time().ms()) {}

  Newest run() {
    for (int round = 1;; ++round) {
      const std::string obstacle = copy_round();
      if (obstacle.empty()) break;
      if (round < kRoundsMax) continue;
      add_problem("applications may skip work after a restore, because " + obstacle + " during each of " +
                  std::to_string(kRoundsMax) + " attempts");
      break;
    }
    attempt("the ACLs and quotas", [&] { copy_rules(); });
    for (const auto& [name, topic] : state_.topics) {
      if (topic.may_lack_tombstones && !topic.missing_since)
        add_problem("topic " + name +
                    " may lack tombstones and transaction markers, because its copy has lagged for longer than "
                    "delete.retention.ms");
    }
    commit(true);
    return {writer_.manifest(), std::move(state_)};
  }

 private:
  struct Topic : TopicHandle {
    const SourceTopic* source = nullptr;
    ArchivedTopic* archived = nullptr;    // in the state, or `anew`
    std::optional<ArchivedTopic> anew{};  // it replaces the state's topic when it is complete
    size_t unfinished_count = 0;
    bool has_failed = false;
  };
  struct Task {
    std::shared_ptr<Topic> topic;
    int32_t index;
    std::optional<Offset> goal;  // nothing: the first read finds it
    SourceCursor cursor;
    int32_t extension_count = 0;
    Instant advanced_at{};
  };

  [[nodiscard]] auto is_wanted() const {
    return [filter = options_.topics](const std::string& name) { return filter.matches(name); };
  }
  [[nodiscard]] std::vector<std::string> topic_names() const {
    std::vector<std::string> names;
    for (const auto& [name, topic] : catalog_.topics) names.push_back(name);
    return names;
  }

  // Returns the catalog before.
  TopicCatalog refresh_catalog() {
    TopicCatalog before = std::exchange(catalog_, host_.await(fetch_catalog(source_, is_wanted())));
    check_source(catalog_);
    // An empty backup would become the newest one, and --keep would remove the others.
    if (catalog_.topics.empty()) throw nothing_to_back_up(catalog_);
    identity_.update(catalog_);
    return before;
  }

  // A backup of another cluster would replace the topics of this one, and --keep would remove their records.
  void check_source(const TopicCatalog& catalog) const {
    using Match = ClusterIdentity::Match;
    const Match match = identity_.match(catalog);
    if (match == Match::same) return;
    if (match == Match::no_common_topic && catalog.topics.empty() && catalog.other_ids.empty())
      throw nothing_to_back_up(catalog);
    const std::string difference =
        match == Match::other_id ? "this is cluster " + catalog.cluster_id
        : match == Match::other_founding
            ? "this is another cluster with the same id, perhaps one that was founded after a loss of the disks"
            : "the source shows none of the topics that this cluster had. It may be another cluster with the same id, "
              "perhaps one that was founded after a loss of the disks";
    throw Error(ErrorCode::inconsistent_cluster_id,
                archive_.url() + " is the archive of cluster " + identity_.id + ", but " + difference +
                    ". Keep this archive for restores, and back up to a new one. Every cluster needs its own "
                    "archive, even a restored one");
  }

  // Steps 1 to 4. Returns why they have to be repeated, or an empty text.
  std::string copy_round() {
    problems_.clear(), obstacle_.clear(), failed_topics_.clear(), groups_.reset();
    refresh_catalog();
    starts_ = fetch_bounds(host_, source_, topic_names(), kOffsetEarliest);
    attempt("the groups",
            [&] { groups_ = with_denied_groups(host_.await(fetch_group_offsets(source_, is_wanted()))); });
    const auto await_markers = [&] {
      size_t count = 0;
      for (const auto& [name, topic] : catalog_.topics) count += topic.partition_count;
      attempt("whole transactions", [&] { await_commit_markers(host_, source_, topic_names(), count); });
    };
    // With only some topics, the groups of other teams need not be among the readers.
    if (groups_ && !groups_->denied.empty() && !options_.topics.is_partial()) add_problem(groups_->denied_text());
    if (std::ranges::any_of(topic_names(), holds_positions)) await_markers(), copy_topics(true);
    await_markers();
    const TopicCatalog before = refresh_catalog();
    for (const auto& [name, topic] : catalog_.topics) {
      const auto earlier = before.topics.find(name);
      if (earlier == before.topics.end() ? !holds_positions(name) : earlier->second.id == topic.id) continue;
      obstacle_ = "topic " + name + " was created";
      std::erase_if(starts_, [&name = topic.name](const auto& start) { return start.first.topic == name; });
    }
    note_missing_topics();
    copy_topics(false);
    if (failed_topics_.empty()) return obstacle_;
    const TopicCatalog now = host_.await(fetch_catalog(source_, is_wanted()));
    for (const auto& [name, id] : failed_topics_) {
      if (!now.topics.contains(name) || now.topics.at(name).id != id) obstacle_ = "topic " + name + " was deleted";
    }
    return obstacle_;
  }

  void copy_topics(bool of_positions) {
    begun_ = host_.wall();
    generation_ = std::max(begun_.ms(), generation_ + 1);
    std::vector<std::string> names = topic_names();
    std::erase_if(names, [&](const std::string& name) { return holds_positions(name) != of_positions; });
    const PartitionOffsets ends = fetch_bounds(host_, source_, names, kOffsetLatest);
    for (const std::string& name : names) {
      const std::shared_ptr<Topic> topic = plan_topic(catalog_.topics.at(name));
      for (int32_t index = 0; topic != nullptr && index < topic->source->partition_count; ++index)
        plan_partition(topic, index, find_offset(starts_, name, index), find_offset(ends, name, index));
      if (topic != nullptr && topic->unfinished_count == 0) finish(*topic);
    }
    copy_records();
    plan_renewals();
    copy_records();
  }

  // A kind that cannot be read this time stays as it was.
  void copy_rules() {
    AccessRules rules = host_.await(fetch_access_rules(source_, options_.with_acls, options_.with_quotas));
    if (std::ranges::count(rules.unreadable, "ACLs") > 0) rules.acls = state_.rules.acls;
    if (std::ranges::count(rules.unreadable, "quotas") > 0) rules.quotas = state_.rules.quotas;
    state_.rules = std::move(rules);
  }

  [[nodiscard]] std::vector<std::string> warnings() {
    std::vector<std::string> all = warnings_about(catalog_, source_);
    if (groups_ && options_.topics.is_partial()) all.push_back(groups_->denied_text());
    if (groups_) all.push_back(groups_->denied_settings_text());
    std::erase(all, "");
    if (options_.anew)
      std::ranges::move(options_.anew->unmatched(catalog_.topics, "the source"), std::back_inserter(all));
    add_omission_warnings(all);
    std::ranges::move(options_.topics.unmatched(catalog_.topics, "the source"), std::back_inserter(all));
    if (!catalog_.other_topics.empty())
      all.push_back("left out " + names_text(catalog_.other_topics) + " because of --topics and --exclude");
    if (!source_.export_schemas) all.emplace_back("left out the schemas because of --no-schemas");
    std::ranges::move(state_.rules.keep_only(true, true), std::back_inserter(all));
    all.resize(std::min(all.size(), kProblemsMax));
    return all;
  }

  void add_problem(const std::string& text) {
    if (problems_.size() < kProblemsMax) problems_.push_back(text);
    if (problems_.size() == kProblemsMax) problems_.emplace_back("there are more problems");
  }

  // The backup keeps what it had of that.
  void attempt(const std::string& what, const std::function<void()>& work) {
    try {
      work();
    } catch (const Error& error) {
      add_problem("cannot copy " + what + ": " + error.what());
    }
  }

  // A cluster need not list a group that the user may not describe. Only a request for it tells it from a deleted one.
  FetchedGroups with_denied_groups(FetchedGroups fetched) {
    for (const auto& [name, archived] : state_.groups) {
      if (fetched.groups.contains(name) || archived.offsets.empty()) continue;
      try {
        host_.await(admin::fetch_committed_offsets(source_.admin(), name, false));
      } catch (const Error& error) {
        if (error.code != ErrorCode::group_authorization_failed) throw;
        fetched.groups[name] = archived;
        add_problem("group " + name + " keeps the offsets of an earlier backup, because DESCRIBE on it is now denied");
      }
    }
    return fetched;
  }

  // A cluster also need not list a topic that the user may not describe. If such a topic counted as deleted, it would
  // leave the archive after --keep.
  std::set<std::string> denied_topics() {
    std::vector<std::string> unlisted;
    for (const auto& [name, archived] : state_.topics) {
      if (!archived.missing_since && !catalog_.topics.contains(name) && options_.topics.matches(name))
        unlisted.push_back(name);
    }
    std::set<std::string> denied;
    for (const std::vector<std::string>& names : in_chunks(unlisted, 200)) {
      for (const admin::TopicInfo& topic :
           host_.await(admin::fetch_metadata_with_errors(source_.admin(), names)).topics) {
        if (topic.error == ErrorCode::topic_authorization_failed) denied.insert(topic.name);
      }
    }
    return denied;
  }

  void note_missing_topics() {
    const std::set<std::string> denied = denied_topics();
    for (auto topic = state_.topics.begin(); topic != state_.topics.end();) {
      std::optional<Timestamp>& since = topic->second.missing_since;
      if (catalog_.topics.contains(topic->first)) {
        since.reset();
        topic->second.schemas.reset();
      } else if (denied.contains(topic->first)) {
        add_problem("topic " + topic->first +
                    " keeps the records of an earlier backup, because DESCRIBE on it is now denied");
      } else if (!since) {
        since = host_.wall();
        topic->second.schemas = schemas_;
        host_.warn("topic " + topic->first +
                   " is gone from the source, or is now excluded. `ottla restore --topics` can still restore it");
      }
      topic = since && options_.keep && host_.wall() - *since > *options_.keep ? state_.topics.erase(topic)
                                                                               : std::next(topic);
    }
  }

  // Copies compacted topics anew that have doubled, or may lack tombstones. A topic with a partition that has failed
  // waits, because it would lose the records that only the archive has.
  void plan_renewals() {
    for (const SourceTopic* source : std::exchange(continued_, {})) {
      ArchivedTopic& old = state_.topics.at(source->name);
      const bool has_grown = old.size > std::max<int64_t>(2 * old.first_size, limits::kArchiveObjectSizeMax);
      if (!source->is_compacted() || !(has_grown || old.may_lack_tombstones) ||
          generation_ - old.renewed_at < kRenewalIntervalMinMs)
        continue;
      old.renewed_at = generation_;
      const auto topic = std::make_shared<Topic>(Topic{{source->name}, source});
      topic->archived = &topic->anew.emplace(ArchivedTopic{old.id, generation_, old.origin, generation_});
      topic->archived->settings = old.settings;
      topic->archived->replica_count = old.replica_count;
      topic->archived->partitions.resize(old.partitions.size());
      for (int32_t index = 0; index < std::ssize(old.partitions); ++index)
        plan_partition(topic, index, std::nullopt, old.partitions[index].end);
    }
  }

  [[nodiscard]] bool omits_records(const std::string& topic) const {
    return options_.no_records && options_.no_records->matches(topic);
  }

  void add_omission_warnings(std::vector<std::string>& warnings) const {
    if (!options_.no_records) return;
    std::ranges::move(options_.no_records->unmatched(catalog_.topics, "the source"), std::back_inserter(warnings));
    std::vector<std::string> untiered;
    for (const auto& [name, topic] : catalog_.topics) {
      if (omits_records(name) && !topic.is_tiered()) untiered.push_back(name);
    }
    if (!untiered.empty())
      warnings.push_back("--no-records leaves out the records of topics that no bucket has: " + names_text(untiered));
  }

  // Returns null if the topic's records are not copied.
  std::shared_ptr<Topic> plan_topic(const SourceTopic& source) {
    if (source.settings.empty()) {
      add_problem("topic " + source.name + " is not copied, because the source does not show its settings");
      return nullptr;
    }
    auto topic = std::make_shared<Topic>(Topic{{source.name}, &source});
    const ArchivedTopic empty{source.id, generation_, generation_, generation_};
    const auto [found, is_new] = state_.topics.try_emplace(source.name, empty);
    const bool is_asked = options_.anew && options_.anew->matches(source.name) && !finished_.contains(source.name);
    if (const auto token = MirrorToken::parse(source.mirror_token);
        token && token->phase == MirrorToken::Phase::restoring)
      add_problem("topic " + source.name + " lacks records, because it is being restored");
    const bool is_replaced = found->second.id != source.id;
    if (is_replaced) {
      host_.warn("topic " + source.name + " was created again, and is backed up from its beginning. " +
                 "`ottla restore --until` can still restore the earlier one");
      found->second = empty;
      forget_offsets(source.name);
    }
    const bool had_records = !found->second.omits_records;
    if (!is_new && had_records == omits_records(source.name)) {
      if (had_records && !is_replaced)
        host_.warn("the backups of topic " + source.name +
                   " no longer have its records. `ottla restore --until` can still restore the earlier ones");
      found->second = empty;
    }
    found->second.omits_records = omits_records(source.name);
    topic->archived = !found->second.omits_records && !is_new && !is_replaced && is_asked ? &topic->anew.emplace(empty)
                                                                                          : &found->second;
    topic->archived->settings = source.settings;
    topic->archived->replica_count = source.replica_count;
    topic->archived->partitions.resize(std::max<size_t>(topic->archived->partitions.size(), source.partition_count));
    return topic->archived->omits_records ? nullptr : topic;
  }

  void forget_offsets(const std::string& topic) {
    for (auto& [name, group] : state_.groups)
      std::erase_if(group.offsets, [&](const auto& entry) { return entry.first.topic == topic; });
  }

  void plan_partition(const std::shared_ptr<Topic>& topic, int32_t index, std::optional<Offset> start,
                      std::optional<Offset> end) {
    ArchivedPartition& archived = topic->archived->partitions[index];
    if (!archived.stop_reason.empty()) return fail(*topic, index, archived.stop_reason);
    if (start && end == archived.end && *start <= archived.start) return void(archived.complete_at = begun_);
    ++topic->unfinished_count;
    progress_.left += std::max<int64_t>(end.value_or(Offset(0)) - std::max(archived.end, start.value_or(Offset(0))), 0);
    waiting_.push_back({topic, index, end, {archived.end, archived.last, {archived.complete_at}}});
  }

  void fail(Topic& topic, int32_t index, const std::string& why) {
    topic.has_failed = true;
    failed_topics_[topic.name] = topic.source->id;
    add_problem("partition " + topic.name + "-" + std::to_string(index) + ": " + why);
  }

  void copy_records() {
    while (!waiting_.empty() || !active_.empty()) {
      for (; !waiting_.empty() && active_.size() < kBackedUpAtOnceMax; waiting_.pop_front()) {
        Task& task = waiting_.front();
        task.advanced_at = host_.now();
        read_next(task, Instant());
        active_.emplace(std::pair(task.topic->name, task.index), std::move(task));
      }
      reader_.set_paused(false);
      host_.run_until([&] { return reader_.due(); });
      for (const Read& read : reader_.poll()) {
        const auto task = active_.find({read.topic->name, read.index});
        if (take(task->second, read)) continue;
        if (Topic& topic = *task->second.topic; --topic.unfinished_count == 0) finish(topic);
        active_.erase(task);
      }
      host_.show(progress_);
      if (writer_.should_commit()) commit(false);
    }
  }

  void read_next(const Task& task, Instant not_before) {
    Read read{{task.topic, task.index, task.topic->source->id, Duration::from_s(20)}};
    task.cursor.prepare(read);
    reader_.add(std::move(read), not_before);
  }

  // Returns whether the partition goes on.
  bool take(Task& task, const Read& read) {
    Topic& topic = *task.topic;
    ArchivedPartition& archived = topic.archived->partitions[task.index];
    const SourceCursor::Step step = task.cursor.take(read, *topic.source, host_.wall());
    if (step.needs_new_cursor) {
      task.cursor = {archived.end, archived.last, {archived.complete_at}};
      read_next(task, Instant());
      return true;
    }
    if (step.is_final)
      archived.stop_reason = step.problem + ". Its backup cannot continue; use --anew to copy the topic again";
    if (!step.problem.empty()) {
      fail(topic, task.index, step.is_final ? archived.stop_reason : step.problem);
      return false;
    }
    topic.archived->may_lack_tombstones |= step.may_lack_tombstones;
    // Kafka Streams and persistent queries delete these records as soon as they have no more use for them.
    const bool is_purged = topic.name.ends_with("-repartition") || topic.name.starts_with(kSqlCatalogTopic);
    if (!step.warning.empty() && !is_purged) host_.warn("partition " + read.name() + ": " + step.warning);
    if (task.cursor.end() > archived.end) store(task, step, archived);
    const Offset start = find_offset(starts_, topic.name, task.index).value_or(Offset(0));
    if (read.error == ErrorCode::none && !read.diverges && task.cursor.is_checked()) {
      archived.start = std::clamp(std::min(start, read.log_start), archived.start, archived.end);
      archived.complete_at = task.cursor.completion().at;
      if (!task.goal) task.goal = read.high_watermark;
      // Compaction may have removed a record because of one beyond the goal. The backup would have neither.
      const bool is_extended = topic.source->is_compacted() && archived.end >= *task.goal &&
                               archived.end < read.high_watermark && ++task.extension_count <= 3;
      if (is_extended) task.goal = read.high_watermark;
      if (archived.end >= *task.goal) return false;
    }
    if (!read.is_response_empty) task.advanced_at = host_.now();
    if (host_.now() - task.advanced_at > Duration::from_s(60)) {
      fail(topic, task.index, "the source returns no records from offset " + std::to_string(read.offset.value()));
      return false;
    }
    read_next(task, read.is_response_empty ? host_.now() + Duration::from_ms(10) : Instant());
    return true;
  }

  void store(const Task& task, const SourceCursor::Step& step, ArchivedPartition& archived) {
    const Topic& topic = *task.topic;
    const Offset end = task.cursor.end();
    std::optional<BatchView> last;
    for_each_batch(step.batches, [&](const BatchView& batch) {
      last = batch;
      return true;
    });
    const auto digest = last && last->next_offset() == end ? std::optional(BatchDigest::of(*last)) : std::nullopt;
    writer_.add(topic.name, topic.archived->generation, {task.index, step.first, end}, step.batches);
    topic.archived->size += std::ssize(step.batches);
    // The offsets that the source has deleted before they were copied are no gap of the restored log.
    if (step.first > archived.end) archived.start = std::min(step.first, end);
    if (step.first > std::max(archived.end, find_offset(starts_, topic.name, task.index).value_or(Offset(0))))
      obstacle_ = "the source deleted records of topic " + topic.name + " before they were copied";
    archived.end = end;
    archived.last = digest;
    const int64_t count = std::max<int64_t>(end - step.first, 0);
    progress_ = {progress_.done + count, std::max<int64_t>(progress_.left - count, 0),
                 progress_.size + std::ssize(step.batches)};
  }

  void finish(Topic& topic) {
    writer_.flush(topic.name);
    if (topic.has_failed) return;
    finished_.insert(topic.name);
    if (topic.archived->first_size == 0) topic.archived->first_size = topic.archived->size;
    if (!topic.anew) return continued_.push_back(topic.source);
    ArchivedTopic& old = state_.topics.at(topic.name);
    if (topic.anew->origin != old.origin) {
      forget_offsets(topic.name);
    } else if (topic.anew->may_lack_tombstones && !old.may_lack_tombstones) {
      return;
    }
    old = std::move(*topic.anew);
  }

  void copy_schemas() {
    if (!source_.export_schemas) return;
    std::string schemas = host_.await(host_.offload<std::string>(source_.export_schemas));
    if (!schemas.empty())
      state_.schema_id_floor =
          host_.await(host_.offload<int32_t>([source = source_] { return fetch_id_floor(source); }));
    const bool is_same = schemas_ && schemas_->size == std::ssize(schemas) &&
                         host_.await(archive_.get(*schemas_).ignore_errors()) == schemas;
    // A registry that was not named this time must not take the schemas from the older records.
    if (!is_same && !schemas.empty()) schemas_ = archive_.store("schemas", std::move(schemas));
  }

  // A topic that is not continued keeps the offsets that belong to its records.
  void replace_groups(Groups groups) {
    const auto is_continued = [&](const TopicPartition& partition) {
      const auto archived = state_.topics.find(partition.topic);
      const auto source = catalog_.topics.find(partition.topic);
      if (archived == state_.topics.end()) return true;
      const auto index = static_cast<size_t>(partition.partition.value());
      return source != catalog_.topics.end() && source->second.id == archived->second.id &&
             (index >= archived->second.partitions.size() || archived->second.partitions[index].stop_reason.empty());
    };
    for (auto& [name, group] : groups)
      std::erase_if(group.offsets, [&](const auto& entry) { return !is_continued(entry.first); });
    for (const auto& [name, old] : state_.groups) {
      for (const auto& [partition, offset] : old.offsets) {
        if (is_continued(partition)) continue;
        GroupOffsets& group = groups.try_emplace(name, GroupOffsets{old.is_share}).first->second;
        group.offsets[partition] = offset;
        group.metadata[partition] = admin::OffsetDetails::find(old.metadata, partition);
      }
    }
    state_.groups = std::move(groups);
  }

  void commit(bool is_complete) {
    attempt("the schemas", [&] { copy_schemas(); });
    // Another cluster may have taken the source's place meanwhile, and have given its groups, ACLs and schemas. A source
    // that is only down must not cost the records that were copied.
    if (const TopicCatalog now = host_.await(fetch_topic_ids(source_).ignore_errors()); !now.cluster_id.empty())
      check_source(now);
    if (groups_ && is_complete) replace_groups(groups_->groups);
    Manifest next{.cluster_id = catalog_.cluster_id,
                  .founding = identity_.founding,
                  .other_topic_ids = catalog_.other_ids,
                  .begun = std::max(begun_, Timestamp::from_ms(generation_)),
                  .is_complete = is_complete,
                  .group_count = std::ssize(state_.groups),
                  .problems = problems_,
                  .warnings = warnings(),
                  .schemas = schemas_};
    next.other_topic_ids.resize(std::min(next.other_topic_ids.size(), kOtherTopicIdsMax));
    for (const auto& [name, topic] : state_.topics) {
      if (topic.schemas && std::ranges::count(next.earlier_schemas, topic.schemas->key, &Part::key) == 0)
        next.earlier_schemas.push_back(*topic.schemas);
      if (topic.missing_since) continue;
      ++next.topic_count;
      for (const ArchivedPartition& partition : topic.partitions)
        next.offset_count += std::min(partition.end - partition.start, limits::kMirroredOffsetMax - next.offset_count);
    }
    writer_.commit(std::move(next), state_);
  }

  Host& host_;
  const Cluster& source_;
  Archive& archive_;
  const BackupOptions& options_;
  ArchiveWriter writer_;
  BatchReader reader_;
  ClusterIdentity identity_;
  ArchivedState state_;
  std::optional<Part> schemas_;
  // The generation for the topics that this backup copies from their beginning.
  int64_t generation_;
  Timestamp begun_;
  TopicCatalog catalog_;
  std::set<std::string> finished_;
  // The following members belong to the current round.
  PartitionOffsets starts_;
  std::optional<FetchedGroups> groups_;
  std::map<std::string, Uuid> failed_topics_;
  std::string obstacle_;
  std::vector<const SourceTopic*> continued_;  // in their generation, and without a failure
  std::deque<Task> waiting_;
  std::map<std::pair<std::string, int32_t>, Task> active_;
  std::vector<std::string> problems_;
  Progress progress_;
};

std::string pruning_failure(const Error& error) {
  return std::string("cannot remove old backups: ") + error.what() +
         (is_damage(error) ? ". This will clear when the backups that use this file expire" : "");
}

// Continues the newest backup that can be read, under the name of the newest one.
void find_newest(Host& host, Archive& archive, Newest& newest) {
  const std::vector<std::string> names = archive.list_manifests(newest.manifest.name);
  std::vector<std::string> damage;
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    try {
      Manifest manifest = host.await(archive.read_manifest(*name));
      ArchivedState state = host.await(archive.read<ArchivedState>(manifest.state));
      newest = {std::move(manifest), std::move(state)};
      break;
    } catch (const Error& error) {
      const bool is_last = std::next(name) == names.rend() && newest.manifest.name.empty();
      if (!is_damage(error)) throw;
      if (is_last || damage.size() == kProblemsMax / 2)
        throw Error(error.code, std::string(error.what()) + ". No backup can be continued, so use another archive");
      damage.push_back(std::string(error.what()) + ". This backup continues an earlier one");
    }
  }
  if (!damage.empty()) newest.manifest.name = names.back(), newest.damage = std::move(damage);
}

// Makes one backup after `newest`, or after a newer one of another writer, and makes it the newest.
void add_backup(Host& host, const Cluster& source, Archive& archive, const BackupOptions& options, Newest& newest) {
  for (int attempt = 1;; ++attempt) {
    find_newest(host, archive, newest);
    if (!newest.manifest.name.empty() && newest.manifest.time() - host.wall() > kUploadAgeMax)
      throw Error(ErrorCode::invalid_state, "the newest backup is from " + time_text(newest.manifest.time()) +
                                                ", but this machine's clock says " + time_text(host.wall()));
    try {
      const std::vector<std::string> damage = newest.damage;
      newest = BackupPass(host, source, archive, options, newest).run();
      for (const std::string& text : damage) host.warn(text);
      return;
    } catch (const Error& error) {
      if (error.code != ErrorCode::concurrent_transactions || attempt == 5) throw;
      host.tell(std::string("Restarting the backup, because ") + error.what() + ".");
    }
  }
}

}  // namespace

Manifest back_up(Host& host, const Cluster& source, Archive& archive, const BackupOptions& options) {
  Newest newest;
  add_backup(host, source, archive, options, newest);
  for (const std::string& warning : newest.manifest.warnings) host.warn(warning);
  if (!options.keep) return newest.manifest;
  try {
    for (Pruner pruner(host, archive, *options.keep); pruner.step();) {
    }
  } catch (const Error& error) {
    newest.manifest.problems.push_back(pruning_failure(error));
  }
  return newest.manifest;
}

void follow(Host& host, const Cluster& source, Archive& archive, BackupOptions options, Duration interval,
            const std::function<void(const Manifest*)>& done) {
  Newest newest;
  std::optional<Pruner> pruner;
  Instant prune_at;
  std::vector<std::string> warned;
  for (bool may_prune = false;;) {
    const Instant begun = host.now();
    Instant next;
    try {
      add_backup(host, source, archive, options, newest);
      for (const std::string& warning : newest.manifest.warnings) {
        if (std::ranges::count(warned, warning) == 0) host.warn(warning);
      }
      warned = newest.manifest.warnings;
      may_prune = true;
      options.anew.reset();
      done(&newest.manifest);
      // The next backup has to end within the interval after this one began.
      next = begun + interval - std::max((host.now() - begun) * 2, Duration::from_ns(interval.ns() / 5));
    } catch (const Error& error) {
      if (error.code == ErrorCode::inconsistent_cluster_id) throw;
      // A source without topics may have lost its disks, and then every backup may be needed.
      if (error.code == ErrorCode::unknown_topic_or_partition) may_prune = false;
      host.warn(std::string("the backup failed: ") + error.what());
      done(nullptr);
      next = host.now() + std::min(interval, Duration::from_s(5));
    }
    try {
      if (options.keep && may_prune && !pruner && host.now() >= prune_at) {
        prune_at = host.now() +
                   std::clamp(Duration::from_ns(options.keep->ns() / 4), kUploadAgeMax, Duration::from_s(24 * 3600));
        pruner.emplace(host, archive, *options.keep);
      }
      // It gets some time even if the backups leave none.
      for (const Instant until = std::max(next, host.now() + Duration::from_ns(interval.ns() / 20));
           pruner && host.now() < until;) {
        if (!pruner->step()) pruner.reset();
      }
    } catch (const Error& error) {
      host.warn(pruning_failure(error));
      pruner.reset();
    }
    host.run_until([next] { return next; });
  }
}

}  // namespace ottla::mirror
