// ConsumerGroupHeartbeat, versions 0 and 1: the only request of the consumer protocol. A member uses it to join, to
// stay and to leave, and gets its assignment in the response.
#include "core/protocol/wire/messages/68_consumer_group_heartbeat.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"
#include "core/broker/groups/group_module.h"

namespace ottla::api::consumer_group_heartbeat {

using Request = wire::ConsumerGroupHeartbeatRequest;
using Response = wire::ConsumerGroupHeartbeatResponse;

void handle(Services& services, RequestContextPtr context, const wire::ConsumerGroupHeartbeatRequest& request) {
  if (!services.groups->coordinators.serves(OptionalProtocol::consumer))
    return context->respond_with_error<Response>(ErrorCode::unsupported_version);
  handle_for_group<Request, &GroupCoordinator::consumer_heartbeat, refuse_whole<Response>>(services, std::move(context),
                                                                                           request);
}

}  // namespace ottla::api::consumer_group_heartbeat
