// DescribeGroups, versions 0 to 6: groups of the classic protocol, with their members. A group that is named
// twice is answered once.
#include "core/protocol/wire/messages/15_describe_groups.h"
#include "core/broker/api/cluster_view.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"
#include "core/broker/groups/group_module.h"

namespace ottla::api::describe_groups {

using Request = wire::DescribeGroupsRequest;
using Response = wire::DescribeGroupsResponse;

void handle(Services& services, RequestContextPtr context, const wire::DescribeGroupsRequest& request) {
  const RequestAuthorizer auth(services, *context);
  if (context->may_retry() && is_any_loading(auth, AclOperation::describe, request.groups))
    return wait_until_loaded(services, services.groups->coordinators.shards(), std::move(context), request, &handle);
  wire::Arena& arena = context->arena();
  const std::span<wire::String> names = distinct(arena.copy_array(request.groups), arena);
  const auto groups = arena.array<Response::Group>(names.size());
  for (size_t i = 0; i < groups.size(); ++i) {
    const GroupCoordinators::Access access = auth.find_group(AclOperation::describe, names[i].view());
    groups[i].group_id = names[i];
    if (access.error == ErrorCode::none) {
      access.coordinator->describe(names[i].view(), context->version(), arena, groups[i]);
    } else {
      groups[i].error_code = static_cast<int16_t>(access.error);
    }
    if (request.include_authorized_operations && groups[i].error_code == 0)
      groups[i].authorized_operations = auth.authorized_operations(ResourceType::group, names[i].view());
  }
  Response response;
  response.groups = groups;
  context->respond(response);
}

}  // namespace ottla::api::describe_groups
