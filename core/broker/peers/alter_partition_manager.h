// Sends the ISR changes that this broker's leaders propose to the controller (AlterPartition), and passes the results
// back.
#pragma once

#include <map>
#include <vector>

#include "core/controller/channel.h"
#include "core/replica/replica_manager.h"

namespace ottla {

class AlterPartitionManager {
 public:
  AlterPartitionManager(BrokerId self, ReplicaManager& replicas, ControllerChannel& controller)
      : self_(self), replicas_(replicas), controller_(controller) {}

  // Sends all pending proposals as one request. `broker_epoch`: this broker's registration.
  void turn(int64_t broker_epoch);
  // False: the response is for another sender.
  bool on_response(const ControllerReply& reply);

 private:
  const BrokerId self_;
  ReplicaManager& replicas_;
  ControllerChannel& controller_;
  std::map<ControllerRequestId, std::vector<AlterIsrRequest>> in_flight_;
};

}  // namespace ottla
