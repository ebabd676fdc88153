// Recovers a data directory at startup, by comparing the journal with the list of partition directories. It opens a
// partition directory only if the journal has copies of its batches, and writes those copies into the segments.
//
//   the journal         the directory       the log
//   has its manifest    is there            is loaded by that manifest at its first use
//   has its manifest    is missing          is forgotten if it was being removed, or is in another data directory.
//                                           Otherwise the directory is made again, and the load reports the damage
//   has lost a record   is there            is imported at its first use
//   does not know it    is there            is imported, with what Kafka's checkpoints say
//
// Apache Kafka does not update the journal, so after Kafka all logs are imported. An imported log may lack records,
// unless the shutdown was clean.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "core/foundation/io/disk.h"
#include "core/storage/log/journal/log_manifest.h"
#include "core/storage/log/log_host.h"

namespace ottla {

struct RecoveredDirectory {
  std::vector<LogManifest> logs;
  // The folders of these logs are in other data directories, but this journal still lists them.
  std::vector<LogManifest> moved;
  // These are all entries of the data directory except the partition directories.
  std::vector<DirectoryEntry> others;
};

// Tells what the node's other data directories contain. Recovery asks only if a log's folder is missing, or if the
// journal has copies of the log's batches.
struct OtherDirectories {
  std::function<bool(const LogManifest&)> have_folder = nullptr;
  std::function<bool()> have_logs = nullptr;
};

// Opens the host's journal and sets `started_clean`. From here on a crash counts as an unclean shutdown. If the journal
// has copies of batches for `sync_all_above` logs or more, recovery syncs the whole disk instead of each file. Fails
// with `unsupported`, and changes nothing, if the directory has kOldCheckpointFile.
IoResult<RecoveredDirectory> recover_directory(LogHost& host, size_t sync_all_above, const OtherDirectories& others);

}  // namespace ottla
