// The module that coordinates consumer, share and streams groups, and measures their lag.
//
// The broker has one coordinator for each partition of __consumer_offsets that it leads. A coordinator first loads its
// log, then serves, and ends with that leadership. It responds to a change only once the change is committed.
// Otherwise a consumer could be told that its offset is stored, and the next coordinator would not know the offset.
#pragma once

#include <string>

#include "core/broker/groups/group_coordinators.h"
#include "core/broker/groups/group_lag.h"
#include "core/broker/runtime/broker_runtime.h"

namespace ottla {

class PartitionModule;

class GroupModule {
  BrokerRuntime& broker_;

 public:
  // The references must outlive this object.
  GroupModule(BrokerRuntime& broker, PartitionModule& partitions);

  void tick(const NodeHealth& health) { coordinators.tick(broker_.now, broker_.wall, health); }
  // Advances the lag measurement. The broker calls this after it has ticked all coordinators.
  void tick_background();
  bool turn() { return coordinators.shards().turn(); }
  [[nodiscard]] Instant next_deadline();
  void apply(const MetadataDelta& delta) { coordinators.apply(broker_.image, delta); }
  void stop() { coordinators.shards().stop(); }
  [[nodiscard]] int64_t turn_work() { return coordinators.shards().turn_work(); }
  void write_metrics(std::string& text);

  GroupCoordinators coordinators;

 private:
  GroupLagMonitor lag_;
};

}  // namespace ottla
