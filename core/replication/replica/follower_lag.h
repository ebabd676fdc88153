// Decides by time whether a follower belongs in the ISR of a partition.
//
// A follower *lags* when it has not caught up for replica.lag.time.max.ms. It is *stalled* when it is behind, and has
// made no progress for ottla.replica.stall.timeout.ms: it is silent, or its disk hangs. The time in which its batches
// wait for a busy link does not count, as long as that link delivers bytes of any partition. The stall timeout is also
// extended by the delay that the link itself may cause.
#pragma once

#include <array>
#include <cstdint>
#include <map>

#include "core/foundation/base/time.h"
#include "core/foundation/model/settings_values.h"
#include "core/replication/replica/replication_messages.h"
#include "core/replication/replica/send_window.h"

namespace ottla {

struct IsrTimeouts {
  Duration lag;
  // The stall timeout is never longer than the lag timeout.
  Duration stall;

  static IsrTimeouts of(const SettingValues& node);
};

// The send windows of the links to followers. A link that has closed has no entry.
using SendWindows = std::map<BrokerId, std::array<SendWindow, kReplicationWindowCount>>;

class FollowerLag {
 public:
  // Updates the lag after the follower has reported its log end, or after the leader's log has grown.
  void measure(Offset end, Offset leader_end, Instant now);
  // Records that the follower was sent batches up to `end`. They have arrived once the follower has received `count`
  // bytes in total in this flow control window.
  void on_sent(Offset end, ReplicationWindow window, uint64_t count);
  // Forgets what was sent to the follower, because a new stream may use a new link, whose byte counts restart at 0.
  void on_stream_opened() { sent_end_ = {}, last_sent_ = awaited_ = {}, awaits_first_stream_ = false; }
  // Records that the follower's link has closed, so its first stream request can no longer be in transit.
  void on_closed() { awaits_first_stream_ = false; }
  // Records whether the follower is waiting for a busy link to deliver its batches. `windows` is null if the link has
  // closed.
  void watch_link(const std::array<SendWindow, kReplicationWindowCount>* windows, bool has_stream, bool has_unsent,
                  Instant now);

  [[nodiscard]] bool is_behind() const { return behind_since_ != Instant::never(); }
  [[nodiscard]] Instant behind_since() const { return behind_since_; }
  [[nodiscard]] Instant lags_at(const IsrTimeouts& timeouts) const;
  // Returns when the follower has to leave the ISR unless it makes progress, or never() if it has caught up.
  [[nodiscard]] Instant leaves_at(const IsrTimeouts& timeouts) const;
  // Whether the follower would stay in the ISR for at least half of each timeout.
  [[nodiscard]] bool would_stay(const IsrTimeouts& timeouts, Instant now) const;

 private:
  struct Position {
    ReplicationWindow window = ReplicationWindow::in_sync;
    // The total bytes sent in the flow control window up to this position, or 0 if the position is unset.
    uint64_t count = 0;
  };

  [[nodiscard]] Duration delay_of(const SendWindow& window, Instant now) const;

  // `target_` is where the log ended at `target_at_`. A follower that reaches it lacks only newer records, so it has been
  // behind only since then.
  Instant behind_since_ = Instant::never();
  Offset target_;
  Instant target_at_;

  // The highest log end that the follower has reported.
  Offset end_;
  // The time of the follower's last progress. It matters only while the follower is behind.
  Instant stalled_since_;
  // How long the follower was stalled before its latest progress.
  Duration last_stall_;
  // The extra time that the follower gets on top of the stall timeout, because its link may be slow.
  Duration link_delay_;
  Offset sent_end_;
  Position last_sent_;
  // The follower can make progress once its link has delivered the bytes up to this position.
  Position awaited_;
  bool waits_for_link_ = false;
  // True until the follower opens its first stream in this leader epoch, or its link closes.
  bool awaits_first_stream_ = true;
};

}  // namespace ottla
