// A request that needs a log or a coordinator which is still loading waits, and is handled again when that is ready.
#pragma once

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "core/broker/api/services.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/partitions/coordinator_shards.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/runtime/purgatory.h"

namespace ottla {

// A request waits this long for a log, which is enough to recover a large partition. After that the client gets a
// retriable error.
inline constexpr Duration kReadyWaitMax = Duration::from_s(30);
// A request waits this long for a coordinator to load.
inline constexpr Duration kCoordinatorLoadWait = Duration::from_s(5);

// Handles a request again after it has waited. If RequestContext::may_retry() is false, the handler must respond even
// if a log is not ready.
template <class M>
using RetryHandler = void (*)(Services&, RequestContextPtr, const M&);

template <class M>
class DelayedUntilLoaded final : public DelayedOperation {
 public:
  // Waits until all of `logs` are ready. The span must point into the request's arena.
  DelayedUntilLoaded(Services& services, RequestContextPtr context, const M& request, RetryHandler<M> again,
                     std::span<const LogNumber> logs = {})
      : services_(services), context_(std::move(context)), request_(request), retry_(again), logs_(logs) {}

  bool wake(Wake why, LogNumber) override {
    if (why == Wake::advanced) {
      while (!logs_.empty() && !is_loading(logs_.front())) logs_ = logs_.subspan(1);
      if (!logs_.empty()) return false;
    }
    context_->set_may_retry(why != Wake::deadline && why != Wake::stopping);
    retry_(services_, std::move(context_), request_);
    return true;
  }

 private:
  [[nodiscard]] bool is_loading(LogNumber log) const {
    const Replica* replica = services_.partitions->replicas.find(log);
    return replica != nullptr && replica->state() == ReplicaState::loading;
  }

  Services& services_;
  RequestContextPtr context_;
  const M& request_;
  RetryHandler<M> retry_;
  // These logs may still be loading.
  std::span<const LogNumber> logs_;
};

template <class M>
void wait_until_ready(Services& services, RequestContextPtr context, const M& request, std::span<const LogNumber> logs,
                      RetryHandler<M> again) {
  const Instant deadline = context->received() + kReadyWaitMax;
  const std::span<LogNumber> kept = context->arena().copy_array(logs);
  const DelayedId id = services.purgatory->park(
      std::make_unique<DelayedUntilLoaded<M>>(services, std::move(context), request, again, kept), deadline, kept);
  // If the request took several turns, a log may have become ready before the request began to watch it.
  const auto is_done = [&](LogNumber log) {
    const Replica* replica = services.partitions->replicas.find(log);
    return replica == nullptr || replica->ready() || replica->state() == ReplicaState::failed;
  };
  if (std::any_of(kept.begin(), kept.end(), is_done)) services.purgatory->wake_later(id);
}

// Parks the request until any of these coordinators has loaded, and then handles it again.
template <class M>
void wait_until_loaded(Services& services, CoordinatorShards& coordinators, RequestContextPtr context, const M& request,
                       RetryHandler<M> again) {
  const Instant deadline = context->received() + kCoordinatorLoadWait;
  coordinators.wake_after_load(services.purgatory->park(
      std::make_unique<DelayedUntilLoaded<M>>(services, std::move(context), request, again), deadline, {}));
}

}  // namespace ottla
