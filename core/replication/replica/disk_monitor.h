// Watches the disk of a data directory: how much space is left, and whether it still works.
//
// The disk's reserve is ottla.disk.reserve.bytes, but at most 5 % of the disk. The directory becomes full when less
// than the reserve is free, and stays full until 1.5 times the reserve is free. Another program may take the reserve.
// So the file `ottla.reserve` holds a part of it. Half of the file is freed when the disk becomes full, so that the
// metadata log can still record that. The rest is freed when the node starts on a full disk. The space is read once a
// second, and whenever the logs may have used half of the remaining space.
//
// After any I/O error, a job writes and syncs a small file. The disk has failed if that fails three times in a row, for
// a reason other than a lack of space or file descriptors.
#pragma once

#include <optional>
#include <string>

#include "core/foundation/model/settings_values.h"
#include "core/storage/log/log_directory.h"

namespace ottla {

class DiskMonitor {
 public:
  // The constructor reads the free space. The arguments must outlive this object.
  DiskMonitor(LogDirectory& logs, const SettingValues& node, Jobs& jobs, Instant now);

  // Returns whether is_full() has changed since the last call.
  bool tick(Instant now);
  [[nodiscard]] Instant next_deadline() const;
  // Returns false if the job belongs to another owner.
  bool completed(JobId id, const Job& result, Instant now);

  [[nodiscard]] bool is_full() const { return is_full_; }
  [[nodiscard]] bool is_critical() const { return is_full_ && space_.available < reserve_ / 2; }
  // Returns the free space that replica moves may use. They must leave at least 5 % of the disk free.
  [[nodiscard]] int64_t plannable_size() const;
  // Returns why the disk has failed, or an empty string if it works.
  [[nodiscard]] const std::string& failure() const { return failure_; }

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
  // The disk's free space is read again once the logs have written this many bytes in total (LogHost::written_size).
  int64_t read_at_size_ = 0;
  uint64_t seen_error_count_ = 0;
  Instant next_probe_ = Instant::never();
  Instant last_probe_;
  std::optional<JobId> probe_;
  int failed_probe_count_ = 0;
  std::string failure_;
};

}  // namespace ottla
