// What the leader of the quorum tells of it: who votes, who only follows, how far each node is, and where it is
// reached.
#include "core/broker/peers/quorum_requests.h"

#include <algorithm>

#include "core/model/topic_name.h"

namespace ottla {

// Where the node is asked as a controller. A node without such a listener is reached at any.
std::span<const wire::DescribeQuorumResponse::Listener> QuorumRequests::listeners_of(const BrokerImage& broker,
                                                                                     wire::Arena& arena) const {
  const auto is_controllers = [&](const ListenerImage& listener) {
    return std::any_of(options_.listeners->begin(), options_.listeners->end(),
                       [&](const BrokerListener& own) { return own.is_controllers && own.name == listener.name; });
  };
  const bool has_any = std::any_of(broker.listeners.begin(), broker.listeners.end(), is_controllers);
  const auto result = arena.array<wire::DescribeQuorumResponse::Listener>(broker.listeners.size());
  size_t count = 0;
  for (const ListenerImage& listener : broker.listeners) {
    if (has_any && !is_controllers(listener)) continue;
    result[count++] = {std::string_view(listener.name), std::string_view(listener.host), listener.port};
  }
  return result.first(count);
}

void QuorumRequests::describe_quorum(wire::Arena& arena, wire::DescribeQuorumResponse::Partition& result) const {
  using State = wire::DescribeQuorumResponse::ReplicaState;
  const Quorum& quorum = *options_.quorum;
  result.error_message = wire::null;
  result.leader_id = options_.self.value();
  result.leader_epoch = quorum.epoch().value();
  result.high_watermark = quorum.committed_end().value();
  const std::vector<QuorumNode> nodes = quorum.nodes();
  const auto list = [&](bool votes) {
    const auto states = arena.array<State>(nodes.size());
    size_t count = 0;
    for (const QuorumNode& node : nodes) {
      if (node.is_voter != votes) continue;
      states[count++] = {.replica_id = node.node.id.value(),
                         .replica_directory_id = node.node.directory,
                         .log_end_offset = node.log_end.value(),
                         .last_fetch_timestamp = node.last_contact.ms(),
                         .last_caught_up_timestamp = node.last_caught_up.ms()};
    }
    return states.first(count);
  };
  result.current_voters = list(true);
  result.observers = list(false);
}

wire::DescribeQuorumResponse QuorumRequests::describe(const wire::DescribeQuorumRequest& body,
                                                      wire::Arena& arena) const {
  using Response = wire::DescribeQuorumResponse;
  const auto topics = arena.array<Response::Topic>(body.topics.size());
  bool is_described = false;
  for (size_t i = 0; i < topics.size(); ++i) {
    const auto& indexes = body.topics[i].partitions;
    const auto partitions = arena.array<Response::Partition>(indexes.size());
    for (size_t p = 0; p < partitions.size(); ++p) {
      partitions[p].partition_index = indexes[p].partition_index;
      if (!is_described && body.topics[i].topic_name == wire::String(kMetadataTopic) &&
          indexes[p].partition_index == 0) {
        describe_quorum(arena, partitions[p]);
        is_described = true;
      } else {
        partitions[p].error_code = static_cast<int16_t>(ErrorCode::unknown_topic_or_partition);
        partitions[p].error_message = "Only __cluster_metadata-0 has a quorum, and it may be named once.";
      }
    }
    topics[i].topic_name = body.topics[i].topic_name;
    topics[i].partitions = partitions;
  }
  Response response;
  response.error_message = wire::null;
  response.topics = topics;
  const std::vector<QuorumNode> known = is_described ? options_.quorum->nodes() : std::vector<QuorumNode>();
  const auto nodes = arena.array<Response::Node>(known.size());
  for (size_t i = 0; i < nodes.size(); ++i) {
    nodes[i].node_id = known[i].node.id.value();
    const BrokerImage* broker = options_.controller->image()->find_broker(known[i].node.id);
    if (broker == nullptr) continue;
    nodes[i].listeners = listeners_of(*broker, arena);
  }
  response.nodes = nodes;
  return response;
}

}  // namespace ottla
