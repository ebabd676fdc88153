// What the controller knows of brokers beside the metadata log: when it last heard from each, and how far each has read
// the log. None of this is written down. A new controller begins anew, so it counts a broker's silence from when it
// heard the broker itself. Only the former controller has spoken to it all the time. If that one has fallen silent,
// most of its session has passed during the election.
//
// The time in which this node did not run is nobody's silence: a process that was stopped for a minute must not take
// the others for dead when it wakes. So the sessions have a clock of their own, and a long gap between two ticks moves
// it only a little.
//
// A broker is silent when its session has ended and a whole turn has passed since, in which all that had arrived was
// read. It is not silent while it waits for an answer from here, because it speaks again only after that.
#pragma once

#include <map>
#include <optional>

#include "core/base/time.h"
#include "core/controller/unclean_recovery.h"
#include "core/log/leadership_check.h"
#include "core/metadata/image.h"

namespace ottla {

class BrokerSessions {
 public:
  BrokerSessions(Duration timeout, Instant now) : timeout_(timeout), tick_max_(timeout / 3), ticked_(now) {}

  // This node leads now. The brokers that serve clients have one timeout to speak up, the former leader what is
  // left of its own.
  void begin(const MetadataImage& image, const FormerLeader& former);
  void end();
  void tick(Instant now);
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] Instant clock() const { return clock_; }

  // The broker asks something, registered in `epoch`, with an image that ends at `metadata_end`.
  void on_request(BrokerId broker, int64_t epoch, Offset metadata_end);
  void on_response(BrokerId broker);
  // What it has of partitions that nobody may lead any more.
  [[nodiscard]] UncleanRecovery& recovery() { return recovery_; }
  [[nodiscard]] const UncleanRecovery& recovery() const { return recovery_; }
  // The broker's process is gone, so there is no need to wait until it has been silent for long.
  void on_process_exit(BrokerId broker);
  // Its leaderships went to others by records that end at `end`.
  void on_handover(BrokerId broker, Offset end);

  // Whether this controller has heard the broker in that epoch, and not too long ago.
  [[nodiscard]] bool has_session(BrokerId broker, int64_t epoch) const;
  // Whether the broker has not spoken to this controller yet, and still has time to.
  [[nodiscard]] bool awaits_first_heartbeat(BrokerId broker) const;
  // Whether all that serve clients have read the log up to `end`. Nobody asks `but`.
  [[nodiscard]] bool have_read(const MetadataImage& image, Offset end, BrokerId but) const;
  // Whether all others that serve clients know of the leaderships that they got from this broker.
  [[nodiscard]] bool has_handed_over(const MetadataImage& image, BrokerId broker) const;

  // A broker whose silence was too long, as of the last tick. Then forget() it, or postpone() the decision.
  [[nodiscard]] std::optional<BrokerId> expired();
  void forget(BrokerId broker) { sessions_.erase(broker); }
  void postpone(BrokerId broker);

 private:
  struct Session {
    Instant end;             // by clock_
    int64_t epoch = -1;      // -1: it has not spoken to this controller
    Offset metadata_end{0};  // of its image
    Offset handover_end{0};   // the others must have read the log up to here before it may stop
    int pending_requests = 0;       // that wait for an answer
  };

  Duration timeout_;
  Duration tick_max_;
  Instant ticked_;
  Instant clock_;
  Instant next_end_ = Instant::never();  // no session ends earlier
  std::map<BrokerId, Session> sessions_;
  UncleanRecovery recovery_;
};

}  // namespace ottla
