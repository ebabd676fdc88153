// Makes a broker part of its cluster. The broker registers with the controller when it starts. It stays fenced until
// its own metadata image contains the registration and, if it is going to become a voter, until it is one. From then on
// it sends a heartbeat every broker.heartbeat.interval.ms. Failed requests are retried. Before the broker stops, it
// requests a controlled shutdown from the controller, which moves its partitions to other leaders.
//
// Two nodes may have been given the same id. The second is refused as long as the first sends heartbeats, and gives up
// after a timeout. If the second registers while the first is down, it replaces the first. A replaced broker never
// registers again, or the two would keep replacing each other.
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
    // The broker keeps trying to register for this long while another node has its id.
    Duration registration_timeout;
  };

  Registration(RegisterBroker broker, const Times& times, ControllerChannel& controller, LogSink& sink,
               OnClockComparison on_clock)
      : broker_(std::move(broker)),
        times_(times),
        controller_(controller),
        sink_(sink),
        on_clock_(std::move(on_clock)) {}

  void tick(Instant now, Timestamp wall) { now_ = now, wall_ = wall; }
  // A heartbeat or registration that is overdue sets no deadline. It is waiting for a controller or for the metadata
  // image, and a change of either wakes the event loop.
  [[nodiscard]] Instant next_deadline() const {
    const bool waits = in_flight_.has_value() || may_stop() || !error_.empty() || next_ <= now_;
    return std::min(waits ? Instant::never() : next_, has_warned_ ? Instant::never() : warn_at_);
  }
  // Sends the registration or heartbeat if one is due. `image` is the newest metadata image, and `controller` is the
  // active controller or kNoBroker. `replicas` reports the logs of partitions that need an unclean recovery, and may be
  // null.
  void turn(const MetadataImage& image, BrokerId controller, ReplicaManager* replicas = nullptr);
  // Makes the next heartbeat due at once, because the controller is waiting to hear that this broker has read the
  // metadata log up to `end`.
  void report(Offset end) { awaited_end_ = end; }
  // Sets the working data directories, and which of them are full or stalled. The broker keeps re-registering until its
  // metadata image shows them, and sends no regular heartbeats in between. So a broker whose metadata log hangs gets
  // fenced, which is right because it can no longer learn of changes.
  void set_directories(std::vector<Uuid> directories, std::vector<Uuid> full, std::vector<Uuid> stalled);
  // Sends the next request without waiting for the heartbeat interval, even if another request is in flight now.
  void hurry() { is_hurried_ = true; }
  // Sets the disk usage. It is sent with the next heartbeat, and with the first heartbeat to each new controller.
  void set_usage(DiskUsage usage) { usage_ = std::move(usage), is_usage_sent_ = false; }
  // Returns false if the response is not for a request that this object sent.
  bool on_response(const ControllerReply& reply);

  // Returns the broker epoch, or -1 if the broker is not registered.
  [[nodiscard]] int64_t epoch() const { return epoch_; }
  // Returns whether the node is registered and unfenced, and its own metadata image says so too. Before that it would
  // tell clients that it leads no partitions.
  [[nodiscard]] bool may_serve(const MetadataImage& image) const {
    return has_joined() && image.end() >= unfenced_end_;
  }

  // Returns the last time at which the metadata image caught up with the offset in a heartbeat response.
  [[nodiscard]] Instant confirmed_at() const { return confirmed_at_; }

  // Returns why this broker can no longer be part of the cluster, or an empty string if it still can.
  [[nodiscard]] const std::string& error() const { return error_; }

  // Starts asking the controller for permission to stop. A broker that has not registered yet may stop at once.
  void begin_controlled_shutdown();
  // Lets the broker stop without notifying the controller.
  void skip_controlled_shutdown() { shutdown_ = Shutdown::skipped; }
  // Returns whether the controller has agreed to the shutdown, cannot write its agreement, or need not be asked. No
  // more requests are sent after that.
  [[nodiscard]] bool may_stop() const { return shutdown_ == Shutdown::skipped || shutdown_ == Shutdown::allowed; }

 private:
  // A broker that somebody removes from the cluster while it runs becomes unregistered again.
  enum class State : uint8_t { unregistered, fenced, unfenced };
  enum class Shutdown : uint8_t {
    none,
    // The broker stops without notifying the controller.
    skipped,
    // The next heartbeat asks the controller for a controlled shutdown.
    wanted,
    // The last heartbeat has asked for a controlled shutdown.
    requested,
    allowed,
  };

  static constexpr Duration kRetryDelay = Duration::from_ms(500);
  // An election takes less than this time, so a longer absence of a controller is logged as a warning.
  static constexpr Duration kNoControllerMax = Duration::from_s(3);
  // Heartbeats are sent at this short interval while the broker waits to be unfenced or to be allowed to stop.
  static constexpr Duration kPollDelay = Duration::from_ms(50);

  // A node without directories is never unfenced.
  [[nodiscard]] bool has_joined() const {
    return state_ == State::unfenced || (broker_.directories.empty() && is_registered());
  }
  [[nodiscard]] bool is_registered() const { return state_ != State::unregistered; }
  [[nodiscard]] bool is_shutting_down() const { return shutdown_ >= Shutdown::wanted; }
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
  // A heartbeat must follow each re-registration. Otherwise a broker whose metadata image lags would only re-register,
  // and its session would expire.
  bool has_just_registered_ = false;
  bool is_hurried_ = false;
  BrokerId last_controller_ = kNoBroker;
  Instant now_;
  Timestamp wall_;
  // The last heartbeat was sent at this time.
  Instant sent_at_;
  Instant confirmed_at_;
  // The controller's metadata offset from a heartbeat response, until this broker's image has reached it.
  std::optional<Offset> unconfirmed_end_;
  // The next registration or heartbeat is due at this time.
  Instant next_;
  std::optional<ControllerRequestId> in_flight_;
  Instant warn_at_ = Instant::never();
  bool has_warned_ = false;
  Instant give_up_at_ = Instant::never();
  std::string error_;
  int64_t epoch_ = -1;
  // The metadata image must reach this offset before the first heartbeat is sent.
  Offset registered_end_;
  // The metadata records that unfenced this broker end at this offset.
  Offset unfenced_end_{0};
  Offset awaited_end_{0};
  // The last heartbeat reported this metadata offset to the controller.
  Offset reported_end_{0};
  State state_ = State::unregistered;
  Shutdown shutdown_ = Shutdown::none;
};

}  // namespace ottla
