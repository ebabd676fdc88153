// AddRaftVoter, versions 0 and 1: answered by the leader of the metadata quorum (peers/quorum_requests.cc).
#include "core/wire/messages/80_add_raft_voter.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"
#include "core/broker/auth/request_authorizer.h"

namespace ottla {

void handle_add_raft_voter(Services& services, RequestPtr request, const wire::AddRaftVoterRequest& asked) {
  if (!Rights(services, *request).cluster(AclOperation::alter))
    return refuse_whole<wire::AddRaftVoterResponse>(*request, asked, ErrorCode::cluster_authorization_failed, {});
  forward<wire::AddRaftVoterRequest, refuse_whole<wire::AddRaftVoterResponse>>(services, std::move(request), asked,
                                                                               asked.timeout_ms);
}

}  // namespace ottla
