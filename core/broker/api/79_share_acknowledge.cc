// ShareAcknowledge, versions 1 and 2. The response waits until the acknowledgements are committed at the group's
// coordinator. Renewals alone do not wait, because locks are only in memory.
#include "core/protocol/wire/messages/79_share_acknowledge.h"

#include "core/broker/api/handlers.h"
#include "core/broker/api/share_operation.h"
#include "core/broker/shares/share_module.h"

namespace ottla::api::share_acknowledge {
namespace {

class AcknowledgeOperation final : public ShareOperation {
 public:
  using ShareOperation::ShareOperation;

  void run(const wire::ShareAcknowledgeRequest& request) {
    if (read_request(request) && enter_session(request.share_session_epoch)) {
      acknowledge();
      if (request.share_session_epoch == kFinalEpoch) services_.shares->sessions().end(session_);
    }
    finish();
  }

 private:
  using Response = wire::ShareAcknowledgeResponse;

  bool enter_session(int32_t epoch) {
    if (epoch != kFirstEpoch) return continue_session(epoch);
    return refuse(ErrorCode::invalid_share_session_epoch, "Only ShareFetch can open a share session.");
  }

  void respond() override {
    auto response = make_response<Response>([](const Part& part, Response::Partition& partition) {
      partition.error_code = static_cast<int16_t>(part.acknowledge_error.error);
      if (!part.acknowledge_error.message.empty()) partition.error_message = part.acknowledge_error.message;
    });
    context_->respond(response);
  }
};

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ShareAcknowledgeRequest& request) {
  std::make_shared<AcknowledgeOperation>(services, std::move(context))->run(request);
}

}  // namespace ottla::api::share_acknowledge
