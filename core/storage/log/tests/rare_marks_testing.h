// Branches that random histories seldom or never reach, because they need Kafka's leftovers, a foreign file, a lost
// journal, or offsets that are far apart. rare_marks_test.cc takes each of them a hundred times. The histories take all
// others.
#pragma once

#include <algorithm>

#include "core/storage/log/marks.h"

namespace ottla::log_testing {

inline constexpr uint64_t kHitsMin = 100;

inline constexpr Mark kRareMarks[] = {
    Mark::manifest_lost,
    Mark::journal_older_than_log,
    Mark::copy_damaged,
    Mark::new_directory_created,
    Mark::differs_from_journal,
    Mark::gap_explained,
    Mark::durable_batches_missing,
    Mark::import_out_of_order,
    Mark::index_ahead_of_log,
    Mark::snapshot_ahead,
    Mark::foreign_partition_metadata,
    Mark::checkpoint_damaged,
    Mark::swap_to_finish,
    Mark::scrub_damage,
    Mark::rolled_by_offset,
    Mark::producer_expired,
    Mark::released_unsynced,
};

inline bool is_rare(Mark mark) {
  return std::find(std::begin(kRareMarks), std::end(kRareMarks), mark) != std::end(kRareMarks);
}

}  // namespace ottla::log_testing
