// StreamsGroupDescribe, versions 0 and 1: streams groups with their topologies, members and tasks.
#include "core/protocol/wire/messages/89_streams_group_describe.h"

#include <algorithm>

#include "core/broker/api/group_descriptions.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::streams_group_describe {
namespace {

using Response = wire::StreamsGroupDescribeResponse;

bool are_topics_authorized(const RequestAuthorizer& auth, const Response::Group& group) {
  if (!group.topology) return true;
  const auto may_know = [&](wire::String topic) { return auth.is_describe_authorized(ResourceType::topic, topic); };
  return std::ranges::all_of(group.topology->subtopologies.or_empty(), [&](const Response::Subtopology& part) {
    return std::ranges::all_of(part.source_topics, may_know) &&
           std::ranges::all_of(part.repartition_sink_topics, may_know) &&
           std::ranges::all_of(part.repartition_source_topics, may_know, &Response::TopicInfo::name) &&
           std::ranges::all_of(part.state_changelog_topics, may_know, &Response::TopicInfo::name);
  });
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::StreamsGroupDescribeRequest& request) {
  describe_groups_of_kind<OptionalProtocol::streams, Response, are_topics_authorized>(services, std::move(context),
                                                                                      request);
}

}  // namespace ottla::api::streams_group_describe
