// Fetches offsets of many partitions with one request for each node.
#include <algorithm>
#include <tuple>

#include "cluster/cli/admin/cluster_description.h"
#include "core/wire/messages/02_list_offsets.h"

namespace ottla::cli {
namespace {

constexpr int32_t kDebuggingReplicaId = -2;  // as replica id: followers respond, too
constexpr int32_t kConsumerReplicaId = -1;

// For each node, in the order of their names.
using PartitionsByNode = std::map<int32_t, std::vector<const PartitionInfo*>>;

wire::ListOffsetsRequest make_request(const std::vector<const PartitionInfo*>& partitions, int32_t replica_id,
                                      Timestamp at, wire::Arena& arena) {
  using Request = wire::ListOffsetsRequest;
  const auto topics = arena.array<Request::Topic>(partitions.size());
  const auto requested = arena.array<Request::Partition>(partitions.size());
  size_t topic_count = 0;
  size_t begin = 0;
  for (size_t i = 0; i < partitions.size(); ++i) {
    requested[i].partition_index = partitions[i]->index;
    requested[i].timestamp = at.ms();
    if (i + 1 < partitions.size() && partitions[i + 1]->topic == partitions[i]->topic) continue;
    topics[topic_count].name = std::string_view(partitions[i]->topic);
    topics[topic_count++].partitions = requested.subspan(begin, i + 1 - begin);
    begin = i + 1;
  }
  Request request;
  request.replica_id = replica_id;
  request.isolation_level = replica_id == kConsumerReplicaId ? 1 : 0;  // 1: read_committed
  request.topics = topics.first(topic_count);
  return request;
}

// Calls `found` with each offset that a node returns.
void list_offsets(ClusterClient& client, const PartitionsByNode& by_node, int32_t replica_id, Timestamp at,
                  const std::function<void(int32_t node, const TopicPartition&, Offset)>& found) {
  std::map<int32_t, wire::ListOffsetsRequest> requests;
  for (const auto& [id, partitions] : by_node) {
    requests.emplace(id, make_request(partitions, replica_id, at, client.arena()));
  }
  for (const auto& [id, response] : client.send_to_each<wire::ListOffsetsResponse>(requests)) {
    for (const auto& topic : response.topics) {
      for (const auto& result : topic.partitions) {
        if (result.error_code != 0) continue;
        found(id, {std::string(topic.name.view()), PartitionIndex(result.partition_index)}, Offset(result.offset));
      }
    }
  }
}

// Connects to the nodes that are up, and drops the others.
void keep_reachable(ClusterClient& client, const ClusterDescription& info, PartitionsByNode& by_node) {
  std::map<int32_t, ClientEndpoint> endpoints;
  for (const auto& [id, partitions] : by_node) {
    const BrokerInfo& broker = info.brokers.at(id);
    if (broker.is_up && !broker.endpoint.host.empty()) endpoints[id] = broker.endpoint;
  }
  const std::set<int32_t> reachable = client.find_reachable(endpoints);
  std::erase_if(by_node, [&](const auto& each) { return !reachable.contains(each.first); });
}

bool comes_before(const PartitionInfo& partition, const TopicPartition& name) {
  const int32_t index = name.partition.value();
  return std::tie(partition.topic, partition.index) < std::tie(name.topic, index);
}

bool has_name(const PartitionInfo& partition, const TopicPartition& name) {
  return partition.index == name.partition.value() && partition.topic == name.topic;
}

}  // namespace

void fetch_log_end_offsets(ClusterClient& client, const ClusterDescription& info,
                           const std::vector<PartitionInfo*>& partitions) {
  PartitionsByNode replicas;
  for (const PartitionInfo* partition : partitions) {
    for (const int32_t id : partition->replicas) replicas[id].push_back(partition);
  }
  keep_reachable(client, info, replicas);
  const auto keep = [&](int32_t node, const TopicPartition& name, Offset end) {
    const auto at = std::ranges::partition_point(partitions, [&](auto* one) { return comes_before(*one, name); });
    if (at != partitions.end() && has_name(**at, name)) (*at)->log_ends[node] = end.value();
  };
  // Followers are queried after the leaders. So a follower that keeps up shows no lag, even while records are produced.
  for (const bool of_leaders : {true, false}) {
    PartitionsByNode by_node;
    for (const auto& [id, of_node] : replicas) {
      for (const PartitionInfo* partition : of_node) {
        if ((id == partition->leader) == of_leaders) by_node[id].push_back(partition);
      }
    }
    list_offsets(client, by_node, kDebuggingReplicaId, kOffsetLatest, keep);
  }
}

std::map<TopicPartition, Offset> fetch_offsets(ClusterClient& client, const ClusterDescription& info,
                                               const std::vector<TopicPartition>& partitions, Timestamp at) {
  PartitionsByNode by_leader;
  for (const TopicPartition& name : partitions) {
    const auto found = std::lower_bound(info.partitions.begin(), info.partitions.end(), name, comes_before);
    if (found == info.partitions.end() || !has_name(*found, name) || found->leader < 0) continue;
    by_leader[found->leader].push_back(&*found);
  }
  keep_reachable(client, info, by_leader);
  std::map<TopicPartition, Offset> offsets;
  list_offsets(client, by_leader, kConsumerReplicaId, at,
               [&](int32_t, const TopicPartition& name, Offset offset) { offsets.emplace(name, offset); });
  // The leaders of the others may have changed meanwhile.
  std::vector<TopicPartition> missing;
  for (const TopicPartition& name : partitions) {
    if (!offsets.contains(name)) missing.push_back(name);
  }
  offsets.merge(client.find_offsets(missing, at));
  return offsets;
}

}  // namespace ottla::cli
