// AlterConfigs, versions 0 to 2: replaces all settings of a resource; forwarded to the controller. Old clients send it,
// newer ones IncrementalAlterConfigs. Broker loggers cannot be changed.
#include "core/protocol/wire/messages/33_alter_configs.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::alter_configs {
namespace {

void refuse(RequestContext& context, const wire::AlterConfigsRequest& request, ErrorCode error, std::string_view why) {
  refuse_each(context, &wire::AlterConfigsResponse::responses, request.resources, error, why,
              [](auto& result, const auto& resource) {
                result.resource_type = resource.resource_type;
                result.resource_name = resource.resource_name;
              });
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::AlterConfigsRequest& request) {
  forward<wire::AlterConfigsRequest, refuse>(services, std::move(context), request, kControllerWaitMs);
}

}  // namespace ottla::api::alter_configs
