// StreamsGroupHeartbeat, versions 0 and 1: a member joins a streams group, stays or leaves, and gets its tasks. The
// response does not wait for the internal topics that the request has created.
#include "core/protocol/wire/messages/88_streams_group_heartbeat.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/streams_topics.h"
#include "core/broker/groups/group_module.h"

namespace ottla::api::streams_group_heartbeat {
namespace {

using Request = wire::StreamsGroupHeartbeatRequest;
using Response = wire::StreamsGroupHeartbeatResponse;

void act(GroupCoordinator& coordinator, const Request& request, RequestContext& context, GroupReplyPtr reply,
         Services& services) {
  const auto create = [&](std::span<const StreamsTopic> topics) {
    if (create_streams_topics(services, context, request.group_id, topics)) return;
    coordinator.streams().on_topic_creation_ended(request.group_id,
                                                  "The client has used up its controller_mutation_rate.");
  };
  coordinator.streams().heartbeat(request, group_client(context), create, std::move(reply));
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::StreamsGroupHeartbeatRequest& request) {
  if (!services.groups->coordinators.serves(OptionalProtocol::streams))
    return context->respond_with_error<Response>(ErrorCode::unsupported_version);
  handle_for_group<Request, act, refuse_whole<Response>>(services, std::move(context), request);
}

}  // namespace ottla::api::streams_group_heartbeat
