// DescribeGroups, versions 0 to 6: groups of the classic protocol, with their members. A group that is named
// twice is answered once.
#include "core/wire/messages/15_describe_groups.h"
#include "core/broker/api/cluster_view.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla {
namespace {

using Asked = wire::DescribeGroupsRequest;
using Response = wire::DescribeGroupsResponse;

void handle(Services& services, RequestPtr request, const Asked& asked, bool last) {
  const Rights rights(services, *request);
  if (!last && is_any_loading(rights, AclOperation::describe, asked.groups))
    return wait_for_groups<Asked>(services, std::move(request), asked, &handle);
  wire::Arena& arena = request->arena();
  std::span<wire::String> names = arena.array<wire::String>(asked.groups.size());
  std::copy(asked.groups.begin(), asked.groups.end(), names.begin());
  names = each_once(names, arena);
  const auto groups = arena.array<Response::Group>(names.size());
  for (size_t i = 0; i < groups.size(); ++i) {
    const GroupCoordinators::Access access = rights.find_group(AclOperation::describe, names[i].view());
    groups[i].group_id = names[i];
    if (access.error == ErrorCode::none) {
      access.coordinator->describe(names[i].view(), request->version(), arena, groups[i]);
    } else {
      groups[i].error_code = static_cast<int16_t>(access.error);
    }
    if (asked.include_authorized_operations && groups[i].error_code == 0)
      groups[i].authorized_operations = rights.operations(ResourceType::group, names[i].view());
  }
  Response response;
  response.groups = groups;
  request->answer(response);
}

}  // namespace

void handle_describe_groups(Services& services, RequestPtr request, const wire::DescribeGroupsRequest& asked) {
  handle(services, std::move(request), asked, false);
}

}  // namespace ottla
