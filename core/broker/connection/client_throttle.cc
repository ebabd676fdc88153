#include "core/broker/connection/client_throttle.h"

#include <algorithm>
#include <utility>

#include "core/protocol/wire/frame.h"

namespace ottla {
namespace {

// These times are charged to the request_percentage quota. Core has no clock, so they are estimates of the time that
// the event loop spends.
constexpr Duration kTimeOfRequest = Duration::from_us(20);
constexpr Duration kTimeOfRecordByte = Duration::from_ns(1);
constexpr Duration kTimeOfOtherByte = Duration::from_ns(10);

Duration time_of_bytes(size_t size, bool are_records) {
  return (are_records ? kTimeOfRecordByte : kTimeOfOtherByte) * static_cast<int64_t>(size);
}

size_t body_size(const OutgoingResponse& response, wire::Version version) {
  if (response.message != nullptr) return wire::encoded_size(*response.message, response.response, version);
  size_t size = 0;
  for (const Bytes& piece : response.body) size += piece.size();
  return size;
}

}  // namespace

bool ClientThrottle::select(std::string_view client_id) {
  if (generation_ != quotas_.generation() || client_id != client_id_) {
    generation_ = quotas_.generation();
    client_id_ = std::string(client_id);
    for (const QuotaType type : {QuotaType::produce, QuotaType::fetch, QuotaType::request, QuotaType::mutation})
      buckets_[static_cast<size_t>(type)] = quotas_.find_bucket(type, {.user = user_, .client_id = client_id_});
  }
  return std::ranges::any_of(buckets_, [](const auto& bucket) { return bucket != nullptr; });
}

void ClientThrottle::on_quotas_changed() {
  select(client_id_);
  Instant paid = quotas_.now();
  for (const auto& bucket : buckets_) {
    if (bucket != nullptr) paid = std::max(paid, bucket->tokens.paid_until());
  }
  until_ = std::min(until_, paid);
}

bool ClientThrottle::charge_request(const RequestContext& context) {
  constexpr int16_t kProduce = 0;
  const bool is_produce = context.header().api_key == kProduce;
  if (is_produce && !std::exchange(has_produced_, true) && debt(QuotaType::produce) > kDebtMax) return false;
  const size_t size = wire::kFramePrefixSize + context.frame().size();
  charge_time(kTimeOfRequest + time_of_bytes(size, is_produce));
  if (is_produce) charge(QuotaType::produce, static_cast<double>(size));
  return true;
}

OutgoingResponse ClientThrottle::charge_response(const RequestContext& context, OutgoingResponse response) {
  constexpr int16_t kFetch = 1;
  constexpr int16_t kShareFetch = 78;
  const bool is_fetch = context.header().api_key == kFetch || context.header().api_key == kShareFetch;
  const size_t size = body_size(response, context.response_version());
  charge_time(time_of_bytes(size, is_fetch));
  if (is_fetch) charge(QuotaType::fetch, static_cast<double>(size));
  const Duration rounded_up = until_ - quotas_.now() + Duration::from_ms(1) - Duration::from_ns(1);
  response.throttle_time_ms = static_cast<int32_t>(std::clamp<int64_t>(rounded_up.ms(), 0, INT32_MAX));
  return response;
}

bool ClientThrottle::admit_fetch(const RequestContext& context) {
  ClientThrottle* throttle = context.throttle();
  return throttle == nullptr || std::exchange(throttle->has_fetched_, true) ||
         throttle->debt(QuotaType::fetch) == Duration();
}

int64_t ClientThrottle::fetch_size_max(const RequestContext& context) {
  const ClientThrottle* throttle = context.throttle();
  const QuotaBucket* found = throttle != nullptr ? throttle->bucket(QuotaType::fetch) : nullptr;
  if (found == nullptr) return INT32_MAX;
  const auto seconds = static_cast<double>(std::max(found->capacity, throttle->quotas_.window()).s());
  return static_cast<int64_t>(std::min<double>(found->rate * seconds, INT32_MAX));
}

void ClientThrottle::charge(QuotaType type, double amount) {
  if (QuotaBucket* found = bucket(type)) found->take(amount, quotas_.now());
  wait_for(type);
}

// The request quota also delays heartbeats. Its throttle time is therefore capped at one quota window, so that a group
// member's session does not expire.
void ClientThrottle::charge_time(Duration time) {
  QuotaBucket* found = bucket(QuotaType::request);
  if (found == nullptr) return;
  constexpr double kNsPerPercent = 1e7;
  found->take(static_cast<double>(time.ns()) / kNsPerPercent, quotas_.now());
  found->tokens.limit_debt(quotas_.window(), quotas_.now());
  wait_for(QuotaType::request);
}

Duration ClientThrottle::debt(QuotaType type) const {
  return bucket(type) == nullptr ? Duration() : bucket(type)->tokens.debt(quotas_.now());
}

void ClientThrottle::wait_for(QuotaType type) {
  const Instant end = quotas_.now() + debt(type);
  const Duration longer = end - std::max(until_, quotas_.now());
  if (longer <= Duration()) return;
  quotas_.count_throttle(*bucket(type), {.user = user_, .client_id = client_id_}, longer);
  until_ = end;
}

}  // namespace ottla
