// How far each copy of a partition is behind its leader: every node is asked where its copies end.
#include "cluster/cli/admin/cluster_description.h"
#include "core/wire/messages/02_list_offsets.h"

namespace ottla::cli {
namespace {

constexpr int32_t kAnyCopy = -2;   // as replica id: followers answer, too
constexpr int64_t kAtTheEnd = -1;  // as timestamp

// `partitions` are in the order of their names.
wire::ListOffsetsRequest make_request(const std::vector<PartitionInfo*>& partitions, wire::Arena& arena) {
  using Request = wire::ListOffsetsRequest;
  const auto topics = arena.array<Request::Topic>(partitions.size());
  const auto asked = arena.array<Request::Partition>(partitions.size());
  size_t topic_count = 0;
  size_t begin = 0;
  for (size_t i = 0; i < partitions.size(); ++i) {
    asked[i].partition_index = partitions[i]->index;
    asked[i].timestamp = kAtTheEnd;
    if (i + 1 < partitions.size() && partitions[i + 1]->topic == partitions[i]->topic) continue;
    topics[topic_count].name = std::string_view(partitions[i]->topic);
    topics[topic_count++].partitions = asked.subspan(begin, i + 1 - begin);
    begin = i + 1;
  }
  Request request;
  request.replica_id = kAnyCopy;
  request.topics = topics.first(topic_count);
  return request;
}

}  // namespace

void fetch_log_end_offsets(ClusterClient& client, ClusterDescription& facts) {
  std::map<int32_t, ClientEndpoint> endpoints;
  for (const auto& [id, broker] : facts.brokers) {
    if (broker.is_up && broker.copies > 0 && !broker.endpoint.host.empty()) endpoints[id] = broker.endpoint;
  }
  const std::set<int32_t> reachable = client.find_reachable(endpoints);
  // Followers are asked after the leaders. So whoever keeps up has all that its leader had, also while records come in.
  for (const bool of_leaders : {true, false}) {
    std::map<int32_t, std::vector<PartitionInfo*>> by_node;
    for (PartitionInfo& partition : facts.partitions) {
      for (const int32_t id : partition.replicas) {
        if ((id == partition.leader) == of_leaders && reachable.contains(id)) by_node[id].push_back(&partition);
      }
    }
    std::map<int32_t, wire::ListOffsetsRequest> requests;
    for (const auto& [id, partitions] : by_node) requests.emplace(id, make_request(partitions, client.arena()));
    for (const auto& [id, response] : client.send_to_each<wire::ListOffsetsResponse>(requests)) {
      auto partition = by_node[id].begin();  // answers come in the order of the questions
      for (const auto& topic : response.topics) {
        for (const auto& told : topic.partitions) {
          if (partition == by_node[id].end()) break;
          if (told.error_code == 0) (*partition)->log_ends[id] = told.offset;
          ++partition;
        }
      }
    }
  }
}

}  // namespace ottla::cli
