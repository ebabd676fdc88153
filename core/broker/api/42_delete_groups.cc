// DeleteGroups, versions 0 to 3: deletes groups without members, with all offsets that they have committed. The answer
// comes when the last of them is deleted for good.
#include "core/wire/messages/42_delete_groups.h"
#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"

namespace ottla {
namespace {

using Asked = wire::DeleteGroupsRequest;
using Response = wire::DeleteGroupsResponse;

// The answer, shared by the replies for all groups. It is sent when the last reply is destroyed.
class Deletion {
 public:
  explicit Deletion(RequestPtr request, const Asked& asked)
      : request_(std::move(request)), groups_(request_->arena().array<Response::Group>(asked.groups_names.size())) {
    for (size_t i = 0; i < groups_.size(); ++i) groups_[i].group_id = asked.groups_names[i];
  }
  ~Deletion() {
    Response response;
    response.results = groups_;
    request_->answer(response);
  }
  Deletion(const Deletion&) = delete;
  Deletion& operator=(const Deletion&) = delete;

  void failed(size_t group, ErrorCode error) { groups_[group].error_code = static_cast<int16_t>(error); }

 private:
  RequestPtr request_;
  std::span<Response::Group> groups_;
};

class OneDeleted final : public Reply {
 public:
  OneDeleted(std::shared_ptr<Deletion> whole, size_t group) : whole_(std::move(whole)), group_(group) {}
  void send() override {}
  void refuse(ErrorCode error) override { whole_->failed(group_, error); }

 private:
  std::shared_ptr<Deletion> whole_;
  size_t group_;
};

void handle(Services& services, RequestPtr request, const Asked& asked, bool last) {
  const Rights rights(services, *request);
  if (!last && is_any_loading(rights, AclOperation::remove, asked.groups_names))
    return wait_for_groups<Asked>(services, std::move(request), asked, &handle);
  const auto whole = std::make_shared<Deletion>(std::move(request), asked);
  for (size_t i = 0; i < asked.groups_names.size(); ++i) {
    const GroupCoordinators::Access access = rights.find_group(AclOperation::remove, asked.groups_names[i].view());
    ErrorCode error = access.error;
    if (error == ErrorCode::none) {
      ReplyPtr reply = std::make_unique<OneDeleted>(whole, i);
      error = access.coordinator->delete_group(asked.groups_names[i].view(), reply);
    }
    if (error != ErrorCode::none) whole->failed(i, error);
  }
}

}  // namespace

void handle_delete_groups(Services& services, RequestPtr request, const wire::DeleteGroupsRequest& asked) {
  handle(services, std::move(request), asked, false);
}

}  // namespace ottla
