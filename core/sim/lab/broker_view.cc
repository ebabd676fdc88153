#include "core/sim/lab/broker_view.h"

#include "core/broker/broker_parts.h"

namespace ottla::sim {

namespace {

// Brokers and clients have no API for inspection, so that nobody else comes to depend on their parts. An explicit
// instantiation may name private members, and keeps that access within this file.
template <auto kMember>
struct BrokerAccess {
  friend auto& parts_of(const Broker& broker) { return *(broker.*kMember); }
};
template struct BrokerAccess<&Broker::parts_>;
auto& parts_of(const Broker& broker);

template <auto kMember>
struct MemberAccess {
  friend const auto& places_of(const GroupConsumer& member) { return member.*kMember; }
};
template struct MemberAccess<&GroupConsumer::partitions_>;
const auto& places_of(const GroupConsumer& member);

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

bool has_partition(const GroupConsumer& member, const TopicPartition& partition) {
  return places_of(member).contains(partition);
}

}  // namespace ottla::sim
