// Charges one controller request to the controller_mutation_rate quota (KIP-599), on the node that received it.
//
// The partitions that the request would create or delete are charged in advance, so that concurrent requests see the
// debt. If the controller refuses a topic, its partitions are refunded. If there is no response, the charge stays,
// since the request may have been carried out.
//
// A client in debt gets THROTTLING_QUOTA_EXCEEDED if its API version knows that error. Requests of older versions are
// carried out until the debt reaches ClientThrottle::kDebtMax, and their connection is throttled afterwards.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "core/broker/runtime/broker_state.h"
#include "core/replication/controller/channel.h"

namespace ottla {

struct QuotaBucket;

class MutationCharge {
 public:
  MutationCharge() = default;
  // `request` is what the broker forwards to the controller for the client of `context`. It may belong to any API.
  MutationCharge(const BrokerState& broker, const RequestContext& context, const ForwardedRequest& request);

  // If the quota refuses the request, the caller must not send it. Nothing was charged, and the client's connection is
  // throttled.
  [[nodiscard]] bool is_refused() const { return is_refused_; }
  // Refunds the topics that the controller has refused. `context` is null if no client waits for the response.
  void settle(const ControllerResponse& reply, const RequestContext* context);

 private:
  void add(std::string_view topic, int64_t partition_count);
  void count_partitions(BytesView body);

  const BrokerState* broker_ = nullptr;
  std::shared_ptr<QuotaBucket> bucket_;
  int16_t api_key_ = 0;
  wire::Version version_ = 0;
  // Maps each topic to the number of partitions that were charged. The map is empty if no quota applies.
  std::map<std::string, int64_t> partition_counts_;
  bool is_refused_ = false;
};

}  // namespace ottla
