// Reads the auxiliary files. Any of them may be missing or damaged. The load then takes longer, but is still
// correct. Only a disk that fails is an error, and a file that belongs to another topic is damage.
#pragma once

#include <memory>
#include <optional>

#include "core/log/load/load_directory.h"
#include "core/log/load/load_plan.h"
#include "core/log/producer_state.h"
#include "core/log/segment/segment_content.h"

namespace ottla {

// Reads partition.metadata and returns the topic's id. `wanted` is the expected one; zero: any. A file that is
// missing or damaged is written again where the topic is known, and any other is synced unless `is_synced`.
LoadResult<TopicId> identify_topic(const PartitionDirectory& directory, const TopicId& wanted, bool is_synced);

// Reads the side file. Sets `topic_id` to its topic if that is zero.
LoadResult<std::optional<SideFileContent>> read_side_file(const PartitionDirectory& directory, TopicId& topic_id);

// Returns nothing if the file is missing or damaged, or does not have the checksum in the side file.
IoResult<std::optional<LeaderEpochs>> read_epochs(const PartitionDirectory& directory,
                                                  const SideFileContent* side_file);

// Reads the indexes of the segment that was active at a clean shutdown. Null if they are missing or damaged, or if the
// side file does not know the segment.
IoResult<std::unique_ptr<SegmentIndexes>> read_active_indexes(const PartitionDirectory& directory,
                                                              const PartitionCheckpoint& stop,
                                                              const SideFileContent& side_file);

// Returns nothing if the snapshot is damaged.
IoResult<std::optional<ProducerState>> read_snapshot(const PartitionDirectory& directory, Offset offset,
                                                     size_t producers_max);

}  // namespace ottla
