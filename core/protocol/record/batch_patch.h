// The changes that a broker makes to a producer's batch before it stores it. `batch` must be the bytes of one whole
// batch.
//
// The checksum does not cover the base offset and the leader epoch, so setting them takes two stores. It does cover the
// timestamp. The new checksum is derived from the old one and from what changed, not computed anew. That costs the same
// for any size, and if the batch was damaged since it was checked, its checksum still fails afterwards.
#pragma once

#include <cstdint>
#include <span>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/record/batch_format.h"

namespace ottla {

void set_base_offset(std::span<uint8_t> batch, Offset base_offset);
void set_leader_epoch(std::span<uint8_t> batch, LeaderEpoch epoch);

// Under log_append_time, `max_timestamp` is the broker's time, which becomes the timestamp of every record. Under
// create_time it is the latest timestamp of the records (ValidatedBatchInfo::max_timestamp).
void set_timestamp(std::span<uint8_t> batch, TimestampType type, Timestamp max_timestamp);
// Like the function above, but `header` is a copy of only the first bytes of a batch of `batch_size`.
void set_timestamp(std::span<uint8_t> header, size_t batch_size, TimestampType type, Timestamp max_timestamp);

}  // namespace ottla
