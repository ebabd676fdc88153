// Tells systemd the state of a service with Type=notify, and feeds its watchdog from the loop: sd_notify(3), which is
// one datagram for each message. Without the variable NOTIFY_SOCKET it does nothing.
#pragma once

#include <string>
#include <string_view>

#include "cluster/transport/net/loop.h"
#include "core/foundation/os/file_descriptor.h"

namespace ottla {

class ServiceNotifier final : private EventHandler {
 public:
  explicit ServiceNotifier(Loop& loop);
  ~ServiceNotifier() override;

  // The node is ready as /health/ready means it. So `systemctl restart` returns when the next node may restart.
  void ready() const { send("READY=1\nSTATUS=ready"); }
  void stopping() const { send("STOPPING=1\nSTATUS=stopping"); }
  void status(std::string_view text) const { send("STATUS=" + std::string(text)); }

 private:
  void send(std::string_view message) const;
  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override { return false; }
  [[nodiscard]] Instant next_deadline() const override { return feed_at_; }

  Loop& loop_;
  std::string address_;
  FileDescriptor socket_;
  Duration feed_interval_;
  Instant feed_at_ = Instant::never();
};

}  // namespace ottla
