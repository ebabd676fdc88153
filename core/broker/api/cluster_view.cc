#include "core/broker/api/cluster_view.h"

#include "core/broker/control/control_module.h"
#include "core/broker/health/health_module.h"
#include "core/broker/partitions/partition_module.h"
#include "core/replication/controller/replica_placer.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {
namespace {

// A replica is offline if its directory was lost. One without a directory is online: its broker will choose one.
bool directory_is_online(const BrokerImage& broker, const Uuid& directory) {
  if (directory == kUnassignedDirectory || directory == kMigratingDirectory) return true;
  if (directory == kLostDirectory) return false;
  return broker.directories.empty() ||
         std::find(broker.directories.begin(), broker.directories.end(), directory) != broker.directories.end();
}

}  // namespace

ClusterView ClusterView::of(const Services& services, const RequestContext& context) {
  ClusterView view(*services.image, services.listener_of(context).name, services.control->node_liveness, services.now);
  if (services.health->isolation.is_isolated()) view.isolated_ = &services;
  return view;
}

ClusterView::KnownBroker ClusterView::look_up(BrokerId broker) const {
  KnownBroker& known = known_[static_cast<uint32_t>(broker.value()) % known_.size()];
  if (known.image != nullptr && known.image->id == broker) return known;
  const BrokerImage* found = image_.find_broker(broker);
  if (found == nullptr) return {};
  return known = {.image = found, .endpoint = lost_.is_up(*found, now_) ? found->listener(listener_) : nullptr};
}

const ListenerImage* ClusterView::endpoint(BrokerId broker) const { return look_up(broker).endpoint; }

// A broker whose replicas are being moved away is named as the controller only as a last resort. It will soon stop for
// good, and librdkafka's admin client would keep waiting for it.
BrokerId ClusterView::controller(BrokerId self) const {
  for (const bool takes_drained : {false, true}) {
    const auto fits = [&](BrokerId id) {
      return endpoint(id) != nullptr && (takes_drained || !is_cordoned(image_, id));
    };
    if (fits(self)) return self;
    for (const auto& [id, broker] : image_.brokers()) {
      if (fits(id)) return id;
    }
  }
  return kNoBroker;
}

BrokerId ClusterView::leader(const PartitionImage& partition) const {
  if (is_isolated() && partition.leader == isolated_->self &&
      isolated_->partitions->replicas.is_leader_uncertain(partition))
    return kNoBroker;
  return endpoint(partition.leader) == nullptr ? kNoBroker : partition.leader;
}

bool ClusterView::may_be_stale(const PartitionImage& partition) const {
  return is_isolated() && partition.replicas().size() > 1 && leader(partition) != isolated_->self;
}

ErrorCode ClusterView::no_leader_error(const PartitionImage& partition, bool names_listeners) const {
  const BrokerImage* leader = image_.find_broker(partition.leader);
  if (leader == nullptr || !lost_.is_up(*leader, now_) || !names_listeners) return ErrorCode::leader_not_available;
  return leader->listener(listener_) == nullptr ? ErrorCode::listener_not_found : ErrorCode::leader_not_available;
}

wire::Array<int32_t> ClusterView::offline_replicas(const PartitionImage& partition, wire::Arena& arena) const {
  const auto replicas = partition.replicas();
  const auto directories = partition.directories();
  const auto is_offline = [&](size_t at) {
    if (endpoint(replicas[at]) == nullptr) return true;
    return at < directories.size() && !directory_is_online(*look_up(replicas[at]).image, directories[at]);
  };
  size_t count = 0;
  for (size_t i = 0; i < replicas.size(); ++i) count += is_offline(i) ? 1 : 0;
  if (count == 0) return {};
  const std::span<int32_t> offline = arena.array<int32_t>(count);
  size_t at = 0;
  for (size_t i = 0; i < replicas.size(); ++i) {
    if (is_offline(i)) offline[at++] = replicas[i].value();
  }
  return offline;
}

wire::Array<int32_t> ClusterView::reachable(std::span<const BrokerId> brokers, wire::Arena& arena) const {
  const std::span<int32_t> numbers = arena.array<int32_t>(brokers.size());
  size_t count = 0;
  for (const BrokerId broker : brokers) {
    if (endpoint(broker) != nullptr) numbers[count++] = broker.value();
  }
  return numbers.first(count);
}

wire::Array<int32_t> to_broker_ids(std::span<const BrokerId> brokers, wire::Arena& arena) {
  const std::span<int32_t> numbers = arena.array<int32_t>(brokers.size());
  std::transform(brokers.begin(), brokers.end(), numbers.begin(), [](BrokerId broker) { return broker.value(); });
  return numbers;
}

}  // namespace ottla
