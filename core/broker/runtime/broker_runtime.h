// What every module of a broker is built on: the host's options, the broker's stage, the job queue, the purgatory and
// the counters.
//
// The stage only moves forwards. A module tests it in its own tick(), turn() and next_deadline(), so the condition for
// a task stands next to the task's deadline. If the two disagreed, the event loop would spin or would miss work.
#pragma once

#include <memory>
#include <optional>

#include "core/broker/runtime/broker_options.h"
#include "core/broker/runtime/broker_state.h"
#include "core/broker/runtime/job_queue.h"
#include "core/broker/runtime/purgatory.h"
#include "core/broker/runtime/start_error.h"

namespace ottla {

class Marks;
class MetadataDelta;
class Metrics;
class TopicConfigCache;
struct TopicLogConfig;

enum class BrokerStage : uint8_t {
  // The broker recovers the metadata log, and registers with the controller. The requests of clients wait.
  starting,
  ready,
  // The broker still serves clients, while the controller gives its partitions to other leaders.
  controlled_shutdown,
  // The broker begins no new requests, and completes those that it has begun.
  draining,
  // All connections are closed, and the logs are being synced and checkpointed.
  closing,
  stopped,
};

struct BrokerRuntime : BrokerState {
  // Whatever the options point to must outlive this object.
  BrokerRuntime(const BrokerOptions& given, BrokerId id, Instant at, Timestamp date);
  ~BrokerRuntime();

  [[nodiscard]] bool is_ready() const { return stage == BrokerStage::ready; }
  // Returns whether the logs are closing or closed, so that no module may use them.
  [[nodiscard]] bool is_closing() const { return stage >= BrokerStage::closing; }
  // Tells the host that the broker cannot go on. Only the first error is kept.
  void fail(StartError error) {
    if (!failure.has_value()) failure = std::move(error);
  }

  [[nodiscard]] Duration milliseconds(const SettingHandle<int64_t>& setting) const {
    return Duration::from_ms(settings->get(setting));
  }
  // Returns a topic's settings, which fall back to the node's. They are valid until the image or the node's settings
  // change.
  [[nodiscard]] const SettingValues& topic_settings(const TopicImage& topic) const;
  // Returns the parsed settings that every batch needs. They are valid as long as the result of topic_settings().
  [[nodiscard]] const TopicLogConfig& topic_log_config(const TopicImage& topic) const;

  // Takes the new image and its dynamic broker settings. Returns true if the node's settings have changed.
  bool apply(const MetadataDelta& delta, bool is_first);
  // Drops the cached settings of changed topics, and the counters of deleted ones.
  void forget_topics(const MetadataDelta& delta);
  // Wakes the parked requests whose deadline has come, and renews the budget for requests.
  void expire_requests();
  [[nodiscard]] int64_t turn_work() const { return earlier_work_ + budget.spent(); }
  void write_metrics(std::string& text) const;

  // Modules log to `sink`, which counts the reports of limits, and not to the sink in these options.
  const BrokerOptions options;
  BrokerStage stage = BrokerStage::starting;
  // This cannot be derived from `stage`, because a broker that is stopped while it starts skips the stage `ready`.
  bool has_been_ready = false;
  // An input has arrived since the last turn, or a turn has left work undone. The next turn must not wait.
  bool is_woken = false;
  std::optional<StartError> failure;

  const std::unique_ptr<Marks> marks;
  const std::unique_ptr<Metrics> metrics;
  const std::unique_ptr<JobQueue> jobs;
  const std::unique_ptr<TopicConfigCache> topics;
  // The broker destroys the purgatory before most modules, because the requests in it refer to them.
  std::unique_ptr<Purgatory> purgatory;

 private:
  // This is the work that requests did earlier in the current turn, before their TurnBudget was last renewed.
  int64_t earlier_work_ = 0;
};

}  // namespace ottla
