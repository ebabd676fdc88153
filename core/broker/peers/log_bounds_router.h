// Asks the leaders of partitions for their log start offsets and high watermarks, and responds to such requests. The
// coordinators of groups need them for the lag. No log is read for this.
#pragma once

#include <functional>
#include <utility>

#include "core/broker/peers/peer_requests.h"
#include "core/broker/services.h"

namespace ottla {

class LogBoundsRouter {
 public:
  // Both lists have an entry for each partition, or are empty if the leader has not responded within a second.
  using Callback = std::function<void(const EndOffsetsResponse&)>;

  // The services outlive the router.
  explicit LogBoundsRouter(Services& services);

  // `leader` may be this node, or kNoBroker. `done` is called once, perhaps before this returns.
  void request(BrokerId leader, EndOffsetsRequest request, Callback done);
  [[nodiscard]] bool may_ask_others() const;

 private:
  EndOffsetsResponse serve(const EndOffsetsRequest& request);
  std::pair<Offset, Offset> local_bounds(const EndOffsetsRequest::Partition& partition);

  Services& services_;
};

}  // namespace ottla
