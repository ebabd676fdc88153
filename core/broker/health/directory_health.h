// Watches whether a broker's data directories are full, have failed, or have hanging syncs. It informs the replicas
// directly, and the controller through the broker's registration.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "core/broker/health/stall_check.h"
#include "core/broker/runtime/broker_state.h"
#include "core/replication/replica/disk_monitor.h"

namespace ottla {

struct OpenDirectories;
class Quorum;
class Registration;
class ReplicaManager;

class DirectoryHealth {
 public:
  // The arguments must outlive this object. If there are no `disks`, no directory ever counts as full or failed.
  DirectoryHealth(const BrokerState& broker, const OpenDirectories& directories, ReplicaManager& replicas,
                  std::span<DiskMonitor> disks);

  void watch_disks(Registration& registration);
  [[nodiscard]] Instant next_disk_deadline() const;
  // Checks for hanging syncs. Call it only while the broker serves clients. A controller whose first directory is
  // stalled resigns. It judges the other voters by `latest`, the image with the uncommitted records, because a stalled
  // controller cannot commit any.
  void watch_syncs(Registration& registration, Quorum& quorum, const MetadataImage& latest);
  [[nodiscard]] Instant next_sync_deadline() const;
  // Returns false if the job belongs to another owner.
  bool completed(JobId id, const Job& result);
  void report(Registration& registration) const;
  // Treats all directories as full, or stops doing so (Broker::set_disks_full()).
  void set_full(bool are_full, Registration& registration);
  [[nodiscard]] bool is_set_full() const { return is_set_full_; }
  [[nodiscard]] bool is_full(size_t directory) const {
    return is_set_full_ || (!disks_.empty() && disks_[directory].is_full());
  }

  // There is one stall check per data directory.
  [[nodiscard]] const std::vector<StallCheck>& stalls() const { return stalls_; }
  // Returns the indexes of the data directories that have less than half of their reserved free space left.
  [[nodiscard]] std::span<const size_t> critical_directories() const { return critical_; }
  // Returns the error that stops the broker if the directory with the metadata log has failed, or else an empty string.
  [[nodiscard]] const std::string& fatal_error() const { return fatal_error_; }

 private:
  [[nodiscard]] LogDirectory& logs(size_t directory) const;
  [[nodiscard]] bool compares_syncs() const;
  void report_usage(Registration& registration);

  const BrokerState& broker_;
  const OpenDirectories& directories_;
  ReplicaManager& replicas_;
  // There is one monitor per data directory, or none if the directories are ephemeral.
  const std::span<DiskMonitor> disks_;
  std::vector<StallCheck> stalls_;
  std::vector<size_t> critical_;
  Instant next_usage_;
  Instant next_resignation_;
  std::string fatal_error_;
  bool is_set_full_ = false;
};

}  // namespace ottla
