// Creates an internal topic for the first request that needs it. That request waits until the topic exists, whereas
// Kafka makes the client retry.
#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include "core/broker/api/ready_wait.h"
#include "core/broker/runtime/internal_topics.h"

namespace ottla {

template <class M>
class DelayedTopicCreation final : public DelayedOperation {
 public:
  DelayedTopicCreation(Services& services, RequestContextPtr context, const M& request, RetryHandler<M> again)
      : services_(services), context_(std::move(context)), request_(request), retry_(again) {}
  bool wake(Wake, LogNumber) override {
    retry_(services_, std::move(context_), request_);
    return true;
  }

 private:
  Services& services_;
  RequestContextPtr context_;
  const M& request_;
  RetryHandler<M> retry_;
};

// Asks the controller to create the topic. Then retries the request one last time, even if the creation failed.
template <class M>
void create_internal_topic(Services& services, std::string_view topic, RequestContextPtr context, const M& request,
                           RetryHandler<M> again) {
  context->set_may_retry(false);
  if (!can_create_internal_topic(services, topic)) return again(services, std::move(context), request);
  ForwardedRequest creation = make_internal_topic_request(services, context->client_id(), topic);
  services.purgatory->send_to_controller(
      {std::move(creation)}, std::make_unique<DelayedTopicCreation<M>>(services, std::move(context), request, again),
      services.now + kInternalTopicWait);
}

}  // namespace ottla
