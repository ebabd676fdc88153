#include "core/broker/control/boot_file.h"

#include <algorithm>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/replicas.h"

namespace ottla {
namespace {

constexpr std::string_view kPowerLossMarker = "lost power";

}  // namespace

// After a clean stop, all records are on the disk. After a kill they are in the page cache, unless the machine has
// rebooted or a sync has failed. A possible loss stays in the boot file until the node has registered and so told the
// controller, because the node may stop again before that, even cleanly.
ShutdownKind find_last_shutdown(const BrokerRuntime& broker, const OpenDirectories& directories) {
  const BrokerOptions& options = broker.options;
  Disk& disk = *options.disks.front();
  const auto boot_file = read_whole_file(disk, kBootFile, limits::kMetaPropertiesSizeMax);
  const auto file_contains = [&](std::string_view text) {
    return boot_file.ok() && boot_file->view() == BytesView::of(text);
  };
  if (file_contains(kPowerLossMarker)) return ShutdownKind::power_lost;
  const auto is_clean = [](const OpenDirectory& directory) { return directory.logs->started_clean; };
  if (std::ranges::all_of(directories.directories, is_clean)) return ShutdownKind::log_intact;
  const auto has_losses = [](const OpenDirectory& directory) { return directory.logs->may_have_lost_records(); };
  const bool is_same_boot = !options.boot_id.empty() && file_contains(options.boot_id);
  if (is_same_boot && std::ranges::none_of(directories.directories, has_losses)) return ShutdownKind::log_intact;
  if (const auto done = replace_file(disk, kBootFile, BytesView::of(kPowerLossMarker)); !done.ok()) {
    broker.sink->warn("could not record that records may be lost", {{"error", describe(done.error(), kBootFile)}});
  }
  return ShutdownKind::power_lost;
}

// The boot id is written only after the registration. Otherwise a node that loses power, starts, and is killed before
// it has registered would report that nothing was lost. The file is not synced, because a lost write only costs the
// node its place among the eligible leader replicas.
void write_boot_id(const BrokerOptions& options) {
  Disk& disk = *options.disks.front();
  const std::string_view boot = options.boot_id.empty() ? "unknown" : std::string_view(options.boot_id);
  if (!write_replacement(disk, kBootFile, BytesView::of(boot)).ok()) return;
  (void)commit_replacement(disk, kBootFile);
}

}  // namespace ottla
