// Checks the limits against each other. This file is compiled alone, because it includes many headers of limits.
#include <cstddef>
#include <cstdint>

#include "core/foundation/model/limits/compression.h"
#include "core/foundation/model/limits/connections.h"
#include "core/foundation/model/limits/fetch.h"
#include "core/foundation/model/limits/groups.h"
#include "core/foundation/model/limits/jobs.h"
#include "core/foundation/model/limits/log.h"
#include "core/foundation/model/limits/metadata.h"
#include "core/foundation/model/limits/peers.h"
#include "core/foundation/model/limits/properties.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/limits/quorum.h"
#include "core/foundation/model/limits/requests.h"
#include "core/foundation/model/limits/transactions.h"
#include "core/foundation/model/limits/wire.h"

namespace ottla::limits {

static_assert(kUnauthenticatedFrameSizeMax < kFrameSizeMax);
static_assert(kJobsOfOneUserMax < kUserJobsMax);
static_assert(kArenaSizeMin < kArenaSizeMax);
static_assert(arena_size_max(0) == kArenaSizeMin && arena_size_max(kFrameSizeMax) == kArenaSizeMax);
static_assert(kArenaSizePerFrameByte * kFrameSizeMax > kArenaSizeMax,
              "the cap on the arena is what bounds large frames");
static_assert(kTopicNameSizeMax + sizeof("-99999") - 1 <= kFileNameSizeMax, "a partition directory is a file name");
static_assert(kTopicNameSizeMax <= kStringSizeMax);
static_assert(kPeerPartitionsMax * (kTopicNameSizeMax + 64) + kStringSizeMax < kPeerControlSizeMax,
              "requests about a transaction do not take the data connection");
static_assert(kReplicasPerBrokerMax * (kTopicNameSizeMax + 128) <= kCheckpointFileSizeMax, "all can be remembered");
static_assert(kReplicasPerBrokerMax <= kRequestElementsMax, "one request may name all partitions of a broker");
static_assert(kReplicasPerBrokerMax <= kFetchSessionPartitionsMax, "one session may have all partitions of a broker");
static_assert(kPartitionsPerRequestMax <= kPartitionsPerTopicMax && kPartitionsPerTopicMax <= kReplicasPerBrokerMax);
static_assert(size_t{kPartitionsMax} * (kTopicNameSizeMax + 256) <= kSnapshotSizeMax, "each may be a topic of its own");
static_assert(2 * kGroupStringSizeMax < kStringSizeMax, "a member's id is made of its client's or instance's");
static_assert(kTransactionRecordSizeMax + kStringSizeMax < kMaxMessageBytesDefault, "a transaction can always end");
static_assert(kMaxMessageBytesDefault <= kBatchSizeMax && kBatchSizeMax <= kFrameSizeMax);
static_assert(kBatchSizeMax <= kBatchUncompressedSizeMax &&
              size_t{1} << kZstdWindowLogMax == kBatchUncompressedSizeMax);
static_assert(kBatchSizeMax <= kSegmentSizeMax, "a batch fits a segment");
static_assert(kMetadataBatchSizeMax < kBatchSizeMax);
static_assert(kScratchRetainedSizeMax < kBatchUncompressedSizeMax);
static_assert(kReceiveBufferMin <= kReceivedBeforeHeaderMax);
static_assert(kClientIdSizeMax + 16 < kReceivedBeforeHeaderMax, "every header without tags is read");
static_assert(kFrameCopiedMax < kReceiveBufferMin);
static_assert(kFrameSizeMax <= INT32_MAX, "sizes on the wire are int32");
static_assert(kFrameSizeMax <= kMessageSizeMax && kMessageSizeMax + kFetchSizeMax + kBatchSizeMax <= INT32_MAX,
              "a response has its records and one batch that is larger than it should be");
static_assert(kSettingNameSizeMax + kSettingValueSizeMax < kPropertiesSizeMax, "the longest setting fits a file");

}  // namespace ottla::limits
