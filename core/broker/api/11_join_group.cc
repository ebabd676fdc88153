// JoinGroup, versions 0 to 9: a member joins a group of the classic protocol. The response waits for the other members.
#include "core/protocol/wire/messages/11_join_group.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::join_group {
namespace {

using Request = wire::JoinGroupRequest;
using Response = wire::JoinGroupResponse;

void refuse(RequestContext& context, const Request& request, ErrorCode error) {
  constexpr wire::Version kNullProtocolMinVersion = 7;
  Response response;
  response.error_code = static_cast<int16_t>(error);
  response.member_id = request.member_id;
  if (context.version() >= kNullProtocolMinVersion) response.protocol_name = wire::null;
  context.respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::JoinGroupRequest& request) {
  handle_for_group<Request, &GroupCoordinator::join, refuse>(services, std::move(context), request);
}

}  // namespace ottla::api::join_group
