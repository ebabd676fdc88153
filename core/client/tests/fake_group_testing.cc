#include "core/client/tests/fake_group_testing.h"

#include <algorithm>

#include "core/client/tests/fake_frames_testing.h"
#include "core/protocol/wire/messages/08_offset_commit.h"
#include "core/protocol/wire/messages/09_offset_fetch.h"
#include "core/protocol/wire/messages/10_find_coordinator.h"
#include "core/protocol/wire/messages/11_join_group.h"
#include "core/protocol/wire/messages/12_heartbeat.h"
#include "core/protocol/wire/messages/13_leave_group.h"
#include "core/protocol/wire/messages/14_sync_group.h"
#include "core/protocol/wire/messages/68_consumer_group_heartbeat.h"
#include "core/protocol/wire/messages/69_consumer_group_describe.h"

namespace ottla::client_testing {

std::vector<int16_t> FakeGroup::apis() const {
  std::vector<int16_t> apis = {8, 9, 10, 11, 12, 13, 14};
  if (serves_heartbeats) apis.push_back(68), apis.push_back(69);
  return apis;
}

std::optional<Bytes> FakeGroup::handle(const wire::RequestHeader& header, BytesView body,
                                       const std::vector<Topic>& topics) {
  switch (header.api_key) {
    case 8: return commit(header, body);
    case 9: return fetch_offsets(header, body);
    case 11: return join(header, body);
    case 12: return heartbeat(header, body);
    case 13: return leave(header, body);
    case 14: return sync(header, body);
    case 68: return consumer_heartbeat(header, body, topics);
    case 69: return describe(header);
    default: break;
  }
  OTTLA_ASSERT(header.api_key == 10, header.api_key);
  wire::FindCoordinatorResponse response;
  response.node_id = 7;
  response.host = "broker";
  response.port = 9092;
  return frame_of(response, header);
}

FakeGroup::Member* FakeGroup::find(std::string_view id) {
  const auto at = std::ranges::find(members_, id, &Member::id);
  return at == members_.end() ? nullptr : &*at;
}

void FakeGroup::fence(size_t index) {
  members_.erase(members_.begin() + static_cast<std::ptrdiff_t>(index));
  preparing_ = true;
}

// --- The classic protocol

std::optional<Bytes> FakeGroup::join(const wire::RequestHeader& header, BytesView body) {
  wire::Arena arena;
  const auto request = read_request<wire::JoinGroupRequest>(header, body, arena);
  wire::JoinGroupResponse response;
  if (request.member_id.empty()) {
    const std::string id = "member-" + std::to_string(next_id_++);
    response.member_id = std::string_view(id);
    response.error_code = number(ErrorCode::member_id_required);
    return frame_of(response, header);
  }
  if (find(request.member_id.view()) == nullptr) members_.push_back({.id = std::string(request.member_id.view())});
  Member& member = *find(request.member_id.view());
  if (!member.joining && !member.joined) {
    member.joining = preparing_ = true;
    member.protocols.clear();
    for (const auto& protocol : request.protocols)
      member.protocols.emplace_back(protocol.name.view(), protocol.metadata.view().text());
  }
  if (preparing_ && std::ranges::all_of(members_, &Member::joining)) {
    ++generation_;
    preparing_ = false;
    completing_ = true;
    assignor_ = members_.front().protocols.front().first;
    for (Member& known : members_) {
      known.joining = false;
      known.joined = true;
    }
  }
  if (!member.joined) return std::nullopt;
  member.joined = false;
  ++joins;
  response.generation_id = generation_;
  response.protocol_type = wire::String("consumer");
  response.protocol_name = wire::String(std::string_view(assignor_));
  response.leader = std::string_view(members_.front().id);
  response.member_id = std::string_view(member.id);
  const auto all = arena.array<wire::JoinGroupResponse::Member>(members_.size());
  for (size_t i = 0; i < all.size(); ++i) {
    all[i].member_id = std::string_view(members_[i].id);
    for (const auto& [name, metadata] : members_[i].protocols) {
      if (name == assignor_) all[i].metadata = BytesView::of(metadata);
    }
  }
  if (&member == &members_.front()) response.members = all;
  return frame_of(response, header);
}

std::optional<Bytes> FakeGroup::sync(const wire::RequestHeader& header, BytesView body) {
  wire::Arena arena;
  const auto request = read_request<wire::SyncGroupRequest>(header, body, arena);
  wire::SyncGroupResponse response;
  const Member* member = find(request.member_id.view());
  if (member == nullptr) response.error_code = number(ErrorCode::unknown_member_id);
  if (preparing_) response.error_code = number(ErrorCode::rebalance_in_progress);
  if (response.error_code != 0) return frame_of(response, header);
  for (const auto& assigned : request.assignments) {
    completing_ = false;
    if (Member* known = find(assigned.member_id.view())) known->assigned = assigned.assignment.view().text();
  }
  if (completing_) return std::nullopt;
  response.protocol_type = wire::String("consumer");
  response.protocol_name = wire::String(std::string_view(assignor_));
  response.assignment = BytesView::of(member->assigned);
  return frame_of(response, header);
}

Bytes FakeGroup::heartbeat(const wire::RequestHeader& header, BytesView body) {
  wire::Arena arena;
  const auto request = read_request<wire::HeartbeatRequest>(header, body, arena);
  wire::HeartbeatResponse response;
  if (preparing_) response.error_code = number(ErrorCode::rebalance_in_progress);
  if (find(request.member_id.view()) == nullptr) response.error_code = number(ErrorCode::unknown_member_id);
  return frame_of(response, header);
}

Bytes FakeGroup::leave(const wire::RequestHeader& header, BytesView body) {
  wire::Arena arena;
  const auto request = read_request<wire::LeaveGroupRequest>(header, body, arena);
  for (const auto& member : request.members) {
    preparing_ |= std::erase_if(members_, [&](const Member& known) { return known.id == member.member_id.view(); }) > 0;
  }
  return frame_of(wire::LeaveGroupResponse(), header);
}

// --- The consumer protocol (KIP-848). Partitions are assigned round-robin, once nobody else owns them.

// It describes only the holder of `held_instance`.
Bytes FakeGroup::describe(const wire::RequestHeader& header) const {
  using Response = wire::ConsumerGroupDescribeResponse;
  Response response;
  if (!held_instance) return frame_of(response, header);
  wire::Arena arena;
  const auto groups = arena.array<Response::Group>(1);
  const auto members = arena.array<Response::Member>(1);
  members[0].member_id = "holder";
  members[0].instance_id = std::string_view(*held_instance);
  groups[0].members = members;
  response.groups = groups;
  return frame_of(response, header);
}

Bytes FakeGroup::consumer_heartbeat(const wire::RequestHeader& header, BytesView body,
                                    const std::vector<Topic>& topics) {
  using Response = wire::ConsumerGroupHeartbeatResponse;
  ++heartbeats;
  wire::Arena arena;
  const auto request = read_request<wire::ConsumerGroupHeartbeatRequest>(header, body, arena);
  Response response;
  response.heartbeat_interval_ms = heartbeat_interval_ms;
  response.member_epoch = request.member_epoch;
  if (request.member_id.view() == "holder") {
    held_instance.reset();
    return frame_of(response, header);
  }
  if (request.member_epoch == 0 && request.instance_id.or_empty().view() == held_instance) {
    response.error_code = number(ErrorCode::unreleased_instance_id);
    return frame_of(response, header);
  }
  const auto is_it = [&](const Member& member) { return member.id == request.member_id.view(); };
  if (request.member_epoch < 0) {
    std::erase_if(members_, is_it);
    return frame_of(response, header);
  }
  if (find(request.member_id.view()) == nullptr) {
    if (request.member_epoch > 0) {
      response.error_code = number(ErrorCode::unknown_member_id);
      return frame_of(response, header);
    }
    members_.push_back({.id = std::string(request.member_id.view())});
  }
  const auto self = std::ranges::find_if(members_, is_it);
  if (request.topic_partitions) {
    self->owned.clear();
    for (const auto& topic : *request.topic_partitions)
      self->owned[topic.topic_id].assign(topic.partitions.begin(), topic.partitions.end());
  }
  const auto turn = static_cast<int32_t>(self - members_.begin());
  const auto given = arena.array<Response::TopicPartitions>(topics.size());
  for (size_t i = 0; i < topics.size(); ++i) {
    const auto partitions = arena.array<int32_t>(static_cast<size_t>(topics[i].partition_count));
    size_t count = 0;
    for (int32_t p = 0; p < topics[i].partition_count; ++p) {
      const bool is_free = std::ranges::none_of(members_, [&](Member& member) {
        return !is_it(member) && std::ranges::count(member.owned[topics[i].id], p) > 0;
      });
      if (is_free && p % static_cast<int32_t>(members_.size()) == turn) partitions[count++] = p;
    }
    given[i].topic_id = topics[i].id;
    given[i].partitions = partitions.first(count);
  }
  auto* assignment = arena.make<Response::Assignment>();
  assignment->topic_partitions = given;
  response.assignment = assignment;
  response.member_epoch = 1;
  return frame_of(response, header);
}

// --- Offsets

Bytes FakeGroup::commit(const wire::RequestHeader& header, BytesView body) {
  wire::Arena arena;
  const auto request = read_request<wire::OffsetCommitRequest>(header, body, arena);
  // Without members, anybody may commit.
  const bool is_member = find(request.member_id.view()) != nullptr || (members_.empty() && request.member_id.empty());
  const auto topics = arena.array<wire::OffsetCommitResponse::Topic>(request.topics.size());
  for (size_t t = 0; t < topics.size(); ++t) {
    const auto partitions = arena.array<wire::OffsetCommitResponse::Partition>(request.topics[t].partitions.size());
    for (size_t p = 0; p < partitions.size(); ++p) {
      const auto& requested = request.topics[t].partitions[p];
      partitions[p].partition_index = requested.partition_index;
      if (!is_member) partitions[p].error_code = number(ErrorCode::unknown_member_id);
      if (!is_member) continue;
      const TopicPartition partition{std::string(request.topics[t].name.view()),
                                     PartitionIndex(requested.partition_index)};
      committed[partition] = Offset(requested.committed_offset);
      committed_epochs[partition] = LeaderEpoch(requested.committed_leader_epoch);
      commits.push_back(partition);
    }
    topics[t].name = request.topics[t].name;
    topics[t].partitions = partitions;
  }
  wire::OffsetCommitResponse response;
  response.topics = topics;
  return frame_of(response, header);
}

Bytes FakeGroup::fetch_offsets(const wire::RequestHeader& header, BytesView body) {
  using Response = wire::OffsetFetchResponse;
  wire::Arena arena;
  const auto request = read_request<wire::OffsetFetchRequest>(header, body, arena);
  const auto& requested = request.groups[0].topics.or_empty();
  const auto topics = arena.array<Response::Topic>(requested.size());
  for (size_t t = 0; t < topics.size(); ++t) {
    const auto partitions = arena.array<Response::Partition>(requested[t].partition_indexes.size());
    for (size_t p = 0; p < partitions.size(); ++p) {
      const int32_t index = requested[t].partition_indexes[p];
      const auto found = committed.find({std::string(requested[t].name.view()), PartitionIndex(index)});
      partitions[p].partition_index = index;
      partitions[p].committed_offset = found == committed.end() ? -1 : found->second.value();
      if (found != committed.end() && committed_epochs.contains(found->first))
        partitions[p].committed_leader_epoch = committed_epochs.at(found->first).value();
    }
    topics[t].name = requested[t].name;
    topics[t].partitions = partitions;
  }
  Response::Group group;
  group.group_id = request.groups[0].group_id;
  group.topics = topics;
  Response response;
  response.groups = std::span(&group, 1);
  return frame_of(response, header);
}

}  // namespace ottla::client_testing
