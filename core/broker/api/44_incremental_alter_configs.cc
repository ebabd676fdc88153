// IncrementalAlterConfigs, versions 0 to 1: sets and deletes single settings of a resource; forwarded to the
// controller. Settings of brokers take effect when the image has them (dynamic_settings.h). Broker loggers cannot be
// changed.
#include "core/wire/messages/44_incremental_alter_configs.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::incremental_alter_configs {
namespace {

void refuse(RequestContext& context, const wire::IncrementalAlterConfigsRequest& request, ErrorCode error,
            std::string_view why) {
  using Response = wire::IncrementalAlterConfigsResponse;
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

void handle(Services& services, RequestContextPtr context, const wire::IncrementalAlterConfigsRequest& request) {
  forward<wire::IncrementalAlterConfigsRequest, refuse>(services, std::move(context), request, kControllerWaitMs);
}

}  // namespace ottla::api::incremental_alter_configs
