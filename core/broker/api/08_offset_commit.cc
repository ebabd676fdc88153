// OffsetCommit, versions 0 to 10: stores how far a group has read. From version 10 on topics are named by id.
#include "core/protocol/wire/messages/08_offset_commit.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"
#include "core/coordinators/group/offsets/offset_commit_response.h"
#include "core/metadata/mirror_topics.h"

namespace ottla::api::offset_commit {
namespace {

using Request = wire::OffsetCommitRequest;
using Response = wire::OffsetCommitResponse;

void refuse(RequestContext& context, const Request& request, ErrorCode error) {
  context.respond(make_offset_commit_response<Response>(context.arena(), request, [&](size_t) { return error; }));
}

void act(GroupCoordinator& coordinator, const Request& request, RequestContext&, GroupReplyPtr reply,
         Services& services) {
  for (const Request::Topic& topic : request.topics) {
    if (is_fenced_copier(*services.image, topic.name, topic.ottla_mirror_source)) return reply->refuse(kMirrorRefusal);
  }
  coordinator.commit_offsets(request, std::move(reply));
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::OffsetCommitRequest& request) {
  handle_for_group<Request, act, refuse>(services, std::move(context), request);
}

}  // namespace ottla::api::offset_commit
