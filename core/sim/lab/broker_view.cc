#include "core/sim/lab/broker_view.h"

#include "core/broker/broker_parts.h"

namespace ottla::sim {

namespace {

// Brokers have no API for inspection, so that nobody else comes to depend on their parts. An explicit
// instantiation may name private members, and keeps that access within this file.
template <auto kMember>
struct BrokerAccess {
  friend auto& parts_of(const Broker& broker) { return *(broker.*kMember); }
};
template struct BrokerAccess<&Broker::parts_>;
auto& parts_of(const Broker& broker);

template <auto kMember>
struct LeaderAccess {
  friend auto& known_by(const PartitionLeader& leader) { return leader.*kMember; }
};
template struct LeaderAccess<&PartitionLeader::known_>;
auto& known_by(const PartitionLeader& leader);

}  // namespace

const Replica* BrokerView::replica(const TopicPartition& partition) const {
  const TopicImage* topic = broker_.ready() ? broker_.image()->find_topic(partition.topic) : nullptr;
  if (topic == nullptr) return nullptr;
  auto& replicas = *parts_of(broker_).replicas;
  const Log* log = replicas.logs().find(*topic, partition.partition);
  return log == nullptr ? nullptr : replicas.find(log->number());
}

std::string BrokerView::full_disk_of(const Replica& leader) const {
  return parts_of(broker_).replicas->full_disk_of(leader);
}

const GroupCoordinator* BrokerView::groups() const {
  if (!broker_.ready()) return nullptr;
  for (const auto& shard : parts_of(broker_).groups->all()) {
    if (shard.coordinator != nullptr) return shard.coordinator;
  }
  return nullptr;
}

const TransactionCoordinator* BrokerView::transactions() const {
  if (!broker_.ready()) return nullptr;
  for (const auto& shard : parts_of(broker_).transactions->all()) {
    if (shard.coordinator != nullptr) return shard.coordinator;
  }
  return nullptr;
}

std::vector<std::pair<BrokerId, KnownReplica>> known_replicas(BrokerId node, const Replica& leader) {
  const PartitionLeader::LocalState local = leader.local_state();
  const PartitionLeader* role = leader.as_leader();
  std::vector<std::pair<BrokerId, KnownReplica>> all{{node, {.ends = local.ends, .in_sync = leader.is_in_isr()}}};
  if (role == nullptr) return all;
  role->for_each_lag(local, [&](BrokerId follower, const auto&) { all.emplace_back(follower, known_by(*role)[all.size()]); });
  return all;
}

}  // namespace ottla::sim
