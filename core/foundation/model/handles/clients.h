// Handles for the settings of clients.
#pragma once

#include "core/foundation/model/handles/handle.h"

namespace ottla::settings {

// --- Producers and consumers

inline constexpr ListSetting kBootstrapServers{SettingScope::producer, "bootstrap.servers"};
inline constexpr TextSetting kClientId{SettingScope::producer, "client.id"};
inline constexpr IntegerSetting kClientIdleMaxMs{SettingScope::producer, "connections.max.idle.ms"};
inline constexpr IntegerSetting kClientReceiveBufferBytes{SettingScope::producer, "receive.buffer.bytes"};
inline constexpr IntegerSetting kClientSendBufferBytes{SettingScope::producer, "send.buffer.bytes"};
inline constexpr IntegerSetting kClientSetupTimeoutMs{SettingScope::producer, "socket.connection.setup.timeout.ms"};
inline constexpr IntegerSetting kConsumerReceiveBufferBytes{SettingScope::consumer, "receive.buffer.bytes"};
inline constexpr IntegerSetting kMetadataMaxAgeMs{SettingScope::producer, "metadata.max.age.ms"};
inline constexpr IntegerSetting kReconnectBackoffMaxMs{SettingScope::producer, "reconnect.backoff.max.ms"};
inline constexpr IntegerSetting kReconnectBackoffMs{SettingScope::producer, "reconnect.backoff.ms"};
inline constexpr IntegerSetting kRequestTimeoutMs{SettingScope::producer, "request.timeout.ms"};
inline constexpr IntegerSetting kRetryBackoffMaxMs{SettingScope::producer, "retry.backoff.max.ms"};
inline constexpr IntegerSetting kRetryBackoffMs{SettingScope::producer, "retry.backoff.ms"};

// --- Authentication and TLS

inline constexpr TextSetting kSaslJaasConfig{SettingScope::producer, "sasl.jaas.config"};
inline constexpr TextSetting kSaslMechanism{SettingScope::producer, "sasl.mechanism"};
inline constexpr TextSetting kSecurityProtocol{SettingScope::producer, "security.protocol"};
inline constexpr TextSetting kSslEndpointIdentificationAlgorithm{SettingScope::producer,
                                                                 "ssl.endpoint.identification.algorithm"};
inline constexpr ListSetting kClientCipherSuites{SettingScope::producer, "ssl.cipher.suites"};
inline constexpr ListSetting kClientEnabledProtocols{SettingScope::producer, "ssl.enabled.protocols"};
inline constexpr TextSetting kClientSslProtocol{SettingScope::producer, "ssl.protocol"};
inline constexpr TextSetting kClientKeyPassword{SettingScope::producer, "ssl.key.password"};
inline constexpr TextSetting kClientKeystoreCertificateChain{SettingScope::producer, "ssl.keystore.certificate.chain"};
inline constexpr TextSetting kClientKeystoreKey{SettingScope::producer, "ssl.keystore.key"};
inline constexpr TextSetting kClientKeystoreLocation{SettingScope::producer, "ssl.keystore.location"};
inline constexpr TextSetting kClientKeystorePassword{SettingScope::producer, "ssl.keystore.password"};
inline constexpr TextSetting kClientTruststoreCertificates{SettingScope::producer, "ssl.truststore.certificates"};
inline constexpr TextSetting kClientTruststoreLocation{SettingScope::producer, "ssl.truststore.location"};
inline constexpr TextSetting kClientTruststorePassword{SettingScope::producer, "ssl.truststore.password"};

// --- Tokens by client credentials

inline constexpr IntegerSetting kLoginBackoffMaxMs{SettingScope::producer, "sasl.login.retry.backoff.max.ms"};
inline constexpr IntegerSetting kLoginBackoffMs{SettingScope::producer, "sasl.login.retry.backoff.ms"};
inline constexpr TextSetting kLoginCallbackHandler{SettingScope::producer, "sasl.login.callback.handler.class"};
inline constexpr IntegerSetting kLoginReadTimeoutMs{SettingScope::producer, "sasl.login.read.timeout.ms"};
inline constexpr TextSetting kTokenClientId{SettingScope::producer, "sasl.oauthbearer.client.credentials.client.id"};
inline constexpr TextSetting kTokenClientSecret{SettingScope::producer,
                                                "sasl.oauthbearer.client.credentials.client.secret"};
inline constexpr TextSetting kTokenEndpointUrl{SettingScope::producer, "sasl.oauthbearer.token.endpoint.url"};
inline constexpr BooleanSetting kTokenHeaderUrlencode{SettingScope::producer, "sasl.oauthbearer.header.urlencode"};
inline constexpr TextSetting kTokenScope{SettingScope::producer, "sasl.oauthbearer.scope"};

// --- The schema registry

inline constexpr TextSetting kBasicAuthCredentialsSource{SettingScope::producer, "basic.auth.credentials.source"};
inline constexpr TextSetting kBasicAuthUserInfo{SettingScope::producer, "basic.auth.user.info"};
inline constexpr TextSetting kBearerAuthToken{SettingScope::producer, "bearer.auth.token"};
inline constexpr TextSetting kClientRegistryTruststore{SettingScope::producer,
                                                       "schema.registry.ssl.truststore.location"};
inline constexpr TextSetting kClientRegistryUrl{SettingScope::producer, "schema.registry.url"};

// --- Producers

inline constexpr TextSetting kAcks{SettingScope::producer, "acks"};
inline constexpr IntegerSetting kBatchSize{SettingScope::producer, "batch.size"};
inline constexpr IntegerSetting kBufferMemory{SettingScope::producer, "buffer.memory"};
inline constexpr TextSetting kProducerCompressionType{SettingScope::producer, "compression.type"};
inline constexpr IntegerSetting kProducerGzipLevel{SettingScope::producer, "compression.gzip.level"};
inline constexpr IntegerSetting kProducerLz4Level{SettingScope::producer, "compression.lz4.level"};
inline constexpr IntegerSetting kProducerZstdLevel{SettingScope::producer, "compression.zstd.level"};
inline constexpr IntegerSetting kDeliveryTimeoutMs{SettingScope::producer, "delivery.timeout.ms"};
inline constexpr BooleanSetting kEnableIdempotence{SettingScope::producer, "enable.idempotence"};
inline constexpr IntegerSetting kLingerMs{SettingScope::producer, "linger.ms"};
inline constexpr IntegerSetting kMaxBlockMs{SettingScope::producer, "max.block.ms"};
inline constexpr IntegerSetting kMaxInFlightRequests{SettingScope::producer, "max.in.flight.requests.per.connection"};
inline constexpr IntegerSetting kMaxRequestSize{SettingScope::producer, "max.request.size"};
inline constexpr TextSetting kPartitionerClass{SettingScope::producer, "partitioner.class"};
inline constexpr BooleanSetting kPartitionerIgnoreKeys{SettingScope::producer, "partitioner.ignore.keys"};
inline constexpr IntegerSetting kRetries{SettingScope::producer, "retries"};
inline constexpr IntegerSetting kTransactionTimeoutMs{SettingScope::producer, "transaction.timeout.ms"};
inline constexpr TextSetting kTransactionalId{SettingScope::producer, "transactional.id"};

// --- Consumers

inline constexpr IntegerSetting kAutoCommitIntervalMs{SettingScope::consumer, "auto.commit.interval.ms"};
inline constexpr TextSetting kAutoOffsetReset{SettingScope::consumer, "auto.offset.reset"};
inline constexpr BooleanSetting kCheckCrcs{SettingScope::consumer, "check.crcs"};
inline constexpr TextSetting kClientRack{SettingScope::consumer, "client.rack"};
inline constexpr BooleanSetting kEnableAutoCommit{SettingScope::consumer, "enable.auto.commit"};
inline constexpr BooleanSetting kExcludeInternalTopics{SettingScope::consumer, "exclude.internal.topics"};
inline constexpr TextSetting kGroupId{SettingScope::consumer, "group.id"};
inline constexpr TextSetting kGroupRemoteAssignor{SettingScope::consumer, "group.remote.assignor"};
inline constexpr TextSetting kGroupInstanceId{SettingScope::consumer, "group.instance.id"};
inline constexpr TextSetting kGroupProtocol{SettingScope::consumer, "group.protocol"};
inline constexpr IntegerSetting kHeartbeatIntervalMs{SettingScope::consumer, "heartbeat.interval.ms"};
inline constexpr IntegerSetting kMaxPollIntervalMs{SettingScope::consumer, "max.poll.interval.ms"};
inline constexpr IntegerSetting kMaxPollRecords{SettingScope::consumer, "max.poll.records"};
inline constexpr IntegerSetting kConsumerFetchMaxBytes{SettingScope::consumer, "fetch.max.bytes"};
inline constexpr IntegerSetting kConsumerFetchMaxWaitMs{SettingScope::consumer, "fetch.max.wait.ms"};
inline constexpr IntegerSetting kFetchMinBytes{SettingScope::consumer, "fetch.min.bytes"};
inline constexpr TextSetting kIsolationLevel{SettingScope::consumer, "isolation.level"};
inline constexpr IntegerSetting kMaxPartitionFetchBytes{SettingScope::consumer, "max.partition.fetch.bytes"};
inline constexpr ListSetting kPartitionAssignmentStrategy{SettingScope::consumer, "partition.assignment.strategy"};
inline constexpr IntegerSetting kSessionTimeoutMs{SettingScope::consumer, "session.timeout.ms"};

}  // namespace ottla::settings
