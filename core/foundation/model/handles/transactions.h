// Handles for the settings of transactions.
#pragma once

#include "core/foundation/model/handles/handle.h"

namespace ottla::settings {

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

}  // namespace ottla::settings
