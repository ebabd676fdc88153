// A bucket in memory, whose requests fail as a seed decides.
//
// A request takes effect at once, except for a late put. Its duration is added to busy_time(), for which SimJobs holds
// the job's thread, so everything else goes on between a request and its response.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/foundation/base/prng.h"
#include "core/foundation/io/bucket.h"
#include "core/sim/sim_clock.h"

namespace ottla::sim {

enum class BucketOperation : uint8_t { put, get, list, remove };

// The default is a bucket that always works and takes no time.
struct BucketFaults {
  // While this is set, every request fails with it and has no effect.
  std::optional<BucketError::Kind> outage{};
  // The request fails and has no effect.
  uint32_t fail_per_mille = 0;
  // A put or a remove takes effect, and then reports an error.
  uint32_t lost_response_per_mille = 0;
  // A put reports an error, and takes effect up to `late_max` later.
  uint32_t late_put_per_mille = 0;
  Duration late_max = Duration::from_s(5);
  // A get returns one wrong bit and no error. The stored bytes stay intact.
  uint32_t flip_per_mille = 0;
  // Each request takes `latency`, and one that stalls takes up to `stall_max` more.
  Duration latency{};
  uint32_t stall_per_mille = 0;
  Duration stall_max = Duration::from_s(5);
};

class SimBucket final : public Bucket {
 public:
  // It is called before the request takes effect, also for a request that fails.
  using Observer = std::function<void(BucketOperation, const std::string& key)>;

  // A listing returns up to `page_size` names at a time. The clock must outlive the bucket.
  SimBucket(SimClock& clock, uint64_t seed, size_t page_size = 3) : clock_(clock), prng_(seed), page_size_(page_size) {}
  SimBucket(const SimBucket&) = delete;
  SimBucket& operator=(const SimBucket&) = delete;
  ~SimBucket() override;

  BucketResult<> put(const std::string& key, BytesView bytes, const Cancelled& cancelled) override;
  BucketResult<Bytes> get(const std::string& key, std::optional<Range> range, const Cancelled& cancelled) override;
  BucketResult<Listing> list(const std::string& folder, Listed what, const std::string& after,
                             const Cancelled& cancelled) override;
  BucketResult<> remove(const std::string& key, const Cancelled& cancelled) override;
  [[nodiscard]] std::string url(const std::string& key) const override { return "sim://bucket/" + key; }

  BucketFaults& faults() { return faults_; }
  void observe(Observer observer) { observer_ = std::move(observer); }

  // A test may read and change the stored objects directly. That is no request, and never fails.
  std::map<std::string, Bytes>& objects() { return objects_; }
  [[nodiscard]] const std::map<std::string, Bytes>& objects() const { return objects_; }
  [[nodiscard]] std::vector<std::string> keys(std::string_view prefix = {}) const;
  // Damages a stored object for good.
  void flip_bit(const std::string& key, size_t position);

  [[nodiscard]] uint64_t request_count(BucketOperation operation) const {
    return request_counts_[static_cast<size_t>(operation)];
  }
  // How many requests a fault has hit.
  [[nodiscard]] uint64_t hit_count() const { return hit_count_; }
  // How many late puts have not arrived yet.
  [[nodiscard]] size_t late_count() const { return late_.size(); }
  // The sum of the durations of all requests so far.
  [[nodiscard]] Duration busy_time() const { return busy_time_; }

 private:
  BucketResult<> begin(BucketOperation operation, const std::string& key, const Cancelled& cancelled);
  BucketResult<> respond(const std::string& key);
  bool hits(uint32_t per_mille);

  SimClock& clock_;
  Prng prng_;
  size_t page_size_;
  BucketFaults faults_;
  Observer observer_;
  std::map<std::string, Bytes> objects_;
  std::map<uint64_t, EventId> late_;
  std::array<uint64_t, 4> request_counts_{};
  uint64_t hit_count_ = 0;
  Duration busy_time_;
};

}  // namespace ottla::sim
