// DeleteShareGroupOffsets, version 0: deletes the state that a share group without members has in some topics.
#include "core/protocol/wire/messages/92_delete_share_group_offsets.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::delete_share_group_offsets {

using Request = wire::DeleteShareGroupOffsetsRequest;
using Response = wire::DeleteShareGroupOffsetsResponse;

void handle(Services& services, RequestContextPtr context, const wire::DeleteShareGroupOffsetsRequest& request) {
  handle_for_group<Request, &GroupCoordinator::delete_share_offsets, refuse_whole<Response>, AclOperation::remove>(
      services, std::move(context), request);
}

}  // namespace ottla::api::delete_share_group_offsets
