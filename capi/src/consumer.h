// The handle of a member of a consumer group.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "capi/src/client.h"
#include "capi/src/handle.h"
#include "cluster/client/group_reader.h"

struct ottla_consumer : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_consumer";

  ottla_consumer(std::shared_ptr<ottla::SharedClient> client, const ottla::ClientSettings& settings,
                 ottla::GroupReader::Options options)
      : reader(std::move(client), settings, std::move(options)) {}
  ~ottla_consumer() {
    if (!closed) (void)reader.close(ottla::capi::deadline_after(kImplicitCloseMs));
  }

  static constexpr int64_t kCloseMs = 10'000;
  static constexpr int64_t kImplicitCloseMs = 1'000;  // the caller did not close it, and the cluster may be gone

  ottla::GroupReader reader;
  std::mutex poll_mutex;  // lets one thread at a time poll
  std::atomic<bool> closed = false;
};

namespace ottla::capi {

inline ottla_error* consumer_closed_error(const char* function) {
  return fail(ErrorCode::closed, std::string(function) + ": the consumer was closed");
}

// Calls start(waiter), which must lead to one event in the queue.
template <class Start>
ottla_error* start_consumer_operation(ottla_consumer* consumer, ottla_queue* queue, uint64_t tag, const char* function,
                                      Start&& start) {
  if (ottla_error* error = check(consumer, function)) return error;
  if (consumer->closed) return consumer_closed_error(function);
  return start_operation(queue, tag, function, std::forward<Start>(start));
}

// Checks the arguments with which a consumer or a worker is opened.
ottla_error* check_subscription(const ottla_client* client, const char* group, size_t topic_count,
                                const char* const* topics, const char* function);

}  // namespace ottla::capi
