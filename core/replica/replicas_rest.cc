// Puts logs to sleep that nobody uses, so that a broker's memory grows with the partitions in use and not with all of
// them.
//
// A walk goes over all logs every kIdleScanInterval, a few at a time. A log falls asleep in two walks: the first one begins
// to write what a stop would write.
#include <algorithm>

#include "core/model/settings_handles.h"
#include "core/replica/replica_manager.h"

namespace ottla {

namespace {

constexpr Duration kIdleScanInterval = Duration::from_s(10);
constexpr Duration kIdleScanStep = Duration::from_ms(100);
constexpr size_t kIdleScanLogsMax = 1024;
constexpr size_t kIdleScanFlushesMax = 8;  // logs that begin to write in one step: others need the disk too

}  // namespace

void ReplicaManager::unload_idle_logs(Timestamp wall) {
  next_idle_scan_ = now_ + kIdleScanStep;
  size_t begun = 0;
  for (size_t count = 0; count < kIdleScanLogsMax && begun < kIdleScanFlushesMax; ++count) {
    if (idle_scan_directory_ == directories_.size()) {
      const auto idle = Duration::from_ms(options_.node->get(settings::kLogIdleMs));
      idle_scan_directory_ = 0;
      next_idle_scan_ = now_ + std::min(kIdleScanInterval, idle);
      return;
    }
    Log* log = directories_[idle_scan_directory_].logs->next_after(idle_scan_after_);
    if (log == nullptr) {
      ++idle_scan_directory_;
      idle_scan_after_ = {};
      continue;
    }
    idle_scan_after_ = log->partition();
    if (!is_idle(*log, wall)) continue;
    if (log->sleep(now_)) {
      forget(log->number());
    } else if (log->waits_for_jobs()) {
      ++begun;
    }
  }
}

// A log without a replica is idle. The metadata log never is: it belongs to no topic.
bool ReplicaManager::is_idle(const Log& log, Timestamp wall) {
  if (log.state() != LogState::ready || image_->find_topic(log.topic_id()) == nullptr) return false;
  const Replica* replica = find(log.number());
  if (replica == nullptr) return true;
  const auto idle = Duration::from_ms(options_.node->get(settings::kLogIdleMs));
  if (replica->has_other_replicas() || leaderless_.contains({replica->topic_id(), log.partition().partition})) return false;
  if (replica->replicated_ != nullptr || (replica->used_.has_value() && now_ - *replica->used_ < idle)) return false;
  return !maintenance_.needs(log, replica->high_watermark(), wall);
}

}  // namespace ottla
