// All limits on sizes, counts and depths that a client, a peer or a file could otherwise drive up. There is a
// section for each module. The static_asserts at the end check the limits against each other.
//
// Limits that an operator may change are settings (core/foundation/model/settings.h). The constants here are the widest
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
// while other clients wait, so a request with more is malformed. The same holds for the size of all its strings and
// bytes, without records. Both limits grow with the cluster, so that a request can name every partition of a broker.
inline constexpr size_t kRequestElementsBase = 50'000;
inline constexpr size_t kRequestElementsMax = 250'000;
constexpr size_t request_elements_max(size_t partition_count) {
  const size_t count = kRequestElementsBase + 4 * partition_count;
  return count < kRequestElementsMax ? count : kRequestElementsMax;
}
inline constexpr size_t kRequestTextSizeBase = 8 * kMiB;
constexpr size_t request_text_size_max(size_t partition_count) { return kRequestTextSizeBase + 256 * partition_count; }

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
// Records that a job compresses again, unless max.message.bytes is larger. Above the second size it uses no level above
// the default, because the highest levels take seconds and 17 MB for each MiB.
inline constexpr size_t kConvertedSizeMax = 16 * kMiB;
inline constexpr size_t kHighlyCompressedSizeMax = kMiB;
// Record errors that one Produce response lists. The producer treats the other records of such a batch as valid, and
// gets their errors when it sends them again.
inline constexpr size_t kRecordErrorsMax = 10'000;
inline constexpr size_t kRecordErrorSizeMax = 1000;  // a longer message is cut
// Producers that have to send a rejected batch again before their next ones are accepted, in all partitions together.
// At least this many of the latest ones are remembered, and at most twice as many.
inline constexpr size_t kRejectedBatchesMax = 50'000;
// Partitions in all fetch sessions together. When they are full, further clients fetch without a session.
inline constexpr size_t kFetchSessionPartitionsMax = 500'000;
inline constexpr size_t kFetchSessionMissingMax =
    1000;  // partitions of a session that are unknown, elsewhere or denied
inline constexpr size_t kFetchCopiedSizeMax = 4 * kMiB;     // of one response; further small pieces are sent from files
inline constexpr size_t kTopicsWithMetricsMax = 1000;       // the other topics of a node share one series
inline constexpr size_t kGroupTopicsWithMetricsMax = 5000;  // the same for the lag of a group in a topic
inline constexpr size_t kCountedErrorsBodySizeMax =
    64 * kKiB;  // errors in a larger response of the controller are not counted
inline constexpr size_t kCachedTopicConfigsMax = 200'000;

// --- Names

inline constexpr size_t kTopicNameSizeMax = 249;  // "-<partition>" and Kafka's suffixes must still fit a file name
inline constexpr size_t kFileNameSizeMax = 255;
inline constexpr size_t kPrincipalSizeMax = kStringSizeMax;
inline constexpr size_t kScramSaltMax = 1024;
inline constexpr size_t kAclsMax = 100'000;
inline constexpr size_t kClientQuotasMax = 100'000;         // each value of each entity counts
inline constexpr size_t kQuotaNameSizeMax = kKiB;           // of the user or the client id that a quota names
inline constexpr size_t kQuotaBucketsMax = 100'000;         // of a node; further clients share one for each quota
inline constexpr size_t kPendingAuthenticationsMax = 1000;  // connections that have not authenticated yet
inline constexpr size_t kUnauthenticatedRequestsMax = 16;   // of a connection; more responses would not fit its socket
inline constexpr size_t kPasswordSizeMax = 4 * kKiB;
inline constexpr size_t kJaasUsersMax = 1000;          // of a listener; the start hashes each password for milliseconds
inline constexpr size_t kClientFileAddressesMax = 5;   // nodes that a generated client configuration file lists
inline constexpr size_t kCachedPasswordsMax = 10'000;  // users whose next PLAIN authentication is fast
inline constexpr size_t kScramMessageSizeMax =
    2 * kKiB;  // the server keeps copies of the first; real ones have 100 bytes
// Of the certificates that a client or another node presents. OpenSSL decodes them all before it verifies any.
inline constexpr size_t kClientChainSizeMax = 16 * kKiB;
inline constexpr size_t kPeerChainSizeMax = 4 * kKiB;
inline constexpr size_t kTokenSizeMax = 32 * kKiB;
inline constexpr size_t kTokenGroupsSizeMax = 16 * kKiB;      // of the names of all groups in one token
inline constexpr size_t kTokenKeysMax = 100;                  // in the key set of an issuer
inline constexpr size_t kIssuerResponseSizeMax = 256 * kKiB;  // with a key set or a token
inline constexpr size_t kInvitationsMax = 100;                // that are open at one time
inline constexpr size_t kCertificateNamesMax = 100;
inline constexpr size_t kListedClientsMax = 100;  // addresses that a node reports in each list of `ottla ca`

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
// for all buffers together. Beyond it a connection reads only a little more than its present frame.
inline constexpr size_t kReceiveBufferExpectedMax = kMiB + 128 * kKiB;
inline constexpr size_t kReceiveBuffersExpectedMax = 32 * kMiB;
inline constexpr size_t kFrameCopiedMax = 4 * kKiB;  // smaller frames are copied out of the receive buffer
inline constexpr size_t kRequestsInFlightMax = 32;   // begun, without a response yet; per connection
// librdkafka sends a Produce request for each partition, and a sync round should take all of them. So a connection may
// have more small ones in flight, up to this number and this size of all their frames.
inline constexpr size_t kProducesInFlightMax = 1024;
inline constexpr size_t kProducesInFlightSizeMax = kMiB;
inline constexpr size_t kOutputUnsentMax = kMiB;            // per connection; beyond it no further request is begun
inline constexpr size_t kPooledBlockBytesMax = 16 * kMiB;   // free in the pool of buffers
inline constexpr size_t kPooledRequestsMax = 256;           // free in the pool of requests
inline constexpr size_t kPooledRequestsSizeMax = 4 * kMiB;  // of their arenas
inline constexpr size_t kClosingOutputSizeMax = 16 * kKiB;  // memory of the output for which a close waits

// --- Jobs that a user's request starts (core/broker/runtime/job_queue.h)

inline constexpr size_t kUserJobsMax = 3;       // that run at a time
inline constexpr size_t kJobsOfOneUserMax = 2;  // so another user always finds a thread
inline constexpr size_t kJobBatchesMax = 256;   // that one job validates
inline constexpr size_t kJobResultSizeMax =
    kMiB;  // a job that has converted this much leaves the other batches to the next

// --- The log

inline constexpr size_t kFilesOpenMin = 48;  // the smallest budget of open files with which a broker works
// Records that a data directory copies into memory for fetch responses, when no more files may stay open for them.
// Beyond it each response gets one batch.
inline constexpr size_t kCopiedSlicesSizeMax = 64 * kMiB;
inline constexpr size_t kCheckpointFileSizeMax = 128 * kMiB;  // Kafka's checkpoints, with a line for each partition
inline constexpr size_t kLeaderEpochsMax = 100'000;           // lines of one leader-epoch-checkpoint
inline constexpr size_t kLeaderEpochFileSizeMax = 4 * kMiB;
inline constexpr size_t kPartitionMetadataSizeMax = 4 * kKiB;
inline constexpr size_t kProducersMax = 100'000;                 // remembered by one partition
inline constexpr int64_t kMirroredOffsetMax = int64_t{1} << 62;  // so that producers can go on after a promotion
inline constexpr size_t kMirrorAbortsMax = 256;                  // markers that one request appends to a partition
inline constexpr size_t kMirrorSourceSizeMax = 255;              // of ottla.mirror.source, which responses repeat
inline constexpr size_t kMirrorProblemSizeMax = 400;             // of a copier's report; the rest is cut off
inline constexpr size_t kProducerWindow = 5;  // batches of a producer: Kafka's number of them in flight
inline constexpr size_t kProducerSnapshotSizeMax = 64 * kMiB;
inline constexpr size_t kIndexFileSizeMax = 128 * kMiB;     // segment.index.bytes may ask for less
inline constexpr size_t kAbortedIndexSizeMax = 512 * kMiB;  // enough for a segment full of aborted transactions
inline constexpr size_t kSideFileSizeMax = 1024 * kMiB;     // a side file grows by 32 MiB for each TiB of its partition
inline constexpr size_t kJournalFilesMax = 6;         // with more, which failed logs keep, a journal copies no batches
inline constexpr size_t kJournalRoundSizeMax = kMiB;  // of the batches that one frame copies
inline constexpr size_t kPartitionsPerDirectoryMax = 1'000'000;
inline constexpr size_t kSegmentsPerPartitionMax = 1'000'000;
inline constexpr int64_t kSegmentSizeMax = INT32_MAX;  // positions in an index are int32
// Unsynced bytes that one partition keeps in memory, to write them again if the sync fails. With more than that, a
// failed sync takes the partition offline.
inline constexpr size_t kUnsyncedRetainedMax = 64 * kMiB;
// Memory for the keys of one compaction pass, 24 bytes each. More keys take more passes. Kafka's number.
inline constexpr size_t kCleanerMapSizeMax = 128 * kMiB;

// --- Metadata

inline constexpr int32_t kPartitionsMax = 2'000'000;  // in the cluster
inline constexpr size_t kPartitionsPerTopicMax =
    100'000;                                              // an index has five digits, so that any name fits a file name
inline constexpr size_t kReplicasPerBrokerMax = 200'000;  // of all topics
inline constexpr size_t kMetadataCacheSizeMax = 128 * kMiB;   // encoded topics that a node keeps for Metadata responses
inline constexpr size_t kMetadataTransactionMax = 1'000'000;  // records in one transaction of the metadata log
inline constexpr size_t kReplicasMax = UINT16_MAX;            // in all lists of brokers of one partition
inline constexpr size_t kPartitionsPerRequestMax = 10'000;    // created by one request; Kafka's number
inline constexpr size_t kMetadataBatchSizeMax = 16 * kMiB;    // records that one request may write
inline constexpr size_t kControllerRequestsMax = 10'000;      // executed but not yet committed
inline constexpr int32_t kProducerIdBlockSize = 1000;         // Kafka's number

// --- Administration

inline constexpr size_t kAutoCreatedTopicsMax = 1000;  // by one Metadata request; the client asks again for the rest
inline constexpr size_t kConfigResourcesDescribedMax = 20'000;  // by one DescribeConfigs request; the rest are refused
inline constexpr size_t kOtherConfigsDescribedMax = 20'000;     // settings of groups and brokers in such a response
inline constexpr size_t kAclFilterWorkMax =
    2'000'000;  // ACLs that a DeleteAcls request compares; one that it lists again counts 100

// --- Replicas

inline constexpr size_t kMetaPropertiesSizeMax = 64 * kKiB;
inline constexpr size_t kClusterIdSizeMax = 255;

// --- The metadata log

inline constexpr size_t kQuorumStateSizeMax = 64 * kKiB;
inline constexpr size_t kSnapshotSizeMax = 1024 * kMiB;
inline constexpr size_t kQuorumVotersMax = 9;  // four of them may fail; more would only make every commit slower

// --- Nodes that share a process, in a simulation too

inline constexpr size_t kProcessNodesMax = 100;
inline constexpr size_t kProcessNodeDescriptorsMin = 32;  // for each: its directory, listener, clients and a few logs
// How many of them bootstrap their cluster and vote: all, or the first five if a quorum cannot have that many.
constexpr size_t process_voter_count(size_t node_count) { return node_count <= kQuorumVotersMax ? node_count : 5; }
inline constexpr size_t kFaultsMax = 10'000;       // that last at a time; every link of the largest cluster can be cut
inline constexpr size_t kFaultHistoryMax = 1'000;  // that have ended
inline constexpr size_t kRequestLogEntriesMax = 20'000;
inline constexpr size_t kRequestLogSizeMax = 32 * kMiB;
inline constexpr size_t kLoggedMessageSizeMax = 256 * kKiB;  // as JSON
inline constexpr size_t kClientErrorsMax = 20;               // distinct ones, for the report of a failed test
inline constexpr size_t kDelayedClosedConnectionsMax = 256;  // per node; the delayed requests of others are lost
// advance_time(): the calls in a cluster's life, and what they add to one age. That is 200 years: a setting that means
// "for ever" counts as 292 years, and must never be reached.
inline constexpr size_t kTimeAdvancesMax = 100'000;
inline constexpr int64_t kAddedAgeMsMax = int64_t{200} * 365 * 24 * 3600 * 1000;

// --- Links between nodes (cluster/transport/rpc/peer.capnp)

inline constexpr size_t kPeerControlSizeMax = 64 * kKiB;                 // larger requests take the data connection
inline constexpr size_t kPeerMessageSizeMax = kFrameSizeMax + kMiB;      // a forwarded request is the largest
inline constexpr size_t kUnauthenticatedPeerSizeMax = 64 * kKiB;         // all that it sends before it authenticates
inline constexpr size_t kPeersMax = 10'000;                              // nodes that a node knows
inline constexpr size_t kUnauthenticatedPeersMax = 64;                   // connections that have not authenticated yet
inline constexpr size_t kPeerPartitionsMax = 100;                        // in a request about a transaction
inline constexpr size_t kEndOffsetsPartitionsMax = 1000;                 // in a request for the lag of groups
inline constexpr size_t kPeerInFlightSizeMax = 2 * kPeerMessageSizeMax;  // unacknowledged bytes sent to one node
inline constexpr size_t kPeerOutOfOrderMax = 10'000;                     // messages of a node that arrived out of order

// --- Replication (core/replication/replica/replication_traffic.h) and the appends of a turn (core/broker/api/append_queue.h)

inline constexpr size_t kReplicationPartitionsMax = 1'000;  // in one message
inline constexpr size_t kLeaderTailsSizeMax = 16 * kMiB;    // batches that a node keeps in memory for its followers
inline constexpr size_t kQueuedBatchSizeMax = 64 * kKiB;    // a larger batch gets a write of its own
inline constexpr size_t kQueuedBatchesSizeMax = 256 * kKiB;
inline constexpr size_t kQueuedRequestsMax = 256;
inline constexpr size_t kBatchesInWriteMax = 64;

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
// The topology of a streams group. A topic counts each time that a subtopology names it.
inline constexpr size_t kSubtopologiesMax = 1000;
inline constexpr size_t kTopologyTopicsMax = 10'000;
inline constexpr size_t kTopologyConfigsMax = 30'000;  // of all its internal topics
inline constexpr size_t kSubtopologyIdSizeMax = 36;    // Kafka Streams uses small numbers
// Active tasks of a group. With such ids and two standbys each, a target assignment fits into one batch.
inline constexpr size_t kStreamsTasksMax = 20'000;
inline constexpr size_t kStreamsClientTagsMax = 100;  // of a member
// The latest new topics that a broker lists for its groups. A group that has missed more matches all topics again.
inline constexpr size_t kCreatedTopicsListedMax = 10'000;
// The snapshot of a share-partition. No value of share.partition.max.record.locks allows more ranges.
inline constexpr size_t kShareRangesMax = 10'000;
inline constexpr size_t kDeadLetterProblemSizeMax = 512;
inline constexpr size_t kShareGroupIdSizeMax = 255;  // every save repeats it
inline constexpr size_t kShareMemberTopicsMax = 1000;
// Share groups never expire. These two hold for each partition of __consumer_offsets.
inline constexpr size_t kShareGroupsMax = 10'000;
inline constexpr size_t kStoredSharePartitionsMax = 100'000;
inline constexpr size_t kJoinProtocolsMax = 32;  // of a member
// The memory of a classic group. Its record must fit into one batch, which keeps a working group smaller.
inline constexpr size_t kClassicGroupSizeMax = 16 * kMiB;
// Topics and partitions that are read from a classic member's subscription or assignment.
inline constexpr size_t kEmbeddedElementsMax = 100'000;
// A member of a consumer group. The records of more would not fit into one batch.
inline constexpr size_t kMemberTopicsMax = 20'000;
// Of all different subscriptions of a group together.
inline constexpr size_t kGroupTopicsMax = 100'000;
inline constexpr size_t kGroupPatternsMax = 100;
// Steps of regular expressions: in one heartbeat, after which the next one continues, and for one transactional id.
inline constexpr int64_t kPatternStepsMax = 2'000'000;
inline constexpr int64_t kListingPatternStepsMax = 100'000'000;  // for all ids of a ListTransactions
inline constexpr size_t kSessionTimeoutsPerTurnMax = 200;        // of one kind of group at one coordinator
inline constexpr size_t kOffsetFetchNamesMax = 50'000;           // groups and topics in a request

// --- Transactions

// The record of an open transaction, which lists all its partitions. The record of its end is hardly larger.
inline constexpr size_t kTransactionRecordSizeMax = 512 * kKiB;
inline constexpr size_t kTransactionalIdsMax = 1'000'000;  // per coordinator
inline constexpr size_t kMarkersPerRequestMax = 1000;      // in WriteTxnMarkers, which nodes do not send

// --- Delivery to share groups (core/broker/share)

inline constexpr size_t kShareMemberIdSizeMax = 36;             // Kafka's number: a UUID as text
inline constexpr size_t kShareSessionPartitionsMax = 10'000;    // in one session
inline constexpr size_t kShareSessionsPartitionsMax = 500'000;  // in all sessions of a node
inline constexpr size_t kSmallShareSessionPartitionsMax = 250;  // in one session, when the node has that many
inline constexpr size_t kShareBatchesPerReadMax = 1024;         // whose headers one read of a partition looks at
// Batches whose records are delivered a few at a time are kept uncompressed. A larger batch is sent whole.
inline constexpr size_t kUnpackedBatchSizeMax = 2 * kMiB;
inline constexpr size_t kUnpackedBatchesSizeMax = 32 * kMiB;
inline constexpr size_t kDeadLetterWritesMax = 16;  // that a node has in flight, each with one batch
// The reasons of dead records that wait for their letters: in one share-partition, and in all those of a node.
inline constexpr size_t kPartitionDeadReasonsSizeMax = 2 * kMiB;
inline constexpr size_t kDeadReasonsSizeMax = 16 * kMiB;
inline constexpr size_t kRevivedOffsetsMax = 500;  // in one ReviveRecords request

// --- Assignors

// Steps that the sticky assignor takes to balance unequal subscriptions. They are counted and not timed, so that
// every machine computes the same assignment. A group that needs more steps gets a valid one that is less balanced.
inline constexpr int64_t kAssignorWorkMax = 50'000'000;
inline constexpr size_t kUniformRoundsMax = 16;  // Kafka's number; another one would give other assignments

// --- Clients of a schema registry (cluster/clients/records)

inline constexpr size_t kClientReferenceDepthMax = 100;     // a schema refers to one that refers to another
inline constexpr size_t kClientReferencesMax = 2'000;       // versions that one schema needs, directly or not
inline constexpr size_t kClientSchemasMax = 1'000;          // in a cache
inline constexpr size_t kClientSchemasSizeMax = 32 * kMiB;  // of their texts, with those of their references

// --- Mirrors and archives (cluster/clients/mirror)

inline constexpr size_t kCopierFetchesSizeMax =
    12 * kMiB;  // from all brokers of a source, but at least 1 MiB from each
inline constexpr size_t kArchiveObjectSizeMax = 16 * kMiB;     // unless it has one larger batch
inline constexpr size_t kArchiveTransfersMax = 8;              // at a time,
inline constexpr size_t kArchiveTransfersSizeMax = 32 * kMiB;  // and their bytes
inline constexpr size_t kArchiveIndexExtentsMax = 50'000;      // indexes are merged up to this size
inline constexpr size_t kArchiveJsonValuesMax = 20'000'000;    // of one file: a state with a million partitions

// --- JSON (core/foundation/json)

inline constexpr size_t kJsonDepthMax = 200;  // a nested Avro record takes three or four levels
inline constexpr size_t kJsonValuesMax = 1'000'000;

// --- HTTP (cluster/transport/http)

inline constexpr size_t kHttpBodySizeMax = 4 * kMiB;   // of a request
inline constexpr size_t kHttpHeadSizeMax = 32 * kKiB;  // the first line and the headers; a token may be large
inline constexpr size_t kHttpHeadersMax = 100;
inline constexpr size_t kHttpConnectionsMax = 2048;            // of a port, if the descriptors allow it
inline constexpr size_t kHttpUnauthenticatedRequestsMax = 16;  // of a connection; it is closed then
inline constexpr size_t kHttpUnsentSizeMax = 64 * kKiB;        // beyond this, the next request of a connection waits
inline constexpr size_t kHttpBufferedSizeMax = 64 * kMiB;      // of a port that belongs to no node
inline constexpr size_t kHttpResponseSizeMax = 256 * kMiB;     // that our client takes
inline constexpr size_t kHttpTurnReadSizeMax = 256 * kKiB;  // beyond this, a connection gets one small read in a turn

// --- The console (cluster/server/console)

inline constexpr size_t kActivitySamplesMax = 361;  // of a broker's throughput: one hour
inline constexpr size_t kActivityEventsMax = 512;   // elections and changes of ISRs that a broker remembers
inline constexpr size_t kConsoleConnectionsMax = 128;
inline constexpr size_t kConsoleThreadsMax = 8;  // requests that run at a time
inline constexpr size_t kConsoleSessionsMax = 64;
inline constexpr size_t kConsoleRowsMax = 500;              // topics, partitions or records in a response
inline constexpr size_t kConsolePartitionsMax = 2000;       // whose logs one request may ask about
inline constexpr size_t kConsoleGroupsMax = 200;            // whose offsets one request fetches
inline constexpr size_t kConsoleRecordsSizeMax = 4 * kMiB;  // of the records in a response, but it has at least one
inline constexpr size_t kConsolePreviewSizeMax = 2 * kKiB;  // of a key, value or header in a list of records
inline constexpr size_t kConsoleSimulationStepsMax = 500;
inline constexpr size_t kConsoleUserRequestsMax = 32;            // that run or wait
inline constexpr size_t kConsoleOperationMemoryMin = 16 * kMiB;  // enough for a batch of the default max.message.bytes
inline constexpr size_t kConsolePatternMemoryMax = kMiB;
inline constexpr size_t kConsolePatternCountsMax = 4000;  // the sum of its {n}; compiling takes quadratic time
// A pattern's instructions times the bytes of one key or value. A match cannot be interrupted.
inline constexpr size_t kConsolePatternStepsMax = 50'000'000;

// --- Schema registry

inline constexpr size_t kSchemaSizeMax = 512 * kKiB;         // of its text
inline constexpr size_t kSchemaMetadataSizeMax = 64 * kKiB;  // of its metadata and its rule set together
inline constexpr size_t kSubjectMetadataSizeMax = 4 * kMiB;  // of all versions
inline constexpr size_t kSchemaReferencesMax = 500;          // direct and indirect ones
inline constexpr size_t kSchemaReferenceDepthMax = 32;
inline constexpr size_t kSchemaWithReferencesSizeMax = 8 * kMiB;
inline constexpr size_t kSubjectSizeMax = kKiB;       // also of a reference's name
inline constexpr size_t kSubjectVersionsMax = 5'000;  // this and the next four count what is soft-deleted, too
inline constexpr size_t kRegistrySubjectsMax = 100'000;
inline constexpr size_t kRegistryVersionsMax = 200'000;
inline constexpr size_t kRegistryContextsMax = 1'000;
inline constexpr size_t kRegistrySizeMax = 256 * kMiB;    // of all versions
inline constexpr size_t kRegistryBodyValuesMax = 50'000;  // JSON values in a request
inline constexpr size_t kRegistryResponseSizeMax = 32 * kMiB;
inline constexpr size_t kRegistryMessagesMax = 20;               // incompatibilities in a response
inline constexpr size_t kRegistryInlineBodySizeMax = 32 * kKiB;  // a larger body is read in a job
inline constexpr size_t kRegistryInlineWorkSizeMax = 8 * kKiB;   // of the toy format; real ones always take a job
inline constexpr size_t kSchemaStepsMax = 100'000'000;           // of a request or a batch: a few seconds
inline constexpr size_t kSchemaStepsAtOnceMax = 10'000'000;      // of a library's call, which cannot be cancelled
inline constexpr size_t kSpareSchemasSizeMax = 16 * kMiB;  // parsed schemas that a job keeps and does not need now
inline constexpr size_t kSchemaCacheSizeMax = 256 * kMiB;  // parsed schemas, however large the memory budget is
inline constexpr size_t kSubjectReferencesMax = 20'000;    // of all versions: a deletion visits them in one turn
inline constexpr size_t kRegistryVisitsMax = 40'000;       // of versions along references, in one turn
inline constexpr size_t kRegistryInlineListSizeMax = 256 * kKiB;  // a larger list of schemas is written in a job

// --- The schema registry in a broker (core/broker/registry)

inline constexpr size_t kRegistryRequestsMax = 4096;         // that wait at a node, and as many at the leader
inline constexpr size_t kHttpPasswordChecksMax = 1024;       // requests that wait for the check of a password
inline constexpr size_t kRegistryFetchSizeMax = 256 * kKiB;  // that a view gets at a time, but at least one batch

// Validation of produced records: different schemas in one batch, in one lookup of a request, and in a broker's cache;
// and the refused records of a batch that the response lists.
inline constexpr size_t kBatchSchemasMax = 256;
inline constexpr size_t kSchemaLookupMax = 1024;
inline constexpr size_t kKnownSchemasMax = 4096;
inline constexpr size_t kSchemaViolationsMax = 100;

// --- Schema formats (cluster/schema)

inline constexpr size_t kValueDepthMax = 200;       // records, lists and maps inside each other, in a payload
inline constexpr int32_t kDecimalDigitsMax = 1000;  // converting a decimal takes quadratic time
inline constexpr size_t kDecimalSizeMax = 416;      // holds that many digits
// A payload as JSON, which repeats the schema's names and symbols: this size, and more for each of its bytes.
inline constexpr size_t kValueJsonSizeBase = 256 * kMiB;
inline constexpr size_t kValueJsonSizePerByte = 8;

// Typed columns (capi/src/typed_column.h). A type that many fields share is expanded for each of them.
inline constexpr size_t kArrowColumnsMax = 4096;
inline constexpr size_t kArrowDepthMax = 32;
inline constexpr size_t kArrowRowSizeMax = 256 * kMiB;
inline constexpr size_t kArrowBatchSizeMax = 32 * kMiB;  // the row that exceeds it is the last of its batch

// Avro
inline constexpr size_t kAvroNameSizeMax = 512;             // with the namespace, which many names may inherit
inline constexpr size_t kAvroReferencedTypesMax = 200'000;  // in all references of a schema
inline constexpr size_t kAvroStepsMax = 4'000'000;          // to encode a value, or to compare two schemas
inline constexpr size_t kAvroIncompatibilitiesMax = 100;    // that a check lists
inline constexpr size_t kAvroValuesBase = 1000;             // fields and items that any payload may have,
inline constexpr size_t kAvroValuesPerByteMax = 64;         // and how many more for each of its bytes

// Protobuf

inline constexpr size_t kProtobufDepthMax = 30;               // messages inside each other; libprotobuf takes 31
inline constexpr size_t kProtobufOptionDepthMax = 16;         // messages inside each other in an option's value
inline constexpr size_t kProtobufBracketDepthMax = 128;       // of all kinds, in a text; it has room for the two above
inline constexpr size_t kProtobufNameSizeMax = 512;           // of a full name
inline constexpr size_t kProtobufRangesMax = 1000;            // reserved and extension ranges of a message or an enum
inline constexpr size_t kProtobufImportsMax = 500;            // files that a schema imports, directly or not
inline constexpr size_t kProtobufImportsSizeMax = 4 * kMiB;   // of their descriptors
inline constexpr size_t kProtobufIncompatibilitiesMax = 100;  // that are reported
// A reference may bring its own descriptor.proto, whose binary form has at most this size.
inline constexpr size_t kProtobufOptionsFileSizeMax = 32 * kKiB;
// A decoder passes on absent fields, too. A payload may have this many fields, and more for each of its bytes.
inline constexpr size_t kProtobufFieldsMin = 1'000'000;
inline constexpr size_t kProtobufFieldsPerByte = 64;

// JSON Schema
inline constexpr size_t kJsonSchemaNodesMax = 100'000;             // subschemas, with those of the references
inline constexpr size_t kJsonSchemaDocumentsMax = 256;             // a schema and all that it references, in any way
inline constexpr size_t kJsonSchemaUrlSizeMax = 2 * kKiB;          // of an $id, which nested ones inherit
inline constexpr size_t kJsonSchemaDepthMax = 640;                 // subschemas inside each other, while validating
inline constexpr size_t kJsonSchemaProofDepthMax = 100;            // the same, while comparing two schemas
inline constexpr size_t kJsonSchemaStepsMax = 10'000'000;          // to compare two schemas, or to derive a type
inline constexpr size_t kJsonSchemaStepsPerPayload = 20'000;       // to validate or decode any payload,
inline constexpr size_t kJsonSchemaStepsPerByte = 128;             // and how many more for each of its bytes
inline constexpr size_t kJsonSchemaMessagesMax = 100;              // incompatibilities that a check lists
inline constexpr size_t kJsonSchemaPatternSizeMax = 8 * kKiB;      // text plus counts; compiling takes quadratic time
inline constexpr size_t kJsonSchemaPatternMemoryMin = 128 * kKiB;  // that RE2 may take for a pattern,
inline constexpr size_t kJsonSchemaPatternMemoryMax = 2 * kMiB;    // for one that does not fit into that,
inline constexpr size_t kJsonSchemaPatternsMemoryMax = 64 * kMiB;  // and for all of a schema with its references

// --- The audit log

inline constexpr size_t kAuditRequestSizeMax = kMiB;        // as JSON; a larger request is refused
inline constexpr size_t kAuditResponseSizeMax = 64 * kKiB;  // a larger one is truncated
inline constexpr size_t kAuditExcerptSizeMax = 4 * kKiB;    // of both, if nothing has changed
inline constexpr size_t kAuditNameSizeMax = 512;            // of a principal or a client id
inline constexpr size_t kAuditBytesPerSecond = 32 * kKiB;   // of one user and kind of event, at one node
inline constexpr size_t kAuditBurstSize = 2 * kMiB;
inline constexpr size_t kAuditAllBytesPerSecond = 128 * kKiB;  // of the changes of all users together
inline constexpr size_t kAuditAllBurstSize = 4 * kMiB;
inline constexpr size_t kAuditRatesMax = 4096;
inline constexpr size_t kAuditQueueSizeMax = 8 * kMiB;  // of the entries that wait for one partition
inline constexpr size_t kAuditBatchSize = 256 * kKiB;   // the entry that exceeds this is a batch's last
inline constexpr int64_t kAuditRetentionMs = int64_t{90} * 86'400'000;
inline constexpr int64_t kAuditRetentionMsMin = int64_t{7} * 86'400'000;
inline constexpr int64_t kAuditRetentionSize = 1024 * kMiB;  // of each partition
inline constexpr int64_t kAuditRetentionSizeMin = 256 * kMiB;

// --- Relations between the limits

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
