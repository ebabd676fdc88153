#include "cluster/cli/admin/cluster_description.h"

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <tuple>

#include "cluster/cli/commands/commands.h"
#include "core/model/limits.h"
#include "core/model/topic_name.h"
#include "core/os/posix_clock.h"
#include "core/wire/messages/03_metadata.h"
#include "core/wire/messages/32_describe_configs.h"
#include "core/wire/messages/60_describe_cluster.h"

namespace ottla::cli {
namespace {

// Followers fetch several times a second.
constexpr int64_t kLastFetchMaxMs = 3000;
constexpr Duration kMetadataTimeout = Duration::from_s(30);  // a million partitions take 42 MB
constexpr const char* kTooSlow = "the node does not respond in time";

void throw_error_response(int16_t error, const wire::Nullable<wire::String>& why) {
  throw CommandError("the node responds with " + error_text(error, why));
}

QuorumMember read_member(const wire::DescribeQuorumResponse& response,
                         const wire::DescribeQuorumResponse::ReplicaState& state, bool votes) {
  QuorumMember member{.id = state.replica_id,
                      .directory = state.replica_directory_id,
                      .votes = votes,
                      .log_end = state.log_end_offset,
                      .last_fetch_ms = state.last_fetch_timestamp,
                      .caught_up_ms = state.last_caught_up_timestamp,
                      .listeners = {}};
  for (const auto& node : response.nodes) {
    if (node.node_id == member.id) member.listeners.assign(node.listeners.begin(), node.listeners.end());
  }
  return member;
}

wire::DescribeClusterResponse fetch_brokers(ClusterClient& client) {
  const auto described =
      client.send<wire::DescribeClusterResponse>(wire::DescribeClusterRequest{.include_fenced_brokers = true});
  if (!described.has_value()) throw CommandError(kTooSlow);
  if (described->error_code != 0) throw_error_response(described->error_code, described->error_message);
  return *described;
}

void add_machines(const wire::DescribeClusterResponse& described, QuorumInfo& quorum) {
  for (const auto& broker : described.brokers) {
    for (QuorumMember& member : quorum.members) {
      if (member.id == broker.broker_id) member.machine = broker.ottla_machine.view();
    }
  }
}

wire::MetadataResponse fetch_metadata(ClusterClient& client, const std::vector<std::string>& topics) {
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  const auto wanted = client.arena().array<wire::MetadataRequest::Topic>(topics.size());
  for (size_t i = 0; i < wanted.size(); ++i) wanted[i].name = client.arena().copy(topics[i]);
  if (topics.empty()) {
    request.topics = wire::null;
  } else {
    request.topics = wanted;
  }
  const auto metadata = client.send<wire::MetadataResponse>(request, kMetadataTimeout);
  if (!metadata.has_value()) throw CommandError(kTooSlow);
  for (const auto& topic : metadata->topics) {
    const ErrorCode error = error_from_wire(topic.error_code);
    if (error == ErrorCode::topic_authorization_failed) {
      throw CommandError("topic " + std::string(topic.name.or_empty().view()) + ": " +
                         error_text(topic.error_code, wire::null));
    }
    if (error != ErrorCode::unknown_topic_or_partition && error != ErrorCode::invalid_topic_exception) continue;
    throw_unknown_topic(topic.name.or_empty().view());
  }
  return *metadata;
}

// Fetches min.insync.replicas for the topics with under-replicated partitions.
void fetch_min_isr(ClusterClient& client, ClusterDescription& info) {
  constexpr int8_t kTopic = 2;
  std::map<std::string_view, size_t> needed;
  for (const PartitionInfo& partition : info.partitions) {
    if (partition.isr.size() < partition.replicas.size()) needed[partition.topic] = 0;
  }
  if (needed.empty()) return;
  const auto keys = client.arena().array<wire::String>(1);
  keys[0] = "min.insync.replicas";
  auto resources = client.arena().array<wire::DescribeConfigsRequest::Resource>(needed.size());
  size_t count = 0;
  for (const auto& [topic, min] : needed) {
    resources[count++] = {.resource_type = kTopic, .resource_name = topic, .configuration_keys = keys};
  }
  while (!resources.empty()) {
    wire::DescribeConfigsRequest request;
    request.resources = resources.first(std::min(resources.size(), limits::kConfigResourcesDescribedMax));
    resources = resources.subspan(request.resources.size());
    const auto response = client.send<wire::DescribeConfigsResponse>(request);
    if (!response.has_value()) break;
    for (const auto& result : response->results) {
      for (const auto& config : result.configs) {
        const std::string_view value = config.value.or_empty().view();
        std::from_chars(value.data(), value.data() + value.size(), needed[result.resource_name.view()]);
      }
    }
  }
  for (PartitionInfo& partition : info.partitions) {
    const auto at = needed.find(partition.topic);
    if (at != needed.end()) partition.min_isr = at->second;
  }
}

}  // namespace

const QuorumMember* QuorumInfo::find(int32_t id, bool votes) const {
  const auto at = std::find_if(members.begin(), members.end(),
                               [&](const QuorumMember& member) { return member.id == id && member.votes == votes; });
  return at == members.end() ? nullptr : &*at;
}

int64_t QuorumInfo::lag_of(const QuorumMember& member) const {
  const QuorumMember* first = find(leader, true);
  const int64_t end = first == nullptr ? high_watermark : first->log_end;
  return member.log_end < 0 || end < 0 ? -1 : std::max<int64_t>(end - member.log_end, 0);
}

bool QuorumInfo::is_responsive(const QuorumMember& member) const {
  return member.id == leader || (member.last_fetch_ms >= 0 && now_ms - member.last_fetch_ms < kLastFetchMaxMs);
}

int64_t PartitionInfo::lag_of(int32_t id) const {
  const auto leader_end = log_ends.find(leader);
  const auto follower_end = log_ends.find(id);
  if (leader_end == log_ends.end() || follower_end == log_ends.end()) return -1;
  return std::max<int64_t>(leader_end->second - follower_end->second, 0);
}

std::optional<QuorumInfo> fetch_quorum(ClusterClient& client, bool* is_hidden) {
  using Request = wire::DescribeQuorumRequest;
  const auto topics = client.arena().array<Request::Topic>(1);
  topics[0].topic_name = wire::String(kMetadataTopic);
  topics[0].partitions = client.arena().array<Request::Partition>(1);
  Request request;
  request.topics = topics;
  const auto response = client.send<wire::DescribeQuorumResponse>(request);
  if (!response.has_value()) return std::nullopt;
  const ErrorCode error = error_from_wire(response->error_code);
  if (error == ErrorCode::request_timed_out || error == ErrorCode::not_controller) return std::nullopt;
  if (error == ErrorCode::cluster_authorization_failed && is_hidden != nullptr) {
    *is_hidden = true;
    return std::nullopt;
  }
  if (error != ErrorCode::none) throw_error_response(response->error_code, response->error_message);
  if (response->topics.size() != 1 || response->topics[0].partitions.size() != 1) {
    throw CommandError("the response has no result for the metadata quorum");
  }
  const auto& partition = response->topics[0].partitions[0];
  if (partition.error_code != 0) throw_error_response(partition.error_code, partition.error_message);
  QuorumInfo info;
  info.leader = partition.leader_id;
  info.epoch = partition.leader_epoch;
  info.high_watermark = partition.high_watermark;
  for (const auto& state : partition.current_voters) info.members.push_back(read_member(*response, state, true));
  for (const auto& state : partition.observers) info.members.push_back(read_member(*response, state, false));
  std::sort(info.members.begin(), info.members.end(), [](const QuorumMember& a, const QuorumMember& b) {
    return std::tuple(a.id, !a.votes) < std::tuple(b.id, !b.votes);
  });
  const QuorumMember* leader = info.find(info.leader, true);
  info.now_ms = leader == nullptr || leader->caught_up_ms < 0 ? wall_now().ms() : leader->caught_up_ms;
  return info;
}

void MissingNodes::report() const {
  std::fflush(stdout);
  if (!is_complete) throw CommandError("the list may be incomplete: " + text);
  if (!text.empty()) std::fprintf(stderr, "ottla: %s\n", text.c_str());
}

MissingNodes for_each_coordinator(ClusterClient& client, std::string_view topic,
                                  const std::function<void(BrokerId)>& send) {
  MissingNodes missing;
  const auto add = [&](const std::string& reason) { missing.text += (missing.text.empty() ? "" : "; ") + reason; };
  // Metadata lists a fenced node for a while, so its partitions have to show that it is down.
  std::set<int32_t> down;
  std::set<int32_t> leaders;
  for (const auto& one : fetch_metadata(client, {}).topics) {
    for (const auto& partition : one.partitions) {
      down.insert(partition.offline_replicas.begin(), partition.offline_replicas.end());
      leaders.insert(partition.leader_id);
      if (partition.leader_id < 0 && one.name.or_empty().view() == topic) missing.is_complete = false;
    }
  }
  std::erase_if(down, [&](int32_t node) { return leaders.contains(node); });
  for (const int32_t node : down) add("node " + std::to_string(node) + " is down");
  if (!missing.is_complete) add("a partition of " + std::string(topic) + " has no leader");
  for (const BrokerId node : client.nodes()) {
    try {
      if (!down.contains(node.value())) send(node);
    } catch (const CommandError& error) {
      add(error.what());
      missing.is_complete = false;
    }
  }
  return missing;
}

void fetch_machines(ClusterClient& client, QuorumInfo& quorum) { add_machines(fetch_brokers(client), quorum); }

ClusterDescription fetch_cluster(ClusterClient& client, const std::vector<std::string>& topics) {
  const wire::DescribeClusterResponse described = fetch_brokers(client);
  const wire::MetadataResponse metadata = fetch_metadata(client, topics);

  ClusterDescription info;
  info.id = described.cluster_id.view();
  for (const auto& broker : described.brokers) {
    info.brokers[broker.broker_id] = {.endpoint = {std::string(broker.host.view()), static_cast<uint16_t>(broker.port)},
                                      .is_up = !broker.is_fenced,
                                      .machine = std::string(broker.ottla_machine.view())};
  }
  info.topic_count = metadata.topics.size();
  std::map<std::string_view, const wire::MetadataResponse::Topic*> by_name;
  size_t partition_count = 0;
  for (const auto& topic : metadata.topics) {
    by_name.emplace(topic.name.or_empty().view(), &topic);
    partition_count += topic.partitions.size();
  }
  info.partitions.reserve(partition_count);
  for (const auto& [name, topic] : by_name) {
    for (const auto& partition : topic->partitions) {
      info.partitions.push_back({.topic = std::string(name),
                                 .index = partition.partition_index,
                                 .leader = partition.leader_id,
                                 .leader_epoch = partition.leader_epoch,
                                 .replicas = {partition.replica_nodes.begin(), partition.replica_nodes.end()},
                                 .isr = {partition.isr_nodes.begin(), partition.isr_nodes.end()},
                                 .log_ends = {}});
      if (partition.leader_id >= 0) ++info.brokers[partition.leader_id].leader_count;
      for (const int32_t id : partition.replica_nodes) ++info.brokers[id].replica_count;
    }
    const auto added = std::span(info.partitions).last(topic->partitions.size());
    if (!std::ranges::is_sorted(added, {}, &PartitionInfo::index)) std::ranges::sort(added, {}, &PartitionInfo::index);
  }
  fetch_min_isr(client, info);
  info.quorum = fetch_quorum(client, &info.hides_quorum);
  if (info.quorum.has_value()) add_machines(described, *info.quorum);
  if (info.quorum.has_value() || info.hides_quorum) return info;
  std::map<int32_t, ClientEndpoint> endpoints;
  for (const auto& [id, broker] : info.brokers) endpoints[id] = broker.endpoint;
  const std::set<int32_t> reachable = client.find_reachable(endpoints);
  for (const auto& [id, endpoint] : endpoints) {
    if (!reachable.contains(id)) info.unreachable.push_back(id);
  }
  return info;
}

}  // namespace ottla::cli
