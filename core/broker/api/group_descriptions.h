// The shared handler of ConsumerGroupDescribe, ShareGroupDescribe and StreamsGroupDescribe. A group that is named twice
// is described once.
#pragma once

#include <algorithm>

#include "core/broker/api/cluster_view.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/groups/group_module.h"

namespace ottla {

// `are_topics_authorized(auth, group)` says whether the client may know all topics that a description names.
template <OptionalProtocol protocol, class Response, auto are_topics_authorized, class Request>
void describe_groups_of_kind(Services& services, RequestContextPtr context, const Request& request) {
  const RequestAuthorizer auth(services, *context);
  if (context->may_retry() && is_any_loading(auth, AclOperation::describe, request.group_ids))
    return wait_until_loaded<Request>(services, services.groups->coordinators.shards(), std::move(context), request,
                                      &describe_groups_of_kind<protocol, Response, are_topics_authorized>);
  wire::Arena& arena = context->arena();
  const std::span<wire::String> names = distinct(arena.copy_array(request.group_ids), arena);
  const auto groups = arena.array<typename Response::Group>(names.size());
  for (size_t i = 0; i < groups.size(); ++i) {
    GroupCoordinators::Access access{.error = ErrorCode::unsupported_version};
    if (services.groups->coordinators.serves(protocol))
      access = auth.find_group(AclOperation::describe, names[i].view());
    if (names[i].empty() && access.error == ErrorCode::none) access.error = ErrorCode::invalid_group_id;
    groups[i].group_id = names[i];
    if (access.error == ErrorCode::none) {
      access.coordinator->describe(names[i].view(), arena, groups[i]);
      if (!are_topics_authorized(auth, groups[i])) {
        groups[i] = {};
        groups[i].group_id = names[i];
        groups[i].error_code = static_cast<int16_t>(ErrorCode::topic_authorization_failed);
        groups[i].error_message = wire::String("The group has a topic that the client may not describe.");
        continue;
      }
    } else {
      groups[i].error_code = static_cast<int16_t>(access.error);
    }
    if constexpr (requires { request.include_topology_description; }) {
      constexpr int8_t kNotStored = 1;
      if (request.include_topology_description && groups[i].error_code == 0)
        groups[i].topology_description_status = kNotStored;
    }
    if (request.include_authorized_operations && groups[i].error_code == 0)
      groups[i].authorized_operations = auth.authorized_operations(ResourceType::group, names[i].view());
  }
  Response response;
  response.groups = groups;
  context->respond(response);
}

}  // namespace ottla
