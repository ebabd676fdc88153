// IncrementalAlterConfigs, versions 0 to 1: sets and deletes individual settings of a resource. The request is
// forwarded to the controller, and broker settings take effect when they reach the metadata image (dynamic_settings.h).
// A broker changes its logger itself (broker_loggers.h), so a request that names a logger may name no other resource.
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"
#include "core/broker/api/broker_loggers.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"

namespace ottla::api::incremental_alter_configs {
namespace {

void respond_to_all(RequestContext& context, const wire::IncrementalAlterConfigsRequest& request, ErrorCode error,
                    std::string_view why) {
  refuse_each(context, &wire::IncrementalAlterConfigsResponse::responses, request.resources, error, why,
              [](auto& result, const auto& resource) {
                result.resource_type = resource.resource_type;
                result.resource_name = resource.resource_name;
              });
}

void alter_logger(Services& services, RequestContext& context, const wire::IncrementalAlterConfigsRequest& request) {
  const auto refuse = [&](ErrorCode error, const std::string& why) {
    respond_to_all(context, request, error, context.arena().copy(why));
  };
  const auto& resource = request.resources[0];
  const std::string self = std::to_string(services.self.value());
  if (!RequestAuthorizer(services, context).cluster(AclOperation::alter_configs))
    return refuse(ErrorCode::cluster_authorization_failed, "");
  if (request.resources.size() > 1)
    return refuse(ErrorCode::invalid_request, "A request for a broker logger cannot include any other resource.");
  if (resource.resource_name.view() != self)
    return refuse(ErrorCode::invalid_request, "A broker changes only its own logger; this one is " + self + ".");
  if (resource.configs.size() != 1 || resource.configs[0].name.view() != broker_loggers::kRoot)
    return refuse(ErrorCode::invalid_config, "The only logger is root.");
  if (resource.configs[0].config_operation != 0)
    return refuse(ErrorCode::invalid_request, "The root logger's level can only be set.");
  const std::string_view name = resource.configs[0].value.or_empty().view();
  const std::optional<LogLevel> level = broker_loggers::read_level(name);
  if (!level.has_value())
    return refuse(ErrorCode::invalid_config, "The level must be TRACE, DEBUG, INFO, WARN, ERROR or FATAL.");
  if (!request.validate_only) {
    services.sink->warn("changed its log level", {{"to", name}, {"user", context.principal().name}});
    if (!services.sink->set_level(*level))
      return refuse(ErrorCode::invalid_request, "The program that runs this broker controls its log level.");
  }
  respond_to_all(context, request, ErrorCode::none, "");
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::IncrementalAlterConfigsRequest& request) {
  const auto is_logger = [](const auto& resource) { return resource.resource_type == broker_loggers::kResourceType; };
  if (std::ranges::any_of(request.resources, is_logger)) return alter_logger(services, *context, request);
  forward<wire::IncrementalAlterConfigsRequest, respond_to_all>(services, std::move(context), request,
                                                                kControllerWaitMs);
}

}  // namespace ottla::api::incremental_alter_configs
