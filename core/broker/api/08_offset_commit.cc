// OffsetCommit, versions 0 to 10: stores how far a group has read. From version 10 on topics are named by id.
#include "core/wire/messages/08_offset_commit.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"
#include "core/group/offsets_answer.h"

namespace ottla {
namespace {

using Asked = wire::OffsetCommitRequest;
using Response = wire::OffsetCommitResponse;

void refuse(Request& request, const Asked& asked, ErrorCode error) {
  request.answer(make_offset_commit_response<Response>(request.arena(), asked, [&](size_t) { return error; }));
}

void act(GroupCoordinator& coordinator, const Asked& asked, Request&, GroupReplyPtr reply) {
  coordinator.commit_offsets(asked, std::move(reply));
}

}  // namespace

void handle_offset_commit(Services& services, RequestPtr request, const wire::OffsetCommitRequest& asked) {
  OneGroup<Asked>::handle<act, refuse>(services, std::move(request), asked, false);
}

}  // namespace ottla
