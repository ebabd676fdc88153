// LeaveGroup, versions 0 to 5: members leave a group, from version 3 on several at once.
#include "core/protocol/wire/messages/13_leave_group.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::leave_group {
namespace {

using Request = wire::LeaveGroupRequest;
using Response = wire::LeaveGroupResponse;

void refuse(RequestContext& context, const Request&, ErrorCode error) {
  Response response;
  response.error_code = static_cast<int16_t>(error);
  context.respond(response);
}

void act(GroupCoordinator& coordinator, const Request& request, RequestContext&, GroupReplyPtr reply) {
  coordinator.leave(request, std::move(reply));
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::LeaveGroupRequest& request) {
  SingleGroupHandler<Request>::handle<act, refuse>(services, std::move(context), request, false);
}

}  // namespace ottla::api::leave_group
