// ConsumerGroupDescribe, versions 0 and 1: groups of the consumer protocol, with their members and assignments. A group
// that is named twice is answered once.
#include "core/wire/messages/69_consumer_group_describe.h"

#include <algorithm>

#include "core/broker/api/cluster_view.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::consumer_group_describe {
namespace {

using Request = wire::ConsumerGroupDescribeRequest;
using Response = wire::ConsumerGroupDescribeResponse;

// A description of a group names its topics, so the client must be allowed to know all of them.
bool are_topics_authorized(const RequestAuthorizer& auth, const Response::Group& group) {
  const auto is_describe_authorized = [&](const Response::Assignment& assignment) {
    return std::ranges::all_of(assignment.topic_partitions, [&](const Response::TopicPartitions& topic) {
      return auth.is_describe_authorized(ResourceType::topic, topic.topic_name.view());
    });
  };
  return std::ranges::all_of(group.members, [&](const Response::Member& member) {
    return is_describe_authorized(member.assignment) && is_describe_authorized(member.target_assignment) &&
           std::ranges::all_of(member.subscribed_topic_names, [&](const wire::String& topic) {
             return auth.is_describe_authorized(ResourceType::topic, topic.view());
           });
  });
}

void try_handle(Services& services, RequestContextPtr context, const Request& request, bool last_attempt) {
  const RequestAuthorizer auth(services, *context);
  if (!last_attempt && is_any_loading(auth, AclOperation::describe, request.group_ids))
    return wait_for_groups<Request>(services, std::move(context), request, &try_handle);
  wire::Arena& arena = context->arena();
  std::span<wire::String> names = arena.array<wire::String>(request.group_ids.size());
  std::copy(request.group_ids.begin(), request.group_ids.end(), names.begin());
  names = distinct(names, arena);
  const auto groups = arena.array<Response::Group>(names.size());
  for (size_t i = 0; i < groups.size(); ++i) {
    const GroupCoordinators::Access access = auth.find_group(AclOperation::describe, names[i].view());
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
    if (request.include_authorized_operations && groups[i].error_code == 0)
      groups[i].authorized_operations = auth.authorized_operations(ResourceType::group, names[i].view());
  }
  Response response;
  response.groups = groups;
  context->respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ConsumerGroupDescribeRequest& request) {
  try_handle(services, std::move(context), request, false);
}

}  // namespace ottla::api::consumer_group_describe
