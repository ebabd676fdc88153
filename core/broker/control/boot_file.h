// Finds out whether a broker's last process may have lost records. The page cache keeps what a killed process wrote, so
// only a reboot or a failed sync loses any. A file in the first data directory names the boot of the last process.
#pragma once

#include <string_view>

#include "core/broker/runtime/broker_runtime.h"
#include "core/replication/controller/channel.h"
#include "core/replication/replica/data_directories.h"

namespace ottla {

// The file holds the machine's boot id as of the broker's last registration, or a marker that says that records may
// have been lost since.
inline constexpr std::string_view kBootFile = "ottla.boot";

// Returns how the last process ended, and records a possible loss in the file. The call blocks.
[[nodiscard]] ShutdownKind find_last_shutdown(const BrokerRuntime& broker, const OpenDirectories& directories);
// Call this once the metadata have the broker's registration.
void write_boot_id(const BrokerOptions& options);

}  // namespace ottla
