// Sends the ISR changes that this broker's leaders propose to the controller (AlterPartition), and passes the results
// back.
#pragma once

#include <deque>
#include <map>
#include <vector>

#include "core/replication/controller/channel.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {

class AlterPartitionManager {
 public:
  AlterPartitionManager(BrokerId self, ReplicaManager& replicas, ControllerChannel& controller)
      : self_(self), replicas_(replicas), controller_(controller) {}

  // Sends pending proposals in requests of limited size, with only a few requests in flight. `broker_epoch` is the
  // epoch of this broker's registration.
  void turn(int64_t broker_epoch);
  // Returns false if the response is not for a request that this object sent.
  bool on_response(const ControllerReply& reply);

 private:
  const BrokerId self_;
  ReplicaManager& replicas_;
  ControllerChannel& controller_;
  std::map<ControllerRequestId, std::vector<AlterIsrRequest>> in_flight_;
  // There is at most one waiting proposal per partition and leader epoch.
  std::deque<AlterIsrRequest> waiting_;
};

}  // namespace ottla
