// SyncGroup, versions 0 to 5: returns each member's assignment. The response waits until the group's leader has
// assigned them.
#include "core/protocol/wire/messages/14_sync_group.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::sync_group {

using Request = wire::SyncGroupRequest;
using Response = wire::SyncGroupResponse;

void handle(Services& services, RequestContextPtr context, const wire::SyncGroupRequest& request) {
  handle_for_group<Request, &GroupCoordinator::sync, refuse_whole<Response>>(services, std::move(context), request);
}

}  // namespace ottla::api::sync_group
