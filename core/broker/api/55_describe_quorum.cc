// DescribeQuorum, versions 0 to 2: answered by the leader of the metadata quorum (peers/quorum_requests.cc).
#include "core/wire/messages/55_describe_quorum.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"
#include "core/broker/auth/request_authorizer.h"

namespace ottla {

void handle_describe_quorum(Services& services, RequestPtr request, const wire::DescribeQuorumRequest& asked) {
  if (!Rights(services, *request).cluster(AclOperation::describe))
    return refuse_whole<wire::DescribeQuorumResponse>(*request, asked, ErrorCode::cluster_authorization_failed, {});
  forward<wire::DescribeQuorumRequest, refuse_whole<wire::DescribeQuorumResponse>>(services, std::move(request), asked,
                                                                                   kControllerWaitMs);
}

}  // namespace ottla
