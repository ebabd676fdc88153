// OffsetDelete, version 0: deletes the offsets of partitions that no member of the group reads.
#include "core/protocol/wire/messages/47_offset_delete.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::offset_delete {
namespace {

using Request = wire::OffsetDeleteRequest;
using Response = wire::OffsetDeleteResponse;

void refuse(RequestContext& context, const Request&, ErrorCode error) {
  Response response;
  response.error_code = static_cast<int16_t>(error);
  context.respond(response);
}

void act(GroupCoordinator& coordinator, const Request& request, RequestContext&, GroupReplyPtr reply) {
  coordinator.delete_offsets(request, std::move(reply));
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::OffsetDeleteRequest& request) {
  SingleGroupHandler<Request, AclOperation::remove>::handle<act, refuse>(services, std::move(context), request, false);
}

}  // namespace ottla::api::offset_delete
