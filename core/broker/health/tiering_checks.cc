// The checks for tiered partitions that are halted, or whose uploads or reads fail.
#include "core/broker/health/health_module.h"
#include "core/broker/tiering/tiering_module.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {

namespace {

bool has_failing_reads(const HealthModule& node, LogNumber log) {
  constexpr Duration kReadFailureTime = Duration::from_s(2);
  const auto& problems = node.tiering.reader().problems();
  const auto found = problems.find(log);
  return found != problems.end() && found->second.last - found->second.since >= kReadFailureTime;
}

}  // namespace

void check_tiering(const HealthModule& node, ConditionSet& found) {
  constexpr Duration kBehindTime = Duration::from_s(15 * 60);
  for (const auto& [log, task] : node.tiering.tasks()) {
    const Replica* replica = node.replicas.find(log);
    if (replica == nullptr) continue;
    const RemoteLogTask::Status status = task.status();
    const RemoteLog* seen = replica->remote().get();
    const std::string_view reason = seen == nullptr ? std::string_view() : seen->halt_reason;
    if (reason.empty() && status.missing.empty() && status.failure.empty() && status.behind_time < kBehindTime)
      continue;
    const std::string partition = replica->partition().text();
    const std::string waiting = std::to_string(status.waiting_size) + " bytes are waiting";
    if (!reason.empty()) {
      const bool is_unreadable = !replica->is_read_only() && has_failing_reads(node, log);
      found.raise(replica->is_read_only() ? Condition::remote_source_changed : Condition::remote_log_halted, partition,
                  std::string(reason) + (is_unreadable ? "; consumers cannot read its history" : ""));
    }
    if (!status.missing.empty()) found.raise(Condition::remote_objects_missing, partition, status.missing);
    if (!status.failure.empty() && seen != nullptr && seen->state == RemoteLogState::attached) {
      if (!has_failing_reads(node, log)) found.raise(Condition::remote_reads_failing, partition, status.failure);
    } else if (!status.failure.empty()) {
      found.raise(Condition::remote_uploads_failing, partition, status.failure + "; " + waiting);
    } else if (status.behind_time >= kBehindTime) {
      found.raise(Condition::remote_uploads_behind, partition,
                  waiting + ", and it has not caught up for " + rough_duration_text(status.behind_time));
    }
  }
  if (const std::string failure = node.tiering.collector().failure(); !failure.empty())
    found.raise(Condition::remote_uploads_failing, "(deleted)", failure);
  for (const auto& [log, problem] : node.tiering.reader().problems()) {
    const Replica* replica = node.replicas.find(log);
    // The halt explains why reads fail, and has another remedy.
    if (replica == nullptr || (replica->remote() != nullptr && replica->remote()->is_halted())) continue;
    if (has_failing_reads(node, log))
      found.raise(Condition::remote_reads_failing, replica->partition().text(), problem.text);
  }
}

}  // namespace ottla
