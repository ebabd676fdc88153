#include "cluster/cli/admin/group_description.h"

#include <set>

#include "cluster/cli/admin/cluster_description.h"
#include "cluster/cli/text_table.h"
#include "cluster/cli/commands/commands.h"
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
void add_member(GroupDescription& facts, const Member& member) {
  std::string_view host = member.client_host.view();
  if (host.starts_with('/')) host.remove_prefix(1);  // as Java writes an address without a name
  facts.members.push_back(
      {std::string(member.member_id.view()), std::string(member.client_id.view()), std::string(host)});
}

void assign(GroupDescription& facts, std::string_view topic, const wire::Array<int32_t>& partitions) {
  for (const int32_t index : partitions) {
    facts.partitions[{std::string(topic), PartitionIndex(index)}].member = facts.members.size();
  }
}

// Sends a request about one group to its coordinator.
template <class Response, class Request>
typename Response::Group ask_coordinator(ClusterClient& client, const std::string& name, const Request& request,
                                         wire::Version highest = wire::kVersionLast) {
  const auto error_of = [](const Response& response) {
    return response.groups.size() == 1 ? response.groups[0].error_code : int16_t{0};
  };
  const auto told = client.send_to<Response>(CoordinatorKey::of_group(name), request, error_of, highest);
  if (told.groups.size() != 1) throw Complaint("the coordinator of group " + name + " answers for other groups");
  return told.groups[0];
}

void check(const std::string& name, int16_t error, const wire::Nullable<wire::String>& why = wire::null) {
  if (error != 0) throw Complaint("group " + name + ": " + refusal_text(error, why));
}

std::optional<GroupDescription> fetch_consumer_group(ClusterClient& client, const std::string& name) {
  using Response = wire::ConsumerGroupDescribeResponse;
  const auto names = client.arena().array<wire::String>(1);
  names[0] = std::string_view(name);
  wire::ConsumerGroupDescribeRequest request;
  request.group_ids = names;
  const Response::Group group = ask_coordinator<Response>(client, name, request);
  const ErrorCode error = error_from_wire(group.error_code);
  // Brokers before 4.0 know the request, but have no such groups.
  if (error == ErrorCode::group_id_not_found || error == ErrorCode::unsupported_version) return std::nullopt;
  check(name, group.error_code, group.error_message);
  GroupDescription facts;
  facts.name = name;
  facts.type = "consumer";
  facts.state = lower_case(group.group_state.view());
  facts.assignor = group.assignor_name.view();
  for (const Response::Member& member : group.members) {
    add_member(facts, member);
    for (const auto& topic : member.assignment.topic_partitions)
      assign(facts, topic.topic_name.view(), topic.partitions);
  }
  return facts;
}

std::optional<GroupDescription> fetch_classic_group(ClusterClient& client, const std::string& name) {
  using Response = wire::DescribeGroupsResponse;
  const auto names = client.arena().array<wire::String>(1);
  names[0] = std::string_view(name);
  wire::DescribeGroupsRequest request;
  request.groups = names;
  const Response::Group group = ask_coordinator<Response>(client, name, request);
  if (error_from_wire(group.error_code) == ErrorCode::group_id_not_found) return std::nullopt;
  check(name, group.error_code, group.error_message);
  GroupDescription facts;
  facts.name = name;
  facts.type = "classic";
  facts.state = lower_case(group.group_state.view());
  if (facts.state == "dead") return std::nullopt;  // as older versions say it
  facts.assignor = group.protocol_data.view();
  for (const Response::Member& member : group.members) {
    add_member(facts, member);
    const auto record =
        wire::open_record(wire::message_of<wire::ConsumerProtocolAssignment>(), member.member_assignment.view());
    wire::ConsumerProtocolAssignment assignment;
    if (!record.ok() || !wire::decode(record->body, record->version, client.arena(), assignment).ok()) continue;
    for (const auto& topic : assignment.assigned_partitions) assign(facts, topic.topic.view(), topic.partitions);
  }
  return facts;
}

void fetch_committed_offsets(ClusterClient& client, GroupDescription& facts) {
  using Response = wire::OffsetFetchResponse;
  const auto groups = client.arena().array<wire::OffsetFetchRequest::Group>(1);
  groups[0].group_id = std::string_view(facts.name);
  groups[0].topics = wire::null;
  wire::OffsetFetchRequest request;
  request.groups = groups;
  const Response::Group group = ask_coordinator<Response>(client, facts.name, request, kOffsetFetchByName);
  check(facts.name, group.error_code);
  for (const auto& topic : group.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.committed_offset < 0) continue;
      facts.partitions[{std::string(topic.name.view()), PartitionIndex(partition.partition_index)}].committed =
          Offset(partition.committed_offset);
    }
  }
}

}  // namespace

GroupList fetch_groups(ClusterClient& client) {
  using Response = wire::ListGroupsResponse;
  std::map<std::string, GroupListing> groups;
  MissingNodes missing = for_each_coordinator(client, kOffsetsTopic, [&](BrokerId node) {
    const auto told = client.send_to<Response>(node, wire::ListGroupsRequest(),
                                              [](const Response& response) { return response.error_code; });
    if (told.error_code != 0) {
      throw Complaint("node " + std::to_string(node.value()) + ": " + refusal_text(told.error_code));
    }
    for (const auto& group : told.groups) {
      groups[std::string(group.group_id.view())] = {lower_case(group.group_type.view()),
                                                    lower_case(group.group_state.view()), node.value()};
    }
  });
  return {std::move(groups), std::move(missing)};
}

std::optional<GroupDescription> fetch_members(ClusterClient& client, const std::string& group) {
  auto facts = fetch_consumer_group(client, group);
  return facts.has_value() ? facts : fetch_classic_group(client, group);
}

GroupDescription fetch_group(ClusterClient& client, const std::string& group) {
  std::optional<GroupDescription> facts = fetch_members(client, group);
  if (!facts.has_value()) {
    throw Complaint("there is no group \"" + group + "\". `ottla group list` shows all that there are");
  }
  fetch_committed_offsets(client, *facts);
  // A partition that was empty so far has no committed offset, but belongs to what the group reads.
  std::set<std::string> topics;
  for (const auto& [partition, state] : facts->partitions) topics.insert(partition.topic);
  std::vector<TopicPartition> led;
  for (const PartitionInfo& partition : fetch_cluster(client).partitions) {
    if (!topics.contains(partition.topic)) continue;
    TopicPartition name{partition.topic, PartitionIndex(partition.index)};
    facts->partitions[name];
    if (partition.leader >= 0) led.push_back(std::move(name));
  }
  for (const auto& [partition, offset] : client.find_offsets(led, kOffsetEarliest)) {
    facts->partitions[partition].first = offset;
  }
  for (const auto& [partition, offset] : client.find_offsets(led, kOffsetLatest)) {
    facts->partitions[partition].end = offset;
  }
  return *std::move(facts);
}

std::vector<TopicPartition> fetch_partitions(ClusterClient& client, const std::string& topic) {
  std::vector<TopicPartition> partitions;
  for (const PartitionInfo& partition : fetch_cluster(client, {topic}).partitions) {
    partitions.push_back({partition.topic, PartitionIndex(partition.index)});
  }
  return partitions;
}

}  // namespace ottla::cli
