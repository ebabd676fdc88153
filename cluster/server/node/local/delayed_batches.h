// The records that are on their way to a slow follower.
//
// Only records are late. A follower gives up on a response that takes a second, so it could not open a stream otherwise.
// An update without records waits only behind those of its own stream. So an idle partition still passes leadership
// checks, although the follower has no reason to leave its ISR. The leaders' flow control windows limit what waits here.
#pragma once

#include <deque>
#include <list>
#include <map>

#include "cluster/transport/rpc/links.h"

namespace ottla {

class DelayedBatches {
 public:
  // Takes the partitions that have to wait out of the message.
  void hold(BrokerId leader, ReplicationBatches& message, Instant now);
  // Appends what was sent until then.
  void release(Instant sent_last, std::deque<PeerEvent>& events);
  void drop_from(BrokerId leader);

  [[nodiscard]] bool empty() const { return held_.empty(); }
  [[nodiscard]] Instant first_sent() const { return held_.front().sent; }

 private:
  struct Held {
    Instant sent;
    BrokerId leader;
    ReplicationWindow window;
    ReplicationBatches::Partition partition;
  };

  std::list<Held> held_;
  std::map<StreamNumber, Held*> last_of_stream_;
};

}  // namespace ottla
