#include "core/replication/replica/disk_monitor.h"

#include <algorithm>
#include <utility>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/handles/replicas.h"
#include "core/foundation/model/limits/units.h"
#include "core/foundation/model/node_event.h"
#include "core/storage/log/files/segment_files.h"

namespace ottla {
namespace {

constexpr std::string_view kReserveFile = "ottla.reserve";
constexpr std::string_view kProbeFile = "ottla.probe";
constexpr int64_t kReserveFileSizeMax = 4 * limits::kMiB;
constexpr int64_t kReserveShareOfDisk = 20;  // one in so many
constexpr int kFailedProbesMax = 3;
constexpr Duration kProbeDelay = Duration::from_ms(10);
constexpr Duration kSpaceInterval = Duration::from_s(1);
constexpr Duration kFullSpaceInterval = Duration::from_ms(100);

class DiskProbe final : public Job {
 public:
  static constexpr std::string_view kName = "probe disk";
  explicit DiskProbe(Disk& disk) : disk_(disk) {}

  Step step() override {
    IoResult<> done = replace_file(disk_, kProbeFile, BytesView::of("probe\n"));
    if (done.ok()) done = disk_.unlink(kProbeFile);
    if (!done.ok() && done.error() != IoError::no_space && done.error() != IoError::too_many_files)
      error = done.error();
    return Step::done;
  }
  [[nodiscard]] std::string_view name() const override { return kName; }

  std::optional<IoError> error;

 private:
  Disk& disk_;
};

}  // namespace

DiskMonitor::DiskMonitor(LogDirectory& logs, const SettingValues& node, Jobs& jobs, Instant now)
    : logs_(logs), node_(node), jobs_(jobs) {
  read_space(now);
}

bool DiskMonitor::tick(Instant now) {
  const bool has_errors = std::exchange(seen_error_count_, logs_.io_error_count) != logs_.io_error_count;
  if (has_errors || now >= next_read_ || logs_.written_size > read_at_size_) read_space(now);
  if (failure_.empty()) failure_ = logs_.journal.failure();
  if (has_errors && !is_full_) next_probe_ = std::min(next_probe_, std::max(now, last_probe_ + kSpaceInterval));
  if (now >= next_probe_ && !probe_.has_value() && failure_.empty()) {
    next_probe_ = Instant::never();
    last_probe_ = now;
    probe_ = jobs_.start(std::make_unique<DiskProbe>(logs_.disk));
  }
  return std::exchange(was_full_, is_full_) != is_full_;
}

// While there is space, heartbeats cause enough turns.
Instant DiskMonitor::next_deadline() const {
  if (!failure_.empty()) return Instant::never();
  if (seen_error_count_ != logs_.io_error_count || logs_.written_size > read_at_size_) return {};
  return std::min(is_full_ ? next_read_ : Instant::never(), probe_.has_value() ? Instant::never() : next_probe_);
}

bool DiskMonitor::completed(JobId id, const Job& result, Instant now) {
  if (probe_ != id) return false;
  probe_.reset();
  const std::optional<IoError>& error = finished<DiskProbe>(result).error;
  failed_probe_count_ = error.has_value() ? failed_probe_count_ + 1 : 0;
  if (error.has_value()) next_probe_ = now + kProbeDelay;
  if (failed_probe_count_ >= kFailedProbesMax) failure_ = describe(*error, kProbeFile);
  return true;
}

int64_t DiskMonitor::plannable_size() const {
  if (is_full_ || !failure_.empty()) return 0;
  return std::max<int64_t>(space_.available - std::max(space_.capacity / kReserveShareOfDisk, 2 * reserve_), 0);
}

void DiskMonitor::read_space(Instant now) {
  next_read_ = now + kSpaceInterval;
  read_at_size_ = INT64_MAX;
  IoResult<DiskSpace> space = logs_.disk.space();
  if (!space.ok()) {
    next_probe_ = std::min(next_probe_, last_probe_ + kSpaceInterval);
    return;
  }
  reserve_ = std::min(node_.get(settings::kDiskReserveBytes), space->capacity / kReserveShareOfDisk);
  if (space->available < 2 * reserve_ && !logs_.low_on_disk_space) {
    logs_.on_disk_full();  // the logs free what they have preallocated
    if (const IoResult<DiskSpace> again = logs_.disk.space(); again.ok()) space = again;
  }
  space_ = *space;
  const bool is_full = space_.available < (is_full_ ? reserve_ + reserve_ / 2 : reserve_);
  is_full_ = is_full;
  hold_reserve(!is_full && reserve_ > 0);
  if (is_full) next_read_ = now + kFullSpaceInterval;
  // Near the reserve, the next read comes before half of that is used.
  const int64_t margin = is_full ? 0 : (space_.available - reserve_) / 2;
  if (reserve_ > 0) read_at_size_ = logs_.written_size + std::max(margin, reserve_ / 8);
}

// Without the file the rest of the reserve still holds, so a file system that cannot preallocate is no error.
void DiskMonitor::hold_reserve(bool holds) {
  const std::optional<bool> held = std::exchange(holds_reserve_, holds);
  if (held == holds) return;
  const int64_t whole_size = std::min(reserve_ / 4, kReserveFileSizeMax);
  const int64_t size = holds ? whole_size : held.has_value() ? whole_size / 2 : 0;
  if (!unlink_if_exists(logs_.disk, std::string(kReserveFile)).ok() || size == 0) return;
  if (const auto file = logs_.disk.create(kReserveFile); file.ok()) (void)(*file)->preallocate(size);
}

}  // namespace ottla
