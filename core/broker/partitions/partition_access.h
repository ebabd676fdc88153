// Finds the replica that serves a partition to a client, or the error to return to that client.
#pragma once

#include <algorithm>
#include <span>
#include <string>

#include "core/broker/runtime/broker_state.h"
#include "core/protocol/wire/arena.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {

struct PartitionAccess {
  ErrorCode error = ErrorCode::none;
  // The replica is set only if there is no error, and may not be ready yet.
  Replica* replica = nullptr;
  // The replica's log number is set even if there is an error. It is 0 if this broker has no replica.
  LogNumber number{0};
};

// The leader of a partition, for responses that redirect clients to it.
struct CurrentLeader {
  int32_t leader_id = -1;
  int32_t leader_epoch = -1;
  const ListenerImage* endpoint = nullptr;
  const std::string* rack = nullptr;
};

class PartitionLookup {
 public:
  // Both arguments must outlive this object. Lookups are charged to the broker's work budget for requests.
  PartitionLookup(BrokerState& broker, ReplicaManager& replicas) : broker_(broker), replicas_(replicas) {}

  // Returns the partition's replica if this broker leads it. `topic` is null if the topic is unknown. `client_epoch` is
  // the leader epoch in the request, or kNoLeaderEpoch.
  PartitionAccess access_leader(const TopicImage* topic, PartitionIndex index,
                                LeaderEpoch client_epoch = kNoLeaderEpoch);
  // Like access_leader(), but also accepts a replica that is a follower.
  PartitionAccess access_replica(const TopicImage* topic, PartitionIndex index, LeaderEpoch client_epoch);
  [[nodiscard]] CurrentLeader current_leader(const TopicImage& topic, PartitionIndex index, ListenerId listener) const;

 private:
  BrokerState& broker_;
  ReplicaManager& replicas_;
};

// Collects the addresses of the leaders that a response names, without duplicates. They are allocated in the request's
// arena.
template <class NodeEndpoint>
class LeaderEndpoints {
 public:
  LeaderEndpoints(const MetadataImage& image, wire::Arena& arena)
      : arena_(arena), all_(arena.array<NodeEndpoint>(image.brokers().size())) {}

  void add(const CurrentLeader& hint) {
    const auto known = all_.first(count_);
    if (hint.endpoint == nullptr || std::any_of(known.begin(), known.end(), [&](const NodeEndpoint& node) {
          return node.node_id == hint.leader_id;
        })) {
      return;
    }
    NodeEndpoint& endpoint = all_[count_++];
    endpoint.node_id = hint.leader_id;
    endpoint.host = arena_.copy(hint.endpoint->host);
    endpoint.port = hint.endpoint->port;
    if (hint.rack != nullptr) endpoint.rack = arena_.copy(*hint.rack);
  }
  [[nodiscard]] std::span<NodeEndpoint> list() const { return all_.first(count_); }

 private:
  wire::Arena& arena_;
  std::span<NodeEndpoint> all_;
  size_t count_ = 0;
};

}  // namespace ottla
