// Charges the requests of one connection to its client's quotas, and says until when the connection has to wait.
//
// A request is served first and paid for afterwards (KIP-219). Its response is sent at once and names the throttle time.
// No further request of the connection begins during that time, whether or not the client waits by itself.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "core/broker/connection/request_context.h"
#include "core/broker/quotas/quota_manager.h"

namespace ottla {

class ClientThrottle {
 public:
  // The manager and the user's name outlive this object.
  ClientThrottle(QuotaManager& quotas, std::string_view user) : quotas_(quotas), user_(user) {}

  // Looks up the buckets, if the client id or the quotas have changed. Returns whether any quota applies.
  bool select(std::string_view client_id);
  // Shortens the wait to what the changed quotas demand.
  void on_quotas_changed();
  [[nodiscard]] Instant until() const { return until_; }

  // Produce is charged here, because further requests could begin while it waits for the replicas.
  void charge_request(const RequestContext& context);
  // Returns the response with its throttle time.
  OutgoingResponse charge_response(const RequestContext& context, OutgoingResponse response);

  // Counts partitions that were created or deleted. The connection does not wait for that debt by itself.
  void charge_mutations(size_t partition_count);
  // Makes the connection wait for that debt. Returns whether there is any.
  bool wait_for_mutations() { return wait_for(QuotaType::mutation); }
  // For mutations that end after their request. Null without such a quota.
  [[nodiscard]] std::shared_ptr<QuotaBucket> mutation_bucket() const {
    return buckets_[static_cast<size_t>(QuotaType::mutation)];
  }

  // The most that a fetch should return to the request's client, so that it does not wait long afterwards.
  static int64_t fetch_size_max(const RequestContext& context);

 private:
  [[nodiscard]] QuotaBucket* bucket(QuotaType type) const { return buckets_[static_cast<size_t>(type)].get(); }
  void charge(QuotaType type, double amount);
  void charge_time(Duration time);
  bool wait_for(QuotaType type);

  QuotaManager& quotas_;
  std::string_view user_;
  std::string client_id_;
  std::optional<uint64_t> generation_;  // of the buckets
  std::array<std::shared_ptr<QuotaBucket>, kQuotaTypes.size()> buckets_;
  Instant until_;
};

}  // namespace ottla
