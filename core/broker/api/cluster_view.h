// The brokers and partitions as a client sees them: which brokers it can reach by the listener that it uses, and which
// leaders and replicas are therefore offline for it. Metadata, DescribeCluster and DescribeTopicPartitions are built on
// it.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <string_view>

#include "core/broker/api/request_authorizer.h"
#include "core/broker/api/services.h"
#include "core/broker/control/node_liveness.h"
#include "core/metadata/image.h"
#include "core/protocol/wire/arena.h"

namespace ottla {

// Returns the client's authorized operations on the cluster as a bit field, or 0 if it lacks DESCRIBE on the cluster.
inline int32_t cluster_operations(const RequestAuthorizer& auth) {
  return auth.is_cluster_describe_authorized() ? auth.authorized_operations(ResourceType::cluster, kClusterResourceName)
                                               : 0;
}

class ClusterView {
 public:
  // The image must outlive the view.
  ClusterView(const MetadataImage& image, std::string_view listener, const NodeLiveness& lost, Instant now)
      : image_(image), listener_(listener), lost_(lost), now_(now) {}
  // Returns the view of the client that sent this request.
  static ClusterView of(const Services& services, const RequestContext& context);

  [[nodiscard]] const MetadataImage& image() const { return image_; }
  [[nodiscard]] bool is_isolated() const { return isolated_ != nullptr; }
  // Returns whether this broker is isolated and the partition may have a new leader by now. A client might keep asking
  // on the same connection forever, so the connection is closed after such a response.
  [[nodiscard]] bool may_be_stale(const PartitionImage& partition) const;

  // Returns a broker's address, or null if the broker is unknown, fenced or dead, or lacks the client's listener.
  [[nodiscard]] const ListenerImage* endpoint(BrokerId broker) const;
  // Calls visit(broker, endpoint) for each broker that responses list, in the order of ids. Some of them may be dead.
  template <class Visit>
  void for_each_listed(Visit&& visit) const {
    for (const auto& [id, broker] : image_.brokers()) {
      if (const ListenerImage* listener = lost_.is_listed(*broker, now_) ? broker->listener(listener_) : nullptr) {
        visit(*broker, *listener);
      }
    }
  }
  // Returns the broker that responses name as the controller. Any broker will do, since each one forwards requests. The
  // result is `self` if the client can reach it, or else the first reachable broker, or else kNoBroker.
  [[nodiscard]] BrokerId controller(BrokerId self) const;

  // Returns kNoBroker if the leader cannot be reached, or if the leader is this broker and may have been replaced.
  [[nodiscard]] BrokerId leader(const PartitionImage& partition) const;
  // Returns the error that explains why leader() is kNoBroker. `names_listeners` is true if the client understands
  // LISTENER_NOT_FOUND.
  [[nodiscard]] ErrorCode no_leader_error(const PartitionImage& partition, bool names_listeners) const;
  // Returns the replicas whose broker cannot be reached or whose directory is lost.
  [[nodiscard]] wire::Array<int32_t> offline_replicas(const PartitionImage& partition, wire::Arena& arena) const;
  [[nodiscard]] wire::Array<int32_t> reachable(std::span<const BrokerId> brokers, wire::Arena& arena) const;

 private:
  // Lookups are cached, because a response asks for the same few brokers many times.
  struct KnownBroker {
    const BrokerImage* image = nullptr;
    const ListenerImage* endpoint = nullptr;
  };
  [[nodiscard]] KnownBroker look_up(BrokerId broker) const;

  // The cache is indexed by the low bits of the broker id.
  mutable std::array<KnownBroker, 128> known_{};
  const MetadataImage& image_;
  std::string_view listener_;
  const NodeLiveness& lost_;
  Instant now_;
  // The pointer is set only if this broker is cut off from its cluster.
  const Services* isolated_ = nullptr;
};

wire::Array<int32_t> to_broker_ids(std::span<const BrokerId> brokers, wire::Arena& arena);

// Removes duplicates in place, keeps the order of first occurrence, and returns the distinct values. So a client that
// names something twice gets one response.
template <class T>
std::span<T> distinct(std::span<T> values, wire::Arena& arena) {
  if (values.size() < 2) return values;
  const std::span<uint32_t> by_value = arena.array<uint32_t>(values.size());
  for (uint32_t i = 0; i < by_value.size(); ++i) by_value[i] = i;
  std::sort(by_value.begin(), by_value.end(), [&](uint32_t a, uint32_t b) {
    const auto order = values[a] <=> values[b];
    return order != 0 ? order < 0 : a < b;
  });
  const std::span<bool> again = arena.array<bool>(values.size());
  for (size_t i = 1; i < by_value.size(); ++i) again[by_value[i]] = values[by_value[i]] == values[by_value[i - 1]];
  size_t kept = 0;
  for (size_t i = 0; i < values.size(); ++i) {
    if (!again[i]) values[kept++] = values[i];
  }
  return values.first(kept);
}

}  // namespace ottla
