// The handles of a client and its queue, which several files use.
#pragma once

#include <algorithm>
#include <atomic>
#include <memory>

#include "capi/src/handle.h"
#include "cluster/clients/records/event_queue.h"
#include "cluster/clients/records/shared_client.h"
#include "cluster/clients/records/takeover_ids.h"
#include "cluster/server/embedded/callback_sink.h"
#include "core/client/client_settings.h"
#include "core/foundation/os/posix_clock.h"

struct ottla_queue : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_queue";

  explicit ottla_queue(size_t limit) : events(std::make_shared<ottla::EventQueue>(limit)) {}

  const std::shared_ptr<ottla::EventQueue> events;
  // Shared, because a cluster may go on logging after the queue is destroyed.
  const std::shared_ptr<std::atomic<size_t>> dropped_count = std::make_shared<std::atomic<size_t>>(0);
};

struct ottla_events : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_events";

  ottla::Events events;
};

struct ottla_client : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_client";

  ottla_client(std::shared_ptr<ottla::SharedClient> started, const ottla::ClientSettings& given,
               const ottla::CallbackSink::Callback& to_log)
      : shared(std::move(started)),
        settings(given),
        log(std::make_shared<ottla::CallbackSink>(to_log, ottla::LogLevel::warn)) {}

  const std::shared_ptr<ottla::SharedClient> shared;
  const ottla::ClientSettings settings;
  const std::shared_ptr<ottla::CallbackSink> log;  // only for warnings that no call can return
  ottla::TakeoverIds takeover_ids;
};

namespace ottla::capi {

// Calls start(waiter), which must lead to one event in the queue.
template <class Start>
[[nodiscard]] ottla_error* start_operation(ottla_queue* queue, uint64_t tag, const char* function, Start&& start) {
  if (ottla_error* error = check(queue, function)) return error;
  if (queue->events->reserve() == 0) {
    return fail(ErrorCode::queue_full,
                std::string(function) + ": too many results are waiting in the queue; take them first");
  }
  start(Waiter(queue->events, tag));
  return nullptr;
}

// How long a call may wait; -1 means for ever.
[[nodiscard]] inline Duration wait_duration(int64_t wait_ms) {
  constexpr int64_t kLongMs = int64_t{10} * 365 * 24 * 3600 * 1000;
  return Duration::from_ms(wait_ms < 0 ? kLongMs : std::min(wait_ms, kLongMs));
}
[[nodiscard]] inline Instant deadline_after(int64_t wait_ms) { return monotonic_now() + wait_duration(wait_ms); }

}  // namespace ottla::capi
