#include "cluster/cli/admin/group_description.h"

#include <set>

#include "cluster/cli/admin/cluster_description.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "core/model/topic_name.h"
#include "core/wire/internal_records.h"
#include "core/wire/messages/09_offset_fetch.h"
#include "core/wire/messages/15_describe_groups.h"
#include "core/wire/messages/16_list_groups.h"
#include "core/wire/messages/69_consumer_group_describe.h"
#include "core/wire/records/consumer_protocol.h"

namespace ottla::cli {
namespace {

constexpr wire::Version kOffsetFetchByName = 9;  // later ones name topics by their ids

template <class Member>
void add_member(GroupDescription& info, const Member& member) {
  std::string_view host = member.client_host.view();
  if (host.starts_with('/')) host.remove_prefix(1);  // as Java writes an address without a name
  info.members.push_back(
      {std::string(member.member_id.view()), std::string(member.client_id.view()), std::string(host)});
}

void assign(GroupDescription& info, std::string_view topic, const wire::Array<int32_t>& partitions) {
  for (const int32_t index : partitions) {
    info.partitions[{std::string(topic), PartitionIndex(index)}].member = info.members.size();
  }
}

// Sends a request about one group to its coordinator.
template <class Response, class Request>
typename Response::Group send_to_coordinator(ClusterClient& client, const std::string& name, const Request& request,
                                             wire::Version highest = wire::kVersionLast) {
  const auto error_of = [](const Response& response) {
    return response.groups.size() == 1 ? response.groups[0].error_code : int16_t{0};
  };
  const auto response = client.send_to<Response>(CoordinatorKey::of_group(name), request, error_of, highest);
  if (response.groups.size() != 1)
    throw CommandError("the coordinator of group " + name + " responds for other groups");
  return response.groups[0];
}

void check_group_error(const std::string& name, int16_t error, const wire::Nullable<wire::String>& why = wire::null) {
  if (error != 0) throw CommandError("group " + name + ": " + error_text(error, why));
}

std::optional<GroupDescription> fetch_consumer_group(ClusterClient& client, const std::string& name) {
  using Response = wire::ConsumerGroupDescribeResponse;
  const auto names = client.arena().array<wire::String>(1);
  names[0] = std::string_view(name);
  wire::ConsumerGroupDescribeRequest request;
  request.group_ids = names;
  const Response::Group group = send_to_coordinator<Response>(client, name, request);
  const ErrorCode error = error_from_wire(group.error_code);
  // Brokers before 4.0 know the request, but have no such groups.
  if (error == ErrorCode::group_id_not_found || error == ErrorCode::unsupported_version) return std::nullopt;
  check_group_error(name, group.error_code, group.error_message);
  GroupDescription info;
  info.name = name;
  info.type = "consumer";
  info.state = lower_case(group.group_state.view());
  info.assignor = group.assignor_name.view();
  for (const Response::Member& member : group.members) {
    add_member(info, member);
    for (const auto& topic : member.assignment.topic_partitions)
      assign(info, topic.topic_name.view(), topic.partitions);
  }
  return info;
}

std::optional<GroupDescription> fetch_classic_group(ClusterClient& client, const std::string& name) {
  using Response = wire::DescribeGroupsResponse;
  const auto names = client.arena().array<wire::String>(1);
  names[0] = std::string_view(name);
  wire::DescribeGroupsRequest request;
  request.groups = names;
  const Response::Group group = send_to_coordinator<Response>(client, name, request);
  if (error_from_wire(group.error_code) == ErrorCode::group_id_not_found) return std::nullopt;
  check_group_error(name, group.error_code, group.error_message);
  GroupDescription info;
  info.name = name;
  info.type = "classic";
  info.state = lower_case(group.group_state.view());
  if (info.state == "dead") return std::nullopt;  // as older versions report it
  info.assignor = group.protocol_data.view();
  for (const Response::Member& member : group.members) {
    add_member(info, member);
    const auto record = wire::parse_record_envelope(wire::message_of<wire::ConsumerProtocolAssignment>(),
                                                    member.member_assignment.view());
    wire::ConsumerProtocolAssignment assignment;
    if (!record.ok() || !wire::decode(record->body, record->version, client.arena(), assignment).ok()) continue;
    for (const auto& topic : assignment.assigned_partitions) assign(info, topic.topic.view(), topic.partitions);
  }
  return info;
}

void fetch_committed_offsets(ClusterClient& client, GroupDescription& info) {
  using Response = wire::OffsetFetchResponse;
  const auto groups = client.arena().array<wire::OffsetFetchRequest::Group>(1);
  groups[0].group_id = std::string_view(info.name);
  groups[0].topics = wire::null;
  wire::OffsetFetchRequest request;
  request.groups = groups;
  const Response::Group group = send_to_coordinator<Response>(client, info.name, request, kOffsetFetchByName);
  check_group_error(info.name, group.error_code);
  for (const auto& topic : group.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.committed_offset < 0) continue;
      info.partitions[{std::string(topic.name.view()), PartitionIndex(partition.partition_index)}].committed =
          Offset(partition.committed_offset);
    }
  }
}

}  // namespace

GroupList fetch_groups(ClusterClient& client) {
  using Response = wire::ListGroupsResponse;
  std::map<std::string, GroupListing> groups;
  MissingNodes missing = for_each_coordinator(client, kOffsetsTopic, [&](BrokerId node) {
    const auto response = client.send_to<Response>(node, wire::ListGroupsRequest(),
                                                   [](const Response& received) { return received.error_code; });
    if (response.error_code != 0) {
      throw CommandError("node " + std::to_string(node.value()) + ": " + error_text(response.error_code));
    }
    for (const auto& group : response.groups) {
      groups[std::string(group.group_id.view())] = {lower_case(group.group_type.view()),
                                                    lower_case(group.group_state.view()), node.value()};
    }
  });
  return {std::move(groups), std::move(missing)};
}

std::optional<GroupDescription> fetch_members(ClusterClient& client, const std::string& group) {
  auto info = fetch_consumer_group(client, group);
  return info.has_value() ? info : fetch_classic_group(client, group);
}

GroupDescription fetch_group(ClusterClient& client, const std::string& group) {
  std::optional<GroupDescription> info = fetch_members(client, group);
  if (!info.has_value()) {
    throw CommandError("there is no group \"" + group + "\". `ottla group list` shows all that there are");
  }
  fetch_committed_offsets(client, *info);
  // A partition that was empty so far has no committed offset, but belongs to what the group reads.
  std::set<std::string> topics;
  for (const auto& [partition, state] : info->partitions) topics.insert(partition.topic);
  std::vector<TopicPartition> led;
  const ClusterDescription cluster = fetch_cluster(client);
  for (const PartitionInfo& partition : cluster.partitions) {
    if (!topics.contains(partition.topic)) continue;
    TopicPartition name{partition.topic, PartitionIndex(partition.index)};
    info->partitions[name];
    if (partition.leader >= 0) led.push_back(std::move(name));
  }
  for (const auto& [partition, offset] : fetch_offsets(client, cluster, led, kOffsetEarliest)) {
    info->partitions[partition].first = offset;
  }
  for (const auto& [partition, offset] : fetch_offsets(client, cluster, led, kOffsetLatest)) {
    info->partitions[partition].end = offset;
  }
  return *std::move(info);
}

std::vector<TopicPartition> fetch_partitions(ClusterClient& client, const std::string& topic) {
  std::vector<TopicPartition> partitions;
  for (const PartitionInfo& partition : fetch_cluster(client, {topic}).partitions) {
    partitions.push_back({partition.topic, PartitionIndex(partition.index)});
  }
  return partitions;
}

}  // namespace ottla::cli
