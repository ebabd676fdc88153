// Checks whether this node is short of memory for groups, transactions and producers, or would be after a failover.
#pragma once

#include <cstddef>

#include "core/broker/runtime/broker_state.h"

namespace ottla {

class ReplicaManager;

struct MemoryCheck {
  // `size` is the memory that the coordinators use now. `failover_size` adds the part that this node would take over if
  // an equally loaded broker failed. Nothing is added while a broker is down, because that failover has already
  // happened.
  size_t size = 0;
  size_t failover_size = 0;
  size_t size_max = 0;
  size_t producer_count = 0;
  size_t producers_max = 0;

  // `size` is the memory that the coordinators use now.
  static MemoryCheck of(const BrokerState& broker, const ReplicaManager& replicas, size_t size);
  // Returns whether the coordinators would use at most 70 % of their memory after a failover. From 75 % on, the user
  // with the most memory gets no new groups or transactional ids.
  [[nodiscard]] bool could_take_failover() const { return failover_size <= size_max / 10 * 7; }
  [[nodiscard]] bool has_room_for_producers() const { return producer_count <= producers_max / 10 * 9; }
};

}  // namespace ottla
