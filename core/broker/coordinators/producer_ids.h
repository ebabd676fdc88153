// Gives ids to producers, out of blocks that the controller allocates. An id is given out once in the lifetime of a
// cluster, so the rest of a block is never used after a restart. Only one block is requested at a time, however many
// requests wait for it.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "core/broker/api/ready_wait.h"
#include "core/foundation/model/ids.h"
#include "core/replication/controller/channel.h"

namespace ottla {

// How long a request waits for a block before its client gets a retriable error.
inline constexpr Duration kProducerIdWaitMax = Duration::from_s(10);

class ProducerIdManager {
 public:
  [[nodiscard]] bool empty() const { return blocks_.empty(); }
  // Nothing if all blocks are used up: then request_block() for another.
  std::optional<ProducerId> take();
  // Requests a block from the controller, unless a request is in flight.
  void request_block(Services& services);

  // Retries the request when a block has arrived. If the broker could not get one, that retry is the last attempt.
  template <class M>
  void wait(Services& services, RequestContextPtr context, const M& request, RetryHandler<M> again) {
    const Instant deadline = context->received() + kProducerIdWaitMax;
    waiting_.push_back(services.parking->park(
        std::make_unique<DelayedUntilLoaded<M>>(services, std::move(context), request, again), deadline, {}));
    request_block(services);
  }

 private:
  class BlockRequest;
  void end_request(Services& services, Parked::Wake why);

  std::deque<ProducerIdBlock> blocks_;  // none is empty
  bool requesting_ = false;
  std::vector<ParkedId> waiting_;
};

}  // namespace ottla
