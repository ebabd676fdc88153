// UnregisterBroker, version 0: forwarded to the controller.
#include "core/protocol/wire/messages/64_unregister_broker.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"

namespace ottla::api::unregister_broker {

void handle(Services& services, RequestContextPtr context, const wire::UnregisterBrokerRequest& request) {
  // The client is authorized before forwarding, because the quorum's refusal may name the voters and comes before the
  // controller's own check.
  if (!RequestAuthorizer(services, *context).cluster(AclOperation::alter)) {
    return respond_with_top_level_error<wire::UnregisterBrokerResponse>(
        *context, request, ErrorCode::cluster_authorization_failed,
        "Cluster authorization failed. This needs permission to ALTER the cluster.");
  }
  forward<wire::UnregisterBrokerRequest, respond_with_top_level_error<wire::UnregisterBrokerResponse>>(
      services, std::move(context), request, kControllerWaitMs);
}

}  // namespace ottla::api::unregister_broker
