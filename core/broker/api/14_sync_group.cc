// SyncGroup, versions 0 to 5: returns each member's assignment. The response waits until the group's leader has
// assigned them.
#include "core/protocol/wire/messages/14_sync_group.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::sync_group {
namespace {

using Request = wire::SyncGroupRequest;
using Response = wire::SyncGroupResponse;

void refuse(RequestContext& context, const Request&, ErrorCode error) {
  Response response;
  response.error_code = static_cast<int16_t>(error);
  context.respond(response);
}

void act(GroupCoordinator& coordinator, const Request& request, RequestContext&, GroupReplyPtr reply) {
  coordinator.sync(request, std::move(reply));
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::SyncGroupRequest& request) {
  SingleGroupHandler<Request>::handle<act, refuse>(services, std::move(context), request, false);
}

}  // namespace ottla::api::sync_group
