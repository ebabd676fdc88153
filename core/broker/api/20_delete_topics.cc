// DeleteTopics, versions 0 to 6: forwarded to the controller, which also checks delete.topic.enable. From version 6 on
// topics may be named by id. When the client gets the response, this broker has closed the partitions. Their files are
// deleted a little later.
#include "core/protocol/wire/messages/20_delete_topics.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::delete_topics {
namespace {

void refuse(RequestContext& context, const wire::DeleteTopicsRequest& request, ErrorCode error, std::string_view why) {
  constexpr auto kResults = &wire::DeleteTopicsResponse::responses;
  if (context.version() < 6)
    return refuse_each(context, kResults, request.topic_names, error, why,
                       [](auto& result, wire::String name) { result.name = name; });
  refuse_each(context, kResults, request.topics, error, why, [](auto& result, const auto& topic) {
    result.name = topic.name;
    result.topic_id = topic.topic_id;
  });
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DeleteTopicsRequest& request) {
  forward<wire::DeleteTopicsRequest, refuse>(services, std::move(context), request, request.timeout_ms);
}

}  // namespace ottla::api::delete_topics
