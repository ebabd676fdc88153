// AlterConfigs, versions 0 to 2: replaces all settings of a resource; forwarded to the controller. Old clients send it,
// newer ones IncrementalAlterConfigs. Broker loggers cannot be changed.
#include "core/protocol/wire/messages/33_alter_configs.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::alter_configs {
namespace {

void refuse(RequestContext& context, const wire::AlterConfigsRequest& request, ErrorCode error, std::string_view why) {
  using Response = wire::AlterConfigsResponse;
  const auto responses = context.arena().array<Response::Resource>(request.resources.size());
  for (size_t i = 0; i < responses.size(); ++i) {
    responses[i].resource_type = request.resources[i].resource_type;
    responses[i].resource_name = request.resources[i].resource_name;
    responses[i].error_code = static_cast<int16_t>(error);
    responses[i].error_message = why;
  }
  Response response;
  response.responses = responses;
  context.respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::AlterConfigsRequest& request) {
  forward<wire::AlterConfigsRequest, refuse>(services, std::move(context), request, kControllerWaitMs);
}

}  // namespace ottla::api::alter_configs
