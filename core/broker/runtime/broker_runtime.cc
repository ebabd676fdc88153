#include "core/broker/runtime/broker_runtime.h"

#include <algorithm>

#include "core/broker/runtime/dynamic_settings.h"
#include "core/broker/runtime/metrics.h"
#include "core/broker/runtime/metrics_page.h"
#include "core/broker/runtime/topic_log_config.h"
#include "core/foundation/model/handles/broker.h"
#include "core/metadata/delta.h"
#include "core/storage/log/marks.h"

namespace ottla {

BrokerRuntime::BrokerRuntime(const BrokerOptions& given, BrokerId id, Instant at, Timestamp date)
    : BrokerState(id, *given.settings, *given.sink, *given.entropy),
      options(given),
      marks(std::make_unique<Marks>()),
      metrics(std::make_unique<Metrics>()),
      jobs(std::make_unique<JobQueue>()),
      topics(std::make_unique<TopicConfigCache>(*settings, settings->profile(), *given.sink)),
      purgatory(std::make_unique<Purgatory>(budget)) {
  budget = TurnBudget(options.turn_work_max);
  memory = options.memory;
  listeners = &options.listeners;
  fetch_from_follower =
      settings->find(settings::kReplicaSelectorClass) == "org.apache.kafka.common.replica.RackAwareReplicaSelector";
  now = at;
  wall = date;
}

BrokerRuntime::~BrokerRuntime() = default;

const SettingValues& BrokerRuntime::topic_settings(const TopicImage& topic) const {
  return topics->values(*image, topic);
}

const TopicLogConfig& BrokerRuntime::topic_log_config(const TopicImage& topic) const {
  return topics->rules(*image, topic);
}

bool BrokerRuntime::apply(const MetadataDelta& delta, bool is_first) {
  image = delta.after();
  const bool may_change =
      is_first || std::ranges::contains(delta.configs(), ConfigResource::Type::broker, &ConfigResource::type);
  const bool has_changed = may_change && apply_broker_settings(*settings, *image, self, *sink);
  if (has_changed) topics->invalidate_all();
  fetch_size_max = settings->get(settings::kFetchMaxBytes);
  return has_changed;
}

void BrokerRuntime::forget_topics(const MetadataDelta& delta) {
  topics->changed(delta);
  for (const TopicChange& change : delta.topics()) {
    if (change.after == nullptr) metrics->forget(change.before->name);
  }
}

// The budget for requests is renewed for each of three groups, so that none can starve another: requests that earlier
// turns left undone, requests whose deadline has come, and requests that begin or are woken in the rest of this turn.
void BrokerRuntime::expire_requests() {
  purgatory->wake_deferred();
  earlier_work_ = budget.spent();
  budget.renew();
  purgatory->tick(now);
  earlier_work_ += budget.spent();
  budget.renew();
}

void BrokerRuntime::write_metrics(std::string& text) const {
  write_metrics_page(text, *metrics, image.get());
  write_load_metrics(text, *jobs, limit_monitor);
}

}  // namespace ottla
