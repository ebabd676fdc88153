// Watches the disk of a data directory: how much space is left, and whether it still works.
//
// Space. The reserve is ottla.disk.reserve.bytes, and at most 5 % of the disk. The directory is full when less than that
// is free, and until half as much again is. Another program may take the reserve. So the file `ottla.reserve` holds a
// part of it. Half of the file is freed when the disk becomes full, so that the metadata log can still record that. The
// rest is freed when the node starts on a full disk.
// The space is read once a second, and whenever the logs may have used half of what was left.
//
// Failure. After an error of any operation, a job writes and syncs a small file. The disk has failed if that fails
// three times in a row, for another reason than a lack of space or descriptors.
#pragma once

#include <optional>
#include <string>

#include "core/foundation/model/settings_values.h"
#include "core/storage/log/log_directory.h"

namespace ottla {

class DiskMonitor {
 public:
  // Reads the space at once. The arguments outlive this object.
  DiskMonitor(LogDirectory& logs, const SettingValues& node, Jobs& jobs, Instant now);

  // Returns whether is_full() has changed since the last call.
  bool tick(Instant now);
  [[nodiscard]] Instant next_deadline() const;
  // False if the job belongs to another owner.
  bool completed(JobId id, const Job& result, Instant now);

  [[nodiscard]] bool is_full() const { return is_full_; }
  [[nodiscard]] bool is_critical() const { return is_full_ && space_.available < reserve_ / 2; }
  // What moves of replicas may use: all but 5 % of the disk.
  [[nodiscard]] int64_t plannable_size() const;
  [[nodiscard]] const std::string& failure() const { return failure_; }  // empty: the disk works

 private:
  void read_space(Instant now);
  void hold_reserve(bool holds);

  LogDirectory& logs_;
  const SettingValues& node_;
  Jobs& jobs_;
  DiskSpace space_;
  int64_t reserve_ = 0;
  bool is_full_ = false;
  bool was_full_ = false;
  std::optional<bool> holds_reserve_;
  Instant next_read_;
  int64_t read_at_size_ = 0;  // of LogHost::written_size
  uint64_t seen_error_count_ = 0;
  Instant next_probe_ = Instant::never();
  Instant last_probe_;
  std::optional<JobId> probe_;
  int failed_probe_count_ = 0;
  std::string failure_;
};

}  // namespace ottla
