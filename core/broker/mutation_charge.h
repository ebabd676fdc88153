// Charges one request for the controller to controller_mutation_rate (KIP-599), at the node that has taken it.
//
// The partitions that it would create or delete are charged in advance, so that concurrent requests see the debt. Those
// of a topic that the controller refuses are refunded. Without a response the charge stays, since the request may have
// been carried out.
//
// A client in debt gets THROTTLING_QUOTA_EXCEEDED if its version knows that error. Other requests are carried out up to
// ClientThrottle::kDebtMax, and their connection waits afterwards.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "core/broker/runtime/broker_state.h"

namespace ottla {

struct QuotaBucket;

class MutationCharge {
 public:
  MutationCharge() = default;
  // `request` is what the broker sends on behalf of the client of `context`. It may be of any API.
  MutationCharge(const BrokerState& broker, const RequestContext& context, const ForwardedRequest& request);

  // The request must not be sent, and nothing was charged. The client's connection is throttled.
  [[nodiscard]] bool is_refused() const { return is_refused_; }
  // `context` is null if no client waits for the response.
  void settle(const ControllerResponse& reply, const RequestContext* context);

 private:
  void add(std::string_view topic, int64_t partition_count);
  void count_partitions(BytesView body);

  const BrokerState* broker_ = nullptr;
  std::shared_ptr<QuotaBucket> bucket_;
  int16_t api_key_ = 0;
  wire::Version version_ = 0;
  std::map<std::string, int64_t> partition_counts_;  // by topic; empty if no quota applies
  bool is_refused_ = false;
};

}  // namespace ottla
