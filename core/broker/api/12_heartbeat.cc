// Heartbeat, versions 0 to 4: a member reports that it is alive, and learns of rebalances.
#include "core/protocol/wire/messages/12_heartbeat.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::heartbeat {
namespace {

using Request = wire::HeartbeatRequest;
using Response = wire::HeartbeatResponse;

void refuse(RequestContext& context, const Request&, ErrorCode error) {
  Response response;
  response.error_code = static_cast<int16_t>(error);
  context.respond(response);
}

void act(GroupCoordinator& coordinator, const Request& request, RequestContext&, GroupReplyPtr reply) {
  coordinator.heartbeat(request, std::move(reply));
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::HeartbeatRequest& request) {
  SingleGroupHandler<Request>::handle<act, refuse>(services, std::move(context), request, false);
}

}  // namespace ottla::api::heartbeat
