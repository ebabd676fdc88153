// Charges the requests of one connection to its client's quotas, and says until when the connection has to wait.
//
// A request is served first and paid for afterwards (KIP-219). Its response is sent at once and names the throttle time.
// No further request of the connection begins during that time, whether or not the client waits by itself.
//
// A new connection has not waited for anything, so a client could reconnect for each request. Therefore its first fetch
// gets no records while the bucket is in debt. Its first Produce is served as in Kafka, but only up to kDebtMax.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "core/broker/connection/quota_manager.h"
#include "core/broker/connection/request_context.h"

namespace ottla {

class ClientThrottle {
 public:
  // This bound is above the default delivery.timeout.ms: a producer with such a debt has failed already.
  static constexpr Duration kDebtMax = Duration::from_s(300);

  // The manager and the user's name outlive this object.
  ClientThrottle(QuotaManager& quotas, std::string_view user) : quotas_(quotas), user_(user) {}

  // Looks up the buckets, if the client id or the quotas have changed. Returns whether any quota applies.
  bool select(std::string_view client_id);
  // Shortens the wait to what the changed quotas demand.
  void on_quotas_changed();
  [[nodiscard]] Instant until() const { return until_; }

  // Produce is charged here, because further requests could begin while it waits for the replicas. Returns false if
  // the request must not be served.
  [[nodiscard]] bool charge_request(const RequestContext& context);
  // Returns the response with its throttle time.
  OutgoingResponse charge_response(const RequestContext& context, OutgoingResponse response);

  // For MutationCharge. The bucket may be null, and the connection does not wait for its debt by itself.
  [[nodiscard]] std::shared_ptr<QuotaBucket> mutation_bucket() const {
    return buckets_[static_cast<size_t>(QuotaType::mutation)];
  }
  void wait_for_mutations() { wait_for(QuotaType::mutation); }

  // Call it once for each fetch. If it returns false, the fetch must be answered at once and without records.
  static bool admit_fetch(const RequestContext& context);
  // The most that a fetch should return to the request's client, so that it does not wait long afterwards.
  static int64_t fetch_size_max(const RequestContext& context);

 private:
  [[nodiscard]] QuotaBucket* bucket(QuotaType type) const { return buckets_[static_cast<size_t>(type)].get(); }
  void charge(QuotaType type, double amount);
  void charge_time(Duration time);
  [[nodiscard]] Duration debt(QuotaType type) const;
  void wait_for(QuotaType type);

  QuotaManager& quotas_;
  std::string_view user_;
  std::string client_id_;
  std::optional<uint64_t> generation_;  // of the buckets
  std::array<std::shared_ptr<QuotaBucket>, kQuotaTypes.size()> buckets_;
  Instant until_;
  bool has_produced_ = false;
  bool has_fetched_ = false;
};

}  // namespace ottla
