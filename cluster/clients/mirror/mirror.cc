#include "cluster/clients/mirror/mirror.h"

#include <algorithm>
#include <set>

#include "cluster/clients/admin/access.h"
#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/share_offsets.h"
#include "cluster/clients/admin/text.h"
#include "cluster/clients/mirror/replicator.h"
#include "cluster/clients/mirror/schemas.h"

namespace ottla::mirror {
namespace {

using Phase = MirrorToken::Phase;

// A task that is repeated, and takes at most a tenth of the time.
class Periodic {
 public:
  Periodic(Host& host, Duration interval) : host_(host), interval_(interval) {}
  [[nodiscard]] Instant due() const { return due_; }
  void begin() { begun_ = host_.now(), due_ = Instant::never(); }
  // `problem` is empty after a success.
  void end(std::string problem) {
    // One long attempt says nothing about the next: the process may have been paused.
    const Duration before = std::exchange(took_, host_.now() - begun_);
    due_ = host_.now() + (problem.empty() ? std::max(interval_, std::min(before, took_) * 9) : interval_);
    lasting_problem_ = std::exchange(has_failed_, !problem.empty()) ? std::move(problem) : "";
  }
  // Returns the problem of the last attempt, if the attempt before it failed too.
  [[nodiscard]] const std::string& lasting_problem() const { return lasting_problem_; }

 private:
  Host& host_;
  const Duration interval_;
  Instant begun_;
  Instant due_;
  Duration took_;
  bool has_failed_ = false;
  std::string lasting_problem_;
};

struct CopiedSchemas {
  std::string exported{};
  bool has_own_ids = false;  // the target hands out other ids than the source
  std::vector<std::string> warnings{};
};

// Copies what belongs to the mirrors besides their records. The replicator goes on while this class waits.
class Copier {
 public:
  Copier(Host& host, const Cluster& source, const Cluster& target, const CopyOptions& options)
      : host_(host),
        source_(source),
        target_(target),
        options_(options),
        replicator_(host, source, target, options.rate) {}

  void mirror(std::function<void()> started);
  Promotion promote(std::vector<MirrorTopic> topics, Duration quiet, Duration timeout);

 private:
  void run_until(const std::function<Instant()>& due) {
    while (replicator_.turn(), due() > host_.now()) host_.run_until([&] { return std::min(due(), replicator_.due()); });
  }
  template <class T>
  T await(const Future<T>& future) {
    run_until([&] { return future.state()->is_ready() ? Instant() : Instant::never(); });
    return host_.await(future);
  }

  TopicCatalog fit_to_target(TopicCatalog source, const TopicCatalog& target);
  bool follow_topics();
  void follow_topic(const SourceTopic& present, const TopicCatalog& source);
  void create_topics(const TopicCatalog& source, const TopicCatalog& target);
  Groups fetch_groups(const Cluster& cluster, bool requires_stable);
  void leave_moved_groups(Groups& changed);
  void add_deletions(const Groups& groups, Groups& changed);
  StoredGroups copy_groups(const Groups& groups);
  void follow_groups();
  [[nodiscard]] Future<CopiedSchemas> copy_schemas() const;
  void take_schemas(CopiedSchemas copied);
  void warn_of_fewer_replicas(const TopicCatalog& source, const TopicCatalog& target);
  void require_same_source();
  void copy_access_rules();
  void require_source_registry();
  void follow_promoted_topics(std::vector<MirrorTopic>& topics);
  void await_standstill(Instant since, Duration quiet, Instant deadline);
  size_t copy_the_rest(std::vector<MirrorTopic>& topics, Duration quiet, Instant deadline);

  Host& host_;
  const Cluster& source_;
  const Cluster& target_;
  const CopyOptions& options_;
  Replicator replicator_;
  std::set<std::string> mirrored_;  // topics that have been mirrors of this source while it ran
  std::set<std::string> promoted_;
  // The refusals from the last time that the topics were checked.
  std::vector<std::string> refusals_;
  bool is_own_source_ = false;  // two clusters may have the same id, but their topics have not
  bool may_create_ = false;
  Groups copied_groups_;
  Instant groups_copied_since_ = host_.now();
  std::set<std::string> moved_groups_;       // that have committed at the target
  std::set<std::string> groups_in_use_;      // whose members at the target have prevented the last copy
  std::optional<Groups> checkpoint_groups_;  // they wait until the records of that moment are copied
  std::optional<Instant> checkpoint_at_;
  Instant topics_listed_at_;  // the source may have newer topics than the replicator
  bool may_have_deleted_groups_ = true;
  std::optional<size_t> told_group_count_;
  CopiedSchemas copied_schemas_;
  std::vector<StandardAcl> copied_acls_;
  ClusterIdentity source_identity_;
};

// --- Topics

// Nothing if the topic is no mirror of this source.
std::optional<MirrorToken> token_of(const SourceTopic& present, const TopicCatalog& source) {
  auto token = MirrorToken::parse(present.mirror_token);
  if (token && (token->cluster_id() != source.cluster_id || token->phase == Phase::restoring)) token.reset();
  return token;
}

// Whether the target has topics of the source's names, and no mirror of it.
bool looks_promoted(const TopicCatalog& target, const TopicCatalog& source) {
  bool shares_a_name = false;
  for (const auto& [name, present] : target.topics) {
    if (token_of(present, source)) return false;
    shares_a_name |= source.topics.contains(name) && !present.settings.empty();
  }
  return shares_a_name;
}

TopicCatalog Copier::fit_to_target(TopicCatalog source, const TopicCatalog& target) {
  const std::string warning =
      fit_tiering(source, target, source.has_tiered_topics() && await(fetch_has_bucket(target_)));
  if (!warning.empty()) replicator_.warn_once(warning);
  return source;
}

// Returns false when all mirrors have been promoted. The target comes first, because the source may be gone.
bool Copier::follow_topics() {
  const auto is_wanted = [filter = options_.topics](const std::string& name) { return filter.matches(name); };
  TopicCatalog target = await(fetch_catalog(target_, is_wanted));
  for (const std::string& name : mirrored_) {
    const auto present = target.topics.find(name);
    const bool exists = present != target.topics.end();
    if (exists && present->second.settings.empty()) continue;
    if (!exists || present->second.mirror_token.empty()) replicator_.remove(name);
    if (exists && present->second.mirror_token.empty()) promoted_.insert(name);
  }
  std::erase_if(mirrored_,
                [&](const std::string& name) { return !target.topics.contains(name) && !promoted_.contains(name); });
  if (!mirrored_.empty() && promoted_.size() == mirrored_.size()) return false;

  const Instant began = host_.now();
  const TopicCatalog source = fit_to_target(await(fetch_catalog(source_, is_wanted)), target);
  for (const std::string& warning : warnings_about(source, source_)) replicator_.warn_once(warning);
  for (const std::string& text : options_.topics.unmatched(source.topics, "the source"))
    replicator_.warn_once("so far, " + text);
  if (source.topics.empty() && !options_.topics.names_topics()) replicator_.warn_once("the source has no topics yet");
  const bool has_new =
      std::ranges::any_of(source.topics, [&](const auto& topic) { return !target.topics.contains(topic.first); });
  // A copier that starts again after the promotion must not change the cluster, which has users by now.
  may_create_ |= !looks_promoted(target, source);
  if (has_new && may_create_) {
    create_topics(source, target);
    target = await(fetch_catalog(target_, is_wanted));
  }
  warn_of_fewer_replicas(source, target);
  refusals_.clear();
  for (const auto& [name, present] : target.topics) {
    is_own_source_ |= source.topics.contains(name) && source.topics.at(name).id == present.id;
    const auto token = token_of(present, source);
    if (!token) {
      if (source.topics.contains(name) && !promoted_.contains(name) && !present.settings.empty())
        refusals_.push_back(name);
      continue;
    }
    may_have_deleted_groups_ |= mirrored_.insert(name).second;
    promoted_.erase(name);
    if (token->phase == Phase::promoting) {
      replicator_.remove(name);
      replicator_.warn_once("topic " + name + " is being promoted. If that was interrupted, run it again");
      continue;
    }
    try {
      follow_topic(present, source);
    } catch (const Error& error) {
      replicator_.warn_once(std::string("cannot update a mirror: ") + error.what());
    }
  }
  topics_listed_at_ = began;
  return true;
}

void Copier::warn_of_fewer_replicas(const TopicCatalog& source, const TopicCatalog& target) {
  std::map<std::string, int32_t> counts;
  for (const auto& [name, topic] : source.topics) counts[name] = topic.replica_count;
  if (const std::string text = fewer_replicas_text(target, counts); !text.empty()) replicator_.warn_once(text);
}

void Copier::follow_topic(const SourceTopic& present, const TopicCatalog& source) {
  const auto found = source.topics.find(present.name);
  if (found == source.topics.end()) {
    return replicator_.add(present, present.mirror_token,
                           "the topic no longer exists at the source. Its mirror keeps its records");
  }
  SourceTopic wanted = found->second;
  if (MirrorToken::parse(present.mirror_token)->source != source.cluster_id + "/" + wanted.id.text()) {
    return replicator_.add(present, present.mirror_token,
                           "it was deleted and created again at the source, or the source has lost its disks. "
                           "Fail over to keep the mirror's records, or delete the mirror to copy the new topic");
  }
  if (wanted.settings.empty())
    throw Error(ErrorCode::topic_authorization_failed, "the source does not show the settings of topic " + wanted.name);
  // A mirror whose settings are refused still gets its records.
  const int32_t count = wanted.partition_count;
  wanted.partition_count = std::min(count, present.partition_count);
  replicator_.add(wanted, present.mirror_token);
  wanted.partition_count = count;
  await(update_mirror_topic(target_, present, wanted));
  replicator_.add(wanted, present.mirror_token);
}

void Copier::create_topics(const TopicCatalog& source, const TopicCatalog& target) {
  std::vector<SourceTopic> missing;
  for (const auto& [name, topic] : source.topics) {
    if (target.topics.contains(name) || promoted_.contains(name) || topic.partition_count == 0) continue;
    if (!topic.settings.empty()) missing.push_back(topic);
    if (topic.settings.empty())
      replicator_.warn_once("topic " + name + " is not copied without DESCRIBE_CONFIGS on it at the source");
  }
  const auto errors = std::make_shared<std::vector<std::string>>();
  const auto create = [errors, target = target_, cluster = source.cluster_id, bootstrap = source_.bootstrap,
                       now = host_.wall(), factor = options_.replication_factor](const SourceTopic& topic) {
    return create_mirror_topic(target, topic, {cluster + "/" + topic.id.text(), now}, bootstrap, factor)
        .recover([errors](const Error& error) {
          errors->push_back(std::string("cannot create a mirror: ") + error.what());
          return Done();
        });
  };
  await(for_each_in_turn(std::move(missing), 8, create));
  for (const std::string& error : *errors) replicator_.warn_once(error);
}

// --- Groups, schemas, ACLs

Groups Copier::fetch_groups(const Cluster& cluster, bool requires_stable) {
  const auto is_mirrored = [tokens = replicator_.tokens()](const std::string& name) { return tokens.contains(name); };
  FetchedGroups fetched = await(fetch_group_offsets(cluster, is_mirrored, requires_stable));
  for (const std::string& text : {fetched.denied_text(), &cluster == &source_ ? fetched.denied_settings_text() : ""}) {
    if (!text.empty()) replicator_.warn_once(text);
  }
  return std::move(fetched.groups);
}

// An offset that the group has committed at the target is not lowered, because the group may have gone on there.
// A copy that members have prevented is repeated only as long as they have committed nothing.
void Copier::leave_moved_groups(Groups& changed) {
  std::optional<Groups> present;
  for (auto& [name, group] : changed) {
    GroupOffsets& copied = copied_groups_[name];
    for (auto entry = group.offsets.begin(); entry != group.offsets.end();) {
      const auto& [partition, offset] = *entry;
      const bool is_new = !copied.offsets.contains(partition);
      const bool is_repeated = groups_in_use_.contains(name);
      if ((is_new || is_repeated) && !present) present = fetch_groups(target_, false);
      bool has_moved = false;
      if (present && (*present)[name].offsets.contains(partition) && !(*present)[name].copies.contains(partition)) {
        const Offset there = (*present)[name].offsets[partition];
        has_moved = is_repeated ? is_new || there != copied.offsets[partition] : is_new && there > offset;
      }
      if (!has_moved) {
        ++entry;
        continue;
      }
      moved_groups_.insert(name);
      copied.offsets[partition] = offset;
      if (auto metadata = group.metadata.extract(partition)) copied.metadata.insert(std::move(metadata));
      entry = group.offsets.erase(entry);
    }
  }
  std::erase_if(changed, [](const auto& group) { return group.second.offsets.empty(); });
}

// Copied offsets that the source has deleted get the offset -1, unless the group has moved to the target. A list of groups may be older than the copy, and lacks
// the groups that the user may not describe. So each group is asked again. A topic that the source has deleted keeps its
// offsets along with its records.
void Copier::add_deletions(const Groups& groups, Groups& changed) {
  const auto has = [](const Groups& all, const std::string& name, const TopicPartition& partition) {
    return all.contains(name) && all.at(name).offsets.contains(partition);
  };
  for (const auto& [name, copied] : copied_groups_) {
    for (const auto& entry : copied.offsets) may_have_deleted_groups_ |= !has(groups, name, entry.first);
  }
  if (!may_have_deleted_groups_) return;
  const auto gone = std::make_shared<Groups>();
  std::vector<std::string> names;
  for (const auto& [name, present] : fetch_groups(target_, false)) {
    if (present.has_members || (!present.is_share && present.copies.size() < present.offsets.size())) continue;
    for (const auto& [partition, offset] : present.offsets) {
      const bool is_copy = !present.is_share ||
                           (has(copied_groups_, name, partition) && copied_groups_[name].offsets[partition] == offset);
      if (!is_copy || has(groups, name, partition) || !replicator_.copied_end(partition)) continue;
      if (!gone->contains(name)) names.push_back(name);
      gone->try_emplace(name, GroupOffsets{present.is_share}).first->second.offsets[partition] = Offset(-1);
    }
  }
  if (names.empty()) return;
  await(for_each_in_turn(std::move(names), 32, [gone, source = source_](const std::string& name) {
    return admin::fetch_committed_offsets(source.admin(), name, false)
        .then([gone, name](const admin::CommittedOffsets& now) {
          for (const auto& entry : now.offsets) gone->at(name).offsets.erase(entry.first);
          return Done();
        })
        .recover([gone, name](const Error& error) {
          if (error.code != ErrorCode::group_authorization_failed) throw Error(error);
          gone->erase(name);
          return Done();
        });
  }));
  const admin::Metadata source = await(admin::fetch_metadata(source_.admin(), {}));
  const Tokens tokens = replicator_.tokens();
  std::set<std::string> same_topics;
  for (const admin::TopicInfo& topic : source.topics) {
    if (admin::OffsetDetails::find(tokens, topic.name).starts_with(source.cluster_id + "/" + topic.id.text()))
      same_topics.insert(topic.name);
  }
  for (const auto& [name, group] : *gone) {
    for (const auto& [partition, offset] : group.offsets) {
      if (same_topics.contains(partition.topic))
        changed.try_emplace(name, GroupOffsets{group.is_share}).first->second.offsets[partition] = offset;
    }
  }
}

// It writes only what has changed at the source. So a group that has moved to the target is not rewound when its
// members restart.
StoredGroups Copier::copy_groups(const Groups& groups) {
  Groups changed;
  for (const auto& [name, group] : groups) {
    const GroupOffsets& copied = copied_groups_[name];
    for (const auto& [partition, committed] : group.offsets) {
      const std::optional<Offset> end = replicator_.copied_end(partition);
      if (!end) continue;
      const Offset offset = std::min(committed, *end);
      const std::string_view metadata = admin::OffsetDetails::find(group.metadata, partition);
      const auto before = copied.offsets.find(partition);
      if (before != copied.offsets.end() && before->second == offset &&
          admin::OffsetDetails::find(copied.metadata, partition) == metadata)
        continue;
      changed[name].is_share = group.is_share;
      changed[name].settings = group.settings;
      changed[name].offsets[partition] = offset;
      if (!metadata.empty() || copied.metadata.contains(partition)) changed[name].metadata[partition] = metadata;
    }
  }
  leave_moved_groups(changed);
  add_deletions(groups, changed);
  StoredGroups stored = await(store_groups(target_, changed, replicator_.tokens()));
  may_have_deleted_groups_ &= !stored.failed.empty() || !stored.in_use.empty();
  groups_in_use_ = {stored.in_use.begin(), stored.in_use.end()};
  for (auto& [name, group] : changed) {
    if (stored.failed.contains(name) || groups_in_use_.contains(name)) continue;
    GroupOffsets& copied = copied_groups_[name];
    for (const auto& [partition, offset] : group.offsets) copied.offsets[partition] = offset;
    for (const auto& [partition, metadata] : group.metadata) copied.metadata[partition] = metadata;
  }
  // Offsets expire at the target, although the group may have members at the source.
  const bool are_old = host_.now() - groups_copied_since_ > Duration::from_s(3600);
  if (are_old) groups_copied_since_ = host_.now();
  std::erase_if(copied_groups_, [&](const auto& copied) { return are_old || !groups.contains(copied.first); });
  for (auto& [name, copied] : copied_groups_) {
    const GroupOffsets& group = groups.at(name);
    std::erase_if(copied.offsets, [&](const auto& entry) { return !group.offsets.contains(entry.first); });
  }
  may_have_deleted_groups_ |= are_old;
  std::erase_if(moved_groups_, [&](const std::string& name) { return !groups.contains(name); });
  return stored;
}

// The offsets of a moment are copied after the records of that moment, which include what the groups have produced.
// So no application skips work after a failover.
void Copier::follow_groups() {
  if (checkpoint_at_ && (topics_listed_at_ < *checkpoint_at_ || !replicator_.reach_checkpoint())) return;
  const std::optional<Groups> due = std::exchange(checkpoint_groups_, std::nullopt);
  std::optional<Error> failure;
  try {
    if (const StoredGroups stored = due ? copy_groups(*due) : StoredGroups(); !stored.failed.empty())
      failure.emplace(ErrorCode::invalid_state, stored.failed.begin()->second);
    checkpoint_groups_ = fetch_groups(source_, false);
  } catch (const Error& error) {
    failure = error;
  }
  replicator_.begin_checkpoint();
  checkpoint_at_ = host_.now();
  if (failure) throw Error(*failure);
  const size_t count = checkpoint_groups_->size();
  if (count >= 2 * told_group_count_.value_or(0) && std::exchange(told_group_count_, count) != count)
    host_.tell("Copying the offsets of " + admin::count_text(count, "group") + ".");
}

// The floor of ids is raised only once. Two clusters that mirror each other would raise theirs without end.
Future<CopiedSchemas> Copier::copy_schemas() const {
  if (!source_.export_schemas) return CopiedSchemas();
  return host_.offload<CopiedSchemas>([source = source_, target = target_, before = copied_schemas_] {
    CopiedSchemas copied{source.export_schemas(), true};
    try {
      if (!before.has_own_ids)
        copied.warnings.push_back(separate_schema_ids(target, copied.exported, fetch_id_floor(source)));
    } catch (const std::runtime_error& error) {
      if (!copied.exported.empty()) throw;
      copied.has_own_ids = false;
      copied.warnings.push_back(std::string("a new schema at the target may get an id that the source also uses: ") +
                                error.what());
    }
    if (copied.exported != before.exported && !copied.exported.empty())
      std::ranges::move(target.import_schemas(copied.exported, false), std::back_inserter(copied.warnings));
    return copied;
  });
}

void Copier::take_schemas(CopiedSchemas copied) {
  for (const std::string& warning : std::exchange(copied.warnings, {})) {
    if (!warning.empty()) replicator_.warn_once(warning);
  }
  copied_schemas_ = std::move(copied);
}

// The target may be the only copy of a lost source, so it takes nothing from a cluster that was founded in its place.
void Copier::require_same_source() {
  const TopicCatalog source = await(fetch_topic_ids(source_));
  const ClusterIdentity::Match match = source_identity_.match(source);
  if (match == ClusterIdentity::Match::no_common_topic) {
    // All topics may only have been created again.
    if (!std::exchange(copied_acls_, {}).empty())
      replicator_.warn_once("the source may be another cluster now, so the target keeps the ACLs copied so far");
  } else if (match != ClusterIdentity::Match::same) {
    throw Error(ErrorCode::invalid_state, "the source is another cluster now. Restart the mirror to copy from it");
  }
  source_identity_.update(source);
}

void Copier::copy_access_rules() {
  AccessRules rules = await(fetch_access_rules(source_, options_.with_acls, options_.with_quotas));
  if (options_.with_acls || options_.with_quotas) require_same_source();
  for (const std::string& text : rules.keep_only(options_.with_acls, options_.with_quotas)) replicator_.warn_once(text);
  if (const std::string users = await(store_access_rules(target_, rules)); !users.empty()) replicator_.warn_once(users);
  std::set<std::string> kept;
  for (const StandardAcl& acl : rules.acls) kept.insert(acl.text());
  std::vector<StandardAcl> revoked = copied_acls_;
  std::erase_if(revoked, [&](const StandardAcl& acl) { return kept.contains(acl.text()); });
  if (!revoked.empty())
    await(admin::remove_acl(target_.admin(), std::move(revoked)).ignore_error(ErrorCode::resource_not_found));
  copied_acls_ = rules.acls;
}

// --- The mirror

void Copier::mirror(std::function<void()> started) {
  Periodic topics(host_, Duration::from_s(1));
  Periodic groups(host_, Duration::from_ms(500));
  Periodic rules(host_, Duration::from_s(60));
  Periodic schemas(host_, Duration::from_s(5));
  const auto finish = [this](Periodic& task, const char* what, const std::function<void()>& work) {
    std::string problem;
    try {
      work();
    } catch (const Error& error) {
      problem = std::string("cannot copy ") + what + ": " + error.what();
      replicator_.warn_once(problem);
    }
    task.end(std::move(problem));
  };
  const auto repeat = [&](Periodic& task, const char* what, const std::function<void()>& work) {
    if (task.due() <= host_.now()) task.begin(), finish(task, what, work);
  };
  bool goes_on = true;
  std::optional<Future<CopiedSchemas>> copying_schemas;  // it may take minutes, so the other tasks do not wait for it
  const auto are_schemas_copied = [&] { return copying_schemas && copying_schemas->state()->is_ready(); };
  for (size_t told_count = 0; goes_on;) {
    repeat(topics, "topics", [&] { goes_on = follow_topics(); });
    if (!goes_on) break;
    if (is_own_source_)
      throw Error(ErrorCode::invalid_argument,
                  "the source and the target are the same cluster. Use --bootstrap-server to specify the target");
    if (!refusals_.empty()) {
      const std::string text =
          "the target already has " + names_text(refusals_) +
          ", but not as a mirror of this source. It may have been promoted. Use --exclude to skip a topic";
      if (mirrored_.empty()) throw Error(ErrorCode::topic_already_exists, text);
      replicator_.warn_once(text);
    }
    if (const size_t count = replicator_.tokens().size(); count > std::exchange(told_count, count))
      host_.tell("Mirroring " + admin::count_text(count, "topic") + " from " + source_.bootstrap + ".");
    if (started) std::exchange(started, nullptr)();
    repeat(groups, "groups", [&] { follow_groups(); });
    repeat(rules, "ACLs and quotas", [&] { copy_access_rules(); });
    if (are_schemas_copied()) {
      finish(schemas, "schemas", [&] { take_schemas(host_.await(*std::exchange(copying_schemas, std::nullopt))); });
    }
    replicator_.set_common_problem(
        std::max({groups.lasting_problem(), rules.lasting_problem(), schemas.lasting_problem()}));
    if (schemas.due() <= host_.now()) {
      schemas.begin();
      try {
        if (source_.export_schemas) require_same_source();
        copying_schemas = copy_schemas();
      } catch (const Error& error) {
        finish(schemas, "schemas", [&] { throw Error(error); });
      }
    }
    run_until([&] {
      return are_schemas_copied() ? Instant() : std::min({topics.due(), groups.due(), rules.due(), schemas.due()});
    });
  }
}

// --- Promotion

// The mirror may have got a registry that this command does not know. The newest schemas would be lost then.
void Copier::require_source_registry() {
  if (!source_.export_schemas || source_.has_named_registry || !copied_schemas_.exported.empty()) return;
  if (await(host_.offload<std::string>(target_.export_schemas)).empty()) return;
  throw Error(ErrorCode::invalid_argument,
              "nothing was promoted, because the target has schemas and the source shows none. Specify the source's "
              "registry with --from-schema-registry, or pass --no-schemas");
}

void Copier::follow_promoted_topics(std::vector<MirrorTopic>& topics) {
  const auto names = std::make_shared<std::set<std::string>>();
  for (const MirrorTopic& topic : topics) names->insert(topic.name);
  const auto is_wanted = [names](const std::string& name) { return names->contains(name); };
  const Future<TopicCatalog> fetching_source = fetch_catalog(source_, is_wanted);
  const TopicCatalog target = await(fetch_catalog(target_, is_wanted));
  const TopicCatalog source = fit_to_target(await(fetching_source), target);
  for (const std::string& warning : warnings_about(source, source_)) replicator_.warn_once(warning);
  for (MirrorTopic& topic : topics) {
    const auto token = MirrorToken::parse(topic.token);
    if (!token || token->cluster_id() != source.cluster_id)
      throw Error(ErrorCode::invalid_argument,
                  "topic " + topic.name + " is not a mirror of the cluster at " + source_.bootstrap);
    if (!target.topics.contains(topic.name))
      throw Error(ErrorCode::unknown_topic_or_partition, "topic " + topic.name + " was deleted");
    SourceTopic present = target.topics.at(topic.name);
    if (source.topics.contains(topic.name) && !source.topics.at(topic.name).mirror_token.empty())
      replicator_.warn_once("topic " + topic.name +
                            " is also a mirror at the source, and may lack records from its own source");
    present.mirror_token = topic.token;  // the broker that was asked may not know the newest one
    follow_topic(present, source);
    const auto wanted = source.topics.find(topic.name);
    topic.partition_count =
        std::max(present.partition_count, wanted == source.topics.end() ? 0 : wanted->second.partition_count);
  }
  warn_of_fewer_replicas(source, target);
  std::vector<std::string> others = source.other_topics;
  std::erase_if(others, [&](const std::string& name) { return std::ranges::binary_search(target.other_topics, name); });
  if (!others.empty()) replicator_.warn_once("the source also has " + names_text(others) + ", which the target lacks");
}

void Copier::await_standstill(Instant since, Duration quiet, Instant deadline) {
  std::string told;
  for (const Instant begun = host_.now();;) {
    const std::string obstacle = replicator_.obstacle(since, quiet);
    if (obstacle.empty()) return;
    if (const std::string problem = replicator_.final_problem(); !problem.empty())
      throw Error(ErrorCode::invalid_state,
                  "cannot promote " + problem + ". `ottla mirror failover` promotes a mirror as it is");
    if (host_.now() >= deadline) throw Error(ErrorCode::timed_out, "nothing was promoted, because " + obstacle);
    if (told.empty() && host_.now() - begun > quiet + Duration::from_s(2))
      host_.tell("Waiting, because " + (told = obstacle) + ".");
    run_until([next = host_.now() + Duration::from_ms(20)] { return next; });
  }
}

// Other copiers are fenced by now, so none can overwrite these offsets with older ones. Returns the number of groups.
size_t Copier::copy_the_rest(std::vector<MirrorTopic>& topics, Duration quiet, Instant deadline) {
  for (Groups groups = fetch_groups(source_, true);;) {
    const Instant changed_at = replicator_.source_changed_at();
    const Future<CopiedSchemas> schemas = copy_schemas();
    const StoredGroups stored = copy_groups(groups);
    if (!stored.failed.empty())
      throw Error(ErrorCode::invalid_state, "nothing was promoted, because of " + stored.failed.begin()->second);
    take_schemas(await(schemas));
    follow_promoted_topics(topics);
    await_standstill(host_.now(), quiet, deadline);
    groups = fetch_groups(source_, true);
    const auto is_copied = [&](const auto& group) {
      if (groups_in_use_.contains(group.first)) return true;
      const auto copied = copied_groups_.find(group.first);
      return copied != copied_groups_.end() && std::ranges::all_of(group.second.offsets, [&](const auto& committed) {
               const auto offset = copied->second.offsets.find(committed.first);
               const auto end = replicator_.copied_end(committed.first);
               return end && offset != copied->second.offsets.end() &&
                      offset->second == std::min(committed.second, *end);
             });
    };
    const auto moving = std::ranges::find_if_not(groups, is_copied);
    if (moving == groups.end() && changed_at == replicator_.source_changed_at()) {
      for (const auto& [name, group] : groups) {
        if (moved_groups_.contains(name) || groups_in_use_.contains(name))
          replicator_.warn_once("group " + name +
                                " has members at the target or is further ahead there, and keeps its offsets there");
        if (group.has_members)
          replicator_.warn_once("group " + name +
                                " still has members at the source. What they commit from now on is not copied");
      }
      return groups.size();
    }
    if (host_.now() >= deadline) {
      throw Error(ErrorCode::timed_out,
                  "nothing was promoted, because " +
                      (moving == groups.end() ? "producers are still writing to"
                                              : "group " + moving->first + " is still committing at") +
                      " the source");
    }
    run_until([next = host_.now() + quiet] { return next; });
  }
}

Promotion Copier::promote(std::vector<MirrorTopic> topics, Duration quiet, Duration timeout) {
  const Instant deadline = host_.now() + timeout;
  const auto enter = [&](Phase phase) {
    enter_phase(host_, target_, topics, phase);
    for (const auto& [name, token] : replicator_.tokens())
      replicator_.set_token(name, std::ranges::lower_bound(topics, name, {}, &MirrorTopic::name)->token);
  };
  Promotion promotion;
  const bool was_interrupted =
      std::ranges::any_of(topics, [](const MirrorTopic& topic) { return topic.state() == "promoting"; });
  follow_promoted_topics(topics);
  copy_access_rules();
  take_schemas(await(copy_schemas()));
  require_source_registry();
  await_standstill(Instant(), quiet, deadline);
  try {
    enter(Phase::promoting);
    promotion.group_count = copy_the_rest(topics, quiet, deadline + Duration::from_s(10));
  } catch (const Error&) {
    // The earlier attempt may have been a failover, which has appended markers.
    if (!was_interrupted) enter(Phase::mirroring);
    throw;
  }
  promotion.aborted_counts = release_topics(host_, target_, topics);
  for (const MirrorTopic& topic : topics) promotion.topics.push_back(topic.name);
  return promotion;
}

}  // namespace

void run_mirror(Host& host, const Cluster& source, const Cluster& target, const CopyOptions& options,
                std::function<void()> started) {
  Copier(host, source, target, options).mirror(std::move(started));
}

std::vector<MirrorTopic> choose_mirrors(std::vector<MirrorTopic> all, const TopicFilter& filter) {
  std::erase_if(all,
                [&](const MirrorTopic& topic) { return !filter.matches(topic.name) || topic.state() == "restoring"; });
  if (!all.empty()) return all;
  throw Error(ErrorCode::unknown_topic_or_partition,
              filter.names_topics() ? "no mirror topic matches. `ottla mirror status` lists them all"
                                    : "the cluster has no mirror topics. They may already have been promoted");
}

Promotion promote(Host& host, const Cluster& source, const Cluster& target, std::vector<MirrorTopic> topics,
                  const CopyOptions& options, Duration quiet, Duration timeout) {
  return Copier(host, source, target, options).promote(std::move(topics), quiet, timeout);
}

Promotion fail_over(Host& host, const Cluster& target, std::vector<MirrorTopic> topics) {
  enter_phase(host, target, topics, Phase::promoting);
  Promotion promotion{.topics = {}, .aborted_counts = release_topics(host, target, topics)};
  for (const MirrorTopic& topic : topics) promotion.topics.push_back(topic.name);
  return promotion;
}

}  // namespace ottla::mirror
