// Internal topics, which are created when they are first needed. The request waits until the topic is there, while
// Kafka makes clients retry.
#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include "core/broker/ready_wait.h"
#include "core/controller/channel.h"

namespace ottla {

inline constexpr Duration kInternalTopicWait = Duration::from_s(5);

// Null if the topic is not there yet, or is no internal one. No permission is needed: the handler authorizes the group
// or the transactional id that it looks for there.
const TopicImage* find_internal_topic(const Services& services, std::string_view topic);

// Whether enough brokers are registered for the replication factor of `topic`. Otherwise the first client of a cluster
// that still starts would leave it with too few replicas for ever.
bool may_make_internal_topic(const Services& services, std::string_view topic);

// The request that creates `topic`, which is kOffsetsTopic or kTransactionStateTopic. Its replication factor is that of its
// setting, capped at the number of voters.
ForwardedRequest internal_topic_creation(const Services& services, const RequestContext& context,
                                         std::string_view topic);

template <class M>
class WaitingForTopic final : public Parked {
 public:
  WaitingForTopic(Services& services, RequestContextPtr context, const M& request, HandleAgain<M> again)
      : services_(services), context_(std::move(context)), request_(request), again_(again) {}
  bool wake(Wake, LogNumber) override {
    again_(services_, std::move(context_), request_, true);
    return true;
  }

 private:
  Services& services_;
  RequestContextPtr context_;
  const M& request_;  // in the request's arena
  HandleAgain<M> again_;
};

// Has the topic created, and then begins the request again for the last time, even if that failed.
template <class M>
void make_internal_topic(Services& services, std::string_view topic, RequestContextPtr context, const M& request,
                         HandleAgain<M> again) {
  if (!may_make_internal_topic(services, topic)) return again(services, std::move(context), request, true);
  ForwardedRequest creation = internal_topic_creation(services, *context, topic);
  services.parking->send_to_controller(
      {std::move(creation)}, std::make_unique<WaitingForTopic<M>>(services, std::move(context), request, again),
      services.now + kInternalTopicWait);
}

}  // namespace ottla
