// A handle for every setting that the code reads: its scope, its name and the type of its value. Code reads a setting
// with `values.get(settings::kNumPartitions)`. A test compares the handles with the rows, and finds supported settings
// that no code reads.
#pragma once

#include "core/foundation/model/settings_values.h"

namespace ottla::settings {

using IntegerSetting = SettingHandle<int64_t>;
using BooleanSetting = SettingHandle<bool>;
using RealSetting = SettingHandle<double>;
using TextSetting = SettingHandle<std::string_view>;
using ListSetting = SettingHandle<SettingList>;

// --- Client quotas

inline constexpr IntegerSetting kProducerByteRate{SettingScope::quota, "producer_byte_rate"};
inline constexpr IntegerSetting kConsumerByteRate{SettingScope::quota, "consumer_byte_rate"};
inline constexpr RealSetting kRequestPercentage{SettingScope::quota, "request_percentage"};
inline constexpr RealSetting kControllerMutationRate{SettingScope::quota, "controller_mutation_rate"};
inline constexpr IntegerSetting kConnectionCreationRate{SettingScope::quota, "connection_creation_rate"};
inline constexpr IntegerSetting kQuotaWindowNum{SettingScope::node, "quota.window.num"};
inline constexpr IntegerSetting kQuotaWindowSizeSeconds{SettingScope::node, "quota.window.size.seconds"};
inline constexpr IntegerSetting kControllerQuotaWindowNum{SettingScope::node, "controller.quota.window.num"};
inline constexpr IntegerSetting kControllerQuotaWindowSizeSeconds{SettingScope::node,
                                                                  "controller.quota.window.size.seconds"};

// --- Topics

inline constexpr TextSetting kDurability{SettingScope::topic, "ottla.durability"};
inline constexpr BooleanSetting kKeySchemaValidation{SettingScope::topic, "confluent.key.schema.validation"};
inline constexpr BooleanSetting kValueSchemaValidation{SettingScope::topic, "confluent.value.schema.validation"};
inline constexpr TextSetting kKeySubjectNameStrategy{SettingScope::topic, "confluent.key.subject.name.strategy"};
inline constexpr TextSetting kValueSubjectNameStrategy{SettingScope::topic, "confluent.value.subject.name.strategy"};
inline constexpr BooleanSetting kPayloadValidation{SettingScope::topic, "ottla.schema.validation.payload"};
inline constexpr TextSetting kMirrorSource{SettingScope::topic, "ottla.mirror.source"};
inline constexpr TextSetting kOriginId{SettingScope::topic, "ottla.origin.id"};
inline constexpr TextSetting kMirrorBootstrapServers{SettingScope::topic, "ottla.mirror.bootstrap.servers"};
inline constexpr ListSetting kCleanupPolicy{SettingScope::topic, "cleanup.policy"};
inline constexpr IntegerSetting kCompressionGzipLevel{SettingScope::topic, "compression.gzip.level"};
inline constexpr IntegerSetting kCompressionLz4Level{SettingScope::topic, "compression.lz4.level"};
inline constexpr TextSetting kCompressionType{SettingScope::topic, "compression.type"};
inline constexpr IntegerSetting kCompressionZstdLevel{SettingScope::topic, "compression.zstd.level"};
inline constexpr IntegerSetting kDeleteRetentionMs{SettingScope::topic, "delete.retention.ms"};
inline constexpr IntegerSetting kFileDeleteDelayMs{SettingScope::topic, "file.delete.delay.ms"};
inline constexpr IntegerSetting kFlushMessages{SettingScope::topic, "flush.messages"};
inline constexpr IntegerSetting kFlushMs{SettingScope::topic, "flush.ms"};
inline constexpr IntegerSetting kIndexIntervalBytes{SettingScope::topic, "index.interval.bytes"};
inline constexpr IntegerSetting kMaxCompactionLagMs{SettingScope::topic, "max.compaction.lag.ms"};
inline constexpr IntegerSetting kMaxDecompressedMessageBytes{SettingScope::topic, "max.decompressed.message.bytes"};
inline constexpr IntegerSetting kMaxMessageBytes{SettingScope::topic, "max.message.bytes"};
inline constexpr IntegerSetting kMessageTimestampAfterMaxMs{SettingScope::topic, "message.timestamp.after.max.ms"};
inline constexpr IntegerSetting kMessageTimestampBeforeMaxMs{SettingScope::topic, "message.timestamp.before.max.ms"};
inline constexpr TextSetting kMessageTimestampType{SettingScope::topic, "message.timestamp.type"};
inline constexpr RealSetting kMinCleanableDirtyRatio{SettingScope::topic, "min.cleanable.dirty.ratio"};
inline constexpr IntegerSetting kMinCompactionLagMs{SettingScope::topic, "min.compaction.lag.ms"};
inline constexpr IntegerSetting kMinInsyncReplicas{SettingScope::topic, "min.insync.replicas"};
inline constexpr BooleanSetting kPreallocate{SettingScope::topic, "preallocate"};
inline constexpr IntegerSetting kRetentionBytes{SettingScope::topic, "retention.bytes"};
inline constexpr IntegerSetting kRetentionMs{SettingScope::topic, "retention.ms"};
inline constexpr IntegerSetting kSegmentBytes{SettingScope::topic, "segment.bytes"};
inline constexpr IntegerSetting kSegmentIndexBytes{SettingScope::topic, "segment.index.bytes"};
inline constexpr IntegerSetting kSegmentJitterMs{SettingScope::topic, "segment.jitter.ms"};
inline constexpr IntegerSetting kSegmentMs{SettingScope::topic, "segment.ms"};
inline constexpr BooleanSetting kUncleanLeaderElectionEnable{SettingScope::topic, "unclean.leader.election.enable"};

// --- Nodes

inline constexpr BooleanSetting kAllowEveryoneIfNoAclFound{SettingScope::node, "allow.everyone.if.no.acl.found"};
inline constexpr ListSetting kAdvertisedListeners{SettingScope::node, "advertised.listeners"};
inline constexpr BooleanSetting kAuditEnable{SettingScope::node, "ottla.audit.enable"};
inline constexpr ListSetting kAuditInclude{SettingScope::node, "ottla.audit.include"};
inline constexpr TextSetting kAuthorizerClassName{SettingScope::node, "authorizer.class.name"};
inline constexpr BooleanSetting kAutoCreateTopicsEnable{SettingScope::node, "auto.create.topics.enable"};
inline constexpr BooleanSetting kAutoLeaderRebalanceEnable{SettingScope::node, "auto.leader.rebalance.enable"};
inline constexpr IntegerSetting kBrokerHeartbeatIntervalMs{SettingScope::node, "broker.heartbeat.interval.ms"};
inline constexpr IntegerSetting kBrokerId{SettingScope::node, "broker.id"};
inline constexpr TextSetting kBrokerRack{SettingScope::node, "broker.rack"};
inline constexpr IntegerSetting kBrokerSessionTimeoutMs{SettingScope::node, "broker.session.timeout.ms"};
inline constexpr IntegerSetting kConnectionFailedAuthenticationDelayMs{SettingScope::node,
                                                                       "connection.failed.authentication.delay.ms"};
inline constexpr IntegerSetting kConnectionsMaxIdleMs{SettingScope::node, "connections.max.idle.ms"};
inline constexpr BooleanSetting kControlledShutdownEnable{SettingScope::node, "controlled.shutdown.enable"};
inline constexpr ListSetting kControllerListenerNames{SettingScope::node, "controller.listener.names"};
inline constexpr ListSetting kControllerQuorumBootstrapServers{SettingScope::node,
                                                               "controller.quorum.bootstrap.servers"};
inline constexpr ListSetting kControllerQuorumVoters{SettingScope::node, "controller.quorum.voters"};
inline constexpr BooleanSetting kDeleteTopicEnable{SettingScope::node, "delete.topic.enable"};
inline constexpr IntegerSetting kDefaultReplicationFactor{SettingScope::node, "default.replication.factor"};
inline constexpr IntegerSetting kFetchMaxBytes{SettingScope::node, "fetch.max.bytes"};
inline constexpr TextSetting kInterBrokerListenerName{SettingScope::node, "inter.broker.listener.name"};
inline constexpr ListSetting kJoin{SettingScope::node, "ottla.join"};
inline constexpr BooleanSetting kInsecureListeners{SettingScope::node, "ottla.insecure.listeners"};
inline constexpr IntegerSetting kInitialBrokerRegistrationTimeoutMs{SettingScope::node,
                                                                    "initial.broker.registration.timeout.ms"};
inline constexpr IntegerSetting kLeaderImbalanceCheckIntervalSeconds{SettingScope::node,
                                                                     "leader.imbalance.check.interval.seconds"};
inline constexpr ListSetting kListenerSecurityProtocolMap{SettingScope::node, "listener.security.protocol.map"};
inline constexpr ListSetting kListeners{SettingScope::node, "listeners"};
inline constexpr IntegerSetting kLogCleanerBackoffMs{SettingScope::node, "log.cleaner.backoff.ms"};
inline constexpr IntegerSetting kLogCleanerDedupeBufferSize{SettingScope::node, "log.cleaner.dedupe.buffer.size"};
inline constexpr RealSetting kLogCleanerIoMaxBytesPerSecond{SettingScope::node, "log.cleaner.io.max.bytes.per.second"};
inline constexpr ListSetting kLogDirs{SettingScope::node, "log.dirs"};
inline constexpr IntegerSetting kLogInitialTaskDelayMs{SettingScope::node, "log.initial.task.delay.ms"};
inline constexpr IntegerSetting kLogFlushOffsetCheckpointIntervalMs{SettingScope::node,
                                                                    "log.flush.offset.checkpoint.interval.ms"};
inline constexpr IntegerSetting kLogIdleMs{SettingScope::node, "ottla.log.idle.ms"};
inline constexpr IntegerSetting kReplicationCatchUpRate{SettingScope::node,
                                                        "ottla.replication.catch.up.bytes.per.second"};
inline constexpr IntegerSetting kLeaderReplicationThrottledRate{SettingScope::node,
                                                                "leader.replication.throttled.rate"};
inline constexpr IntegerSetting kFollowerReplicationThrottledRate{SettingScope::node,
                                                                  "follower.replication.throttled.rate"};
inline constexpr BooleanSetting kBalanceAuto{SettingScope::node, "ottla.balance.auto"};
inline constexpr IntegerSetting kBalanceDeadNodeMs{SettingScope::node, "ottla.balance.dead.node.ms"};
inline constexpr IntegerSetting kBalanceDelayMs{SettingScope::node, "ottla.balance.delay.ms"};
inline constexpr IntegerSetting kJournalFileBytes{SettingScope::node, "ottla.journal.file.bytes"};
inline constexpr IntegerSetting kDiskReserveBytes{SettingScope::node, "ottla.disk.reserve.bytes"};
inline constexpr IntegerSetting kFirstElectionWaitMs{SettingScope::node, "ottla.quorum.first.election.wait.ms"};
inline constexpr IntegerSetting kScrubRate{SettingScope::node, "ottla.scrub.bytes.per.second"};
inline constexpr IntegerSetting kScrubIntervalMs{SettingScope::node, "ottla.scrub.interval.ms"};
inline constexpr ListSetting kCordonedLogDirs{SettingScope::node, "cordoned.log.dirs"};
inline constexpr IntegerSetting kReplicationWindowBytes{SettingScope::node, "ottla.replication.window.bytes"};
inline constexpr IntegerSetting kLogRetentionCheckIntervalMs{SettingScope::node, "log.retention.check.interval.ms"};
inline constexpr IntegerSetting kMaxConnections{SettingScope::node, "max.connections"};
inline constexpr IntegerSetting kMaxIncrementalFetchSessionCacheSlots{SettingScope::node,
                                                                      "max.incremental.fetch.session.cache.slots"};
inline constexpr IntegerSetting kMaxRequestPartitionSizeLimit{SettingScope::node, "max.request.partition.size.limit"};
inline constexpr IntegerSetting kMetadataLogMaxRecordBytesBetweenSnapshots{
    SettingScope::node, "metadata.log.max.record.bytes.between.snapshots"};
inline constexpr IntegerSetting kMetadataLogMaxSnapshotIntervalMs{SettingScope::node,
                                                                  "metadata.log.max.snapshot.interval.ms"};
inline constexpr IntegerSetting kMetadataLogSegmentBytes{SettingScope::node, "metadata.log.segment.bytes"};
inline constexpr IntegerSetting kMetadataLogSegmentMs{SettingScope::node, "metadata.log.segment.ms"};
inline constexpr IntegerSetting kNodeId{SettingScope::node, "node.id"};
inline constexpr IntegerSetting kNumPartitions{SettingScope::node, "num.partitions"};
inline constexpr ListSetting kProcessRoles{SettingScope::node, "process.roles"};
inline constexpr IntegerSetting kProducerIdExpirationCheckIntervalMs{SettingScope::node,
                                                                     "producer.id.expiration.check.interval.ms"};
inline constexpr IntegerSetting kProducerIdExpirationMs{SettingScope::node, "producer.id.expiration.ms"};
inline constexpr IntegerSetting kProducerRetryWindowMs{SettingScope::node, "ottla.producer.retry.window.ms"};
inline constexpr IntegerSetting kReplicaStallTimeoutMs{SettingScope::node, "ottla.replica.stall.timeout.ms"};
inline constexpr IntegerSetting kReplicaLagTimeMaxMs{SettingScope::node, "replica.lag.time.max.ms"};
inline constexpr TextSetting kReplicaSelectorClass{SettingScope::node, "replica.selector.class"};
inline constexpr IntegerSetting kConnectionsMaxReauthMs{SettingScope::node, "connections.max.reauth.ms"};
inline constexpr ListSetting kSaslEnabledMechanisms{SettingScope::node, "sasl.enabled.mechanisms"};
inline constexpr TextSetting kListenerJaasConfig{SettingScope::node, "sasl.jaas.config"};
inline constexpr TextSetting kJaasFile{SettingScope::node, "ottla.jaas.file"};
inline constexpr IntegerSetting kSaslServerMaxReceiveSize{SettingScope::node, "sasl.server.max.receive.size"};
inline constexpr BooleanSetting kSecure{SettingScope::node, "ottla.secure"};
inline constexpr ListSetting kSslCipherSuites{SettingScope::node, "ssl.cipher.suites"};
inline constexpr TextSetting kSslClientAuth{SettingScope::node, "ssl.client.auth"};
inline constexpr IntegerSetting kSocketRequestMaxBytes{SettingScope::node, "socket.request.max.bytes"};
inline constexpr ListSetting kSslEnabledProtocols{SettingScope::node, "ssl.enabled.protocols"};
inline constexpr TextSetting kSslKeyPassword{SettingScope::node, "ssl.key.password"};
inline constexpr TextSetting kSslKeystoreCertificateChain{SettingScope::node, "ssl.keystore.certificate.chain"};
inline constexpr TextSetting kSslKeystoreKey{SettingScope::node, "ssl.keystore.key"};
inline constexpr TextSetting kSslKeystoreLocation{SettingScope::node, "ssl.keystore.location"};
inline constexpr TextSetting kSslKeystoreType{SettingScope::node, "ssl.keystore.type"};
inline constexpr TextSetting kSslKeystorePassword{SettingScope::node, "ssl.keystore.password"};
inline constexpr TextSetting kSslPrincipalMappingRules{SettingScope::node, "ssl.principal.mapping.rules"};
inline constexpr TextSetting kSslProtocol{SettingScope::node, "ssl.protocol"};
inline constexpr TextSetting kSslTruststoreCertificates{SettingScope::node, "ssl.truststore.certificates"};
inline constexpr TextSetting kSslTruststoreLocation{SettingScope::node, "ssl.truststore.location"};
inline constexpr TextSetting kSslTruststorePassword{SettingScope::node, "ssl.truststore.password"};
inline constexpr TextSetting kSslTruststoreType{SettingScope::node, "ssl.truststore.type"};
inline constexpr ListSetting kTokenAudiences{SettingScope::node, "sasl.oauthbearer.expected.audience"};
inline constexpr IntegerSetting kTokenClockSkewSeconds{SettingScope::node, "sasl.oauthbearer.clock.skew.seconds"};
inline constexpr TextSetting kTokenGroupsClaim{SettingScope::node, "ottla.oauthbearer.groups.claim.name"};
inline constexpr TextSetting kTokenIssuer{SettingScope::node, "sasl.oauthbearer.expected.issuer"};
inline constexpr TextSetting kTokenIssuerTruststore{SettingScope::node, "ottla.oauthbearer.truststore.location"};
inline constexpr IntegerSetting kTokenKeysBackoffMaxMs{SettingScope::node,
                                                       "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"};
inline constexpr IntegerSetting kTokenKeysBackoffMs{SettingScope::node,
                                                    "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms"};
inline constexpr IntegerSetting kTokenKeysRefreshMs{SettingScope::node, "sasl.oauthbearer.jwks.endpoint.refresh.ms"};
inline constexpr TextSetting kTokenKeysUrl{SettingScope::node, "sasl.oauthbearer.jwks.endpoint.url"};
inline constexpr TextSetting kTokenSubjectClaim{SettingScope::node, "sasl.oauthbearer.sub.claim.name"};
inline constexpr TextSetting kSuperUsers{SettingScope::node, "super.users"};

// --- Groups

inline constexpr IntegerSetting kConsumerHeartbeatIntervalMs{SettingScope::group, "consumer.heartbeat.interval.ms"};
inline constexpr IntegerSetting kConsumerSessionTimeoutMs{SettingScope::group, "consumer.session.timeout.ms"};
inline constexpr ListSetting kGroupConsumerAssignors{SettingScope::node, "group.consumer.assignors"};
inline constexpr IntegerSetting kGroupConsumerHeartbeatIntervalMs{SettingScope::node,
                                                                  "group.consumer.heartbeat.interval.ms"};
inline constexpr IntegerSetting kGroupConsumerMaxSize{SettingScope::node, "group.consumer.max.size"};
inline constexpr TextSetting kGroupConsumerMigrationPolicy{SettingScope::node, "group.consumer.migration.policy"};
inline constexpr ListSetting kGroupCoordinatorRebalanceProtocols{SettingScope::node,
                                                                 "group.coordinator.rebalance.protocols"};
inline constexpr IntegerSetting kGroupConsumerSessionTimeoutMs{SettingScope::node, "group.consumer.session.timeout.ms"};
inline constexpr IntegerSetting kGroupInitialRebalanceDelayMs{SettingScope::node, "group.initial.rebalance.delay.ms"};
inline constexpr IntegerSetting kGroupMaxSessionTimeoutMs{SettingScope::node, "group.max.session.timeout.ms"};
inline constexpr IntegerSetting kGroupMaxSize{SettingScope::node, "group.max.size"};
inline constexpr IntegerSetting kGroupMinSessionTimeoutMs{SettingScope::node, "group.min.session.timeout.ms"};
inline constexpr IntegerSetting kGroupStreamsMaxSize{SettingScope::node, "group.streams.max.size"};
inline constexpr IntegerSetting kStreamsHeartbeatIntervalMs{SettingScope::group, "streams.heartbeat.interval.ms"};
inline constexpr IntegerSetting kStreamsInitialRebalanceDelayMs{SettingScope::group,
                                                                "streams.initial.rebalance.delay.ms"};
inline constexpr IntegerSetting kStreamsNumStandbyReplicas{SettingScope::group, "streams.num.standby.replicas"};
inline constexpr IntegerSetting kStreamsSessionTimeoutMs{SettingScope::group, "streams.session.timeout.ms"};
inline constexpr IntegerSetting kGroupShareMaxSize{SettingScope::node, "group.share.max.size"};
inline constexpr IntegerSetting kShareHeartbeatIntervalMs{SettingScope::group, "share.heartbeat.interval.ms"};
inline constexpr IntegerSetting kShareSessionTimeoutMs{SettingScope::group, "share.session.timeout.ms"};
inline constexpr IntegerSetting kOffsetMetadataMaxBytes{SettingScope::node, "offset.metadata.max.bytes"};
inline constexpr IntegerSetting kOffsetsCommitTimeoutMs{SettingScope::node, "offsets.commit.timeout.ms"};
inline constexpr IntegerSetting kOffsetsRetentionCheckIntervalMs{SettingScope::node,
                                                                 "offsets.retention.check.interval.ms"};
inline constexpr IntegerSetting kOffsetsRetentionMinutes{SettingScope::node, "offsets.retention.minutes"};
inline constexpr IntegerSetting kOffsetsTopicCompressionCodec{SettingScope::node, "offsets.topic.compression.codec"};
inline constexpr IntegerSetting kOffsetsTopicNumPartitions{SettingScope::node, "offsets.topic.num.partitions"};
inline constexpr IntegerSetting kOffsetsTopicReplicationFactor{SettingScope::node, "offsets.topic.replication.factor"};
inline constexpr IntegerSetting kOffsetsTopicSegmentBytes{SettingScope::node, "offsets.topic.segment.bytes"};

// --- Transactions

inline constexpr IntegerSetting kAddPartitionsToTxnRetryBackoffMaxMs{SettingScope::node,
                                                                     "add.partitions.to.txn.retry.backoff.max.ms"};
inline constexpr IntegerSetting kAddPartitionsToTxnRetryBackoffMs{SettingScope::node,
                                                                  "add.partitions.to.txn.retry.backoff.ms"};
inline constexpr IntegerSetting kTransactionMaxTimeoutMs{SettingScope::node, "transaction.max.timeout.ms"};
inline constexpr BooleanSetting kTransactionPartitionVerificationEnable{SettingScope::node,
                                                                        "transaction.partition.verification.enable"};
inline constexpr IntegerSetting kTransactionRemoveExpiredTransactionCleanupIntervalMs{
    SettingScope::node, "transaction.remove.expired.transaction.cleanup.interval.ms"};
inline constexpr IntegerSetting kTransactionStateLogMinIsr{SettingScope::node, "transaction.state.log.min.isr"};
inline constexpr IntegerSetting kTransactionStateLogNumPartitions{SettingScope::node,
                                                                  "transaction.state.log.num.partitions"};
inline constexpr IntegerSetting kTransactionStateLogReplicationFactor{SettingScope::node,
                                                                      "transaction.state.log.replication.factor"};
inline constexpr IntegerSetting kTransactionStateLogSegmentBytes{SettingScope::node,
                                                                 "transaction.state.log.segment.bytes"};
inline constexpr IntegerSetting kTransactionalIdExpirationMs{SettingScope::node, "transactional.id.expiration.ms"};

// --- Delivery to share groups

inline constexpr BooleanSetting kDeadLetterCopyRecord{SettingScope::group, "errors.deadletterqueue.copy.record.enable"};
inline constexpr BooleanSetting kDeadLetterGroupEnable{SettingScope::topic, "errors.deadletterqueue.group.enable"};
inline constexpr TextSetting kDeadLetterTopicName{SettingScope::group, "errors.deadletterqueue.topic.name"};
inline constexpr TextSetting kDeadLetterTopicNamePrefix{SettingScope::node, "errors.deadletterqueue.topic.name.prefix"};
inline constexpr IntegerSetting kGroupShareMaxShareSessions{SettingScope::node, "group.share.max.share.sessions"};
inline constexpr TextSetting kShareAutoOffsetReset{SettingScope::group, "share.auto.offset.reset"};
inline constexpr IntegerSetting kShareDeliveryCountLimit{SettingScope::group, "share.delivery.count.limit"};
inline constexpr TextSetting kShareIsolationLevel{SettingScope::group, "share.isolation.level"};
inline constexpr IntegerSetting kSharePartitionMaxRecordLocks{SettingScope::group, "share.partition.max.record.locks"};
inline constexpr IntegerSetting kShareRecordLockDurationMs{SettingScope::group, "share.record.lock.duration.ms"};
inline constexpr BooleanSetting kShareRenewAcknowledgeEnable{SettingScope::group, "share.renew.acknowledge.enable"};
inline constexpr IntegerSetting kShareRetryBackoffMaxMs{SettingScope::group, "ottla.share.retry.backoff.max.ms"};
inline constexpr IntegerSetting kShareRetryBackoffMs{SettingScope::group, "ottla.share.retry.backoff.ms"};

// --- The node's log lines and metrics

inline constexpr TextSetting kLogFormat{SettingScope::node, "ottla.log.format"};
inline constexpr TextSetting kLogLevel{SettingScope::node, "ottla.log.level"};
inline constexpr TextSetting kMachine{SettingScope::node, "ottla.machine"};
inline constexpr ListSetting kHttpHostNames{SettingScope::node, "ottla.http.host.names"};
inline constexpr TextSetting kSchemaRegistryListener{SettingScope::node, "ottla.schema.registry.listener"};
inline constexpr TextSetting kConsoleListener{SettingScope::node, "ottla.console.listener"};
inline constexpr BooleanSetting kConsoleReadOnly{SettingScope::node, "ottla.console.read.only"};
inline constexpr TextSetting kAdminPasswordFile{SettingScope::node, "ottla.admin.password.file"};
inline constexpr TextSetting kBootstrapSecretFile{SettingScope::node, "ottla.bootstrap.secret.file"};
inline constexpr TextSetting kClusterId{SettingScope::node, "ottla.cluster.id"};
inline constexpr IntegerSetting kMemoryBudgetBytes{SettingScope::node, "ottla.memory.budget.bytes"};
inline constexpr IntegerSetting kInitialVersion{SettingScope::node, "ottla.initial.version"};
inline constexpr IntegerSetting kMetricsLagIntervalMs{SettingScope::node, "ottla.metrics.lag.interval.ms"};
inline constexpr TextSetting kMetricsListener{SettingScope::node, "ottla.metrics.listener"};
inline constexpr IntegerSetting kMetricsPartitionsMax{SettingScope::node, "ottla.metrics.partitions.max"};

// --- The node's sockets

inline constexpr IntegerSetting kMaxConnectionCreationRate{SettingScope::node, "max.connection.creation.rate"};
inline constexpr IntegerSetting kNumNetworkThreads{SettingScope::node, "num.network.threads"};
inline constexpr BooleanSetting kNetworkThreadsEager{SettingScope::node, "ottla.network.threads.eager"};
inline constexpr IntegerSetting kMaxConnectionsPerIp{SettingScope::node, "max.connections.per.ip"};
inline constexpr TextSetting kMaxConnectionsPerIpOverrides{SettingScope::node, "max.connections.per.ip.overrides"};
inline constexpr IntegerSetting kSocketListenBacklogSize{SettingScope::node, "socket.listen.backlog.size"};
inline constexpr IntegerSetting kSocketReceiveBufferBytes{SettingScope::node, "socket.receive.buffer.bytes"};
inline constexpr IntegerSetting kSocketSendBufferBytes{SettingScope::node, "socket.send.buffer.bytes"};

}  // namespace ottla::settings
