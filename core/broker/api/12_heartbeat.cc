// Heartbeat, versions 0 to 4: a member reports that it is alive, and learns of rebalances.
#include "core/protocol/wire/messages/12_heartbeat.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::heartbeat {

using Request = wire::HeartbeatRequest;
using Response = wire::HeartbeatResponse;

void handle(Services& services, RequestContextPtr context, const wire::HeartbeatRequest& request) {
  handle_for_group<Request, &GroupCoordinator::heartbeat, refuse_whole<Response>>(services, std::move(context),
                                                                                  request);
}

}  // namespace ottla::api::heartbeat
