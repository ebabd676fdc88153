// Fetches the log end offset of every replica from its node, for the lag behind the leader.
#include "cluster/cli/admin/cluster_description.h"
#include "core/wire/messages/02_list_offsets.h"

namespace ottla::cli {
namespace {

constexpr int32_t kDebuggingReplicaId = -2;  // as replica id: followers respond, too
constexpr int64_t kLatestTimestamp = -1;     // as timestamp

// `partitions` are in the order of their names.
wire::ListOffsetsRequest make_request(const std::vector<PartitionInfo*>& partitions, wire::Arena& arena) {
  using Request = wire::ListOffsetsRequest;
  const auto topics = arena.array<Request::Topic>(partitions.size());
  const auto requested = arena.array<Request::Partition>(partitions.size());
  size_t topic_count = 0;
  size_t begin = 0;
  for (size_t i = 0; i < partitions.size(); ++i) {
    requested[i].partition_index = partitions[i]->index;
    requested[i].timestamp = kLatestTimestamp;
    if (i + 1 < partitions.size() && partitions[i + 1]->topic == partitions[i]->topic) continue;
    topics[topic_count].name = std::string_view(partitions[i]->topic);
    topics[topic_count++].partitions = requested.subspan(begin, i + 1 - begin);
    begin = i + 1;
  }
  Request request;
  request.replica_id = kDebuggingReplicaId;
  request.topics = topics.first(topic_count);
  return request;
}

}  // namespace

void fetch_log_end_offsets(ClusterClient& client, ClusterDescription& info) {
  std::map<int32_t, ClientEndpoint> endpoints;
  for (const auto& [id, broker] : info.brokers) {
    if (broker.is_up && broker.replica_count > 0 && !broker.endpoint.host.empty()) endpoints[id] = broker.endpoint;
  }
  const std::set<int32_t> reachable = client.find_reachable(endpoints);
  // Followers are queried after the leaders. So a follower that keeps up shows no lag, even while records are produced.
  for (const bool of_leaders : {true, false}) {
    std::map<int32_t, std::vector<PartitionInfo*>> by_node;
    for (PartitionInfo& partition : info.partitions) {
      for (const int32_t id : partition.replicas) {
        if ((id == partition.leader) == of_leaders && reachable.contains(id)) by_node[id].push_back(&partition);
      }
    }
    std::map<int32_t, wire::ListOffsetsRequest> requests;
    for (const auto& [id, partitions] : by_node) requests.emplace(id, make_request(partitions, client.arena()));
    for (const auto& [id, response] : client.send_to_each<wire::ListOffsetsResponse>(requests)) {
      auto partition = by_node[id].begin();  // the response has the partitions in the order of the request
      for (const auto& topic : response.topics) {
        for (const auto& result : topic.partitions) {
          if (partition == by_node[id].end()) break;
          if (result.error_code == 0) (*partition)->log_ends[id] = result.offset;
          ++partition;
        }
      }
    }
  }
}

}  // namespace ottla::cli
