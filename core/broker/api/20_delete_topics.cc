// DeleteTopics, versions 0 to 6: forwarded to the controller, which also checks delete.topic.enable. From version 6 on
// topics may be named by id. When the client gets the response, this broker has closed the partitions; their files go a
// little later.
#include "core/protocol/wire/messages/20_delete_topics.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::delete_topics {
namespace {

void refuse(RequestContext& context, const wire::DeleteTopicsRequest& request, ErrorCode error, std::string_view why) {
  using Response = wire::DeleteTopicsResponse;
  const bool by_topic = context.version() >= 6;
  const auto topics =
      context.arena().array<Response::Topic>(by_topic ? request.topics.size() : request.topic_names.size());
  for (size_t i = 0; i < topics.size(); ++i) {
    if (by_topic) {
      topics[i].name = request.topics[i].name;
      topics[i].topic_id = request.topics[i].topic_id;
    } else {
      topics[i].name = request.topic_names[i];
    }
    topics[i].error_code = static_cast<int16_t>(error);
    topics[i].error_message = why;
  }
  Response response;
  response.responses = topics;
  context.respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DeleteTopicsRequest& request) {
  forward<wire::DeleteTopicsRequest, refuse>(services, std::move(context), request, request.timeout_ms);
}

}  // namespace ottla::api::delete_topics
