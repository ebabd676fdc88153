// CreateTopics, versions 0 to 7: forwarded to the controller. The client gets the response when all live brokers know
// the topics, so its next request can produce to them.
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::create_topics {
namespace {

void refuse(RequestContext& context, const wire::CreateTopicsRequest& request, ErrorCode error, std::string_view why) {
  refuse_each(context, &wire::CreateTopicsResponse::topics, request.topics, error, why,
              [](auto& result, const auto& topic) { result.name = topic.name; });
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::CreateTopicsRequest& request) {
  forward<wire::CreateTopicsRequest, refuse>(services, std::move(context), request, request.timeout_ms);
}

}  // namespace ottla::api::create_topics
