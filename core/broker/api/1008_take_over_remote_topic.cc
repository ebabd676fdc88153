// TakeOverRemoteTopic, version 0: forwarded to the controller.
#include "core/protocol/wire/messages/1008_take_over_remote_topic.h"

#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::take_over_remote_topic {

void handle(Services& services, RequestContextPtr context, const wire::TakeOverRemoteTopicRequest& request) {
  forward<wire::TakeOverRemoteTopicRequest, respond_with_top_level_error<wire::TakeOverRemoteTopicResponse>>(
      services, std::move(context), request, kControllerWaitMs);
}

}  // namespace ottla::api::take_over_remote_topic
