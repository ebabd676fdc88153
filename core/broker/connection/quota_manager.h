// Holds the token buckets of a broker's clients. Each node enforces the quotas on its own, so a quota is a rate per
// node.
//
// Clients share a bucket if they have the same user, client id or address, whichever of these their quota specifies. A
// default quota gives each name its own bucket. A bucket outlives its connections until it is full again, so a client
// cannot shed its debt by reconnecting.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "core/foundation/base/log_rate_limiter.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/token_bucket.h"
#include "core/foundation/model/limits/quotas.h"
#include "core/metadata/client_quotas.h"

namespace ottla {

class MetadataDelta;
class SettingValues;

struct QuotaOptions {
  static QuotaOptions of(const SettingValues& node);

  Duration window{};
  // A full bucket holds as many tokens as it gains in this time.
  Duration burst{};
  Duration mutation_burst{};
  size_t buckets_max = limits::kQuotaBucketsMax;
};

struct QuotaBucket {
  QuotaType type;
  // The rate is per second.
  double rate;
  Duration capacity;
  TokenBucket tokens{};
  Instant next_log{};

  void take(double amount, Instant now) { tokens.take(TokenBucket::cost(amount, rate), capacity, now); }
  void refund(double amount, Instant now) { tokens.take(Duration() - TokenBucket::cost(amount, rate), capacity, now); }
};

class QuotaManager {
 public:
  // An admission says how long a new connection is delayed and whether it is refused. Even a refused connection is
  // delayed first, so that its client cannot retry at once.
  struct Admission {
    Duration delay{};
    bool is_refused = false;
  };

  QuotaManager(const QuotaOptions& options, LogSink& sink) : options_(options), sink_(sink) {}

  void tick(Instant now) { now_ = now; }
  void apply(const MetadataDelta& delta);
  [[nodiscard]] bool has_quotas() const { return image_ != nullptr; }
  // The generation is a number that changes whenever the quotas do. The holder of a token bucket must then look it up
  // again.
  [[nodiscard]] uint64_t generation() const { return generation_; }

  // Returns null if no quota of this type applies to the client.
  std::shared_ptr<QuotaBucket> find_bucket(QuotaType type, const QuotaEntity& client);
  Admission admit_connection(std::string_view address);
  // Records in the metrics and the log that a client was throttled for `time`.
  void count_throttle(QuotaBucket& bucket, const QuotaEntity& client, Duration time);

  [[nodiscard]] Instant now() const { return now_; }
  [[nodiscard]] Duration window() const { return options_.window; }
  [[nodiscard]] size_t bucket_count() const { return buckets_.size(); }
  [[nodiscard]] Duration throttled_time(QuotaType type) const { return throttled_times_[static_cast<size_t>(type)]; }
  [[nodiscard]] uint64_t refused_connection_count() const { return refused_connection_count_; }

 private:
  void forget_full_buckets();

  QuotaOptions options_;
  LogSink& sink_;
  Instant now_;
  // The image is null while the cluster has no quotas.
  ImagePtr image_;
  uint64_t generation_ = 0;
  std::map<std::string, std::shared_ptr<QuotaBucket>> buckets_;
  // The next call of forget_full_buckets() continues after this key.
  std::string last_visited_;
  std::array<Duration, kQuotaTypes.size()> throttled_times_{};
  uint64_t refused_connection_count_ = 0;
  LogRateLimiter throttle_log_;
};

}  // namespace ottla
