// Requests that need a log which is still being recovered wait, and begin again when it is ready.
#pragma once

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "core/broker/connection/request_context.h"
#include "core/broker/runtime/purgatory.h"
#include "core/broker/services.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {

// Long enough to recover a large partition. After that the client gets a retriable error.
inline constexpr Duration kReadyWaitMax = Duration::from_s(30);

// Calls the handler again. With `last_attempt` it has to respond, even if a log is not ready.
template <class M>
using RetryHandler = void (*)(Services&, RequestContextPtr, const M&, bool last_attempt);

template <class M>
class DelayedUntilLoaded final : public DelayedOperation {
 public:
  // Waits until all of `logs` are ready. They lie in the request's arena.
  DelayedUntilLoaded(Services& services, RequestContextPtr context, const M& request, RetryHandler<M> again,
                     std::span<const LogNumber> logs = {})
      : services_(services), context_(std::move(context)), request_(request), retry_(again), logs_(logs) {}

  bool wake(Wake why, LogNumber) override {
    if (why == Wake::advanced) {
      while (!logs_.empty() && !is_loading(logs_.front())) logs_ = logs_.subspan(1);
      if (!logs_.empty()) return false;
    }
    retry_(services_, std::move(context_), request_, why == Wake::deadline || why == Wake::stopping);
    return true;
  }

 private:
  [[nodiscard]] bool is_loading(LogNumber log) const {
    const Replica* replica = services_.replicas->find(log);
    return replica != nullptr && replica->state() == ReplicaState::loading;
  }

  Services& services_;
  RequestContextPtr context_;
  const M& request_;  // in the request's arena
  RetryHandler<M> retry_;
  std::span<const LogNumber> logs_;  // those that may still be loading
};

template <class M>
void wait_until_ready(Services& services, RequestContextPtr context, const M& request, std::span<const LogNumber> logs,
                      RetryHandler<M> again) {
  const Instant deadline = context->received() + kReadyWaitMax;
  const std::span<LogNumber> kept = context->arena().template array<LogNumber>(logs.size());
  std::copy(logs.begin(), logs.end(), kept.begin());
  const DelayedId id = services.purgatory->park(
      std::make_unique<DelayedUntilLoaded<M>>(services, std::move(context), request, again, kept), deadline, kept);
  // A request that took several turns has missed the notices of those turns.
  const auto is_done = [&](LogNumber log) {
    const Replica* replica = services.replicas->find(log);
    return replica == nullptr || replica->ready() || replica->state() == ReplicaState::failed;
  };
  if (std::any_of(kept.begin(), kept.end(), is_done)) services.purgatory->wake_later(id);
}

}  // namespace ottla
