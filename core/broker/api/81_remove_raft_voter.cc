// RemoveRaftVoter, version 0: answered by the leader of the metadata quorum (peers/quorum_requests.cc).
#include "core/wire/messages/81_remove_raft_voter.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"
#include "core/broker/auth/request_authorizer.h"

namespace ottla {

void handle_remove_raft_voter(Services& services, RequestPtr request, const wire::RemoveRaftVoterRequest& asked) {
  if (!Rights(services, *request).cluster(AclOperation::alter))
    return refuse_whole<wire::RemoveRaftVoterResponse>(*request, asked, ErrorCode::cluster_authorization_failed, {});
  forward<wire::RemoveRaftVoterRequest, refuse_whole<wire::RemoveRaftVoterResponse>>(services, std::move(request),
                                                                                     asked, kControllerWaitMs);
}

}  // namespace ottla
