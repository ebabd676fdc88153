#include "core/broker/health/memory_check.h"

#include "core/replication/replica/replica_manager.h"

namespace ottla {

MemoryCheck MemoryCheck::of(const BrokerState& broker, const ReplicaManager& replicas, size_t size) {
  size_t broker_count = 0;
  bool is_one_down = false;
  for (const auto& [id, each] : broker.image->brokers()) {
    if (each->directories.empty()) continue;
    ++broker_count;
    is_one_down |= each->fenced || each->shutting_down;
  }
  MemoryCheck check{.size = size,
                    .failover_size = size + (broker_count < 2 || is_one_down ? 0 : size / (broker_count - 1)),
                    .size_max = broker.memory.of(MemoryShare::coordinators),
                    .producers_max = broker.memory.producers_max()};
  // Each data directory may hold an equal part of the node's producer states, so the count is extrapolated from the
  // fullest one.
  const auto& directories = replicas.logs().directories();
  for (const OpenDirectory& directory : directories)
    check.producer_count = std::max(check.producer_count, directory.logs->producers.count * directories.size());
  return check;
}

}  // namespace ottla
