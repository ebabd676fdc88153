// ConsumerGroupHeartbeat: with this one request a member of the consumer protocol joins, says what it wants, hears what
// it reads, and leaves.
#include <algorithm>

#include "core/group/consumer_groups.h"
#include "core/group/group_records.h"
#include "core/model/limits.h"

namespace ottla {
namespace {

constexpr wire::Version kOwnIdSince = 1;  // members choose their own ids
// The heartbeat interval while something changes: others wait for what this member has to give up, or it waits for
// them.
constexpr Duration kRebalanceHeartbeatInterval = Duration::from_ms(500);
constexpr Duration kRecentChangeWindow =
    Duration::from_s(30);  // a group that has just changed is likely to change again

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
                               bool is_classic, GroupReplyPtr reply) {
  if (const Failure failure = check(request, is_classic, reply->version())) return refuse(std::move(reply), failure);
  if (request.member_epoch < 0) return leave(request, std::move(reply));
  for (const wire::String& topic : request.subscribed_topic_names.or_empty()) {
    if (!reply->is_topic_authorized(GroupReply::TopicUse::subscription, topic.view()))
      return refuse(std::move(reply), {ErrorCode::topic_authorization_failed});
  }
  MemberUpdate update;
  update.client = reply.get();
  update.group = request.group_id.view();
  begin(update);
  if (const Failure failure = find_member(request, update)) return refuse(std::move(reply), failure);
  update.before = update.current;
  apply_request(request, client, update);
  std::optional<Partitions> owned;
  if (request.topic_partitions) owned = partitions_of(*request.topic_partitions);
  if (const ErrorCode error = update_assignment(update, owned); error != ErrorCode::none) {
    return refuse(std::move(reply), {error});
  }
  send_response(request, update, std::move(reply));
}

// Begins the group's next epoch with its target, if the member gives a reason to. Then takes the member's step towards
// the target, and writes everything.
ErrorCode ConsumerGroups::update_assignment(MemberUpdate& update, const std::optional<Partitions>& owned) {
  maybe_bump_group_epoch(update);
  const TargetAssignmentMetadata* made = hard_.consumer_targets.find(update.group);
  Partitions target;
  int32_t target_epoch = made == nullptr ? 0 : made->epoch;
  if (update.group_epoch > target_epoch) {
    target = compute_target_assignment(update);
    target_epoch = update.group_epoch;
  } else if (const Partitions* known = hard_.member_targets.find(MemberKeyView(update.group, update.known_as()))) {
    target = *known;
  }
  reconcile(update, target, target_epoch, owned);
  if (update.was == nullptr || update.replaced || update.current != update.before) {
    add_current_assignment(update.records, {update.group, update.id}, update.current);
  }
  const ErrorCode error = journal_.write(update.records);
  if (error != ErrorCode::none) {
    soft_.groups.erase(update.group);  // it notes changes that have not been written
    return client_error_of_write(error);
  }
  if (update.replaced) soft_.sessions.erase(MemberKey{update.group, *update.replaced});
  renew_session(update);
  return error;
}

ConsumerGroups::Failure ConsumerGroups::check(const wire::ConsumerGroupHeartbeatRequest& request, bool is_classic,
                                              wire::Version version) const {
  if (Failure failure = validate_request(request, version)) return failure;
  if (is_classic) return {ErrorCode::group_id_not_found, "The group uses the classic protocol."};
  if (request.member_epoch != 0 && !has(request.group_id.view())) {
    return {ErrorCode::group_id_not_found, "There is no such group."};
  }
  return {};
}

ConsumerGroups::Failure ConsumerGroups::validate_request(const wire::ConsumerGroupHeartbeatRequest& request,
                                                         wire::Version version) const {
  constexpr size_t kMax = limits::kGroupTextSizeMax;
  const auto invalid = [](std::string why) { return Failure{ErrorCode::invalid_request, std::move(why)}; };
  if (request.group_id.empty()) return invalid("GroupId can't be empty.");
  if (request.group_id.size() > kMax || request.member_id.size() > kMax ||
      request.instance_id.or_empty().size() > kMax) {
    return invalid("A name is too long.");
  }
  if (request.member_id.empty() && (version >= kOwnIdSince || request.member_epoch != 0)) {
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

void ConsumerGroups::begin(MemberUpdate& update) const {
  const ConsumerGroup* group = hard_.consumer_groups.find(update.group);
  update.group_epoch = group == nullptr ? 0 : group->epoch;
}

// A static member that comes back under a new id gets what it had under the old one.
void ConsumerGroups::replace(MemberUpdate& update, const std::string& holder) const {
  const MemberKeyView key(update.group, holder);
  update.replaced = holder;
  update.was = hard_.consumer_members.find(key);
  update.member = *update.was;
  if (const CurrentAssignment* held = hard_.current_assignments.find(key)) update.current = *held;
  update.current.epoch = 0;
  update.current.previous_epoch = 0;
  update.current.state = CurrentAssignment::State::stable;
  update.current.revoking.clear();
}

ConsumerGroups::Failure ConsumerGroups::find_member(const wire::ConsumerGroupHeartbeatRequest& request,
                                                    MemberUpdate& update) const {
  const bool joins = request.member_epoch == 0;
  update.id = request.member_id.view();
  if (update.id.empty()) update.id = Uuid::random(*context_.entropy).text();
  const std::string* holder = request.instance_id ? static_member(update.group, request.instance_id->view()) : nullptr;
  if (request.instance_id && !joins) {
    if (holder == nullptr) return {ErrorCode::unknown_member_id, "No member has this instance id."};
    if (*holder != update.id) return {ErrorCode::fenced_instance_id, "Another member has taken over this instance id."};
  }
  if (holder != nullptr && *holder != update.id) {
    const MemberKeyView held(update.group, *holder);
    const CurrentAssignment* current = hard_.current_assignments.find(held);
    const bool released = current == nullptr || current->epoch == kStaticLeaveEpoch;
    if (!released && !hard_.consumer_members.find(held)->classic) {
      return {ErrorCode::unreleased_instance_id, "Another member still holds this instance id."};
    }
    replace(update, *holder);
    return {};
  }
  update.was = hard_.consumer_members.find(MemberKeyView(update.group, update.id));
  if (update.was == nullptr) {
    if (!joins) return {ErrorCode::unknown_member_id, "The group does not know this member."};
    if (member_count(update.group) >= context_.settings.consumer_size_max) {
      return {ErrorCode::group_max_size_reached, "The group is full."};
    }
    return {};
  }
  update.member = *update.was;
  if (const CurrentAssignment* current = hard_.current_assignments.find(MemberKeyView(update.group, update.id))) {
    update.current = *current;
  }
  if (joins) {  // it has given up everything, and begins anew
    update.current.epoch = 0;
    return {};
  }
  // The previous epoch is accepted as long as the member owns nothing that it must not have: the answer with the new
  // epoch may be lost.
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
  member.client_id = client.id.substr(0, limits::kGroupTextSizeMax);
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

// Begins the group's next epoch if the member's wishes or the topics have changed.
void ConsumerGroups::maybe_bump_group_epoch(MemberUpdate& update) {
  const ConsumerGroup* group = hard_.consumer_groups.find(update.group);
  const MemberKeyView key(update.group, update.id);
  Soft::Seen& seen = soft_.groups[update.group];
  if (update.replaced) {
    add_member_tombstones(update.records, update.group, *update.replaced);
    if (const Partitions* target = hard_.member_targets.find(MemberKeyView(update.group, *update.replaced))) {
      add_consumer_target_member(update.records, key, *target);
    }
  }
  const bool topics_changed = seen.topics_changed != context_.topics_changed;
  const bool patterns_changed = resolve_patterns(update, topics_changed);
  const bool changed = update.was == nullptr || patterns_changed || update.was->topics != update.member.topics ||
                       update.was->pattern != update.member.pattern || update.was->assignor != update.member.assignor ||
                       update.was->rack != update.member.rack;
  if (update.was == nullptr || update.replaced || *update.was != update.member) {
    add_consumer_member(update.records, key, update.member);
  }
  int64_t hash = group == nullptr ? 0 : group->metadata_hash;
  if (changed || topics_changed) hash = metadata_hash(subscribed(update));
  seen.topics_changed = context_.topics_changed;
  if (group != nullptr && !changed && hash == group->metadata_hash) return;
  ++update.group_epoch;
  add_consumer_group(update.records, update.group, {.epoch = update.group_epoch, .metadata_hash = hash});
  seen.changed = now_;
  seen.changed_here = true;
}

Duration ConsumerGroups::interval(const MemberUpdate& update) const {
  const Duration usual = context_.consumer_timeouts(update.group).heartbeat_interval;
  const auto seen = soft_.groups.find(update.group);
  const bool recently =
      seen != soft_.groups.end() && seen->second.changed_here && now_ - seen->second.changed < kRecentChangeWindow;
  const bool settled = update.current.state == CurrentAssignment::State::stable && !recently;
  return settled ? usual : std::min(usual, kRebalanceHeartbeatInterval);
}

void ConsumerGroups::send_response(const wire::ConsumerGroupHeartbeatRequest& request, const MemberUpdate& update,
                                   GroupReplyPtr reply) {
  wire::Arena& arena = reply->arena();
  wire::ConsumerGroupHeartbeatResponse response;
  response.member_id = wire::String(std::string_view(update.id));
  response.member_epoch = update.current.epoch;
  response.heartbeat_interval_ms = static_cast<int32_t>(interval(update).ms());
  const bool whole = request.member_epoch == 0 || (request.rebalance_timeout_ms != -1 && request.topic_partitions &&
                                                   (request.subscribed_topic_names || request.subscribed_topic_regex));
  if (whole || update.current.assigned != update.before.assigned) {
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
  journal_.respond(std::move(reply));
}

void ConsumerGroups::refuse(GroupReplyPtr reply, const Failure& failure) {
  wire::ConsumerGroupHeartbeatResponse response;
  response.error_code = static_cast<int16_t>(failure.error);
  if (!failure.message.empty()) response.error_message = wire::String(std::string_view(failure.message));
  reply->prepare(response);
  journal_.respond(std::move(reply));
}

}  // namespace ottla
