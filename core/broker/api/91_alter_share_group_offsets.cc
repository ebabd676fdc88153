// AlterShareGroupOffsets, version 0: resets a share group without members to new start offsets. A group that does not
// exist is created with those offsets.
#include "core/protocol/wire/messages/91_alter_share_group_offsets.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"
#include "core/metadata/mirror_topics.h"

namespace ottla::api::alter_share_group_offsets {
namespace {

using Request = wire::AlterShareGroupOffsetsRequest;
using Response = wire::AlterShareGroupOffsetsResponse;

void act(GroupCoordinator& coordinator, const Request& request, RequestContext&, GroupReplyPtr reply,
         Services& services) {
  for (const Request::Topic& topic : request.topics) {
    if (is_fenced_copier(*services.image, topic.topic_name, topic.ottla_mirror_source))
      return reply->refuse(kMirrorRefusal);
  }
  coordinator.alter_share_offsets(request, std::move(reply));
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::AlterShareGroupOffsetsRequest& request) {
  handle_for_group<Request, act, refuse_whole<Response>>(services, std::move(context), request);
}

}  // namespace ottla::api::alter_share_group_offsets
