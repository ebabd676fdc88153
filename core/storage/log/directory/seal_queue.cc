#include "core/storage/log/directory/seal_queue.h"

#include <algorithm>
#include <vector>

#include "core/foundation/base/turn_budget.h"
#include "core/storage/log/sync/seal_job.h"

namespace ottla {
namespace {

constexpr Duration kUnlinkRetryDelay = Duration::from_s(10);
// A truncation waits for the seal of its log, and so for all seals of that job.
constexpr size_t kSealsPerJobMax = 256;
constexpr size_t kSealJobsAtShutdown = 3;
// Work, in the units of turn_budget.h.
constexpr int64_t kSealWork = 8;
constexpr size_t kIndexBytesPerWork = 1000;

}  // namespace

void SealQueue::on_deletion_scheduled(const Log& log, Instant due) {
  next_unlink_ = std::min(next_unlink_, due);
  deletions_.insert(log.number());
}

void SealQueue::cancel() {
  walk_.cancel();
  due_.clear();
}

bool SealQueue::can_start() const {
  return (!due_.empty() || is_walking()) && job_count_ < (host_.closing ? kSealJobsAtShutdown : 1);
}

Instant SealQueue::next_deadline(Instant now) const {
  if (can_start()) return now;
  return host_.closing ? Instant::never() : next_unlink_;
}

void SealQueue::find_due_deletions(Instant now) {
  next_unlink_ = Instant::never();
  std::erase_if(deletions_, [&](LogNumber number) {
    const Log* log = logs_.find(number);
    if (log == nullptr || log->sealer.deletions().count() == 0) return true;
    if (log->has_failed()) return true;
    if (log->sealer.deletions().due() <= now) due_.insert(number);
    // The next check shows whether the seal could begin and has succeeded.
    next_unlink_ = std::min(next_unlink_, std::max(log->sealer.deletions().due(), now + kUnlinkRetryDelay));
    return false;
  });
}

// Makes the next seals when the last ones are done. A few get a job each; many share one, and its syncs.
int64_t SealQueue::start(Instant now) {
  if (now >= next_unlink_ && !host_.closing) find_due_deletions(now);
  if (!can_start()) return 0;
  std::vector<SealAllJob::Seal> seals;
  TurnBudget budget(options_.turn_work_max);
  const auto add_seal = [&](Log& log) {
    if (auto job = log.sealer.make_seal(now, host_.closing)) {
      budget.spend(kSealWork);
      for (const auto& [base, indexes] : job->input().indexes) {
        budget.spend(static_cast<int64_t>((indexes.index.size() + indexes.time_index.size()) / kIndexBytesPerWork));
      }
      log.sealer.on_seal_started(JobId(0));  // so that it is not sealed twice; the job's id follows
      seals.push_back({log.number(), std::move(job)});
    }
    return budget.has_left() && seals.size() < kSealsPerJobMax;
  };
  bool has_room = true;
  while (has_room && !due_.empty()) {
    Log* log = logs_.find(due_.extract(due_.begin()).value());
    has_room = log == nullptr || add_seal(*log);
  }
  const auto visit = [&](Log& log) {
    if (log.state() != LogState::ready) return true;
    const bool more = add_seal(log);
    if (log.log_end() != log.durability.synced_end()) return more;
    log.durability.trim_memory();
    log.segments.trim_memory();
    return more;
  };
  const int64_t walk_work = has_room ? walk_.advance(logs_, options_.logs_per_turn, visit) : 0;

  // A truncation of the metadata log must not wait for the seals of others.
  size_t sync_count = 0;
  for (const SealAllJob::Seal& seal : seals) sync_count += seal.job->sync_count();
  const bool are_few = sync_count < options_.sync_all_above;
  const JobPriority priority = host_.closing ? JobPriority::request : JobPriority::background;
  std::vector<SealAllJob::Seal> shared;
  std::vector<Log*> sharing;
  for (SealAllJob::Seal& seal : seals) {
    Log& log = *logs_.find(seal.log);
    if (are_few || log.is_metadata_log()) {
      seal.job->set_priority(priority);
      log.sealer.on_seal_started(host_.start(seal.log, std::move(seal.job)));
    } else {
      shared.push_back(std::move(seal));
      sharing.push_back(&log);
    }
  }
  if (!shared.empty()) {
    auto job = std::make_unique<SealAllJob>(host_.disk, std::move(shared));
    job->set_priority(priority);
    const JobId id = *shared_jobs_.insert(jobs_.start(std::move(job))).first;
    ++job_count_;
    for (Log* log : sharing) {
      logs_.job_started(log->number());
      log->sealer.on_seal_started(id);
    }
  }
  return budget.spent() + walk_work;
}

bool SealQueue::completed(JobId id, Job& job) {
  if (shared_jobs_.erase(id) == 0) return false;
  --job_count_;
  for (const SealAllJob::Seal& seal : finished<SealAllJob>(job).seals()) {
    logs_.job_ended(seal.log);
    if (Log* log = logs_.find(seal.log); log != nullptr) log->completed(id, *seal.job);
  }
  return true;
}

}  // namespace ottla
