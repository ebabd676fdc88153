// Makes a broker part of its cluster. It registers with the controller at its start, and stays fenced until its own
// image has the registration, and until it is a voter, if it is going to become one. From then on it sends a heartbeat
// every broker.heartbeat.interval.ms. A message that fails is repeated. Before the broker stops, it requests a
// controlled shutdown from the controller, which gives its partitions to other leaders.
//
// Two nodes may have been given one id. The second is refused as long as the first sends heartbeats, and gives up after
// a time. If it came while the first was away, it replaces the first. A replaced broker never registers again, or the
// two would go on replacing each other.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/time.h"
#include "core/metadata/image.h"
#include "core/replication/controller/channel.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {

class Registration {
 public:
  // Receives the controller's comparison of the clocks, and the time at which the heartbeat was sent.
  using OnClockComparison = std::function<void(const ClockComparison&, Instant sent_at)>;
  struct Times {
    Duration heartbeat_interval;
    Duration registration_timeout;  // how long it tries to register while its id is taken
  };

  Registration(RegisterBroker broker, const Times& times, ControllerChannel& controller, LogSink& sink,
               OnClockComparison on_clock)
      : broker_(std::move(broker)),
        times_(times),
        controller_(controller),
        sink_(sink),
        on_clock_(std::move(on_clock)) {}

  void tick(Instant now, Timestamp wall) { now_ = now, wall_ = wall; }
  // An overdue message sets no deadline. It waits for the controller or the image, and a change of either causes a
  // turn.
  [[nodiscard]] Instant next_deadline() const {
    const bool waits = in_flight_.has_value() || may_stop_ || !error_.empty() || next_ <= now_;
    return std::min(waits ? Instant::never() : next_, has_warned_ ? Instant::never() : warn_at_);
  }
  // Sends what is due. `image` is the newest. `controller` is the active one, or kNoBroker. `replicas` report their
  // logs for partitions that need an unclean recovery; null: there are none.
  void turn(const MetadataImage& image, BrokerId controller, ReplicaManager* replicas = nullptr);
  // The controller waits for a report that this broker has read the log up to `end`, so the next heartbeat is due at
  // once.
  void report(Offset end) { awaited_end_ = end; }
  // The directories that work, and those of them that are full or stalled. The broker registers again until the image
  // has them, and sends no heartbeat in between. So a broker whose metadata log hangs is fenced, since it can learn
  // of no change any more.
  void set_directories(std::vector<Uuid> directories, std::vector<Uuid> full, std::vector<Uuid> stalled);
  // The next request does not wait for the heartbeat interval, even if another one is in flight now.
  void hurry() { is_hurried_ = true; }
  // Sets the disk usage. It is sent with the next heartbeat, and with the first heartbeat to each new controller.
  void set_usage(DiskUsage usage) { usage_ = std::move(usage), is_usage_sent_ = false; }
  // False: the response is for another sender.
  bool on_response(const ControllerReply& reply);

  [[nodiscard]] int64_t epoch() const { return epoch_; }  // -1: not registered
  // The node is registered and unfenced, and its own image says so too. Before that it would report to clients that it
  // leads nothing.
  [[nodiscard]] bool may_serve(const MetadataImage& image) const {
    return has_joined() && image.end() >= unfenced_end_;
  }

  // When the image last had all that the controller had committed a heartbeat earlier.
  [[nodiscard]] Instant confirmed_at() const { return confirmed_at_; }

  // Why this broker cannot be part of the cluster any more; empty if it can.
  [[nodiscard]] const std::string& error() const { return error_; }

  // The broker wants to stop. One that has not registered yet may do so at once.
  void begin_controlled_shutdown();
  // The broker stops without notifying the controller.
  void skip_controlled_shutdown() { may_stop_ = true; }
  // Whether the controller has agreed to the shutdown, cannot write its agreement, or need not be asked. Nothing more
  // is sent.
  [[nodiscard]] bool may_stop() const { return may_stop_; }

 private:
  static constexpr Duration kRetryDelay = Duration::from_ms(500);
  static constexpr Duration kNoControllerMax = Duration::from_s(3);  // an election takes less
  static constexpr Duration kPollDelay = Duration::from_ms(50);      // between heartbeats that ask to serve, or to stop

  // A node without directories is never unfenced.
  [[nodiscard]] bool has_joined() const { return unfenced_ || (broker_.directories.empty() && epoch_ >= 0); }
  [[nodiscard]] bool has_stale_directories(const MetadataImage& image) const;
  void watch_controller(bool leads);
  void on_error(const ControllerResponse& response);
  void on_shutdown_response(const ControllerResponse& response);

  RegisterBroker broker_;
  Times times_;
  ControllerChannel& controller_;
  LogSink& sink_;
  const OnClockComparison on_clock_;
  std::optional<DiskUsage> usage_;
  bool is_usage_sent_ = false;
  bool has_just_registered_ = false;  // a heartbeat comes next, so that the session lasts whatever the image says
  bool is_hurried_ = false;
  BrokerId last_controller_ = kNoBroker;
  Instant now_;
  Timestamp wall_;
  Instant sent_at_;  // of the last heartbeat
  Instant confirmed_at_;
  std::optional<Offset> unconfirmed_end_;  // that a response to a heartbeat has named, and the image lacks
  Instant next_;                           // when the next message is due
  std::optional<ControllerRequestId> in_flight_;
  Instant warn_at_ = Instant::never();  // when to warn that there is no controller
  bool has_warned_ = false;
  Instant give_up_at_ = Instant::never();
  std::string error_;
  int64_t epoch_ = -1;
  Offset registered_end_;   // the image must have this before the first heartbeat
  Offset unfenced_end_{0};  // of the records that have unfenced it
  Offset awaited_end_{0};
  Offset reported_end_{0};  // by the last heartbeat
  bool unfenced_ = false;
  bool shutting_down_ = false;
  bool sent_shutdown_ = false;  // the message that waits for a response has wants_shutdown
  bool may_stop_ = false;
};

}  // namespace ottla
