#include "core/broker/connection/quota_manager.h"

#include "core/foundation/base/ip_address.h"
#include "core/foundation/base/sha2.h"
#include "core/foundation/model/handles/quotas.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/quotas.h"
#include "core/metadata/delta.h"

namespace ottla {
namespace {

// A bucket's key is a hash, because clients choose their own ids and could make them very long.
std::string bucket_key(const ClientQuota& quota, QuotaEntity client) {
  for (const QuotaEntityType& type : kQuotaEntityTypes) {
    if (!(quota.entity.*type.part)) client.*type.part = std::nullopt;
  }
  const std::string key = client.record_key(quota.key);
  return std::string(sha2(Sha2::sha256, BytesView::of(key)).view().text());
}

// Changes a bucket's rate. The amount that the bucket owes stays the same, and is paid off at the new rate.
void change_rate(QuotaBucket& bucket, double rate, Instant now) {
  const double owed = static_cast<double>(bucket.tokens.debt(now).ns()) / 1e9 * bucket.rate;
  if (owed > 0) bucket.tokens.set_debt(TokenBucket::cost(owed, rate), now);
  bucket.rate = rate;
}

}  // namespace

QuotaOptions QuotaOptions::of(const SettingValues& node) {
  const Duration length = Duration::from_s(node.get(settings::kQuotaWindowSizeSeconds));
  return {.window = length,
          .burst = length * (node.get(settings::kQuotaWindowNum) - 1),
          .mutation_burst = Duration::from_s(node.get(settings::kControllerQuotaWindowSizeSeconds)) *
                            (node.get(settings::kControllerQuotaWindowNum) - 1)};
}

void QuotaManager::apply(const MetadataDelta& delta) {
  image_ = delta.after()->client_quota_count() > 0 ? delta.after() : nullptr;
  if (delta.client_quotas_changed()) ++generation_;
  if (!has_quotas()) buckets_.clear();
}

std::shared_ptr<QuotaBucket> QuotaManager::find_bucket(QuotaType type, const QuotaEntity& client) {
  if (!has_quotas()) return nullptr;
  const std::optional<ClientQuota> quota = match_client_quota(*image_, type, client);
  if (!quota) return nullptr;
  forget_full_buckets();
  std::string key = bucket_key(*quota, client);
  if (buckets_.size() >= options_.buckets_max && !buckets_.contains(key)) {
    // Once the number of buckets has reached its limit, all further clients of a default quota share one bucket. That
    // way no bucket in use is dropped, and no client escapes its quota.
    report_limit(sink_, Limit::quota_buckets, quota->key);
    key = bucket_key(*quota, quota->entity);
  }
  std::shared_ptr<QuotaBucket>& bucket = buckets_[key];
  if (bucket == nullptr) {
    const Duration capacity = type == QuotaType::mutation ? options_.mutation_burst : options_.burst;
    bucket = std::make_shared<QuotaBucket>(QuotaBucket{.type = type, .rate = quota->value, .capacity = capacity});
  }
  if (bucket->rate != quota->value) change_rate(*bucket, quota->value, now_);
  return bucket;
}

// Each lookup checks the next few buckets and removes the unused ones. So buckets are removed faster than they are
// created, and no timer is needed.
void QuotaManager::forget_full_buckets() {
  constexpr int kVisitCount = 4;
  auto at = buckets_.upper_bound(last_visited_);
  for (int i = 0; i < kVisitCount && !buckets_.empty(); ++i) {
    if (at == buckets_.end()) at = buckets_.begin();
    last_visited_ = at->first;
    const bool is_unused = at->second.use_count() == 1 && at->second->tokens.is_full(at->second->capacity, now_);
    at = is_unused ? buckets_.erase(at) : std::next(at);
  }
}

// A refused connection does not count against connection_creation_rate. Otherwise a client that keeps retrying would
// never be admitted.
QuotaManager::Admission QuotaManager::admit_connection(std::string_view address) {
  const std::string ip = canonical_ip_address(address).value_or(std::string(address));
  const std::shared_ptr<QuotaBucket> bucket = find_bucket(QuotaType::connection, {.ip = ip});
  if (bucket == nullptr) return {};
  const TokenBucket before = bucket->tokens;
  bucket->take(1, now_);
  const Duration debt = bucket->tokens.debt(now_);
  const Admission admission{.delay = std::min(debt, window()), .is_refused = debt > window()};
  if (admission.is_refused) {
    bucket->tokens = before;
    ++refused_connection_count_;
  }
  if (debt > Duration()) count_throttle(*bucket, {.ip = ip}, admission.delay);
  return admission;
}

void QuotaManager::count_throttle(QuotaBucket& bucket, const QuotaEntity& client, Duration time) {
  constexpr Duration kLogInterval = Duration::from_s(60);
  throttled_times_[static_cast<size_t>(bucket.type)] = throttled_time(bucket.type) + time;
  if (now_ < bucket.next_log || !throttle_log_.try_acquire(now_)) return;
  bucket.next_log = now_ + kLogInterval;
  if (client.ip) return sink_.info("throttled a client", {{"quota", quota_key(bucket.type)}, {"ip", *client.ip}});
  sink_.info("throttled a client", {{"quota", quota_key(bucket.type)},
                                    {"user", *client.user},
                                    {"client_id", client.client_id->substr(0, limits::kQuotaNameSizeMax)}});
}

}  // namespace ottla
