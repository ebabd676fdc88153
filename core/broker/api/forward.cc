#include "core/broker/api/forward.h"

#include <algorithm>

namespace ottla {
namespace {

class DelayedForward final : public Parked {
 public:
  DelayedForward(RequestContextPtr context, const void* request, ForwardErrorResponder refuse)
      : context_(std::move(context)), request_(request), refuse_(refuse) {}

  // The controller may still carry out the request, so the client has to check before it repeats it.
  bool wake(Wake why, LogNumber) override {
    refuse_(*context_, request_, ErrorCode::request_timed_out,
            why == Wake::stopping ? "This broker stops before the controller has answered."
                                  : "The controller did not answer in time.");
    return true;
  }

  bool on_response(const ControllerResponse& reply) override {
    if (reply.error == ErrorCode::none) {
      context_->respond_with_body(reply.body);
    } else {
      refuse_(*context_, request_, reply.error, context_->arena().copy(reply.message));
    }
    return true;
  }

 private:
  RequestContextPtr context_;
  const void* request_;  // in the request's arena
  ForwardErrorResponder refuse_;
};

}  // namespace

void forward(Services& services, RequestContextPtr context, const void* request, int64_t timeout_ms,
             ForwardErrorResponder refuse) {
  const Duration wait = std::max(Duration::from_ms(timeout_ms), kControllerWaitMin);
  ForwardedRequest forwarded;
  forwarded.api_key = context->header().api_key;
  forwarded.api_version = context->version();
  forwarded.body = context->frame().slice_of(context->body());
  forwarded.principal = context->principal();
  forwarded.client_id = context->client_id();
  forwarded.client_host = context->client_host();
  forwarded.timeout_ms = wait.ms();
  services.parking->send_to_controller({std::move(forwarded)},
                                       std::make_unique<DelayedForward>(std::move(context), request, refuse),
                                       services.now + wait);
}

}  // namespace ottla
