// Logs whether a node has bootstrapped, joined or rejoined its cluster, and every ten seconds what it waits for until
// then.
#pragma once

#include "cluster/server/node/node.h"
#include "cluster/transport/net/loop.h"

namespace ottla {

class StartupLogger final : private EventHandler {
 public:
  // All outlive this object.
  StartupLogger(Loop& loop, const Node& node, const SettingValues& settings, LogSink& sink);
  ~StartupLogger() override;
  // The node is ready.
  void end();

 private:
  static constexpr Duration kFirstWait = Duration::from_s(1);
  static constexpr Duration kLogInterval = Duration::from_s(10);

  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override { return false; }
  [[nodiscard]] Instant next_deadline() const override { return is_finished_ ? Instant::never() : log_at_; }
  [[nodiscard]] std::string voters() const;

  Loop& loop_;
  const Node& node_;
  const SettingValues& settings_;
  LogSink& sink_;
  Instant log_at_;
  bool is_finished_ = false;
};

// The directories of log.dirs, for messages.
std::string directories_text(const SettingValues& settings);

}  // namespace ottla
