#include "core/group/consumer/consumer_groups.h"

#include <algorithm>
#include <utility>

#include "core/group/state/group_records.h"
#include "core/model/limits.h"

namespace ottla {
namespace {

constexpr wire::Version kClientMemberIdMinVersion = 1;  // members choose their own ids
// The heartbeat interval during a rebalance: other members wait for this one's revocations, or it waits for theirs.
constexpr Duration kRebalanceHeartbeatInterval = Duration::from_ms(500);
// A group that has just changed is likely to change again.
constexpr Duration kRecentChangeWindow = Duration::from_s(30);

bool includes(const Partitions& all, const Partitions& some) {
  return std::includes(all.begin(), all.end(), some.begin(), some.end());
}

}  // namespace

Partitions partitions_of(const wire::Array<wire::ConsumerGroupHeartbeatRequest::TopicPartitions>& owned) {
  Partitions partitions;
  for (const auto& topic : owned) {
    for (const int32_t index : topic.partitions) partitions.push_back({topic.topic_id, PartitionIndex(index)});
  }
  std::sort(partitions.begin(), partitions.end());
  partitions.erase(std::unique(partitions.begin(), partitions.end()), partitions.end());
  return partitions;
}

void ConsumerGroups::heartbeat(const wire::ConsumerGroupHeartbeatRequest& request, const GroupClient& client,
                               const GroupError& conflict, GroupReplyPtr reply) {
  if (const GroupError failure = check(request, conflict, reply->version())) return refuse(std::move(reply), failure);
  if (request.member_epoch < 0) return leave(request, std::move(reply));
  for (const wire::String& topic : request.subscribed_topic_names.or_empty()) {
    if (!reply->is_topic_authorized(GroupReply::TopicUse::subscription, topic.view()))
      return refuse(std::move(reply), {ErrorCode::topic_authorization_failed});
  }
  MemberUpdate update;
  update.client = reply.get();
  update.group = request.group_id.view();
  load_group_epoch(update);
  if (const GroupError failure = find_member(request, update)) return refuse(std::move(reply), failure);
  update.old_assignment = update.current;
  apply_request(request, client, update);
  std::optional<Partitions> owned;
  if (request.topic_partitions) owned = partitions_of(*request.topic_partitions);
  if (const ErrorCode error = update_assignment(update, owned); error != ErrorCode::none) {
    return refuse(std::move(reply), {error});
  }
  send_response(request, update, std::move(reply));
}

// Bumps the group epoch and computes a new target assignment, if the member's request requires that. Then reconciles
// the member's assignment, and writes all records.
ErrorCode ConsumerGroups::update_assignment(MemberUpdate& update, const std::optional<Partitions>& owned) {
  maybe_bump_group_epoch(update);
  const TargetAssignmentMetadata* target_metadata = hard_state_.consumer_targets.find(update.group);
  Partitions target;
  int32_t target_epoch = target_metadata == nullptr ? 0 : target_metadata->epoch;
  if (update.group_epoch > target_epoch) {
    target = compute_target_assignment(update);
    target_epoch = update.group_epoch;
  } else if (const Partitions* known =
                 hard_state_.member_targets.find(MemberKeyView(update.group, update.stored_id()))) {
    target = *known;
  }
  reconcile(update, target, target_epoch, owned);
  if (update.old_member == nullptr || update.replaced || update.current != update.old_assignment) {
    add_current_assignment(update.records, {update.group, update.id}, update.current);
  }
  const ErrorCode error = writer_.write(update.records);
  if (error != ErrorCode::none) {
    soft_state_.groups.erase(update.group);  // it reflects changes that were not written
    return client_error_of_write(error);
  }
  if (update.replaced) soft_state_.sessions.erase(MemberKey{update.group, *update.replaced});
  renew_session(update);
  return error;
}

GroupError ConsumerGroups::check(const wire::ConsumerGroupHeartbeatRequest& request, const GroupError& conflict,
                                 wire::Version version) const {
  if (GroupError failure = validate_request(request, version)) return failure;
  if (conflict) return conflict;
  if (request.member_epoch != 0 && !has(request.group_id.view())) {
    return {ErrorCode::group_id_not_found, "There is no such group."};
  }
  return {};
}

GroupError ConsumerGroups::validate_request(const wire::ConsumerGroupHeartbeatRequest& request,
                                            wire::Version version) const {
  constexpr size_t kMax = limits::kGroupStringSizeMax;
  const auto invalid = [](std::string reason) { return GroupError{ErrorCode::invalid_request, std::move(reason)}; };
  if (request.group_id.empty()) return invalid("GroupId can't be empty.");
  if (request.group_id.size() > kMax || request.member_id.size() > kMax ||
      request.instance_id.or_empty().size() > kMax) {
    return invalid("A name is too long.");
  }
  if (request.member_id.empty() && (version >= kClientMemberIdMinVersion || request.member_epoch != 0)) {
    return invalid("MemberId can't be empty.");
  }
  if (request.instance_id && request.instance_id->empty()) return invalid("InstanceId can't be empty.");
  if (request.rack_id && request.rack_id->empty()) return invalid("RackId can't be empty.");
  if (request.member_epoch < kStaticLeaveEpoch) return invalid("MemberEpoch is invalid.");
  if (request.member_epoch == kStaticLeaveEpoch && !request.instance_id) return invalid("InstanceId can't be null.");
  if (request.subscribed_topic_regex && !request.subscribed_topic_regex->empty()) {
    const auto pattern = Pattern::compile(request.subscribed_topic_regex->view(), kPatternBounds);
    if (!pattern.ok()) {
      return {ErrorCode::invalid_regular_expression,
              "SubscribedTopicRegex is not a regular expression: " + pattern.error().text + "."};
    }
  }
  if (request.member_epoch == 0) {
    if (request.rebalance_timeout_ms == -1) return invalid("RebalanceTimeoutMs must be provided in first request.");
    if (!request.topic_partitions || !request.topic_partitions->empty()) {
      return invalid("TopicPartitions must be empty when (re-)joining.");
    }
    if (!request.subscribed_topic_names && request.subscribed_topic_regex.or_empty().empty()) {
      return invalid("SubscribedTopicNames or SubscribedTopicRegex must be set in first request.");
    }
  }
  const std::vector<std::string>& assignors = context_.settings.consumer_assignors;
  if (request.server_assignor &&
      std::find(assignors.begin(), assignors.end(), request.server_assignor->view()) == assignors.end()) {
    std::string offered;
    for (const std::string& name : assignors) offered += (offered.empty() ? "" : ", ") + name;
    return {ErrorCode::unsupported_assignor, "The group.consumer.assignors of this node are: " + offered + "."};
  }
  return {};
}

void ConsumerGroups::load_group_epoch(MemberUpdate& update) const {
  const ConsumerGroup* group = hard_state_.consumer_groups.find(update.group);
  update.group_epoch = group == nullptr ? 0 : group->epoch;
}

// A static member that rejoins with a new member id takes over the assignment of the old one.
void ConsumerGroups::replace_static_member(MemberUpdate& update, const std::string& static_member_id) const {
  const MemberKeyView key(update.group, static_member_id);
  update.replaced = static_member_id;
  update.old_member = hard_state_.consumer_members.find(key);
  update.member = *update.old_member;
  if (const CurrentAssignment* held = hard_state_.current_assignments.find(key)) update.current = *held;
  update.current.epoch = 0;
  update.current.previous_epoch = 0;
  update.current.state = CurrentAssignment::State::stable;
  update.current.revoking.clear();
}

GroupError ConsumerGroups::find_member(const wire::ConsumerGroupHeartbeatRequest& request, MemberUpdate& update) const {
  const bool joins = request.member_epoch == 0;
  update.id = request.member_id.view();
  if (update.id.empty()) update.id = Uuid::random(*context_.entropy).text();
  const std::string* static_member_id =
      request.instance_id ? static_member(update.group, request.instance_id->view()) : nullptr;
  if (request.instance_id && !joins) {
    if (static_member_id == nullptr) return {ErrorCode::unknown_member_id, "No member has this instance id."};
    if (*static_member_id != update.id)
      return {ErrorCode::fenced_instance_id, "Another member has taken over this instance id."};
  }
  if (static_member_id != nullptr && *static_member_id != update.id) {
    const MemberKeyView held(update.group, *static_member_id);
    const CurrentAssignment* current = hard_state_.current_assignments.find(held);
    const bool released = current == nullptr || current->epoch == kStaticLeaveEpoch;
    if (!released && !hard_state_.consumer_members.find(held)->classic) {
      return {ErrorCode::unreleased_instance_id, "Another member still holds this instance id."};
    }
    replace_static_member(update, *static_member_id);
    return {};
  }
  update.old_member = hard_state_.consumer_members.find(MemberKeyView(update.group, update.id));
  if (update.old_member == nullptr) {
    if (!joins) return {ErrorCode::unknown_member_id, "The group does not know this member."};
    if (member_count(update.group) >= context_.settings.consumer_size_max) {
      return {ErrorCode::group_max_size_reached, "The group is full."};
    }
    return {};
  }
  update.member = *update.old_member;
  if (const CurrentAssignment* current = hard_state_.current_assignments.find(MemberKeyView(update.group, update.id))) {
    update.current = *current;
  }
  if (joins) {  // it has revoked everything, and starts again
    update.current.epoch = 0;
    return {};
  }
  // The previous epoch is accepted as long as the member owns only assigned partitions: the response with the new epoch
  // may be lost.
  const bool missed_response = request.member_epoch == update.current.previous_epoch && request.topic_partitions &&
                               includes(update.current.assigned, partitions_of(*request.topic_partitions));
  if (request.member_epoch != update.current.epoch && !missed_response) {
    return {ErrorCode::fenced_member_epoch, "The member's epoch is not the one that the group has for it."};
  }
  return {};
}

void ConsumerGroups::apply_request(const wire::ConsumerGroupHeartbeatRequest& request, const GroupClient& client,
                                   MemberUpdate& update) const {
  ConsumerMember& member = update.member;
  if (request.instance_id) member.instance = std::string(request.instance_id->view());
  if (request.rack_id) member.rack = std::string(request.rack_id->view());
  if (request.rebalance_timeout_ms != -1) member.rebalance_timeout = Duration::from_ms(request.rebalance_timeout_ms);
  if (request.server_assignor) member.assignor = std::string(request.server_assignor->view());
  member.client_id = client.id.substr(0, limits::kGroupStringSizeMax);
  member.client_host = client.host;
  member.classic.reset();
  if (request.subscribed_topic_regex) {
    member.pattern.reset();
    if (!request.subscribed_topic_regex->empty()) member.pattern = std::string(request.subscribed_topic_regex->view());
  }
  if (!request.subscribed_topic_names) return;
  std::set<std::string> names;
  for (const wire::String& name : *request.subscribed_topic_names)
    names.emplace(name.view().substr(0, limits::kTopicNameSizeMax));
  member.topics.assign(names.begin(), names.end());
}

// Bumps the group epoch if the member's subscription or the subscribed topics have changed.
void ConsumerGroups::maybe_bump_group_epoch(MemberUpdate& update) {
  const ConsumerGroup* group = hard_state_.consumer_groups.find(update.group);
  const MemberKeyView key(update.group, update.id);
  SoftState::GroupChanges& changes = soft_state_.groups[update.group];
  if (update.replaced) {
    add_member_tombstones(update.records, update.group, *update.replaced);
    if (const Partitions* target = hard_state_.member_targets.find(MemberKeyView(update.group, *update.replaced))) {
      add_consumer_target_member(update.records, key, *target);
    }
  }
  const bool topics_changed = changes.topics_changed != context_.topics_changed;
  const bool patterns_changed = resolve_patterns(update, topics_changed, changes.matches);
  const bool changed =
      update.old_member == nullptr || patterns_changed || update.old_member->topics != update.member.topics ||
      update.old_member->pattern != update.member.pattern || update.old_member->assignor != update.member.assignor ||
      update.old_member->rack != update.member.rack;
  if (update.old_member == nullptr || update.replaced || *update.old_member != update.member) {
    add_consumer_member(update.records, key, update.member);
  }
  int64_t hash = group == nullptr ? 0 : group->metadata_hash;
  if (changed || topics_changed) hash = context_.metadata_hash(subscribed(update));
  changes.topics_changed = context_.topics_changed;
  if (group != nullptr && !changed && hash == group->metadata_hash) return;
  ++update.group_epoch;
  ++context_.rebalance_count;
  add_consumer_group(update.records, update.group, {.epoch = update.group_epoch, .metadata_hash = hash});
  changes.changed = now_;
  changes.epoch_bumped = true;
}

Duration ConsumerGroups::heartbeat_interval_for(const MemberUpdate& update) const {
  const Duration configured = context_.consumer_timeouts(update.group).heartbeat_interval;
  const auto changes = soft_state_.groups.find(update.group);
  const bool recently = changes != soft_state_.groups.end() && changes->second.epoch_bumped &&
                        now_ - changes->second.changed < kRecentChangeWindow;
  const bool is_stable = update.current.state == CurrentAssignment::State::stable && !recently;
  return is_stable ? configured : std::min(configured, kRebalanceHeartbeatInterval);
}

void ConsumerGroups::send_response(const wire::ConsumerGroupHeartbeatRequest& request, const MemberUpdate& update,
                                   GroupReplyPtr reply) {
  wire::Arena& arena = reply->arena();
  wire::ConsumerGroupHeartbeatResponse response;
  response.member_id = wire::String(std::string_view(update.id));
  response.member_epoch = update.current.epoch;
  response.heartbeat_interval_ms = static_cast<int32_t>(heartbeat_interval_for(update).ms());
  const bool is_full_request =
      request.member_epoch == 0 || (request.rebalance_timeout_ms != -1 && request.topic_partitions &&
                                    (request.subscribed_topic_names || request.subscribed_topic_regex));
  if (is_full_request || update.current.assigned != update.old_assignment.assigned) {
    const Partitions& assigned = update.current.assigned;
    auto topics = arena.array<wire::ConsumerGroupHeartbeatResponse::TopicPartitions>(assigned.size());
    size_t count = 0;
    for (size_t start = 0; start < assigned.size();) {
      size_t end = start;
      while (end < assigned.size() && assigned[end].topic == assigned[start].topic) ++end;
      const auto indexes = arena.array<int32_t>(end - start);
      for (size_t i = start; i < end; ++i) indexes[i - start] = assigned[i].partition.value();
      topics[count].topic_id = assigned[start].topic;
      topics[count++].partitions = indexes;
      start = end;
    }
    wire::ConsumerGroupHeartbeatResponse::Assignment assignment;
    assignment.topic_partitions = topics.first(count);
    response.assignment = arena.make(assignment);
  }
  reply->prepare(response);
  writer_.respond(std::move(reply));
}

void ConsumerGroups::refuse(GroupReplyPtr reply, const GroupError& failure) {
  wire::ConsumerGroupHeartbeatResponse response;
  response.error_code = static_cast<int16_t>(failure.error);
  if (!failure.message.empty()) response.error_message = wire::String(std::string_view(failure.message));
  reply->prepare(response);
  writer_.respond(std::move(reply));
}

// --- Subscriptions by name and by regular expression. The topics that an expression matches are written to the log, so
// the next coordinator starts from the same ones. They are resolved again when topics are created or deleted.

// Resolves the group's regular expressions, the requesting member's included. True when the topics differ from what was
// written. Topics that the requesting member is not authorized to describe are left out, also for the others.
bool ConsumerGroups::resolve_patterns(MemberUpdate& update, bool topics_changed,
                                      std::map<std::string, Matches>& matches) const {
  std::set<std::string> used = patterns_in_use(update.group, update.stored_id());
  if (update.member.pattern) used.insert(*update.member.pattern);
  std::erase_if(matches, [&](const auto& one) { return !used.contains(one.first); });
  bool changed = false;
  for (const std::string& pattern : used) {
    const PatternKeyView key(update.group, pattern);
    const ConsumerPattern* known = hard_state_.consumer_patterns.find(key);
    if (known != nullptr && !topics_changed) {
      update.patterns[pattern] = known->topics;
      continue;
    }
    update_matches(pattern, matches[pattern]);
    ConsumerPattern found{.topics = matches[pattern].topics, .image_end = context_.image->end(), .at = wall_};
    std::erase_if(found.topics, [&](const std::string& topic) {
      return !update.client->is_topic_authorized(GroupReply::TopicUse::pattern, topic);
    });
    if (known == nullptr || known->topics != found.topics) {
      add_consumer_pattern(update.records, key, found);
      changed = true;
    }
    update.patterns[pattern] = std::move(found.topics);
  }
  drop_unused_patterns(update.records, update.group, used);
  return changed;
}

// Only the topics that were created since the last time are matched, if they are all still listed.
void ConsumerGroups::update_matches(std::string_view text, Matches& matches) const {
  const std::optional<Offset> since = std::exchange(matches.topics_changed, context_.topics_changed);
  std::vector<std::string>& topics = matches.topics;
  // Another coordinator may have accepted an expression that we cannot read: it matches no topic.
  const auto pattern = Pattern::compile(text, kPatternBounds);
  if (!pattern.ok()) return;
  if (!since.has_value() || *since < context_.created_after) {
    topics.clear();
    context_.image->for_each_topic([&](const TopicImage& topic) {
      if (pattern->matches(topic.name)) topics.push_back(topic.name);
      return true;
    });
    return;
  }
  const auto& created = context_.created_topics;
  for (auto at = created.rbegin(); at != created.rend() && at->first > *since; ++at) {
    if (pattern->matches(at->second)) topics.push_back(at->second);
  }
  std::erase_if(topics, [&](const std::string& name) { return context_.image->find_topic(name) == nullptr; });
  std::sort(topics.begin(), topics.end());
  topics.erase(std::unique(topics.begin(), topics.end()), topics.end());
}

std::set<std::string> ConsumerGroups::patterns_in_use(std::string_view group, std::string_view except) const {
  std::set<std::string> used;
  hard_state_.consumer_members.for_each_from(MemberKeyView(group, {}),
                                             [&](const MemberKey& key, const ConsumerMember& member) {
                                               if (key.group != group) return false;
                                               if (key.member != except && member.pattern) used.insert(*member.pattern);
                                               return true;
                                             });
  return used;
}

void ConsumerGroups::drop_unused_patterns(CoordinatorRecords& records, std::string_view group,
                                          const std::set<std::string>& used) const {
  hard_state_.consumer_patterns.for_each_from(PatternKeyView(group, {}), [&](const PatternKey& key, const auto&) {
    if (key.group != group) return false;
    if (!used.contains(key.pattern)) add_consumer_pattern_tombstone(records, key);
    return true;
  });
}

std::set<std::string_view> ConsumerGroups::subscribed(const MemberUpdate& update) const {
  std::set<std::string_view> topics(update.member.topics.begin(), update.member.topics.end());
  for (const auto& [pattern, found] : update.patterns) topics.insert(found.begin(), found.end());
  hard_state_.consumer_members.for_each_from(MemberKeyView(update.group, {}),
                                             [&](const MemberKey& key, const auto& member) {
                                               if (key.group != update.group) return false;
                                               if (!update.has_id(key.member))
                                                 topics.insert(member.topics.begin(), member.topics.end());
                                               return true;
                                             });
  return topics;
}

bool ConsumerGroups::is_subscribed_to(std::string_view group, std::string_view topic) const {
  bool found = false;
  hard_state_.consumer_members.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto& member) {
    if (key.group != group) return false;
    found = std::binary_search(member.topics.begin(), member.topics.end(), topic);
    return !found;
  });
  if (found) return true;
  hard_state_.consumer_patterns.for_each_from(
      PatternKeyView(group, {}), [&](const PatternKey& key, const auto& pattern) {
        if (key.group != group) return false;
        found = std::binary_search(pattern.topics.begin(), pattern.topics.end(), topic);
        return !found;
      });
  return found;
}

// --- Members

namespace {}  // namespace

bool ConsumerGroups::is_empty(std::string_view group) const { return member_count(group) == 0; }

size_t ConsumerGroups::member_count(std::string_view group) const {
  size_t count = 0;
  hard_state_.consumer_members.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto&) {
    count += key.group == group ? 1 : 0;
    return key.group == group;
  });
  return count;
}

const std::string* ConsumerGroups::static_member(std::string_view group, std::string_view instance) const {
  const std::string* found = nullptr;
  hard_state_.consumer_members.for_each_from(MemberKeyView(group, {}),
                                             [&](const MemberKey& key, const ConsumerMember& member) {
                                               if (key.group != group) return false;
                                               if (member.instance == instance) found = &key.member;
                                               return found == nullptr;
                                             });
  return found;
}

ErrorCode ConsumerGroups::check_member(std::string_view group, std::string_view member, int32_t epoch) const {
  if (epoch < 0 && is_empty(group)) return ErrorCode::none;
  const CurrentAssignment* current = hard_state_.current_assignments.find(MemberKeyView(group, member));
  const ConsumerMember* known = hard_state_.consumer_members.find(MemberKeyView(group, member));
  if (current == nullptr || known == nullptr) return ErrorCode::unknown_member_id;
  if (current->epoch == epoch) return ErrorCode::none;
  return known->classic ? ErrorCode::illegal_generation : ErrorCode::stale_member_epoch;
}

ErrorCode ConsumerGroups::check_commit(const Committer& committer) const {
  if (committer.in_transaction && committer.is_standalone())
    return ErrorCode::none;  // the producer does not know the member
  const ErrorCode error = check_member(committer.group, committer.member, committer.generation);
  const bool is_translated =
      committer.in_transaction && !committer.supports_newer_errors() && error == ErrorCode::stale_member_epoch;
  return is_translated ? ErrorCode::illegal_generation : error;
}

// --- Leaving

void ConsumerGroups::leave(const wire::ConsumerGroupHeartbeatRequest& request, GroupReplyPtr reply) {
  const std::string_view group = request.group_id.view();
  std::string id(request.member_id.view());
  const ConsumerMember* member = hard_state_.consumer_members.find(MemberKeyView(group, id));
  if (request.instance_id) {
    const std::string* static_member_id = static_member(group, request.instance_id->view());
    if (static_member_id == nullptr)
      return refuse(std::move(reply), {ErrorCode::unknown_member_id, "No member has this instance id."});
    if (*static_member_id != id)
      return refuse(std::move(reply), {ErrorCode::fenced_instance_id, "Another member has taken over."});
  }
  if (member == nullptr)
    return refuse(std::move(reply), {ErrorCode::unknown_member_id, "The group does not know this member."});
  if (request.member_epoch == kStaticLeaveEpoch) {
    // The member keeps its assignment until it rejoins, or until its session times out.
    CurrentAssignment left_assignment;
    if (const CurrentAssignment* current = hard_state_.current_assignments.find(MemberKeyView(group, id)))
      left_assignment = *current;
    left_assignment.epoch = kStaticLeaveEpoch;
    left_assignment.revoking.clear();
    left_assignment.state = CurrentAssignment::State::stable;
    CoordinatorRecords records;
    add_current_assignment(records, {group, id}, left_assignment);
    if (const ErrorCode error = writer_.write(records); error != ErrorCode::none)
      return refuse(std::move(reply), {error});
  } else if (!remove(group, id)) {
    return refuse(std::move(reply), {ErrorCode::coordinator_not_available});
  }
  wire::ConsumerGroupHeartbeatResponse response;
  response.member_id = wire::String(std::string_view(id));
  response.member_epoch = request.member_epoch;
  reply->prepare(response);
  writer_.respond(std::move(reply));
}

void ConsumerGroups::add_member_tombstones(CoordinatorRecords& records, std::string_view group,
                                           std::string_view member) const {
  const MemberKeyView key(group, member);
  add_current_assignment_tombstone(records, key);
  add_consumer_target_member_tombstone(records, key);
  add_consumer_member_tombstone(records, key);
}

bool ConsumerGroups::remove(std::string_view group, std::string_view member) {
  if (downgrade_(group, member)) return true;
  CoordinatorRecords records;
  add_member_tombstones(records, group, member);
  drop_unused_patterns(records, group, patterns_in_use(group, member));
  if (const ConsumerGroup* known = hard_state_.consumer_groups.find(group)) {
    ConsumerGroup next = *known;
    ++next.epoch;
    ++context_.rebalance_count;
    add_consumer_group(records, group, next);
  }
  if (writer_.write(records) != ErrorCode::none) return false;
  soft_state_.sessions.erase(MemberKey(MemberKeyView(group, member)));
  SoftState::GroupChanges& changes = soft_state_.groups[std::string(group)];
  changes.changed = now_;
  changes.epoch_bumped = true;
  return true;
}

ErrorCode ConsumerGroups::remove(std::string_view group) {
  CoordinatorRecords records;
  add_tombstones(records, group);
  const ErrorCode error = writer_.write(records);
  if (error == ErrorCode::none) drop_soft_state(group);
  return error;
}

void ConsumerGroups::list(std::vector<ListedGroup>& groups) const {
  hard_state_.consumer_groups.for_each([&](const std::string& id, const ConsumerGroup&) {
    groups.push_back({id, "consumer", state(id), type()});
    return true;
  });
}

void ConsumerGroups::add_tombstones(CoordinatorRecords& records, std::string_view group) const {
  drop_unused_patterns(records, group, {});
  if (hard_state_.consumer_targets.find(group) != nullptr) add_consumer_target_tombstone(records, group);
  add_consumer_group_tombstone(records, group);
}

void ConsumerGroups::add_all_tombstones(CoordinatorRecords& records, std::string_view group) const {
  hard_state_.consumer_members.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto&) {
    if (key.group != group) return false;
    add_member_tombstones(records, group, key.member);
    return true;
  });
  add_tombstones(records, group);
}

void ConsumerGroups::drop_soft_state(std::string_view group) {
  auto at = soft_state_.sessions.lower_bound(MemberKeyView(group, {}));
  while (at != soft_state_.sessions.end() && at->first.group == group) at = soft_state_.sessions.erase(at);
  if (const auto changes = soft_state_.groups.find(group); changes != soft_state_.groups.end())
    soft_state_.groups.erase(changes);
}

void ConsumerGroups::start_sessions(std::string_view group) {
  hard_state_.consumer_members.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto& member) {
    if (key.group != group) return false;
    Session& session = soft_state_.sessions[key];
    session = {.expires = now_ + session_timeout(key.group, member)};
    schedule(session);
    return true;
  });
}

// --- Sessions

void ConsumerGroups::on_loaded(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  soft_state_ = SoftState();
  next_deadline_ = Instant::never();
  hard_state_.consumer_members.for_each([&](const MemberKey& key, const ConsumerMember& member) {
    Session session{.expires = now + session_timeout(key.group, member)};
    const CurrentAssignment* current = hard_state_.current_assignments.find(key);
    if (current != nullptr && current->state == CurrentAssignment::State::unrevoked) {
      session.rebalance_deadline = now + member.rebalance_timeout;
    }
    schedule(session);
    soft_state_.sessions[key] = session;
    return true;
  });
}

void ConsumerGroups::renew_session(const MemberUpdate& update) {
  Session& session = soft_state_.sessions[MemberKey{update.group, update.id}];
  session.expires = now_ + session_timeout(update.group, update.member);
  if (update.member.classic) {
    session.rebalance_deadline = now_ + update.member.rebalance_timeout;  // it has to sync until then
  } else if (update.current.state != CurrentAssignment::State::unrevoked) {
    session.rebalance_deadline = Instant::never();
  } else if (session.rebalance_deadline == Instant::never()) {
    session.rebalance_deadline = now_ + update.member.rebalance_timeout;
  }
  schedule(session);
}

Duration ConsumerGroups::session_timeout(std::string_view group, const ConsumerMember& member) const {
  return member.classic ? member.classic->session_timeout : context_.consumer_timeouts(group).session_timeout;
}

void ConsumerGroups::tick(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  if (now_ < next_deadline_) return;
  std::vector<MemberKey> expired;
  for (const auto& [key, session] : soft_state_.sessions) {
    if (std::min(session.expires, session.rebalance_deadline) <= now_) expired.push_back(key);
  }
  for (const MemberKey& key : expired) {
    if (!soft_state_.sessions.contains(key)) continue;  // its group was just downgraded
    context_.sink->debug("fences a member after its session or rebalance timeout",
                         {{"group", key.group}, {"member", key.member}});
    if (remove(key.group, key.member)) continue;
    soft_state_.sessions[key] = {.expires = now_ + Duration::from_s(1)};  // the next attempt
  }
  next_deadline_ = Instant::never();
  for (const auto& [key, session] : soft_state_.sessions) schedule(session);
}

// --- ConsumerGroupDescribe

namespace {

using Described = wire::ConsumerGroupDescribeResponse;

}  // namespace

std::string_view ConsumerGroups::state(std::string_view group) const {
  if (is_empty(group)) return "Empty";
  const TargetAssignmentMetadata* target = hard_state_.consumer_targets.find(group);
  const int32_t epoch = hard_state_.consumer_groups.find(group)->epoch;
  if (target == nullptr || target->epoch < epoch) return "Assigning";
  bool reconciled = true;
  hard_state_.current_assignments.for_each_from(
      MemberKeyView(group, {}), [&](const MemberKey& key, const auto& current) {
        if (key.group != group) return false;
        reconciled = current.state == CurrentAssignment::State::stable && current.epoch == epoch;
        return reconciled;
      });
  return reconciled ? "Stable" : "Reconciling";
}

void ConsumerGroups::describe(std::string_view group, wire::Arena& arena, Described::Group& out) const {
  out.group_id = group;
  const ConsumerGroup* known = hard_state_.consumer_groups.find(group);
  if (known == nullptr) {
    out.error_code = static_cast<int16_t>(ErrorCode::group_id_not_found);
    out.error_message = wire::String("There is no such consumer group.");
    return;
  }
  const auto list = [&](const Partitions* partitions) {
    Described::Assignment assignment;
    if (partitions == nullptr) return assignment;
    const auto topics = arena.array<Described::TopicPartitions>(partitions->size());
    size_t count = 0;
    for (size_t start = 0; start < partitions->size();) {
      size_t end = start;
      while (end < partitions->size() && (*partitions)[end].topic == (*partitions)[start].topic) ++end;
      const auto indexes = arena.array<int32_t>(end - start);
      for (size_t i = start; i < end; ++i) indexes[i - start] = (*partitions)[i].partition.value();
      const TopicImage* topic = context_.image->find_topic((*partitions)[start].topic);
      topics[count].topic_id = (*partitions)[start].topic;
      if (topic != nullptr) topics[count].topic_name = arena.copy(topic->name);
      topics[count++].partitions = indexes;
      start = end;
    }
    assignment.topic_partitions = topics.first(count);
    return assignment;
  };
  const TargetAssignmentMetadata* target = hard_state_.consumer_targets.find(group);
  out.group_state = state(group);
  out.group_epoch = known->epoch;
  out.assignment_epoch = target == nullptr ? 0 : target->epoch;
  out.assignor_name = std::string_view(context_.settings.consumer_assignors.front());
  const auto members = arena.array<Described::Member>(member_count(group));
  size_t at = 0;
  hard_state_.consumer_members.for_each_from(
      MemberKeyView(group, {}), [&](const MemberKey& key, const ConsumerMember& member) {
        if (key.group != group) return false;
        Described::Member& one = members[at++];
        one.member_id = std::string_view(key.member);
        if (member.instance) one.instance_id = wire::String(std::string_view(*member.instance));
        if (member.rack) one.rack_id = wire::String(std::string_view(*member.rack));
        one.client_id = std::string_view(member.client_id);
        one.client_host = std::string_view(member.client_host);
        const auto names = arena.array<wire::String>(member.topics.size());
        for (size_t i = 0; i < names.size(); ++i) names[i] = std::string_view(member.topics[i]);
        one.subscribed_topic_names = names;
        if (member.pattern) one.subscribed_topic_regex = wire::String(std::string_view(*member.pattern));
        const CurrentAssignment* current = hard_state_.current_assignments.find(key);
        if (current != nullptr) one.member_epoch = current->epoch;
        one.assignment = list(current == nullptr ? nullptr : &current->assigned);
        one.target_assignment = list(hard_state_.member_targets.find(key));
        one.member_type = member.classic ? 0 : 1;
        if (member.assignor) out.assignor_name = std::string_view(*member.assignor);
        return true;
      });
  out.members = members;
}

}  // namespace ottla
