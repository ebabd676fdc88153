// AttachRemoteTopic, version 0: forwarded to the controller.
#include "core/protocol/wire/messages/1007_attach_remote_topic.h"

#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::attach_remote_topic {

void handle(Services& services, RequestContextPtr context, const wire::AttachRemoteTopicRequest& request) {
  forward<wire::AttachRemoteTopicRequest, respond_with_top_level_error<wire::AttachRemoteTopicResponse>>(
      services, std::move(context), request, kControllerWaitMs);
}

}  // namespace ottla::api::attach_remote_topic
