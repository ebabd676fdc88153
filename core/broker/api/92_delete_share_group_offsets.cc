// DeleteShareGroupOffsets, version 0: deletes the state that a share group without members has in some topics.
#include "core/protocol/wire/messages/92_delete_share_group_offsets.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::delete_share_group_offsets {
namespace {

using Request = wire::DeleteShareGroupOffsetsRequest;
using Response = wire::DeleteShareGroupOffsetsResponse;

void act(GroupCoordinator& coordinator, const Request& request, RequestContext&, GroupReplyPtr reply) {
  coordinator.delete_share_offsets(request, std::move(reply));
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DeleteShareGroupOffsetsRequest& request) {
  SingleGroupHandler<Request, AclOperation::remove>::handle<act, refuse_whole<Request, Response>>(
      services, std::move(context), request, false);
}

}  // namespace ottla::api::delete_share_group_offsets
