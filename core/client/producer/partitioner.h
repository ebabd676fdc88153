// Chooses partitions as Kafka's Java client does, so that programs in any language put a key into the same partition.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "core/client/network/metadata.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/base/prng.h"
#include "core/foundation/model/ids.h"

namespace ottla {

int32_t murmur2(BytesView bytes);
PartitionIndex partition_of_key(BytesView key, size_t partition_count);

enum class Partitioning : uint8_t {
  by_key,       // records without a key stick to one partition until a batch is full (KIP-480)
  by_crc32,     // like by_key, but with librdkafka's default hash, which treats an empty key as no key
  ignore_keys,  // sticky, as if no record had a key
  round_robin,  // the next partition for each record, whatever its key
};

// Chooses the partitions of one topic's records.
class Partitioner {
 public:
  Partitioner(Partitioning partitioning, size_t batch_size) : partitioning_(partitioning), batch_size_(batch_size) {}

  // `size` is what the record takes in a batch.
  PartitionIndex choose(std::span<const ClientPartition> partitions, std::optional<BytesView> key, size_t size,
                        Prng& prng);

 private:
  Partitioning partitioning_;
  size_t batch_size_;
  size_t sticky_ = SIZE_MAX;  // where records without a key go
  size_t polled_ = 0;         // bytes that have gone there in a row
};

}  // namespace ottla
