// Leaves real data directories as a power cut would, for a host that injects one. The host takes
// Broker::unsynced_tails(), destroys the broker without another turn, and then calls these functions. They block.
//
// Of the states that disk.h allows after a crash, this is the one that loses the most records and nothing else. Every
// partition ends at its synced end. All names, all other files and the metadata log have reached the disk.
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
  std::vector<Offset> segments{};  // the bases of those that hold them
};

// The unsynced tails of one data directory.
struct UnsyncedTails {
  std::string directory;
  std::vector<UnsyncedTail> tails{};
  // The journal's frame with this number is being written, and has copies of some tails.
  std::optional<std::pair<JournalFile, FrameNumber>> frame{};
};

// Visits every log. A log that is not ready has no unsynced tail, because a load syncs what it finds.
[[nodiscard]] UnsyncedTails find_unsynced_tails(LogDirectory& logs);

// Removes the tails, and the next broker on this disk knows that records may be lost. Call it for a node's first
// directory first. Fails with `locked` if a broker has the disk. A broker can start after any failure.
IoResult<> cut_power(Disk& disk, const UnsyncedTails& unsynced);

}  // namespace ottla
