// All limits on sizes, counts and depths that a client, a peer or a file could otherwise drive up. There is a
// section for each module. The static_asserts at the end check the limits against each other.
//
// Limits that an operator may change are settings (core/model/settings.h). The constants here are the widest
// range of those settings, and fixed.
#pragma once

#include <cstddef>
#include <cstdint>

namespace ottla::limits {

inline constexpr size_t kKiB = 1024;
inline constexpr size_t kMiB = 1024 * kKiB;

// --- Frames and requests

inline constexpr size_t kFrameSizeMax = 100 * kMiB;  // one request; socket.request.max.bytes cannot be more
inline constexpr size_t kUnauthenticatedFrameSizeMax =
    512 * kKiB;  // before authentication: SASL tokens and ApiVersions fit
inline constexpr size_t kClientIdSizeMax = 32767;

// Memory that decoding one request may use beside its frame. Well-formed requests need up to 16 times their size,
// because an empty string has 1-3 bytes on the wire and 16-48 in memory. A request that needs more than the
// cap is malformed.
inline constexpr size_t kArenaSizeMin = 64 * kKiB;
inline constexpr size_t kArenaSizePerFrameByte = 16;
inline constexpr size_t kArenaSizeMax = 64 * kMiB;
constexpr size_t arena_size_max(size_t frame_size) {
  if (frame_size > (kArenaSizeMax - kArenaSizeMin) / kArenaSizePerFrameByte) return kArenaSizeMax;
  return kArenaSizeMin + kArenaSizePerFrameByte * frame_size;
}

// Unknown tagged fields in one message. The decoder skips them and keeps nothing, so the limit on memory does not cover
// them, but each costs the loop 14 ns. A newer client sends one or two in a struct.
inline constexpr size_t kTagsSkippedMax = 50'000;

// Elements in all arrays of one request: topics, partitions, names, numbers. Each element can cost the loop some work
// while other clients wait, so a request with more is malformed. The limit is enough to name every partition of a
// cluster.
inline constexpr size_t kRequestElementsMax = 250'000;

// Largest encoded message, not counting records that are sent from files. A larger one is not sent, and its connection
// closes. (Most clients accept 100 MB.) The second limit is for the records of one fetch, whatever the settings allow.
inline constexpr size_t kMessageSizeMax = 256 * kMiB;
inline constexpr size_t kFetchSizeMax = 1024 * kMiB;

inline constexpr size_t kArenaRetainedMax =
    256 * kKiB;  // memory that an arena keeps for the next message of its connection

inline constexpr size_t kStringSizeMax = 32767;    // an int16 length, as old versions encode it
inline constexpr int kMessageNestingMax = 6;       // fixed by the message types, none of which is recursive
inline constexpr size_t kSliceSizeMin = 4 * kKiB;  // smaller pieces are copied into a response instead of referenced

// Largest batch of a producer that is decompressed on the loop, and largest one that is compressed again there, which
// takes gzip and zstd many times as long. Larger batches are jobs.
inline constexpr size_t kInlineUncompressedMax = 64 * kKiB;
inline constexpr size_t kInlineConvertedMax = 16 * kKiB;
// Record errors that one Produce response lists. The producer treats the other records of such a batch as valid, and
// gets their errors when it sends them again.
inline constexpr size_t kRecordErrorsMax = 10'000;
// Producers that have to send a rejected batch again before their next ones are accepted, in all partitions together.
inline constexpr size_t kRejectedBatchesMax = 10'000;
// Partitions in all fetch sessions together. When they are full, further clients fetch without a session.
inline constexpr size_t kFetchSessionPartitionsMax = 200'000;

// --- Names

inline constexpr size_t kTopicNameSizeMax = 249;  // "-<partition>" and Kafka's suffixes must still fit a file name
inline constexpr size_t kFileNameSizeMax = 255;
inline constexpr size_t kPrincipalSizeMax = kStringSizeMax;
inline constexpr size_t kScramSaltMax = 1024;
inline constexpr size_t kAclsMax = 100'000;
inline constexpr size_t kPendingAuthenticationsMax = 1000;  // connections that have not authenticated yet
inline constexpr size_t kUnauthenticatedRequestsMax = 16;   // of a connection; more responses would not fit its socket
inline constexpr size_t kPasswordSizeMax = 4 * kKiB;
inline constexpr size_t kCachedPasswordsMax = 10'000;  // users whose next PLAIN authentication is fast
inline constexpr size_t kTokenSizeMax = 32 * kKiB;
inline constexpr size_t kInvitationsMax = 100;  // that are open at one time
inline constexpr size_t kCertificateNamesMax = 100;

// --- Record batches

inline constexpr size_t kBatchOverhead = 12;  // base offset and length, which Kafka's max.message.bytes includes
inline constexpr size_t kBatchSizeMax = kFrameSizeMax;
inline constexpr size_t kMaxMessageBytesDefault = kMiB + kBatchOverhead;
// Largest size of the records in one compressed batch; a batch that claims more is a decompression bomb. This is also
// the largest window of zstd's highest level, so a frame that states the size of its content may have a single segment.
inline constexpr size_t kBatchUncompressedSizeMax = 128 * kMiB;
inline constexpr int kZstdWindowLogMax = 27;
// Memory that a reusable buffer or decompressor keeps between two batches; a larger one is freed.
inline constexpr size_t kScratchRetainedSizeMax = 16 * kMiB;

// --- Connections

// Bytes that a connection may send before a valid request header was read. This limits headers, too.
inline constexpr size_t kReceivedBeforeHeaderMax = 64 * kKiB;
inline constexpr size_t kReceiveBufferMin = 16 * kKiB;
// A connection gets a buffer as large as its last frame from the beginning, up to the first limit. The second one is
// for all such buffers together. Beyond these limits a buffer starts small and doubles as bytes arrive.
inline constexpr size_t kReceiveBufferExpectedMax = kMiB + 128 * kKiB;
inline constexpr size_t kReceiveBuffersExpectedMax = 32 * kMiB;
inline constexpr size_t kFrameCopiedMax = 4 * kKiB;        // smaller frames are copied out of the receive buffer
inline constexpr size_t kRequestsInFlightMax = 32;         // begun, without a response yet; per connection
inline constexpr size_t kOutputUnsentMax = kMiB;           // per connection; beyond it no further request is begun
inline constexpr size_t kPooledBlockBytesMax = 16 * kMiB;  // free in the pool of buffers
inline constexpr size_t kPooledRequestsMax = 256;          // free in the pool of requests

// --- The log

inline constexpr size_t kCheckpointFileSizeMax =
    128 * kMiB;                                      // Kafka's checkpoints and ours, with a line for each partition
inline constexpr size_t kLeaderEpochsMax = 100'000;  // lines of one leader-epoch-checkpoint
inline constexpr size_t kLeaderEpochFileSizeMax = 4 * kMiB;
inline constexpr size_t kPartitionMetadataSizeMax = 4 * kKiB;
inline constexpr size_t kProducersMax = 100'000;  // remembered by one partition
inline constexpr size_t kProducerWindow = 5;      // batches of a producer: Kafka's number of them in flight
inline constexpr size_t kProducerSnapshotSizeMax = 64 * kMiB;
inline constexpr size_t kIndexFileSizeMax = 128 * kMiB;  // segment.index.bytes may ask for less
inline constexpr size_t kAbortedIndexSizeMax = 64 * kMiB;
inline constexpr size_t kSideFileSizeMax = 64 * kMiB;
inline constexpr size_t kReplacementNoteSizeMax = 4 * kKiB;
inline constexpr size_t kPartitionsPerDirectoryMax = 1'000'000;
inline constexpr size_t kSegmentsPerPartitionMax = 1'000'000;
inline constexpr int64_t kSegmentSizeMax = INT32_MAX;  // positions in an index are int32
// Unsynced bytes that one partition keeps in memory, to write them again if the sync fails. With more than that, a
// failed sync takes the partition offline.
inline constexpr size_t kUnsyncedRetainedMax = 64 * kMiB;
// Memory for the keys of one compaction pass, 24 bytes each. More keys take more passes. Kafka's number.
inline constexpr size_t kCleanerMapSizeMax = 128 * kMiB;

// --- Metadata

inline constexpr int32_t kPartitionsMax = 200'000;            // in the cluster; one topic may have them all
inline constexpr size_t kMetadataTransactionMax = 1'000'000;  // records in one transaction of the metadata log
inline constexpr size_t kReplicasMax = UINT16_MAX;            // in all lists of brokers of one partition
inline constexpr size_t kPartitionsPerRequestMax = 10'000;    // created by one request; Kafka's number
inline constexpr size_t kMetadataBatchSizeMax = 16 * kMiB;    // records that one request may write
inline constexpr size_t kControllerRequestsMax = 10'000;      // executed but not yet committed
inline constexpr int32_t kProducerIdBlockSize = 1000;         // Kafka's number

// --- Administration

inline constexpr size_t kAutoCreatedTopicsMax = 1000;  // by one Metadata request; the client asks again for the rest
inline constexpr size_t kConfigResourcesDescribedMax = 20'000;  // by one DescribeConfigs request; the rest are refused

// --- Replicas

inline constexpr size_t kMetaPropertiesSizeMax = 64 * kKiB;
inline constexpr size_t kClusterIdSizeMax = 255;

// --- The metadata log

inline constexpr size_t kQuorumStateSizeMax = 64 * kKiB;
inline constexpr size_t kSnapshotSizeMax = 1024 * kMiB;
inline constexpr size_t kQuorumVotersMax = 9;  // four of them may fail; more would only make every commit slower

// --- Links between nodes (cluster/rpc/peer.capnp)

inline constexpr size_t kPeerControlSizeMax = 64 * kKiB;                 // larger messages take the data connection
inline constexpr size_t kPeerMessageSizeMax = kFrameSizeMax + kMiB;      // a forwarded request is the largest
inline constexpr size_t kUnauthenticatedPeerSizeMax = 64 * kKiB;         // all that it sends before it authenticates
inline constexpr size_t kPeersMax = 10'000;                              // nodes that a node knows
inline constexpr size_t kUnauthenticatedPeersMax = 64;                   // connections that have not authenticated yet
inline constexpr size_t kPeerPartitionsMax = 100;                        // in a request about a transaction
inline constexpr size_t kPeerInFlightSizeMax = 2 * kPeerMessageSizeMax;  // unacknowledged bytes sent to one node
inline constexpr size_t kPeerOutOfOrderMax = 10'000;                     // messages of a node that arrived out of order

// --- Settings and their files

inline constexpr size_t kPropertiesSizeMax = kMiB;         // a file of settings, certificates or keys
inline constexpr size_t kPropertiesCountMax = 10'000;      // settings in it
inline constexpr size_t kSettingNameSizeMax = 1024;        // prefixed forms included
inline constexpr size_t kSettingValueSizeMax = 64 * kKiB;  // certificates in PEM are the longest
inline constexpr size_t kSettingListMax = 1000;            // entries of a list

// --- Groups

// Names of groups, members, instances and protocols. Records store their lengths in 16 bits.
inline constexpr size_t kGroupStringSizeMax = 15 * kKiB;
// Subscriptions by regular expression. When topics change, the expression is matched against each of them, which takes
// at most one step for each pair of instruction and character.
inline constexpr size_t kPatternSizeMax = 8 * kKiB;
inline constexpr size_t kPatternProgramMax = 4'000;
inline constexpr int kPatternDepthMax = 200;

// --- Transactions

// The record of an open transaction, which lists all its partitions. The record of its end is hardly larger.
inline constexpr size_t kTransactionRecordSizeMax = 512 * kKiB;
inline constexpr size_t kTransactionalIdsMax = 1'000'000;  // per coordinator

// --- Assignors

// Steps that the sticky assignor takes to balance unequal subscriptions. They are counted and not timed, so that
// every machine computes the same assignment. A group that needs more steps gets a valid one that is less balanced.
inline constexpr int64_t kAssignorWorkMax = 50'000'000;
inline constexpr size_t kUniformRoundsMax = 16;  // Kafka's number; another one would give other assignments

// --- Relations between the limits

static_assert(kUnauthenticatedFrameSizeMax < kFrameSizeMax);
static_assert(kArenaSizeMin < kArenaSizeMax);
static_assert(arena_size_max(0) == kArenaSizeMin && arena_size_max(kFrameSizeMax) == kArenaSizeMax);
static_assert(kArenaSizePerFrameByte * kFrameSizeMax > kArenaSizeMax,
              "the cap on the arena is what bounds large frames");
static_assert(kTopicNameSizeMax + sizeof("-99999") - 1 <= kFileNameSizeMax, "a partition directory is a file name");
static_assert(kTopicNameSizeMax <= kStringSizeMax);
static_assert(kPeerPartitionsMax * (kTopicNameSizeMax + 64) + kStringSizeMax < kPeerControlSizeMax,
              "requests about a transaction do not take the data connection");
static_assert(size_t{kPartitionsMax} * (kTopicNameSizeMax + 128) <= kCheckpointFileSizeMax, "all can be remembered");
static_assert(size_t{kPartitionsMax} <= kRequestElementsMax, "one request may name all");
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
