// LeaveGroup, versions 0 to 5: members leave a group, from version 3 on several at once.
#include "core/protocol/wire/messages/13_leave_group.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::leave_group {

using Request = wire::LeaveGroupRequest;
using Response = wire::LeaveGroupResponse;

void handle(Services& services, RequestContextPtr context, const wire::LeaveGroupRequest& request) {
  handle_for_group<Request, &GroupCoordinator::leave, refuse_whole<Response>>(services, std::move(context), request);
}

}  // namespace ottla::api::leave_group
