// Reloads certificates and keys without a restart: reads their files every ten seconds, and uses what has changed. Key
// and certificate change together or not at all.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cluster/server/node/security/listener_keys.h"
#include "cluster/transport/net/job_threads.h"
#include "cluster/transport/net/loop.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

class CertificateReloader final : private EventHandler {
 public:
  // All outlive this object. Listeners whose certificates are inline in the settings are skipped. `renew`
  // makes new files if that is due, on another thread, and returns what went wrong.
  CertificateReloader(Loop& loop, JobThreads& threads, const SettingValues& settings, LogSink& sink,
                      std::vector<ListenerKeys> listeners, std::function<std::string()> renew = nullptr);
  ~CertificateReloader() override;

  [[nodiscard]] const std::vector<ListenerKeys>& listeners() const { return listeners_; }
  // Does not wait for the end of the ten seconds.
  void reload_soon() { check_at_ = is_reading_ ? check_at_ : Instant(); }

 private:
  static constexpr Duration kInterval = Duration::from_s(10);

  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override { return submitter_.any_finished(); }
  [[nodiscard]] Instant next_deadline() const override { return check_at_; }
  void take(ListenerKeys& keys, const ListenerKeys::Files& read);

  Loop& loop_;
  const SettingValues& settings_;
  LogSink& sink_;
  std::vector<ListenerKeys> listeners_;
  std::function<std::string()> renew_;
  std::string error_;  // the last error of `renew_` that was logged
  JobThreads::Submitter submitter_;
  JobThreads::Submitter::Finished finished_;
  Instant check_at_;
  uint64_t last_job_ = 0;
  bool is_reading_ = false;
};

}  // namespace ottla
