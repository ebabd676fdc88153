// The checks for tiered partitions that are halted, or whose uploads or reads fail.
#include "core/broker/health/health_module.h"
#include "core/broker/tiering/tiering_module.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {

void check_tiering(const HealthModule& node, ConditionSet& found) {
  constexpr Duration kBehindTime = Duration::from_s(15 * 60);
  constexpr Duration kReadFailureTime = Duration::from_s(2);
  for (const auto& [log, task] : node.tiering.tasks()) {
    const Replica* replica = node.replicas.find(log);
    if (replica == nullptr) continue;
    const RemoteLogTask::Status status = task.status();
    const bool is_halted = replica->remote() != nullptr && replica->remote()->is_halted();
    if (!is_halted && status.missing.empty() && status.failure.empty() && status.behind_time < kBehindTime) continue;
    const std::string partition = replica->partition().text();
    const std::string waiting = std::to_string(status.waiting_size) + " bytes are waiting";
    if (is_halted) found.raise(Condition::remote_log_halted, partition, replica->remote()->halt_reason);
    if (!status.missing.empty()) found.raise(Condition::remote_objects_missing, partition, status.missing);
    if (!status.failure.empty()) {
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
    if (replica != nullptr && problem.last - problem.since >= kReadFailureTime)
      found.raise(Condition::remote_reads_failing, replica->partition().text(), problem.text);
  }
}

}  // namespace ottla
