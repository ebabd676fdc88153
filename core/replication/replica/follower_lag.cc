#include "core/replication/replica/follower_lag.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/handles/replicas.h"
#include "core/foundation/model/limits/units.h"

namespace ottla {
namespace {

// A congested link drops packets. Retransmissions can delay a batch, and then the report, by three seconds each.
constexpr Duration kRetransmissionDelay = Duration::from_s(6);
constexpr Duration kSilenceMin = Duration::from_s(1);
// Until its first large message has arrived, a link may be as slow as this without being known as congested.
constexpr int64_t kSlowBytesPerMs = 128;
// So many bytes can overflow a queue. TCP may then back off before any round trip has shown the congestion.
constexpr int64_t kBurstSizeMin = 32 * limits::kKiB;

}  // namespace

IsrTimeouts IsrTimeouts::of(const SettingValues& node) {
  const int64_t lag_ms = node.get(settings::kReplicaLagTimeMaxMs);
  return {.lag = Duration::from_ms(lag_ms),
          .stall = Duration::from_ms(std::min(lag_ms, node.get(settings::kReplicaStallTimeoutMs)))};
}

void FollowerLag::measure(Offset end, Offset leader_end, Instant now) {
  if (end > end_ || !is_behind()) {
    last_stall_ = is_behind() ? now - stalled_since_ : Duration();
    stalled_since_ = now;
    end_ = std::max(end_, end);
    awaited_ = sent_end_ > end_ ? last_sent_ : Position();
  }
  if (end >= leader_end) {
    behind_since_ = Instant::never();
  } else if (!is_behind() || end >= target_) {
    behind_since_ = is_behind() ? target_at_ : now;
    target_ = leader_end;
    target_at_ = now;
  }
}

void FollowerLag::on_sent(Offset end, ReplicationWindow window, uint64_t count) {
  sent_end_ = end;
  last_sent_ = {window, count};
  if (awaited_.count == 0) awaited_ = last_sent_;
}

// Before its first stream the follower has to learn of this leader, and may have to truncate. These messages cross links
// that this broker does not measure.
Duration FollowerLag::delay_of(const SendWindow& window, Instant now) const {
  if (awaits_first_stream_ || window.is_congested(now)) return std::max(window.round_trip() * 2, kRetransmissionDelay);
  return std::min(Duration::from_ms(window.in_flight() / kSlowBytesPerMs), kRetransmissionDelay);
}

// The last call has seen it waiting, so it has waited at least until the link's latest delivery.
void FollowerLag::watch_link(const std::array<SendWindow, kReplicationWindowCount>* windows, bool has_stream,
                             bool has_unsent, Instant now) {
  const bool has_waited = std::exchange(waits_for_link_, false);
  link_delay_ = {};
  if (windows == nullptr) return;
  const SendWindow& window = (*windows)[static_cast<size_t>(last_sent_.window)];
  if (!has_stream) {
    waits_for_link_ = window.is_congested(now);
  } else if (awaited_.count == 0) {
    waits_for_link_ = has_unsent;
  } else {
    waits_for_link_ = (*windows)[static_cast<size_t>(awaited_.window)].received() < awaited_.count;
  }
  if (has_waited || waits_for_link_) stalled_since_ = std::max(stalled_since_, std::min(window.silent_since(), now));
  // TCP may back off for long on a congested link. If the other end is gone, the link closes or the node is fenced.
  const bool may_be_congested = window.is_congested(now) || window.in_flight() >= kBurstSizeMin;
  if (may_be_congested && now - std::min(window.silent_since(), now) > kSilenceMin) stalled_since_ = now;
  link_delay_ = delay_of(window, now);
}

Instant FollowerLag::lags_at(const IsrTimeouts& timeouts) const {
  return is_behind() ? behind_since_ + timeouts.lag : Instant::never();
}

Instant FollowerLag::leaves_at(const IsrTimeouts& timeouts) const {
  return is_behind() ? std::min(lags_at(timeouts), stalled_since_ + timeouts.stall + link_delay_) : Instant::never();
}

// A disk whose syncs take longer than the timeout makes progress with each of them, and stalls again.
bool FollowerLag::would_stay(const IsrTimeouts& timeouts, Instant now) const {
  return !is_behind() || (now - behind_since_ < timeouts.lag / 2 && now - stalled_since_ < timeouts.stall / 2 &&
                          last_stall_ < timeouts.stall + link_delay_);
}

}  // namespace ottla
