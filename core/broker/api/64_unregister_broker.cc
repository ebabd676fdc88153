// UnregisterBroker, version 0: answered by the controller.
#include "core/wire/messages/64_unregister_broker.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"
#include "core/broker/auth/request_authorizer.h"

namespace ottla {

void handle_unregister_broker(Services& services, RequestPtr request, const wire::UnregisterBrokerRequest& asked) {
  // The quorum may refuse before the controller has judged the client, and strangers must not learn who votes.
  if (!Rights(services, *request).cluster(AclOperation::alter)) {
    return refuse_whole<wire::UnregisterBrokerResponse>(*request, asked, ErrorCode::cluster_authorization_failed,
                                                        "This needs permission to ALTER the cluster.");
  }
  forward<wire::UnregisterBrokerRequest, refuse_whole<wire::UnregisterBrokerResponse>>(services, std::move(request),
                                                                                       asked, kControllerWaitMs);
}

}  // namespace ottla
