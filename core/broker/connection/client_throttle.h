// Charges the requests of one connection to its client's quotas, and computes how long the connection has to wait.
//
// A request is served first and charged afterwards (KIP-219). Its response is sent at once and contains the throttle
// time. The broker begins no further request of the connection during that time, even if the client does not wait.
//
// A new connection starts out unthrottled, so a client could evade its quota by reconnecting for each request. To
// prevent that, a connection's first fetch gets no records while the bucket is in debt. Its first Produce request is
// served as in Kafka, but only if the debt is at most kDebtMax.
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
  // A client's debt is the time that it needs to get back within its quota. This limit on the debt is above the default
  // delivery.timeout.ms, so a producer that exceeds it has already timed out.
  static constexpr Duration kDebtMax = Duration::from_s(300);

  // The quota manager and the user name must outlive this object.
  ClientThrottle(QuotaManager& quotas, std::string_view user) : quotas_(quotas), user_(user) {}

  // Looks up the client's token buckets, if its id or the quotas have changed. Returns whether any quota applies.
  bool select(std::string_view client_id);
  // Shortens the throttle time if the changed quotas allow that.
  void on_quotas_changed();
  [[nodiscard]] Instant until() const { return until_; }

  // Charges a request when it begins, and returns false if the request must not be served. Produce bytes are charged
  // this early because further requests could begin while the Produce request waits for the replicas.
  [[nodiscard]] bool charge_request(const RequestContext& context);
  // Charges a response, and returns it with the throttle time filled in.
  OutgoingResponse charge_response(const RequestContext& context, OutgoingResponse response);

  // Returns the token bucket for controller_mutation_rate, or null if that quota does not apply. Exceeding the quota
  // throttles the connection only after a call to wait_for_mutations().
  [[nodiscard]] std::shared_ptr<QuotaBucket> mutation_bucket() const {
    return buckets_[static_cast<size_t>(QuotaType::mutation)];
  }
  void wait_for_mutations() { wait_for(QuotaType::mutation); }

  // Call this once per fetch. If it returns false, the fetch must be answered at once and without records.
  static bool admit_fetch(const RequestContext& context);
  // Returns the most bytes that a fetch should return, so that the client is not throttled for long afterwards.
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
  // The token buckets were looked up when QuotaManager::generation() had this value.
  std::optional<uint64_t> generation_;
  std::array<std::shared_ptr<QuotaBucket>, kQuotaTypes.size()> buckets_;
  Instant until_;
  bool has_produced_ = false;
  bool has_fetched_ = false;
};

}  // namespace ottla
