// Whether this node's memory for groups, transactions and producers is short, or would be after a failover.
#pragma once

#include <cstddef>

#include "core/broker/runtime/broker_state.h"

namespace ottla {

class ReplicaManager;

struct MemoryCheck {
  // The share `coordinators`, and what this node would hold after it took its part of a node like itself. While a broker is
  // down, that has happened already.
  size_t size = 0;
  size_t failover_size = 0;
  size_t size_max = 0;
  size_t producer_count = 0;
  size_t producers_max = 0;

  // `size` is what the coordinators hold now.
  static MemoryCheck of(const BrokerState& broker, const ReplicaManager& replicas, size_t size);
  // From three quarters on, the largest holder gets no new groups or transactional ids.
  [[nodiscard]] bool could_take_failover() const { return failover_size <= size_max / 10 * 7; }
  [[nodiscard]] bool has_room_for_producers() const { return producer_count <= producers_max / 10 * 9; }
};

}  // namespace ottla
