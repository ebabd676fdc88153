// The handle of a member of a consumer group.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "capi/src/client.h"
#include "capi/src/handle.h"
#include "cluster/clients/records/group_reader.h"

struct ottla_consumer : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_consumer";

  ottla_consumer(std::shared_ptr<ottla::SharedClient> client, const ottla::ClientSettings& settings,
                 ottla::GroupReader::Options options)
      : reader(std::move(client), settings, std::move(options)) {}
  ~ottla_consumer() {
    if (!closed) (void)await_close(reader, kImplicitCloseTimeout);
  }

  static constexpr ottla::Duration kCloseTimeout = ottla::Duration::from_s(10);
  // The caller did not close it, and the cluster may be gone.
  static constexpr ottla::Duration kImplicitCloseTimeout = ottla::Duration::from_s(1);

  ottla::GroupReader reader;
  std::atomic<bool> closed = false;
  std::atomic<bool> has_advanced = false;  // since the last ottla_consumer_ack_processed
};

namespace ottla::capi {

inline ottla_error* check_consumer(const ottla_consumer* consumer, const char* function) {
  if (ottla_error* error = check(consumer, function)) return error;
  return consumer->closed ? fail(ErrorCode::closed, std::string(function) + ": the consumer was closed") : nullptr;
}

// Calls start(waiter), which must lead to one event in the queue.
template <class Start>
ottla_error* start_consumer_operation(ottla_consumer* consumer, ottla_queue* queue, uint64_t tag, const char* function,
                                      Start&& start) {
  if (ottla_error* error = check_consumer(consumer, function)) return error;
  return start_operation(queue, tag, function, std::forward<Start>(start));
}

// Checks the arguments with which a consumer or a worker is opened.
ottla_error* check_subscription(const ottla_client* client, const char* group, size_t topic_count,
                                const char* const* topics, const char* function);

}  // namespace ottla::capi
