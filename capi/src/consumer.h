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
  static constexpr const char* kNoun = "ottla_consumer";

  ottla_consumer(std::shared_ptr<ottla::SharedClient> client, const ottla::ClientSettings& settings,
                 ottla::GroupReader::Options options)
      : reader(std::move(client), settings, std::move(options)) {}
  ~ottla_consumer() {
    if (!closed) (void)reader.close(ottla::capi::deadline_after(kGoodbyeMs));
  }

  static constexpr int64_t kCloseMs = 10'000;
  static constexpr int64_t kGoodbyeMs = 1'000;  // nobody asked for a close, and the cluster may have gone

  ottla::GroupReader reader;
  std::mutex taking;  // lets one thread at a time take records
  std::atomic<bool> closed = false;
};

namespace ottla::capi {

inline ottla_error* refuse_closed(const char* function) {
  return fail(ErrorCode::closed, std::string(function) + ": the consumer was closed");
}

// Calls start(herald), which must lead to one event in the queue.
template <class Start>
ottla_error* begin(ottla_consumer* consumer, ottla_queue* queue, uint64_t tag, const char* function, Start&& start) {
  if (ottla_error* error = check(consumer, function)) return error;
  if (consumer->closed) return refuse_closed(function);
  return promise_event(queue, tag, function, std::forward<Start>(start));
}

// Tells the log of a caller that has kept its records for too long.
std::function<void(const GroupConsumer::PollTimeout&)> warn_of_absence(std::shared_ptr<CallbackSink> log,
                                                                   std::string group);

}  // namespace ottla::capi
