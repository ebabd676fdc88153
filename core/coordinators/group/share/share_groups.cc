#include "core/coordinators/group/share/share_groups.h"

#include <algorithm>
#include <utility>

#include "core/coordinators/group/state/wire_values.h"
#include "core/foundation/model/handles/groups.h"
#include "core/foundation/model/limits/groups.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/limits/shares.h"

namespace ottla {
namespace {

constexpr size_t kShareAssignmentMin = 64;  // partitions of a topic for each subscriber

GroupError validate_share_heartbeat(const wire::ShareGroupHeartbeatRequest& request, const GroupReply& client) {
  const auto invalid = GroupError::invalid;
  if (request.member_id.empty()) return invalid("MemberId can't be empty.");
  if (request.rack_id && request.rack_id->empty()) return invalid("RackId can't be empty.");
  if (std::max(request.member_id.size(), request.rack_id.or_empty().size()) > limits::kGroupStringSizeMax)
    return invalid("MemberId or RackId is too long.");
  if (request.member_epoch < kLeaveEpoch) return invalid("MemberEpoch must be at least -1.");
  if (request.member_epoch == kLeaveEpoch) return {};
  if (request.member_epoch == 0 && request.subscribed_topic_names.or_empty().empty())
    return invalid("SubscribedTopicNames must be set in first request.");
  if (request.subscribed_topic_names.or_empty().size() > limits::kShareMemberTopicsMax)
    return invalid("A member can subscribe to at most " + std::to_string(limits::kShareMemberTopicsMax) + " topics.");
  for (const wire::String& topic : request.subscribed_topic_names.or_empty()) {
    if (topic.size() > limits::kTopicNameSizeMax) return invalid("The name of a subscribed topic is too long.");
    if (!client.is_topic_authorized(GroupReply::TopicUse::subscription, topic.view()))
      return {ErrorCode::topic_authorization_failed};
  }
  return {};
}

GroupError validate_share_reset(const wire::AlterShareGroupOffsetsRequest& request) {
  std::set<std::pair<std::string_view, int32_t>> named;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      if (!named.emplace(topic.topic_name.view(), partition.partition_index).second)
        return GroupError::invalid("The request names a partition twice.");
    }
  }
  return {};
}

}  // namespace

// --- Assignment

std::vector<int32_t> share_assignment(size_t partition_count, size_t subscriber_count, size_t rank) {
  const size_t even_count = (partition_count + subscriber_count - 1) / subscriber_count;
  std::vector<int32_t> partitions(std::min(partition_count, std::max(kShareAssignmentMin, even_count)));
  size_t next = rank * partition_count / subscriber_count;
  for (int32_t& partition : partitions) partition = static_cast<int32_t>(next++ % partition_count);
  std::ranges::sort(partitions);
  return partitions;
}

std::vector<int32_t> ShareGroups::partitions_of(const MemberKeyView& key, const TopicImage& topic) const {
  if (topic.partitions.size() <= kShareAssignmentMin) return share_assignment(topic.partitions.size(), 1, 0);
  size_t subscriber_count = 0;
  size_t rank = 0;
  for_each_member(hard_state_.members, key.group, [&](const std::string& id, const ShareMember& member) {
    if (id == key.member) rank = subscriber_count;
    if (std::ranges::binary_search(member.topics, topic.name)) ++subscriber_count;
  });
  return share_assignment(topic.partitions.size(), subscriber_count, rank);
}

template <class Topic>
std::span<Topic> ShareGroups::assignment_of(const MemberKeyView& key, wire::Arena& arena) const {
  const std::vector<std::string>& names = hard_state_.members.find(key)->topics;
  const auto topics = arena.array<Topic>(names.size());
  size_t count = 0;
  for (const std::string& name : names) {
    const TopicImage* image = context_.image->find_topic(name);
    if (image == nullptr) continue;
    Topic& topic = topics[count++];
    topic.topic_id = image->id;
    topic.partitions = arena.copy_array(partitions_of(key, *image));
    if constexpr (requires { topic.topic_name; }) topic.topic_name = std::string_view(name);
  }
  return topics.first(count);
}

// --- Heartbeats

void ShareGroups::heartbeat(const Heartbeat& request, const GroupClient& client, const GroupError& conflict,
                            GroupReplyPtr reply) {
  const MemberKeyView key(request.group_id.view(), request.member_id.view());
  const bool leaves = request.member_epoch == kLeaveEpoch;
  GroupError failure = check_group_id(key.group, conflict);
  if (failure.error == ErrorCode::invalid_group_id) failure.error = ErrorCode::invalid_request;
  if (!failure) failure = validate_share_heartbeat(request, *reply);
  if (!failure) failure = check_member(request);
  if (const auto names = request.subscribed_topic_names.or_empty(); !failure && !leaves)
    failure = check_room(key.group, std::set<std::string_view>(names.begin(), names.end()), *reply);
  if (!failure)
    failure.error = client_error_of_write(leaves ? remove_member(key) : update_member(request, client, *reply));
  if (!failure && !leaves) {
    renew_session(key);
    failure.error = client_error_of_write(follow_topics(key.group));
  }
  if (failure) return respond_with_error<wire::ShareGroupHeartbeatResponse>(failure, writer_, std::move(reply));
  send_response(request, std::move(reply));
}

GroupError ShareGroups::check_group_id(std::string_view group, const GroupError& conflict) const {
  if (!context_.serves(OptionalProtocol::share))
    return {ErrorCode::unsupported_version, "Share groups need share.version 1. Run `ottla upgrade finalize`."};
  if (group.empty() || group.size() > limits::kShareGroupIdSizeMax) {
    return {ErrorCode::invalid_group_id,
            "The id of a share group must be 1 to " + std::to_string(limits::kShareGroupIdSizeMax) + " bytes long."};
  }
  return conflict;
}

// Only requests are refused. A topic that is created or expanded later may exceed the limit, or its groups would stop.
GroupError ShareGroups::check_room(std::string_view group, const std::set<std::string_view>& topics,
                                   const Reply& client) const {
  const auto full = [](size_t limit, const char* what) {
    return GroupError{ErrorCode::group_max_size_reached,
                      "A coordinator keeps at most " + std::to_string(limit) + what + ". Delete unused share groups."};
  };
  if (!has(group) && hard_state_.groups.size() >= limits::kShareGroupsMax)
    return full(limits::kShareGroupsMax, " share groups");
  size_t new_count = 0;
  for (const std::string_view name : topics) {
    const TopicImage* topic = context_.image->find_topic(name);
    if (topic != nullptr &&
        hard_state_.partitions.find(SharePartitionKeyView(group, topic->id, PartitionIndex(0))) == nullptr)
      new_count += topic->partitions.size();
  }
  if (new_count > 0 || !has(group)) {
    const size_t size =
        new_count * (kTreeNodeOverhead + sizeof(SharePartitionKey) + group.size() + sizeof(StoredShareState));
    const ErrorCode error = writer_.admit({has(group) ? StateGrowth::progress : StateGrowth::creation, &client}, size);
    if (error != ErrorCode::none) return {error};
    context_.spend(new_count);
  }
  if (new_count == 0 || hard_state_.partitions.size() + new_count <= limits::kStoredSharePartitionsMax) return {};
  return full(limits::kStoredSharePartitionsMax, " partitions of share groups");
}

// Any earlier epoch is accepted, because an old assignment does no harm.
GroupError ShareGroups::check_member(const Heartbeat& request) const {
  const MemberKeyView key(request.group_id.view(), request.member_id.view());
  const bool is_member = hard_state_.members.find(key) != nullptr;
  if (request.member_epoch == 0) {
    const size_t size_max = context_.settings.share_size_max;
    if (is_member || count_members(hard_state_.members, key.group) < size_max) return {};
    return {ErrorCode::group_max_size_reached,
            "The group is full: group.share.max.size is " + std::to_string(size_max) + "."};
  }
  const ShareGroup* group = hard_state_.groups.find(key.group);
  if (group == nullptr) return GroupError::not_found(key.group);
  if (!is_member) return {ErrorCode::unknown_member_id, "The group does not know this member."};
  if (request.member_epoch > group->epoch)
    return {ErrorCode::fenced_member_epoch, "The member's epoch is above the group's."};
  return {};
}

ErrorCode ShareGroups::update_member(const Heartbeat& request, const GroupClient& client, const Reply& reply) {
  const MemberKeyView key(request.group_id.view(), request.member_id.view());
  const ShareMember* known = hard_state_.members.find(key);
  ShareMember member = known == nullptr ? ShareMember() : *known;
  if (request.rack_id) member.rack = request.rack_id->view();
  member.client_id = client.id.substr(0, limits::kGroupStringSizeMax);
  member.client_host = client.host;
  if (request.subscribed_topic_names) member.topics = as_set(read_strings(*request.subscribed_topic_names));
  if (known != nullptr && *known == member && has(key.group)) return ErrorCode::none;
  CoordinatorRecords records;
  records.admission.client = &reply;
  add_share_member(records, key, member);
  std::set<std::string_view> topics = subscribed_topics(key.group, key.member);
  topics.insert(member.topics.begin(), member.topics.end());
  return write_with_next_epoch(records, key.group, topics);
}

ErrorCode ShareGroups::remove_member(const MemberKeyView& key) {
  CoordinatorRecords records;
  add_share_member_tombstone(records, key);
  const ErrorCode error = write_with_next_epoch(records, key.group, subscribed_topics(key.group, key.member));
  if (error == ErrorCode::none) sessions_.erase(key);
  return error;
}

// Every subscribed partition gets its state before it is assigned. A change of those partitions begins a new epoch.
ErrorCode ShareGroups::follow_topics(std::string_view group) {
  const auto followed = topics_followed_.find(group);
  if (followed != topics_followed_.end() && followed->second == context_.topics_changed) return ErrorCode::none;
  const std::set<std::string_view> topics = subscribed_topics(group, {});
  for (const std::string_view name : topics) {
    const TopicImage* topic = context_.image->find_topic(name);
    const ErrorCode error = topic == nullptr ? ErrorCode::none : offsets_.initialize(group, *topic);
    if (error != ErrorCode::none) return error;
  }
  if (context_.metadata_hash(topics) != hard_state_.groups.find(group)->metadata_hash) {
    CoordinatorRecords records;
    if (const ErrorCode error = write_with_next_epoch(records, group, topics); error != ErrorCode::none) return error;
  }
  topics_followed_[std::string(group)] = context_.topics_changed;
  return ErrorCode::none;
}

ErrorCode ShareGroups::write_with_next_epoch(CoordinatorRecords& records, std::string_view group,
                                             const std::set<std::string_view>& topics) {
  const ShareGroup* known = hard_state_.groups.find(group);
  add_share_group(records, group,
                  {.epoch = (known == nullptr ? kInitialGroupEpoch : known->epoch) + 1,
                   .metadata_hash = context_.metadata_hash(topics)});
  topics_followed_.erase(std::string(group));
  ++context_.rebalance_count;
  return writer_.write(records);
}

std::set<std::string_view> ShareGroups::subscribed_topics(std::string_view group, std::string_view except) const {
  std::set<std::string_view> topics;
  for_each_member(hard_state_.members, group, [&](const std::string& id, const ShareMember& member) {
    if (id == except) return;
    context_.spend(member.topics.size() / 8);
    for (const std::string& name : member.topics) {
      if (context_.image->find_topic(name) != nullptr) topics.insert(name);
    }
  });
  return topics;
}

void ShareGroups::send_response(const Heartbeat& request, GroupReplyPtr reply) {
  using Response = wire::ShareGroupHeartbeatResponse;
  const MemberKeyView key(request.group_id.view(), request.member_id.view());
  Response response;
  response.member_id = request.member_id;
  response.member_epoch = kLeaveEpoch;
  if (request.member_epoch == kLeaveEpoch) return respond_with(response, writer_, std::move(reply));
  response.member_epoch = hard_state_.groups.find(key.group)->epoch;
  response.heartbeat_interval_ms =
      static_cast<int32_t>(context_.settings_of(key.group).get(settings::kShareHeartbeatIntervalMs));
  // A topic that was just created may not be in this node's image yet.
  constexpr int32_t kMissingTopicIntervalMs = 500;
  const auto is_missing = [&](const std::string& topic) { return context_.image->find_topic(topic) == nullptr; };
  if (std::ranges::any_of(hard_state_.members.find(key)->topics, is_missing))
    response.heartbeat_interval_ms = std::min(response.heartbeat_interval_ms, kMissingTopicIntervalMs);
  if (request.subscribed_topic_names || request.member_epoch != response.member_epoch) {
    wire::Arena& arena = reply->arena();
    response.assignment = arena.make(Response::Assignment{assignment_of<Response::TopicPartitions>(key, arena)});
  }
  respond_with(response, writer_, std::move(reply));
}

// --- Administration

GroupError ShareGroups::check_empty(std::string_view group) const {
  if (!has(group)) return GroupError::not_found(group);
  if (!is_empty(group)) return {ErrorCode::non_empty_group, "The group has members. Stop them first."};
  return {};
}

void ShareGroups::alter_offsets(const wire::AlterShareGroupOffsetsRequest& request, const GroupError& conflict,
                                GroupReplyPtr reply) {
  const std::string_view group = request.group_id.view();
  GroupError failure = check_group_id(group, conflict);
  if (!failure) failure = validate_share_reset(request);
  std::set<std::string_view> topics;
  for (const auto& topic : request.topics) topics.insert(topic.topic_name.view());
  if (!failure) failure = check_room(group, topics, *reply);
  if (!failure && !has(group)) {
    CoordinatorRecords records;
    add_share_group(records, group, {.epoch = kInitialGroupEpoch});
    failure.error = client_error_of_write(writer_.write(records));
  }
  if (!failure) failure = check_empty(group);
  if (failure) return respond_with_error<wire::AlterShareGroupOffsetsResponse>(failure, writer_, std::move(reply));
  offsets_.alter(request, std::move(reply));
}

void ShareGroups::delete_offsets(const wire::DeleteShareGroupOffsetsRequest& request, GroupReplyPtr reply) {
  if (const GroupError failure = check_empty(request.group_id.view()))
    return respond_with_error<wire::DeleteShareGroupOffsetsResponse>(failure, writer_, std::move(reply));
  offsets_.remove(request, std::move(reply));
}

ErrorCode ShareGroups::remove(std::string_view group) {
  if (const ErrorCode error = offsets_.remove_group(group); error != ErrorCode::none) return error;
  CoordinatorRecords records;
  add_share_group_tombstone(records, group);
  return writer_.write(records);
}

void ShareGroups::list(std::vector<ListedGroup>& groups) const {
  hard_state_.groups.for_each([&](const std::string& id, const ShareGroup&) {
    groups.push_back({id, "share", state_of(id), type()});
    return true;
  });
}

void ShareGroups::describe(std::string_view id, wire::Arena& arena,
                           wire::ShareGroupDescribeResponse::Group& out) const {
  using Response = wire::ShareGroupDescribeResponse;
  const ShareGroup* group = hard_state_.groups.find(id);
  if (group == nullptr) {
    out.error_code = static_cast<int16_t>(ErrorCode::group_id_not_found);
    return;
  }
  out.group_state = state_of(id);
  out.group_epoch = out.assignment_epoch = group->epoch;
  out.assignor_name = "simple";
  const auto members = arena.array<Response::Member>(count_members(hard_state_.members, id));
  auto next = members.begin();
  for_each_member(hard_state_.members, id, [&](const std::string& member_id, const ShareMember& member) {
    Response::Member& described = *next++;
    described.member_id = std::string_view(member_id);
    described.rack_id = to_nullable(member.rack);
    described.member_epoch = group->epoch;
    described.client_id = std::string_view(member.client_id);
    described.client_host = std::string_view(member.client_host);
    write_strings(described.subscribed_topic_names, member.topics, arena);
    described.assignment.topic_partitions = assignment_of<Response::TopicPartitions>({id, member_id}, arena);
  });
  out.members = members;
}

// --- Sessions

void ShareGroups::renew_session(const MemberKeyView& key) {
  sessions_.renew(key, now_ + Duration::from_ms(context_.settings_of(key.group).get(settings::kShareSessionTimeoutMs)));
}

// The cleanup waits, because a rollback leads here too, and the log may refuse its tombstones again.
void ShareGroups::on_loaded(Instant now, Timestamp) {
  constexpr Duration kCleanupDelay = Duration::from_s(10);
  now_ = now;
  sessions_ = {};
  topics_followed_.clear();
  hard_state_.members.for_each([&](const MemberKey& key, const ShareMember&) {
    renew_session(key);
    return true;
  });
  offsets_.schedule_cleanup(now + kCleanupDelay);
}

void ShareGroups::tick(Instant now, Timestamp) {
  now_ = now;
  sessions_.expire(now, [this](const MemberKey& key) { return remove_member(key) == ErrorCode::none; });
  offsets_.tick(now);
}

}  // namespace ottla
