// Assigns producer ids from blocks that the controller allocates. An id is assigned only once in the lifetime of a
// cluster, so the rest of a block is never used after a restart. Only one block is requested at a time, however many
// requests wait for it.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "core/broker/runtime/broker_state.h"
#include "core/broker/runtime/purgatory.h"
#include "core/foundation/model/ids.h"
#include "core/replication/controller/channel.h"

namespace ottla {

// How long a request waits for a block of producer ids before its client gets a retriable error.
inline constexpr Duration kProducerIdWaitMax = Duration::from_s(10);

class ProducerIdManager {
 public:
  // Both arguments must outlive this object.
  ProducerIdManager(const BrokerState& broker, Purgatory& purgatory) : broker_(broker), purgatory_(purgatory) {}

  [[nodiscard]] bool empty() const { return blocks_.empty(); }
  // Returns the next producer id, or nothing if all blocks are used up. The caller then has to call request_block().
  std::optional<ProducerId> take();
  // Requests a block of producer ids from the controller, unless a request is in flight.
  void request_block();

  // Parks the request until a block of producer ids arrives. It is woken with Wake::deadline if the broker cannot get
  // one.
  void wait(std::unique_ptr<DelayedOperation> request, Instant received);

 private:
  class BlockRequest;
  void end_request(DelayedOperation::Wake why);

  const BrokerState& broker_;
  Purgatory& purgatory_;
  // Every block in the queue has at least one id left.
  std::deque<ProducerIdBlock> blocks_;
  bool requesting_ = false;
  std::vector<DelayedId> waiting_;
};

}  // namespace ottla
