// Limits on the cluster's metadata, and on the requests that change it.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// This counts the partitions of the whole cluster.
inline constexpr int32_t kPartitionsMax = 2'000'000;
// A partition's index has at most five digits, so that its directory has a valid name for every topic.
inline constexpr size_t kPartitionsPerTopicMax = 100'000;
inline constexpr size_t kReplicasPerBrokerMax = 200'000;
// This counts the entries in all lists of brokers of one partition.
inline constexpr size_t kReplicasMax = UINT16_MAX;
inline constexpr size_t kAclsMax = 100'000;

// One request creates at most this many partitions, as in Kafka.
inline constexpr size_t kPartitionsPerRequestMax = 10'000;
// A DeleteAcls request compares at most this many ACLs. An ACL that it lists again counts as 100.
inline constexpr size_t kAclFilterWorkMax = 2'000'000;
// This counts the records in one transaction of the metadata log.
inline constexpr size_t kMetadataTransactionMax = 1'000'000;
// Kafka's blocks have the same size.
inline constexpr int32_t kProducerIdBlockSize = 1000;

// A node keeps this many bytes of encoded topics for its Metadata responses.
inline constexpr size_t kMetadataCacheSizeMax = 128 * kMiB;
inline constexpr size_t kCachedTopicConfigsMax = 200'000;

}  // namespace ottla::limits
