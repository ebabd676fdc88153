#include "core/broker/api/forward.h"

#include <algorithm>

#include "core/broker/connection/mutation_charge.h"
#include "core/broker/health/health_module.h"
#include "core/broker/runtime/metrics.h"
#include "core/foundation/model/limits/monitoring.h"
#include "core/protocol/wire/messages/55_describe_quorum.h"

namespace ottla {
namespace {

// The controller's response is passed on unchanged. It is decoded and encoded here only to count its errors.
void count_errors_in_body(RequestContext& context, BytesView body, Metrics& metrics) {
  if (body.size() > limits::kCountedErrorsBodySizeMax) return;
  const wire::Message& message = context.api().response();
  void* response = context.arena().allocate(message.schema->size);
  message.schema->set_defaults(response);
  BytesBuffer scratch;
  std::vector<int16_t> errors;
  if (wire::decode(message, body, context.version(), context.arena(), response).ok() &&
      wire::encode(message, response, context.version(), scratch, nullptr, &errors).ok()) {
    metrics.count_errors(message.key, errors);
  }
}

class DelayedForward final : public DelayedOperation {
 public:
  DelayedForward(RequestContextPtr context, const void* request, ForwardErrorResponder refuse, Metrics& metrics,
                 MutationCharge mutations)
      : context_(std::move(context)),
        request_(request),
        refuse_(refuse),
        metrics_(metrics),
        mutations_(std::move(mutations)) {}

  // After a timeout the controller may still carry out the request, so the client has to check before it retries.
  bool wake(Wake why, LogNumber) override {
    refuse_(*context_, request_, ErrorCode::request_timed_out,
            why == Wake::stopping ? "This broker is stopping, and the controller has not answered."
                                  : "The controller did not answer in time.");
    return true;
  }

  bool on_response(const ControllerResponse& reply) override {
    mutations_.settle(reply, context_.get());
    if (reply.error == ErrorCode::none) {
      count_errors_in_body(*context_, reply.body, metrics_);
      context_->respond_with_body(reply.body);
    } else {
      refuse_(*context_, request_, reply.error, context_->arena().copy(reply.message));
    }
    return true;
  }

 private:
  RequestContextPtr context_;
  const void* request_;
  ForwardErrorResponder refuse_;
  Metrics& metrics_;
  MutationCharge mutations_;
};

}  // namespace

void forward(Services& services, RequestContextPtr context, const void* request, int64_t timeout_ms,
             ForwardErrorResponder refuse) {
  const bool is_change = context->header().api_key != wire::DescribeQuorumRequest::kApi.key;
  if (is_change && services.health->isolation.is_isolated()) {
    return refuse(*context, request, ErrorCode::not_controller,
                  "This broker is cut off from the cluster. Try another broker.");
  }
  const Duration wait = std::max(Duration::from_ms(timeout_ms), kControllerWaitMin);
  ForwardedRequest forwarded;
  forwarded.api_key = context->header().api_key;
  forwarded.api_version = context->version();
  forwarded.body = context->frame().slice_of(context->body());
  forwarded.principal = context->principal();
  forwarded.client_id = context->client_id();
  forwarded.client_host = context->client_host();
  forwarded.timeout_ms = wait.ms();
  MutationCharge mutations(services, *context, forwarded);
  if (mutations.is_refused()) {
    return refuse(*context, request, ErrorCode::throttling_quota_exceeded,
                  "The client has exceeded its controller_mutation_rate. Retry after the throttle time.");
  }
  services.purgatory->send_to_controller(
      {std::move(forwarded)},
      std::make_unique<DelayedForward>(std::move(context), request, refuse, *services.metrics, std::move(mutations)),
      services.now + wait);
}

}  // namespace ottla
