// Watches the data directories of a broker: whether they are full, have failed, or their syncs hang. It tells the
// replicas, and the controller through the broker's registration.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "core/broker/health/stall_check.h"
#include "core/broker/services.h"
#include "core/replication/replica/disk_monitor.h"

namespace ottla {

class Quorum;
class Registration;

class DirectoryHealth {
 public:
  // The services have their directories and replicas, and outlive this object. Ephemeral directories never count as full
  // or failed.
  DirectoryHealth(Services& services, bool is_ephemeral);

  void watch_disks(Registration& registration);
  [[nodiscard]] Instant next_disk_deadline() const;
  // For a broker that serves. A controller whose first directory is stalled resigns. It judges the other voters by
  // `latest`, which has the records that are not committed, because it can commit none.
  void watch_syncs(Registration& registration, Quorum& quorum, const MetadataImage& latest);
  [[nodiscard]] Instant next_sync_deadline() const;
  // False if the job belongs to another owner.
  bool completed(JobId id, const Job& result);
  void report(Registration& registration) const;

  [[nodiscard]] const std::vector<StallCheck>& stalls() const { return stalls_; }           // by directory
  [[nodiscard]] std::span<const size_t> critical_directories() const { return critical_; }  // see NodeHealth
  // Why the broker cannot go on: the directory with the metadata log has failed. Empty if it has not.
  [[nodiscard]] const std::string& fatal_error() const { return fatal_error_; }

 private:
  [[nodiscard]] LogDirectory& logs(size_t directory) const;
  [[nodiscard]] bool compares_syncs() const;
  void report_usage(Registration& registration);

  Services& services_;
  std::vector<DiskMonitor> disks_;  // by directory
  std::vector<StallCheck> stalls_;
  std::vector<size_t> critical_;
  Instant next_usage_;
  Instant next_resignation_;
  std::string fatal_error_;
};

}  // namespace ottla
