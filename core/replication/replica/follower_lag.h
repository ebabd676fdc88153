// Decides by time whether a follower belongs in the ISR of a partition.
//
// A follower *lags* when it has not caught up for replica.lag.time.max.ms. It is *stalled* when it is behind, and has made
// no progress for ottla.replica.stall.timeout.ms: it is silent, or its disk hangs. The time in which its batches wait for a
// busy link does not count, as long as that link delivers bytes of any partition. Neither does the time that a link may need
// to deliver anything.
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
  Duration stall;  // at most `lag`

  static IsrTimeouts of(const SettingValues& node);
};

// The windows of the links to followers. A link that has closed has none.
using SendWindows = std::map<BrokerId, std::array<SendWindow, kReplicationWindowCount>>;

class FollowerLag {
 public:
  // The follower has the log up to `end`, or the leader's log has grown.
  void measure(Offset end, Offset leader_end, Instant now);
  // Its batches up to `end` were sent, and have arrived when the window has received `count` bytes.
  void on_sent(Offset end, ReplicationWindow window, uint64_t count);
  // Its new stream may use a new link, whose windows count from 0.
  void on_stream_opened() { sent_end_ = {}, last_sent_ = awaited_ = {}, awaits_first_stream_ = false; }
  // Its link has closed, so its request for a first stream is no longer on the way.
  void on_closed() { awaits_first_stream_ = false; }
  // Notes whether it waits for its link. `windows` is null if the link has closed.
  void watch_link(const std::array<SendWindow, kReplicationWindowCount>* windows, bool has_stream, bool has_unsent,
                  Instant now);

  [[nodiscard]] bool is_behind() const { return behind_since_ != Instant::never(); }
  [[nodiscard]] Instant behind_since() const { return behind_since_; }
  [[nodiscard]] Instant lags_at(const IsrTimeouts& timeouts) const;
  // When it has to leave the ISR, unless it makes progress; never() if it has caught up.
  [[nodiscard]] Instant leaves_at(const IsrTimeouts& timeouts) const;
  // Whether it would stay in the ISR for at least half of the timeouts.
  [[nodiscard]] bool would_stay(const IsrTimeouts& timeouts, Instant now) const;

 private:
  struct Position {
    ReplicationWindow window = ReplicationWindow::in_sync;
    uint64_t count = 0;  // 0: none
  };

  [[nodiscard]] Duration delay_of(const SendWindow& window, Instant now) const;

  // `target_` is where the log ended at `target_at_`. A follower that reaches it lacks only newer records, so it has been
  // behind only since then.
  Instant behind_since_ = Instant::never();
  Offset target_;
  Instant target_at_;

  Offset end_;             // the highest that it has reported
  Instant stalled_since_;  // while it is behind
  Duration last_stall_;    // before its latest progress
  Duration link_delay_;    // what its link may add to a stall
  Offset sent_end_;
  Position last_sent_;
  Position awaited_;  // it can make progress when it has received this
  bool waits_for_link_ = false;
  bool awaits_first_stream_ = true;  // of this leader epoch
};

}  // namespace ottla
