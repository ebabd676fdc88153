// A power cut or an unclean election may replace the end of a log. The new records at the old offsets must not count as
// finished. So a snapshot names the leader epochs of its last records, and the next leader compares them with its log,
// as a follower does.
//
// The epoch of the saving leader is not enough. A replica that has missed that epoch may have other, older records at
// the same offsets.
#pragma once

#include <vector>

#include "core/coordinators/share/snapshot.h"
#include "core/storage/log/files/leader_epochs.h"

namespace ottla {

// Returns the log's last leader epochs that start below `next`, for ShareSnapshot::epochs.
std::vector<ShareSnapshot::Epoch> epochs_below(Offset next, const LeaderEpochs& log);

// Returns the first offset at which this log may differ from the log that the snapshot describes, or else the
// snapshot's `next`. The result can be too high only if the logs diverge before all of the snapshot's epochs. It can be
// too low only by records that compaction has removed from one of the logs, because a follower never learns an epoch
// whose batches are gone.
Offset divergence_offset(const ShareSnapshot& snapshot, const LeaderEpochs& log);

}  // namespace ottla
