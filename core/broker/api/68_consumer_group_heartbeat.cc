// ConsumerGroupHeartbeat, versions 0 and 1: the only request of the consumer protocol. A member uses it to join, to
// stay and to leave, and gets its assignment in the response.
#include "core/protocol/wire/messages/68_consumer_group_heartbeat.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::consumer_group_heartbeat {
namespace {

using Request = wire::ConsumerGroupHeartbeatRequest;
using Response = wire::ConsumerGroupHeartbeatResponse;

void act(GroupCoordinator& coordinator, const Request& request, RequestContext& context, GroupReplyPtr reply) {
  coordinator.consumer_heartbeat(request, group_client(context), std::move(reply));
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ConsumerGroupHeartbeatRequest& request) {
  if (!services.groups->serves(OptionalProtocol::consumer))
    return refuse_whole<Request, Response>(*context, request, ErrorCode::unsupported_version);
  SingleGroupHandler<Request>::handle<act, refuse_whole<Request, Response>>(services, std::move(context), request,
                                                                            false);
}

}  // namespace ottla::api::consumer_group_heartbeat
