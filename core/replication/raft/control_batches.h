// Builds the batches that the quorum itself writes. Their control records have Kafka's versions.
#pragma once

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/record/batch_builder.h"
#include "core/protocol/record/batch_view.h"
#include "core/protocol/record/decompression_scratch.h"
#include "core/replication/raft/voters.h"
#include "core/storage/log/log_error.h"

namespace ottla {

// The first batch of an epoch has a LeaderChange record. In the very first epoch it also names the voters, and declares
// that they are kept in the log (kraft.version 1).
struct LeaderChangeInfo {
  Voter leader;
  VoterSet voters;
  // The voters that voted for the leader.
  VoterSet granted;
  bool with_voters = false;
  VoterSet awaited{};
};
Bytes epoch_start_batch(const LeaderChangeInfo& start, LeaderEpoch epoch, Timestamp now, BatchBuilder& builder);

// Builds the batch that changes the set of voters.
Bytes voters_batch(const QuorumMembers& members, LeaderEpoch epoch, Timestamp now, BatchBuilder& builder);

// These two functions append the first and the last batch of a snapshot to `out`. The first batch begins at offset 0,
// and its function returns the number of records in it.
int32_t append_snapshot_start(const QuorumMembers& members, Timestamp last_contained, LeaderEpoch epoch, Timestamp now,
                              BatchBuilder& builder, BytesBuffer& out);
void append_snapshot_end(Offset offset, LeaderEpoch epoch, Timestamp now, BatchBuilder& builder, BytesBuffer& out);

// Returns the voters from the last Voters record of a control batch, or nothing if the batch has no such record.
FormatResult<std::optional<QuorumMembers>> voters_in(const BatchView& batch, DecompressionScratch& scratch);
// Decodes the value of a Voters record.
FormatResult<QuorumMembers> read_voters(BytesView value);
// Whether the control batch has a LeaderChange record.
bool begins_epoch(const BatchView& batch, DecompressionScratch& scratch);

}  // namespace ottla
