// A slow or failing bucket, for one node or for all.
#include <chrono>
#include <thread>

#include "cluster/server/faults/context.h"
#include "core/foundation/io/bucket.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::faults {
namespace {

struct BucketRule {
  // The number 0 stands for all nodes, including those that are added later.
  size_t node = 0;
  // A rule without a delay makes the request fail.
  std::optional<Duration> delay{};
  Hits hits = std::make_shared<std::atomic<uint64_t>>(0);
};

// The threads of the bucket read the rules, so they have a lock.
class BucketRules final : public State {
 public:
  void configure(size_t number, NodeOptions& options) override;

  [[nodiscard]] bool has_bucket() const { return has_bucket_; }
  void add(const BucketRule& rule) {
    const std::lock_guard lock(mutex_);
    rules_.push_back(rule);
  }
  void remove(const BucketRule& rule) {
    const std::lock_guard lock(mutex_);
    std::erase_if(rules_, [&](const BucketRule& each) { return each.hits == rule.hits; });
  }

  // Delays a request, and returns whether it may then go to the bucket. A delay ends early when its fault does.
  bool admit(size_t node, const Bucket::Cancelled& cancelled) {
    constexpr Duration kCheckInterval = Duration::from_ms(20);
    const Instant begun = monotonic_now();
    for (bool is_first = true; !cancelled; is_first = false) {
      const Duration left = begun + total_delay(node, is_first) - monotonic_now();
      if (left <= Duration()) return !fails(node);
      std::this_thread::sleep_for(std::chrono::nanoseconds(std::min(left, kCheckInterval).ns()));
    }
    return false;
  }

 private:
  Duration total_delay(size_t node, bool counts_hits) {
    const std::lock_guard lock(mutex_);
    Duration total;
    for (const BucketRule& rule : rules_) {
      if (!rule.delay || (rule.node != 0 && rule.node != node)) continue;
      total = total + *rule.delay;
      if (counts_hits) ++*rule.hits;
    }
    return total;
  }

  bool fails(size_t node) {
    const std::lock_guard lock(mutex_);
    const auto found = std::ranges::find_if(
        rules_, [&](const BucketRule& rule) { return !rule.delay && (rule.node == 0 || rule.node == node); });
    if (found != rules_.end()) ++*found->hits;
    return found != rules_.end();
  }

  bool has_bucket_ = false;
  std::mutex mutex_;
  std::vector<BucketRule> rules_;
};

class FaultyBucket final : public Bucket {
 public:
  FaultyBucket(std::unique_ptr<Bucket> bucket, BucketRules& rules, size_t node)
      : bucket_(std::move(bucket)), rules_(rules), node_(node) {}

  BucketResult<> put(const std::string& key, BytesView bytes, const Cancelled& cancelled) override {
    OTTLA_TRY_DONE(admit(key, cancelled));
    return bucket_->put(key, bytes, cancelled);
  }
  BucketResult<Bytes> get(const std::string& key, std::optional<Range> range, const Cancelled& cancelled) override {
    OTTLA_TRY_DONE(admit(key, cancelled));
    return bucket_->get(key, range, cancelled);
  }
  BucketResult<Listing> list(const std::string& folder, Listed what, const std::string& after,
                             const Cancelled& cancelled) override {
    OTTLA_TRY_DONE(admit(folder, cancelled));
    return bucket_->list(folder, what, after, cancelled);
  }
  BucketResult<> remove(const std::string& key, const Cancelled& cancelled) override {
    OTTLA_TRY_DONE(admit(key, cancelled));
    return bucket_->remove(key, cancelled);
  }
  [[nodiscard]] std::string url(const std::string& key) const override { return bucket_->url(key); }

 private:
  BucketResult<> admit(const std::string& key, const Cancelled& cancelled) {
    if (rules_.admit(node_, cancelled)) return {};
    return Failure(BucketError{BucketError::unavailable, url(key) + ": a fault of the test has failed the request"});
  }

  const std::unique_ptr<Bucket> bucket_;
  BucketRules& rules_;
  const size_t node_;
};

void BucketRules::configure(size_t number, NodeOptions& options) {
  options.wrap_bucket = [this, number](std::unique_ptr<Bucket> bucket) {
    has_bucket_ = true;
    return std::make_unique<FaultyBucket>(std::move(bucket), *this, number);
  };
}

std::string add_bucket_rule(Context& context, const BucketRule& rule, const std::string& what) {
  const std::string description = what + (rule.node == 0 ? "" : " for " + node_name(rule.node));
  const auto undo = [rule](Context& healing) {
    healing.on_loop([&](LocalNodes&) { healing.state<BucketRules>().remove(rule); });
  };
  return context.on_loop([&](LocalNodes&) {
    if (!context.state<BucketRules>().has_bucket())
      throw Error(ErrorCode::invalid_state, "the cluster has no bucket; start it with ottla.remote.url");
    const Fault fault = context.registry().add(
        {.description = description, .undo = undo, .hits = rule.hits, .affects_only_clients = true});
    context.state<BucketRules>().add(rule);
    return to_json(fault);
  });
}

std::string run_slow_bucket(Context& context, const Arguments& given) {
  const auto delay = Duration::from_ms(static_cast<int64_t>(given.count("delayMs", 0, 1, INT32_MAX)));
  return add_bucket_rule(context, {.node = context.node(given), .delay = delay},
                         "the bucket has a delay of " + std::to_string(delay.ms()) + " ms");
}

std::string run_fail_bucket(Context& context, const Arguments& given) {
  return add_bucket_rule(context, {.node = context.node(given)}, "the bucket fails");
}

}  // namespace

Subject bucket_faults() {
  const Parameter node{"node", Parameter::number, "The node whose requests are affected. Defaults to all."};
  const Parameter delay{"delayMs", Parameter::duration, "The delay added to each request.", Parameter::required};
  return {{
              {"slow_bucket", "Delays the requests to the bucket of tiered storage.", run_slow_bucket, {delay, node}},
              {"fail_bucket", "Fails the requests to the bucket of tiered storage.", run_fail_bucket, {node}},
          },
          make_state<BucketRules>};
}

}  // namespace ottla::faults
