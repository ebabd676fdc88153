// UnregisterController, version 0: forwarded to the controller. It is authorized here first, as UnregisterBroker is.
#include "core/protocol/wire/messages/94_unregister_controller.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"

namespace ottla::api::unregister_controller {

void handle(Services& services, RequestContextPtr context, const wire::UnregisterControllerRequest& request) {
  constexpr auto kRefuse =
      respond_with_top_level_error<wire::UnregisterControllerResponse, wire::UnregisterControllerRequest>;
  if (!RequestAuthorizer(services, *context).cluster(AclOperation::alter))
    return kRefuse(*context, request, ErrorCode::cluster_authorization_failed,
                   "Cluster authorization failed. This needs permission to ALTER the cluster.");
  forward<wire::UnregisterControllerRequest, kRefuse>(services, std::move(context), request, kControllerWaitMs);
}

}  // namespace ottla::api::unregister_controller
