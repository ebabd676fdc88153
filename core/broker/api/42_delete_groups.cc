// DeleteGroups, versions 0 to 3: deletes groups without members, with all offsets that they have committed. The
// response comes when the last of them is deleted for good. A group that is named twice is answered once.
#include "core/protocol/wire/messages/42_delete_groups.h"
#include "core/broker/api/cluster_view.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_steps.h"
#include "core/broker/groups/group_module.h"

namespace ottla::api::delete_groups {
namespace {

using Request = wire::DeleteGroupsRequest;
using Response = wire::DeleteGroupsResponse;

// The replies for all groups of a request share this response. It is sent when the last reply is destroyed.
class SharedResponse {
 public:
  SharedResponse(RequestContextPtr context, std::span<const wire::String> names)
      : context_(std::move(context)), groups_(context_->arena().array<Response::Group>(names.size())) {
    for (size_t i = 0; i < groups_.size(); ++i) groups_[i].group_id = names[i];
  }
  ~SharedResponse() {
    Response response;
    response.results = groups_;
    context_->respond(response);
  }
  SharedResponse(const SharedResponse&) = delete;
  SharedResponse& operator=(const SharedResponse&) = delete;

  void failed(size_t group, ErrorCode error) { groups_[group].error_code = static_cast<int16_t>(error); }

 private:
  RequestContextPtr context_;
  std::span<Response::Group> groups_;
};

class DeleteGroupReply final : public Reply {
 public:
  DeleteGroupReply(std::shared_ptr<SharedResponse> shared, size_t group) : shared_(std::move(shared)), group_(group) {}
  void send() override {}
  void refuse(ErrorCode error) override { shared_->failed(group_, error); }

 private:
  std::shared_ptr<SharedResponse> shared_;
  size_t group_;
};

// Deletes one group in each step.
struct Deletion {
  [[nodiscard]] bool done() const { return next == names.size(); }
  int64_t step() {
    const size_t at = next++;
    const GroupCoordinators::Access access = auth.find_group(AclOperation::remove, names[at].view());
    ReplyPtr reply = std::make_unique<DeleteGroupReply>(shared, at);
    const ErrorCode error =
        access.error == ErrorCode::none ? access.coordinator->delete_group(names[at].view(), reply) : access.error;
    if (error != ErrorCode::none) shared->failed(at, error);
    return error == ErrorCode::none ? 5 : 1;
  }
  void finish(bool) { shared.reset(); }

  RequestAuthorizer auth;
  std::span<const wire::String> names;
  std::shared_ptr<SharedResponse> shared;
  size_t next = 0;
};

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::DeleteGroupsRequest& request) {
  const RequestAuthorizer auth(services, *context);
  if (context->may_retry() && is_any_loading(auth, AclOperation::remove, request.groups_names))
    return wait_until_loaded(services, services.groups->coordinators.shards(), std::move(context), request, &handle);
  const std::span<wire::String> names = distinct(context->arena().copy_array(request.groups_names), context->arena());
  DelayedSteps<Deletion>::run(services, {auth, names, std::make_shared<SharedResponse>(std::move(context), names)});
}

}  // namespace ottla::api::delete_groups
