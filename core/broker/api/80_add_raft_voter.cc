// AddRaftVoter, versions 0 and 1: forwarded to the leader of the metadata quorum (control/quorum_requests.cc).
#include "core/protocol/wire/messages/80_add_raft_voter.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"

namespace ottla::api::add_raft_voter {

void handle(Services& services, RequestContextPtr context, const wire::AddRaftVoterRequest& request) {
  if (!RequestAuthorizer(services, *context).cluster(AclOperation::alter))
    return respond_with_top_level_error<wire::AddRaftVoterResponse>(*context, request,
                                                                    ErrorCode::cluster_authorization_failed, {});
  forward<wire::AddRaftVoterRequest, respond_with_top_level_error<wire::AddRaftVoterResponse>>(
      services, std::move(context), request, request.timeout_ms);
}

}  // namespace ottla::api::add_raft_voter
