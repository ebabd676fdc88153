// CreateTopics, versions 0 to 7: forwarded to the controller. The client gets the response when all live brokers know the
// topics, so its next request can produce to them.
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::create_topics {
namespace {

void refuse(RequestContext& context, const wire::CreateTopicsRequest& request, ErrorCode error, std::string_view why) {
  using Response = wire::CreateTopicsResponse;
  const auto topics = context.arena().array<Response::Topic>(request.topics.size());
  for (size_t i = 0; i < topics.size(); ++i) {
    topics[i].name = request.topics[i].name;
    topics[i].error_code = static_cast<int16_t>(error);
    topics[i].error_message = why;
  }
  Response response;
  response.topics = topics;
  context.respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::CreateTopicsRequest& request) {
  forward<wire::CreateTopicsRequest, refuse>(services, std::move(context), request, request.timeout_ms);
}

}  // namespace ottla::api::create_topics
