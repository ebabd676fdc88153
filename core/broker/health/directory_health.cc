#include "core/broker/health/directory_health.h"

#include <algorithm>
#include <utility>

#include "core/broker/control/registration.h"
#include "core/foundation/model/handles/controller.h"
#include "core/foundation/model/node_event.h"
#include "core/metadata/features.h"
#include "core/replication/raft/quorum.h"
#include "core/replication/replica/data_directories.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {

DirectoryHealth::DirectoryHealth(const BrokerState& broker, const OpenDirectories& directories,
                                 ReplicaManager& replicas, std::span<DiskMonitor> disks)
    : broker_(broker),
      directories_(directories),
      replicas_(replicas),
      disks_(disks),
      stalls_(directories.directories.size(), StallCheck(IsrTimeouts::of(*broker.settings).stall)) {}

LogDirectory& DirectoryHealth::logs(size_t directory) const { return *directories_.directories[directory].logs; }

void DirectoryHealth::report(Registration& registration) const {
  std::vector<Uuid> working;
  std::vector<Uuid> full;
  std::vector<Uuid> stalled;
  for (size_t at = 0; at < stalls_.size(); ++at) {
    if (logs(at).has_failed()) continue;
    const Uuid& id = directories_.directories[at].id;
    working.push_back(id);
    if (is_full(at)) full.push_back(id);
    if (stalls_[at].is_stalled()) stalled.push_back(id);
  }
  registration.set_directories(std::move(working), std::move(full), std::move(stalled));
}

// --- Space and failure

void DirectoryHealth::set_full(bool are_full, Registration& registration) {
  if (std::exchange(is_set_full_, are_full) == are_full) return;
  report(registration);
  registration.hurry();
}

void DirectoryHealth::watch_disks(Registration& registration) {
  bool has_changed = false;
  for (size_t at = 0; at < disks_.size(); ++at) {
    DiskMonitor& disk = disks_[at];
    if (logs(at).has_failed()) continue;
    has_changed |= disk.tick(broker_.now);
    if (disk.failure().empty()) continue;
    const std::string_view name = logs(at).disk.name();
    if (at == 0)
      fatal_error_ =
          "the disk of " + std::string(name) + " has failed, and it holds the metadata log: " + disk.failure();
    if (at == 0 || broker_.image->feature(kOttlaVersion) < ottla_version::kRepair) continue;
    report_event(*broker_.sink, NodeEvent::disk_failed, {{"directory", name}, {"error", disk.failure()}});
    replicas_.fail_directory(at);
    has_changed = true;
  }
  critical_.clear();
  for (size_t at = 0; at < stalls_.size(); ++at) {
    const bool is_critical = is_set_full_ || (!disks_.empty() && disks_[at].is_critical());
    if (is_critical && !logs(at).has_failed()) critical_.push_back(at);
  }
  if (has_changed) report(registration);
  report_usage(registration);
}

void DirectoryHealth::report_usage(Registration& registration) {
  constexpr Duration kUsageInterval = Duration::from_s(30);
  if (broker_.now < next_usage_ || broker_.image->brokers().size() < 2) return;
  if (!broker_.settings->get(settings::kBalanceAuto)) return;
  next_usage_ = broker_.now + kUsageInterval;
  DiskUsage usage = replicas_.logs().disk_usage();
  usage.free_size = disks_.empty() ? INT64_MAX : 0;
  for (const DiskMonitor& disk : disks_) usage.free_size += disk.plannable_size();
  registration.set_usage(std::move(usage));
}

Instant DirectoryHealth::next_disk_deadline() const {
  Instant next = Instant::never();
  for (size_t at = 0; at < disks_.size(); ++at) {
    if (logs(at).has_failed()) continue;
    const bool is_unhandled =
        at == 0 ? fatal_error_.empty() : broker_.image->feature(kOttlaVersion) >= ottla_version::kRepair;
    next = std::min(next, !disks_[at].failure().empty() && is_unhandled ? broker_.now : disks_[at].next_deadline());
  }
  return next;
}

bool DirectoryHealth::completed(JobId id, const Job& result) {
  return std::ranges::any_of(disks_, [&](DiskMonitor& disk) { return disk.completed(id, result, broker_.now); });
}

// --- Syncs

bool DirectoryHealth::compares_syncs() const {
  return broker_.image->brokers().size() > 1 && broker_.image->feature(kOttlaVersion) >= ottla_version::kGrayFailures;
}

void DirectoryHealth::watch_syncs(Registration& registration, Quorum& quorum, const MetadataImage& latest) {
  constexpr Duration kResignationInterval = Duration::from_s(2);
  if (!compares_syncs()) return;
  const Instant now = broker_.now;
  for (size_t at = 0; at < stalls_.size(); ++at) {
    const auto has_synced_less = [&] {
      return (at == 0 && quorum.has_synced_less()) || replicas_.is_behind_follower_syncs(at);
    };
    if (!stalls_[at].tick(now, logs(at).oldest_sync_began(), has_synced_less)) continue;
    report(registration);
    registration.hurry();
  }
  if (!stalls_[0].is_stalled() || !stalls_[0].is_slow() || now < next_resignation_) return;
  if (quorum.leader() != broker_.self || !quorum.has_synced_less()) return;
  next_resignation_ = now + kResignationInterval;
  // The controller does not resign if most voters are stalled, because an election does not help when storage is slow
  // everywhere. remove_stalled_leader() applies the same rule to partitions.
  const auto stalled_count = std::ranges::count_if(quorum.voters(), [&](const Voter& voter) {
    const BrokerImage* broker = latest.find_broker(voter.id);
    return voter.id == broker_.self || (broker != nullptr && !broker->fenced && !broker->stalled.empty());
  });
  if (2 * static_cast<size_t>(stalled_count) <= quorum.voters().count()) quorum.resign();
}

Instant DirectoryHealth::next_sync_deadline() const {
  Instant next = Instant::never();
  for (size_t at = 0; at < stalls_.size(); ++at)
    next = std::min(next, stalls_[at].next_deadline(logs(at).oldest_sync_began()));
  return next == Instant::never() || compares_syncs() ? next : Instant::never();
}

}  // namespace ottla
