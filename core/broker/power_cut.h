// Leaves real data directories as a power cut would, for a host that injects one. The host takes
// Broker::unsynced_tails(), destroys the broker without another turn, and then calls these functions. They block.
//
// Of all the states that disk.h allows after a crash, these functions produce the one that loses the most records and
// nothing else. Every partition ends at its synced end. All file names, all other files and the metadata log survive.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/io/disk.h"
#include "core/foundation/model/ids.h"
#include "core/foundation/model/topic_name.h"
#include "core/storage/log/journal/journal_file.h"

namespace ottla {

class LogDirectory;

// The batches of a log that no sync has covered.
struct UnsyncedTail {
  TopicPartition partition;
  Offset start;
  Offset end;
  // The base offsets of the segments that hold the unsynced batches.
  std::vector<Offset> segments{};
};

// The unsynced tails of one data directory.
struct UnsyncedTails {
  std::string directory;
  std::vector<UnsyncedTail> tails{};
  // If this is set, the journal frame with this number is still being written, and holds copies of some unsynced tails.
  std::optional<std::pair<JournalFile, FrameNumber>> frame{};
};

// Finds the unsynced tails of all logs in the directory. A log that is not ready has none, because loading a log syncs
// it.
[[nodiscard]] UnsyncedTails find_unsynced_tails(LogDirectory& logs);

// Removes the unsynced tails, and makes the next broker on this disk assume that records may be lost. Call it for the
// node's first data directory before the others. It fails with `locked` if a broker is using the disk. A broker can
// start on the disk even after a failed call.
IoResult<> cut_power(Disk& disk, const UnsyncedTails& unsynced);

}  // namespace ottla
