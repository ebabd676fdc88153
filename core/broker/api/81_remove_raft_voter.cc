// RemoveRaftVoter, version 0: forwarded to the leader of the metadata quorum (control/quorum_requests.cc).
#include "core/protocol/wire/messages/81_remove_raft_voter.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"

namespace ottla::api::remove_raft_voter {

void handle(Services& services, RequestContextPtr context, const wire::RemoveRaftVoterRequest& request) {
  if (!RequestAuthorizer(services, *context).cluster(AclOperation::alter))
    return respond_with_top_level_error<wire::RemoveRaftVoterResponse>(*context, request,
                                                                       ErrorCode::cluster_authorization_failed, {});
  forward<wire::RemoveRaftVoterRequest, respond_with_top_level_error<wire::RemoveRaftVoterResponse>>(
      services, std::move(context), request, kControllerWaitMs);
}

}  // namespace ottla::api::remove_raft_voter
