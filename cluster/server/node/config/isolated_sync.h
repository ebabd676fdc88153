// Keeps a sync of the whole file system from delaying a failover.
//
// Such a sync may take seconds, and no signal ends it. The sockets of a killed process stay open as long as one of the
// threads that share them is left. So other nodes would not notice the exit, and clients would wait for a dead leader.
// Therefore the sync runs on a thread that shares no descriptor.
#pragma once

#include "core/foundation/os/posix_disk.h"

namespace ottla {

void isolate_file_system_syncs(PosixDisk& disk);

}  // namespace ottla
