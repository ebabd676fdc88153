// Internal topics, which are created when they are first needed. The request waits until the topic is there, while
// Kafka makes clients retry.
#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include "core/broker/api/ready_wait.h"
#include "core/replication/controller/channel.h"

namespace ottla {

inline constexpr Duration kInternalTopicWait = Duration::from_s(5);

// Null if the topic is not there yet, or is no internal one. No permission is needed: the handler authorizes the group
// or the transactional id that it looks for there.
const TopicImage* find_internal_topic(const Services& services, std::string_view topic);

// Whether enough brokers are registered for the replication factor of `topic`. Otherwise the first client of a cluster
// that still starts would leave it with too few replicas for ever.
bool can_create_internal_topic(const Services& services, std::string_view topic);

// The request that creates `topic`, which is kOffsetsTopic, kTransactionStateTopic, kSchemasTopic or kAuditTopic. Its
// replication factor is that of its setting, capped at the number of machines or of voters, whichever is higher.
ForwardedRequest make_internal_topic_request(const Services& services, std::string_view client_id,
                                             std::string_view topic, bool validate_only = false);

template <class M>
class DelayedTopicCreation final : public Parked {
 public:
  DelayedTopicCreation(Services& services, RequestContextPtr context, const M& request, RetryHandler<M> again)
      : services_(services), context_(std::move(context)), request_(request), retry_(again) {}
  bool wake(Wake, LogNumber) override {
    retry_(services_, std::move(context_), request_, true);
    return true;
  }

 private:
  Services& services_;
  RequestContextPtr context_;
  const M& request_;  // in the request's arena
  RetryHandler<M> retry_;
};

// Asks the controller to create the topic. Then retries the request one last time, even if the creation failed.
template <class M>
void create_internal_topic(Services& services, std::string_view topic, RequestContextPtr context, const M& request,
                           RetryHandler<M> again) {
  if (!can_create_internal_topic(services, topic)) return again(services, std::move(context), request, true);
  ForwardedRequest creation = make_internal_topic_request(services, context->client_id(), topic);
  services.parking->send_to_controller(
      {std::move(creation)}, std::make_unique<DelayedTopicCreation<M>>(services, std::move(context), request, again),
      services.now + kInternalTopicWait);
}

}  // namespace ottla
