// OffsetDelete, version 0: deletes the offsets of partitions that no member of the group reads.
#include "core/protocol/wire/messages/47_offset_delete.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::offset_delete {

using Request = wire::OffsetDeleteRequest;
using Response = wire::OffsetDeleteResponse;

void handle(Services& services, RequestContextPtr context, const wire::OffsetDeleteRequest& request) {
  handle_for_group<Request, &GroupCoordinator::delete_offsets, refuse_whole<Response>, AclOperation::remove>(
      services, std::move(context), request);
}

}  // namespace ottla::api::offset_delete
