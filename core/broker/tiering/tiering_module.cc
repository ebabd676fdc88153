#include "core/broker/tiering/tiering_module.h"

#include "core/broker/runtime/prometheus_page.h"
#include "core/foundation/model/handles/tiering.h"
#include "core/foundation/model/limits/tiering.h"
#include "core/metadata/delta.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {

TieringModule::TieringModule(BrokerRuntime& broker, PartitionModule& partitions)
    : context_(broker, partitions), budget_(broker.options.turn_work_max), collector_(context_) {}

bool TieringModule::is_running() const {
  return context_.broker.has_been_ready && context_.broker.stage < BrokerStage::draining;
}

void TieringModule::apply(const MetadataDelta& delta) {
  const MetadataImage& image = *context_.broker.image;
  is_in_use_ = is_in_use_ || !delta.remote_logs().empty() ||
               std::ranges::any_of(delta.configs(), [&](const ConfigResource& resource) {
                 const TopicImage* topic = image.find_topic(resource.name);
                 return topic != nullptr && image.is_tiered(*topic);
               });
  if (is_in_use_ && (!delta.brokers().empty() || !delta.configs().empty() ||
                     std::ranges::any_of(delta.remote_logs(), &RemoteLog::is_tombstone)))
    collector_.request_scan();
  const auto is_new_tombstone = [](const RemoteLogPtr& log) {
    return log->is_tombstone() && log->deleted_at == Timestamp::none();
  };
  if (std::ranges::any_of(delta.remote_logs(), is_new_tombstone)) collector_.note_deletion();
  // A replica that is destroyed sends no notice.
  if (delta.topics().empty() && delta.remote_logs().empty()) return;
  for (const LogNumber log : context_.rounds) tasks_.at(log).request_visit();
  for (const LogNumber log : context_.sweeps) tasks_.at(log).request_visit();
}

void TieringModule::on_replica_changed(LogNumber log) {
  Replica* replica = context_.replicas.find(log);
  const bool needs_task = replica != nullptr && replica->is_tiered() && replica->is_leader() &&
                          context_.broker.stage < BrokerStage::draining;
  auto task = tasks_.find(log);
  if (task != tasks_.end() && (!needs_task || !task->second.belongs_to(*replica))) {
    tasks_.erase(task);
    task = tasks_.end();
  }
  if (!needs_task) return;
  if (task == tasks_.end()) task = tasks_.try_emplace(log, context_, *replica).first;
  task->second.on_replica_changed(*replica);
}

void TieringModule::tick(const NodeHealth& health) {
  context_.is_clock_trusted = health.is_clock_trusted;
  budget_.renew();
  auto& timers = context_.timers;
  while (!timers.empty() && timers.begin()->first <= context_.broker.now)
    tasks_.at(timers.extract(timers.begin()).value().second).request_visit();
}

bool TieringModule::may_begin(const std::deque<LogNumber>& queue, const std::set<LogNumber>& running,
                              const SettingHandle<int64_t>& limit) const {
  constexpr int64_t kDefaultCount = 10;
  if (queue.empty()) return false;
  const int64_t count = context_.broker.settings->get(limit);
  return running.size() < std::min(static_cast<size_t>(count < 1 ? kDefaultCount : count), limits::kRemoteRoundsMax);
}

void TieringModule::serve(std::deque<LogNumber>& queue, void (RemoteLogTask::*step)()) {
  constexpr int64_t kStepWork = 16;
  const LogNumber log = queue.front();
  queue.pop_front();
  budget_.spend(kStepWork);
  const auto task = tasks_.find(log);
  if (task == tasks_.end()) return;
  const Replica* replica = context_.replicas.find(log);
  if (replica == nullptr || !task->second.belongs_to(*replica)) {
    tasks_.erase(task);
    on_replica_changed(log);
  } else {
    (task->second.*step)();
  }
}

bool TieringModule::turn() {
  if (!is_running()) return false;
  const int64_t spent_before = budget_.spent();
  for (const LogNumber log : context_.reader.take_missed()) {
    if (const auto task = tasks_.find(log); task != tasks_.end()) task->second.request_inspection();
  }
  // The rounds take turns at going first, or one with a long upload would get all the memory that is freed.
  if (context_.take_upload_wakeup()) {
    std::vector<LogNumber> logs(context_.rounds.begin(), context_.rounds.end());
    std::ranges::rotate(logs,
                        logs.begin() + static_cast<ptrdiff_t>(++wakeup_count_ % std::max<size_t>(logs.size(), 1)));
    for (const LogNumber log : logs) tasks_.at(log).continue_upload();
  }
  while (budget_.has_left()) {
    if (may_begin(context_.round_queue, context_.rounds, settings::kRemoteCopiers)) {
      serve(context_.round_queue, &RemoteLogTask::begin_round);
    } else if (may_begin(context_.sweep_queue, context_.sweeps, settings::kRemoteSweepers)) {
      serve(context_.sweep_queue, &RemoteLogTask::begin_sweep);
    } else if (!context_.due.empty()) {
      serve(context_.due, &RemoteLogTask::visit);
    } else {
      break;
    }
  }
  collector_.turn();
  return context_.send_commits() || budget_.spent() > spent_before;
}

Instant TieringModule::next_deadline() const {
  if (!is_running()) return Instant::never();
  if (!context_.due.empty() || may_begin(context_.round_queue, context_.rounds, settings::kRemoteCopiers) ||
      may_begin(context_.sweep_queue, context_.sweeps, settings::kRemoteSweepers))
    return context_.broker.now;
  return std::min({context_.timers.empty() ? Instant::never() : context_.timers.begin()->first, context_.next_commit(),
                   context_.next_upload_wakeup(), collector_.next_deadline()});
}

void TieringModule::stop() { tasks_.clear(); }

void TieringModule::on_time_advanced() {
  collector_.request_scan();
  for (auto& [log, task] : tasks_) task.on_time_advanced();
}

bool TieringModule::catch_up(const TopicImage& topic, PartitionIndex index) {
  const Replica* replica = context_.replicas.table().peek({topic.id, index});
  if (replica == nullptr || replica->state() == ReplicaState::failed) return true;
  const auto task = tasks_.find(replica->number());
  return task == tasks_.end() || task->second.catch_up();
}

const RemoteLogTask* TieringModule::find_task(LogNumber log) const {
  const auto task = tasks_.find(log);
  return task == tasks_.end() ? nullptr : &task->second;
}

void TieringModule::write_metrics(std::string& text) const {
  int64_t waiting_size = 0;
  int64_t remote_size = 0;
  size_t halted_count = 0;
  for (const auto& [log, task] : tasks_) {
    waiting_size += task.status().waiting_size;
    const Replica* replica = context_.replicas.find(log);
    if (replica == nullptr || replica->remote() == nullptr) continue;
    remote_size += replica->remote()->root.all.size;
    halted_count += replica->remote()->is_halted() ? 1 : 0;
  }
  PrometheusPage page(text);
  page.one("ottla_remote_partitions", "gauge", "Tiered partitions that this node leads.", tasks_.size());
  page.one("ottla_remote_partitions_halted", "gauge", "Those of them that upload and delete nothing.", halted_count);
  page.one("ottla_remote_size_bytes", "gauge", "Bytes of their records that are in the bucket.", remote_size);
  page.one("ottla_remote_waiting_bytes", "gauge", "Bytes of their records that are not in the bucket yet.",
           waiting_size);
  page.one("ottla_remote_memory_bytes", "gauge",
           "Memory of uploads, and of the cache of what was read from the bucket.", context_.reader.memory_size());
  remote::Traffic traffic = context_.traffic;
  traffic.add(context_.reader.traffic());
  page.one("ottla_remote_written_bytes_total", "counter", "Bytes that were put into the bucket.", traffic.written_size);
  page.one("ottla_remote_read_bytes_total", "counter", "Bytes that were read from the bucket.", traffic.read_size);
  const auto by_request = [&](std::string_view name, std::string_view help, const auto& counts) {
    page.describe(name, "counter", help);
    for (size_t at = 0; at < counts.size(); ++at)
      page.value(name, PrometheusPage::label("request", remote::Traffic::kRequestNames[at]), counts[at]);
  };
  by_request("ottla_remote_requests_total", "Requests to the bucket, counted when their job ends.", traffic.requests);
  by_request("ottla_remote_request_errors_total", "Those of them that failed.", traffic.failures);
}

}  // namespace ottla
