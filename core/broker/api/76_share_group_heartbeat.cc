// ShareGroupHeartbeat, version 1: a member joins a share group, stays or leaves. The first response has its assignment.
#include "core/protocol/wire/messages/76_share_group_heartbeat.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"
#include "core/broker/groups/group_module.h"

namespace ottla::api::share_group_heartbeat {

using Request = wire::ShareGroupHeartbeatRequest;
using Response = wire::ShareGroupHeartbeatResponse;

void handle(Services& services, RequestContextPtr context, const wire::ShareGroupHeartbeatRequest& request) {
  if (!services.groups->coordinators.serves(OptionalProtocol::share))
    return context->respond_with_error<Response>(ErrorCode::unsupported_version);
  handle_for_group<Request, &GroupCoordinator::share_heartbeat, refuse_whole<Response>>(services, std::move(context),
                                                                                        request);
}

}  // namespace ottla::api::share_group_heartbeat
