// Flow control from a leader to one follower. It limits the bytes in flight, and notices when they stop arriving.
//
// Bytes beyond what the link carries in a round trip only wait in its queues. They would delay heartbeats and progress
// reports there, until live nodes look dead. So the window begins small, doubles while it limits the throughput, and
// shrinks when a round trip takes longer than kRoundTripMax. For a distant follower, that limit is twice the round trip
// of the idle link.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/foundation/base/time.h"
#include "core/foundation/model/limits/units.h"

namespace ottla {

class SendWindow {
 public:
  static constexpr Duration kRoundTripMax = Duration::from_ms(400);

  // `size_max` is the value of ottla.replication.window.bytes.
  explicit SendWindow(size_t size_max) : size_max_(size_max), size_(std::min(size_max, kFirstSize)) {}

  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool is_full() const { return sent_ - received_ >= size_; }
  // sent() and received() count the bytes since the link was opened.
  [[nodiscard]] uint64_t sent() const { return sent_; }
  [[nodiscard]] uint64_t received() const { return received_; }
  [[nodiscard]] int64_t in_flight() const { return static_cast<int64_t>(sent_ - received_); }

  void on_sent(size_t size, Instant now) {
    if (size == 0) return;
    if (sent_ == received_) {
      // After a pause the last round trip is outdated, because the queues that it measured have drained.
      if (now - moved_at_ > round_trip_) round_trip_ = {};
      moved_at_ = now;
    }
    sent_ += size;
    was_full_ |= is_full();
    if (timed_end_ <= received_ || timed_at_ == now)
      timed_end_ = sent_, timed_size_ = sent_ - received_, timed_at_ = now;
  }
  void on_received(uint64_t count, Instant now) {
    if (count == received_) return;
    if (received_ < timed_end_ && now - timed_at_ > target()) congested_until_ = now + kCongestionMemory;
    const bool ends_round_trip = received_ < timed_end_ && count >= timed_end_;
    received_ = count;
    moved_at_ = now;
    if (!ends_round_trip) return;
    round_trip_ = now - timed_at_;
    if (timed_size_ <= kIdleSizeMax) latency_ = std::min(latency_.value_or(round_trip_), round_trip_);
    if (round_trip_ > target()) {
      const auto carried = static_cast<int64_t>(timed_size_) * target().ms() / round_trip_.ms();
      size_ = std::min(size_, std::max(static_cast<size_t>(carried), kSizeMin));
    } else if (was_full_) {
      size_ = std::min(size_ + (round_trip_ * 2 < target() ? size_ : size_ / 8), size_max_);
    } else if (size_ > kFirstSize && timed_size_ < size_ / 2) {
      // An underused window shrinks, because the link may be slower when the next burst comes.
      size_ = std::max(size_ - size_ / 4, kFirstSize);
    }
    was_full_ = false;
  }

  // The time since which bytes have been in flight without any arriving, or never() if none are in flight.
  [[nodiscard]] Instant silent_since() const { return sent_ == received_ ? Instant::never() : moved_at_; }
  // Returns the latest round trip that was measured.
  [[nodiscard]] Duration round_trip() const { return round_trip_; }
  // Whether a recent round trip took too long.
  [[nodiscard]] bool is_congested(Instant now) const { return now < congested_until_; }

 private:
  static constexpr size_t kFirstSize = 256 * limits::kKiB;
  static constexpr size_t kSizeMin = 64 * limits::kKiB;
  static constexpr size_t kIdleSizeMax = 4 * limits::kKiB;
  static constexpr Duration kCongestionMemory = Duration::from_s(30);

  [[nodiscard]] Duration target() const { return std::max(kRoundTripMax, latency_.value_or(Duration()) * 2); }

  size_t size_max_;
  size_t size_;
  uint64_t sent_ = 0;
  uint64_t received_ = 0;
  Instant moved_at_;
  // One round trip is measured at a time. It ends when the follower has received this many bytes in total.
  uint64_t timed_end_ = 0;
  // The bytes that were in flight when the measurement began.
  uint64_t timed_size_ = 0;
  Instant timed_at_;
  Duration round_trip_;
  // The shortest round trip that was measured with only a few bytes in flight.
  std::optional<Duration> latency_;
  Instant congested_until_;
  // True if the window has been full at some point since the last round trip.
  bool was_full_ = false;
};

}  // namespace ottla
