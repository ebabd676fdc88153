// Ids and offsets that all modules use. They do not convert to each other, and to a plain number only through value().
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <string>
#include <tuple>

#include "core/foundation/base/strong_id.h"
#include "core/foundation/base/uuid.h"

namespace ottla {

using BrokerId = StrongId<struct BrokerIdTag, int32_t>;
using PartitionIndex = StrongId<struct PartitionIndexTag, int32_t>;
using ProducerId = StrongId<struct ProducerIdTag, int64_t>;
using ProducerEpoch = StrongOrdinal<struct ProducerEpochTag, int16_t>;
using Sequence = StrongId<struct SequenceTag, int32_t>;  // wraps at 2^31 - 1, so it has no arithmetic of its own

using Offset = StrongOrdinal<struct OffsetTag, int64_t>;              // a record's position in a partition
using FilePosition = StrongOrdinal<struct FilePositionTag, int64_t>;  // a byte position in a file
using LeaderEpoch = StrongOrdinal<struct LeaderEpochTag, int32_t>;

inline constexpr BrokerId kNoBroker{-1};
inline constexpr ProducerId kNoProducer{-1};
inline constexpr ProducerEpoch kNoProducerEpoch{-1};
inline constexpr Sequence kNoSequence{-1};
inline constexpr LeaderEpoch kNoLeaderEpoch{-1};

using TopicId = Uuid;

// A partition by its topic's name, as in directory names, log lines and requests. Protocol state uses topic ids
// instead.
struct TopicPartition {
  std::string topic;
  PartitionIndex partition;

  friend auto operator<=>(const TopicPartition&, const TopicPartition&) = default;
  [[nodiscard]] auto fields() const { return std::tie(topic, partition); }
  [[nodiscard]] std::string text() const { return topic + "-" + std::to_string(partition.value()); }
};

}  // namespace ottla
