// The heartbeat sessions of brokers: when the controller last had contact with each, and how far each has read the
// metadata log. None of this is persisted, so a new controller starts every session with a full timeout. The exception
// is the former controller, which this node was following. If that one has become unresponsive, most of its session has
// passed during the election.
//
// Time in which this node was paused does not count: a process that was stopped for a minute must not fence the others
// when it resumes. So the sessions have a clock of their own, and a long gap between two ticks moves it only a little.
//
// A session expires when its timeout has passed, followed by a whole turn in which all pending input was read. It does
// not expire while the broker waits for a response from the controller, because the broker sends its next heartbeat
// only after that response.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "core/foundation/base/invariant_check.h"
#include "core/foundation/base/time.h"
#include "core/metadata/image.h"
#include "core/replication/controller/channel.h"
#include "core/replication/controller/unclean_recovery.h"
#include "core/storage/log/leadership_check.h"

namespace ottla {

// Whether a broker reports other journal positions than the metadata image has for it. A journal position is the last
// durable frame in the journal of a data directory.
[[nodiscard]] bool are_new_positions(const MetadataImage& image, BrokerId broker,
                                     const std::vector<DirectoryPosition>& positions);

class BrokerSessions {
 public:
  BrokerSessions(Duration timeout, Instant now) : timeout_(timeout), tick_max_(timeout / 3), last_tick_(now) {}

  // Starts the sessions when this node becomes the active controller. Unfenced brokers get one full timeout to send a
  // heartbeat. The former leader gets only the rest of its own timeout.
  void begin(const MetadataImage& image, const FormerLeader& former);
  void end();
  void tick(Instant now);
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] Instant clock() const { return clock_; }

  // Renews a broker's session. `epoch` is its broker epoch, and `metadata_end` is the end of its metadata image.
  void on_request(BrokerId broker, int64_t epoch, Offset metadata_end);
  void on_response(BrokerId broker);
  // Records the wall clock and the journal positions of a heartbeat. Call on_request() for the heartbeat first.
  void on_heartbeat(const BrokerHeartbeat& heartbeat);
  [[nodiscard]] ClockComparison compare_clock(BrokerId broker) const;
  // Returns the journal positions that brokers have reported and that the image does not have yet.
  [[nodiscard]] JournalPositions new_positions(const MetadataImage& image) const;
  // Returns the brokers' reports about partitions that need unclean recovery.
  [[nodiscard]] UncleanRecovery& recovery() { return recovery_; }
  [[nodiscard]] const UncleanRecovery& recovery() const { return recovery_; }
  // The broker's process is gone, so there is no need to wait until its session expires.
  void on_process_exit(BrokerId broker);
  // Records that the broker's leaderships were moved to other brokers, by metadata records that end at `end`.
  void on_leadership_transfer(BrokerId broker, Offset end);

  // Whether the broker has an unexpired session with this controller in that epoch.
  [[nodiscard]] bool has_session(BrokerId broker, int64_t epoch) const;
  // Whether the broker has not contacted this controller yet, but its session has not expired either.
  [[nodiscard]] bool awaits_first_heartbeat(BrokerId broker) const;
  // Whether all active brokers except `but` have read the metadata log up to `end`.
  [[nodiscard]] bool all_caught_up_to(const MetadataImage& image, Offset end, BrokerId but) const;
  // Whether all other active brokers know of the leaderships that they got from this broker.
  [[nodiscard]] bool is_leadership_transferred(const MetadataImage& image, BrokerId broker) const;

  // Returns a broker whose session had expired at the last tick. The caller must then call forget() or postpone() for
  // it.
  [[nodiscard]] std::optional<BrokerId> expired();
  void forget(BrokerId broker) { sessions_.erase(broker); }
  void postpone(BrokerId broker);

  // Whether the controller keeps a session for the broker, which expires unless the broker sends heartbeats.
  [[nodiscard]] bool is_watched(BrokerId broker) const { return sessions_.contains(broker); }
  // `waiting_count` returns how many responses to a broker wait for their commits.
  void check_invariants(const InvariantCheck& check, const std::function<int64_t(BrokerId)>& waiting_count) const;

 private:
  struct Session {
    // The time on clock_ at which the session expires.
    Instant end;
    // The broker epoch is -1 until the broker has contacted this controller.
    int64_t epoch = -1;
    Offset metadata_end{0};
    // The other brokers must have read the metadata log up to this offset before this broker may shut down.
    Offset transfer_end{0};
    // The number of the broker's requests that are waiting for a response.
    int pending_requests = 0;
    // What the broker's wall clock showed when the controller's monotonic clock was zero.
    std::optional<Timestamp> clock_origin{};
    std::vector<DirectoryPosition> positions{};
  };

  Duration timeout_;
  Duration tick_max_;
  Instant last_tick_;
  Instant clock_;
  // No session expires before this time.
  Instant next_expiry_ = Instant::never();
  std::map<BrokerId, Session> sessions_;
  UncleanRecovery recovery_;
};

}  // namespace ottla
