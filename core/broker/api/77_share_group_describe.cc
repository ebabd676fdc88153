// ShareGroupDescribe, version 1: share groups with their members and assignments.
#include "core/protocol/wire/messages/77_share_group_describe.h"

#include <algorithm>

#include "core/broker/api/group_descriptions.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::share_group_describe {
namespace {

using Response = wire::ShareGroupDescribeResponse;

// Checking the subscriptions is enough, because a member is assigned only topics that it subscribes to.
bool are_topics_authorized(const RequestAuthorizer& auth, const Response::Group& group) {
  return std::ranges::all_of(group.members, [&](const Response::Member& member) {
    return std::ranges::all_of(member.subscribed_topic_names, [&](const wire::String& topic) {
      return auth.is_describe_authorized(ResourceType::topic, topic.view());
    });
  });
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ShareGroupDescribeRequest& request) {
  describe_groups_of_kind<OptionalProtocol::share, Response, are_topics_authorized>(services, std::move(context),
                                                                                    request);
}

}  // namespace ottla::api::share_group_describe
