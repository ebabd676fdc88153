// Asks the leaders of partitions for their log start offsets and high watermarks, and responds to such requests. Group
// coordinators need these offsets to compute the lag. No records are read for this.
#pragma once

#include <functional>
#include <utility>

#include "core/broker/peers/peer_requests.h"
#include "core/broker/runtime/broker_state.h"

namespace ottla {

class ReplicaManager;

class LogBoundsRouter {
 public:
  // Both lists in the response have one entry per partition. They are empty if the leader has not responded within a
  // second.
  using Callback = std::function<void(const EndOffsetsResponse&)>;

  // All arguments must outlive this object.
  LogBoundsRouter(const BrokerState& broker, PeerRequests& peers, ReplicaManager& replicas);

  // `leader` may be this node, or kNoBroker. `done` is called once, perhaps before this returns.
  void request(BrokerId leader, EndOffsetsRequest request, Callback done);
  [[nodiscard]] bool may_ask_others() const;

 private:
  EndOffsetsResponse serve(const EndOffsetsRequest& request);
  std::pair<Offset, Offset> local_bounds(const EndOffsetsRequest::Partition& partition);

  const BrokerState& broker_;
  PeerRequests& peers_;
  ReplicaManager& replicas_;
};

}  // namespace ottla
