// Asks the leaders of partitions for their log start offsets and high watermarks, and responds to such requests. The
// coordinators of groups need them for the lag. No log is read for this.
#pragma once

#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "core/broker/peers/peer_message.h"
#include "core/broker/services.h"

namespace ottla {

class LogBoundsRouter {
 public:
  // Both lists have an entry for each partition, or are empty if the leader has not responded within a second.
  using Callback = std::function<void(const EndOffsetsResponse&)>;

  // The services outlive the router.
  explicit LogBoundsRouter(Services& services) : services_(services) {}

  // `leader` may be this node, or kNoBroker. `done` is called once, perhaps before this returns.
  void request(BrokerId leader, EndOffsetsRequest request, Callback done);
  [[nodiscard]] bool may_ask_others() const;

  void tick();
  [[nodiscard]] Instant next_deadline() const;
  void receive(BrokerId from, PeerMessage message);
  void peer_closed(BrokerId peer);
  // The broker is being destroyed. No callback is called.
  void drop_pending() { pending_.clear(); }
  // Appends what has to be sent to other nodes.
  void collect(std::vector<PeerEnvelope>& messages);

 private:
  struct PendingRequest {
    BrokerId sent_to;
    size_t partition_count;
    Instant deadline;
    Callback done;
  };

  EndOffsetsResponse serve(const EndOffsetsRequest& request);
  std::pair<Offset, Offset> local_bounds(const EndOffsetsRequest::Partition& partition);

  Services& services_;
  uint64_t last_correlation_id_ = 0;
  std::map<uint64_t, PendingRequest> pending_;  // by correlation id, and so by deadline
  std::vector<PeerEnvelope> outgoing_;
};

}  // namespace ottla
