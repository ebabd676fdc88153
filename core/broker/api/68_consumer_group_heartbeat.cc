// ConsumerGroupHeartbeat, versions 0 and 1: the only request of the consumer protocol. A member uses it to join, to
// stay and to leave, and gets its assignment in the response.
#include "core/wire/messages/68_consumer_group_heartbeat.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::consumer_group_heartbeat {
namespace {

using Request = wire::ConsumerGroupHeartbeatRequest;

void refuse(RequestContext& context, const Request&, ErrorCode error) {
  wire::ConsumerGroupHeartbeatResponse response;
  response.error_code = static_cast<int16_t>(error);
  context.respond(response);
}

void act(GroupCoordinator& coordinator, const Request& request, RequestContext& context, GroupReplyPtr reply) {
  coordinator.consumer_heartbeat(request, {context.client_id(), context.client_host()}, std::move(reply));
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ConsumerGroupHeartbeatRequest& request) {
  SingleGroupHandler<Request>::handle<act, refuse>(services, std::move(context), request, false);
}

}  // namespace ottla::api::consumer_group_heartbeat
