// StreamsGroupTopologyDescriptionUpdate, version 0. Descriptions are not stored, as in Kafka without its plug-in. No
// heartbeat asks a member for one.
#include "core/protocol/wire/messages/93_streams_group_topology_description_update.h"
#include "core/broker/api/forward.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_authorizer.h"

namespace ottla::api::streams_group_topology_description_update {

void handle(Services& services, RequestContextPtr context,
            const wire::StreamsGroupTopologyDescriptionUpdateRequest& request) {
  using Response = wire::StreamsGroupTopologyDescriptionUpdateResponse;
  if (!RequestAuthorizer(services, *context).group(AclOperation::read, request.group_id)) {
    return respond_with_top_level_error<Response>(*context, request, ErrorCode::group_authorization_failed,
                                                  "The client needs READ on the group.");
  }
  respond_with_top_level_error<Response>(*context, request, ErrorCode::unsupported_version,
                                         "This cluster does not store topology descriptions.");
}

}  // namespace ottla::api::streams_group_topology_description_update
