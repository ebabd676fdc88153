// ConsumerGroupDescribe, versions 0 and 1: groups of the consumer protocol, with their members and assignments. A group
// that is named twice is answered once.
#include "core/protocol/wire/messages/69_consumer_group_describe.h"

#include <algorithm>

#include "core/broker/api/group_descriptions.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::consumer_group_describe {
namespace {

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

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ConsumerGroupDescribeRequest& request) {
  describe_groups_of_kind<OptionalProtocol::consumer, Response, are_topics_authorized>(services, std::move(context),
                                                                                       request);
}

}  // namespace ottla::api::consumer_group_describe
