// CreatePartitions, versions 0 to 3: forwarded to the controller.
#include "core/protocol/wire/messages/37_create_partitions.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::create_partitions {
namespace {

void refuse(RequestContext& context, const wire::CreatePartitionsRequest& request, ErrorCode error,
            std::string_view why) {
  using Response = wire::CreatePartitionsResponse;
  const auto results = context.arena().array<Response::Topic>(request.topics.size());
  for (size_t i = 0; i < results.size(); ++i) {
    results[i].name = request.topics[i].name;
    results[i].error_code = static_cast<int16_t>(error);
    results[i].error_message = why;
  }
  Response response;
  response.results = results;
  context.respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::CreatePartitionsRequest& request) {
  forward<wire::CreatePartitionsRequest, refuse>(services, std::move(context), request, request.timeout_ms);
}

}  // namespace ottla::api::create_partitions
