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

}  // namespace ottla::sim
