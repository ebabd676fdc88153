// ShareGroupHeartbeat, version 1: a member joins a share group, stays or leaves. The first response has its assignment.
#include "core/protocol/wire/messages/76_share_group_heartbeat.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::share_group_heartbeat {
namespace {

using Request = wire::ShareGroupHeartbeatRequest;
using Response = wire::ShareGroupHeartbeatResponse;

void act(GroupCoordinator& coordinator, const Request& request, RequestContext& context, GroupReplyPtr reply) {
  coordinator.share_heartbeat(request, group_client(context), std::move(reply));
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ShareGroupHeartbeatRequest& request) {
  if (!services.groups->serves(OptionalProtocol::share))
    return refuse_whole<Request, Response>(*context, request, ErrorCode::unsupported_version);
  SingleGroupHandler<Request>::handle<act, refuse_whole<Request, Response>>(services, std::move(context), request,
                                                                            false);
}

}  // namespace ottla::api::share_group_heartbeat
