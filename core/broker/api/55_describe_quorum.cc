// DescribeQuorum, versions 0 to 2: forwarded to the leader of the metadata quorum (control/quorum_requests.cc).
#include "core/protocol/wire/messages/55_describe_quorum.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"

namespace ottla::api::describe_quorum {

void handle(Services& services, RequestContextPtr context, const wire::DescribeQuorumRequest& request) {
  if (!RequestAuthorizer(services, *context).cluster(AclOperation::describe))
    return respond_with_top_level_error<wire::DescribeQuorumResponse>(*context, request,
                                                                      ErrorCode::cluster_authorization_failed, {});
  forward<wire::DescribeQuorumRequest, respond_with_top_level_error<wire::DescribeQuorumResponse>>(
      services, std::move(context), request, kControllerWaitMs);
}

}  // namespace ottla::api::describe_quorum
