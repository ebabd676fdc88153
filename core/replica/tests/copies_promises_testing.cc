// The producers of ReplicationWorld, and the checks of their acknowledged records.
#include <algorithm>

#include "core/replica/tests/replication_testing.h"

namespace ottla::replica_testing {

void ReplicationWorld::produce(size_t broker) {
  ReplicaWorld& world = *brokers_[broker].world;
  for (int32_t index = 0; index < kPartitions; ++index) {
    if (!prng.chance(1, 4)) continue;
    Replica* replica = world.find(kTopic, index);
    if (replica == nullptr || !replica->leads() || !replica->ready() || !replica->has_min_isr()) continue;
    const std::string value = std::to_string(++written_);
    const auto appended =
        replica->append({.batch = batch_of({value}, {}, world.wall), .max_timestamp = world.wall, .now = world.wall});
    if (!appended.ok()) continue;
    sent_.push_back({.broker = broker,
                     .incarnation = brokers_[broker].incarnation,
                     .partition = index,
                     .epoch = replica->leader_epoch(),
                     .offset = appended->last_offset,
                     .value = value});
  }
}

void ReplicationWorld::check_producers() {
  std::erase_if(sent_, [&](const Sent& sent) {
    const Broker& broker = brokers_[sent.broker];
    if (!broker.is_up || broker.incarnation != sent.incarnation) return true;
    const Replica* replica = broker.world->find(kTopic, sent.partition);
    if (replica == nullptr || !replica->leads() || replica->leader_epoch() != sent.epoch) return true;
    if (replica->high_watermark() <= sent.offset) return false;
    ++acknowledged;
    const auto [stored, is_new] = stored_[static_cast<size_t>(sent.partition)].emplace(sent.offset.value(), sent.value);
    if (!is_new) violate("record " + sent.value + " was acknowledged in the place of " + stored->second);
    return true;
  });
}

// A new leader must have all acknowledged records, and so must a replica that joins the ISR.
void ReplicationWorld::check_leaders(size_t broker) {
  Broker& it = brokers_[broker];
  for (int32_t index = 0; index < kPartitions; ++index) {
    const Replica* replica = it.world->find(kTopic, index);
    if (replica == nullptr || !replica->leads() || !replica->ready()) continue;
    const auto [known, is_new] = it.led.try_emplace(index, replica->leader_epoch());
    if (!is_new && known->second == replica->leader_epoch()) continue;
    known->second = replica->leader_epoch();
    check_replica(broker, index, "leads");
  }
}

void ReplicationWorld::check_replica(size_t broker, int32_t index, const std::string& part) {
  Broker& it = brokers_[broker];
  Replica* replica = it.is_up ? it.world->find(kTopic, index) : nullptr;
  if (replica == nullptr || !replica->ready()) return;
  const Values there = it.world->values(*replica, replica->log_end());
  for (const auto& [offset, value] : stored_[static_cast<size_t>(index)]) {
    const auto found = there.find(offset);
    if (found != there.end() && found->second == value) continue;
    return violate("broker " + std::to_string(id(broker).value()) + " " + part + " partition " + std::to_string(index) +
                   ", whose epoch is " + std::to_string(replica->leader_epoch().value()) + ", without record " + value +
                   " at " + std::to_string(offset));
  }
}

std::string ReplicationWorld::recover() {
  produces = false;
  faults_off_ = true;
  for (size_t broker = 0; broker < kBrokers; ++broker) {
    if (!brokers_[broker].is_up) start(broker);
  }
  const auto trouble = [&]() -> std::string {
    for (int32_t index = 0; index < kPartitions; ++index) {
      const PartitionImage& image = partition(*latest_, index);
      const std::string name = "partition " + std::to_string(index);
      if (image.leader == kNoBroker) return name + " has no leader";
      if (image.isr().size() != kBrokers) return name + ": not all are in sync";
      if (image.on_disk != persisted_) return name + ": the metadata are wrong about the disks";
      std::optional<Values> all;
      for (Broker& broker : brokers_) {
        Replica* replica = broker.world->find(kTopic, index);
        if (replica == nullptr || !replica->ready()) return name + ": a log is not ready";
        if (replica->high_watermark() != replica->log_end()) return name + ": not everything is readable";
        const Values values = broker.world->values(*replica, replica->log_end());
        if (all.has_value() && *all != values) return name + ": the logs differ";
        all = values;
      }
    }
    return {};
  };
  std::string wrong = trouble();
  for (int round = 0; round < 100 && !wrong.empty() && violation_.empty(); ++round) {
    run(Duration::from_ms(100));
    wrong = trouble();
  }
  return violation_.empty() ? wrong : violation_;
}

}  // namespace ottla::replica_testing
