// ListGroups, versions 0 to 5: the groups that this broker coordinates. States and types to filter by may be in
// upper or lower case.
#include "core/wire/messages/16_list_groups.h"

#include <algorithm>

#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::list_groups {
namespace {

using Request = wire::ListGroupsRequest;
using Response = wire::ListGroupsResponse;

char lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

bool passes(const wire::Array<wire::String>& filter, std::string_view value) {
  return filter.empty() || std::any_of(filter.begin(), filter.end(), [&](const wire::String& allowed) {
           const std::string_view wanted = allowed.view();
           return std::equal(wanted.begin(), wanted.end(), value.begin(), value.end(),
                             [](char a, char b) { return lower(a) == lower(b); });
         });
}

void try_handle(Services& services, RequestContextPtr context, const Request& request, bool last_attempt) {
  const std::vector<GroupCoordinators::Access> coordinators = services.groups->all();
  const bool loading =
      std::any_of(coordinators.begin(), coordinators.end(), [](const auto& shard) { return shard.loading; });
  if (loading && !last_attempt) return wait_for_groups<Request>(services, std::move(context), request, &try_handle);
  wire::Arena& arena = context->arena();
  Response response;
  std::vector<Response::Group> groups;
  const RequestAuthorizer auth(services, *context);
  const bool is_cluster_authorized = auth.is_cluster_describe_authorized();
  for (const GroupCoordinators::Access& access : coordinators) {
    if (access.error != ErrorCode::none) {
      response.error_code = static_cast<int16_t>(access.error);
      continue;
    }
    for (const ListedGroup& group : access.coordinator->list()) {
      if (!passes(request.states_filter, group.state) || !passes(request.types_filter, group.type)) continue;
      if (!is_cluster_authorized && !auth.is_describe_authorized(ResourceType::group, group.id)) continue;
      Response::Group& result = groups.emplace_back();
      result.group_id = arena.copy(group.id);
      result.protocol_type = arena.copy(group.protocol_type);
      result.group_state = group.state;
      result.group_type = group.type;
    }
  }
  response.groups = groups;
  context->respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ListGroupsRequest& request) {
  try_handle(services, std::move(context), request, false);
}

}  // namespace ottla::api::list_groups
