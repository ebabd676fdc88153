#include "core/client/producer/partitioner.h"

#include <array>

#include "core/foundation/base/assert.h"

namespace ottla {
namespace {

// The CRC-32 of IEEE 802.3, which is not the CRC-32C of record batches.
uint32_t crc32_of_key(BytesView key) {
  static constexpr std::array<uint32_t, 256> kTable = [] {
    std::array<uint32_t, 256> table{};
    for (uint32_t byte = 0; byte < table.size(); ++byte) {
      table[byte] = byte;
      for (int bit = 0; bit < 8; ++bit) table[byte] = table[byte] >> 1 ^ (table[byte] & 1) * 0xedb88320;
    }
    return table;
  }();
  uint32_t crc = UINT32_MAX;
  for (const uint8_t byte : key) crc = crc >> 8 ^ kTable[(crc ^ byte) & 0xff];
  return ~crc;
}

}  // namespace

int32_t murmur2(BytesView bytes) {
  constexpr uint32_t kFactor = 0x5bd1e995;
  constexpr uint32_t kSeed = 0x9747b28c;
  uint32_t hash = kSeed ^ static_cast<uint32_t>(bytes.size());
  size_t at = 0;
  for (; at + 4 <= bytes.size(); at += 4) {
    uint32_t word =
        bytes[at] | uint32_t{bytes[at + 1]} << 8 | uint32_t{bytes[at + 2]} << 16 | uint32_t{bytes[at + 3]} << 24;
    word *= kFactor;
    word ^= word >> 24;
    hash = hash * kFactor ^ word * kFactor;
  }
  if (at < bytes.size()) {
    for (size_t i = bytes.size(); i > at; --i) hash ^= uint32_t{bytes[i - 1]} << 8 * (i - 1 - at);
    hash *= kFactor;
  }
  hash ^= hash >> 13;
  hash *= kFactor;
  hash ^= hash >> 15;
  return static_cast<int32_t>(hash);
}

PartitionIndex partition_of_key(BytesView key, size_t partition_count) {
  OTTLA_ASSERT(partition_count > 0);
  return PartitionIndex(static_cast<int32_t>((murmur2(key) & INT32_MAX) % static_cast<int64_t>(partition_count)));
}

PartitionIndex Partitioner::choose(std::span<const ClientPartition> partitions, std::optional<BytesView> key,
                                   size_t size, Prng& prng) {
  const size_t count = partitions.size();
  const auto has_leader = [&](size_t index) { return partitions[index].leader != kNoBroker; };
  if (key && partitioning_ == Partitioning::by_key) return partition_of_key(*key, count);
  if (key && !key->empty() && partitioning_ == Partitioning::by_crc32) {
    return PartitionIndex(static_cast<int32_t>(crc32_of_key(*key) % count));
  }
  const bool in_turn = partitioning_ == Partitioning::round_robin;
  if (sticky_ >= count || polled_ >= batch_size_ || in_turn) {
    size_t next = in_turn && sticky_ < count ? (sticky_ + 1) % count : prng.below(count);
    for (size_t i = 0; i < count && (next == sticky_ || !has_leader(next)); ++i) next = (next + 1) % count;
    const bool stays = sticky_ < count && has_leader(sticky_) && !has_leader(next);  // no other has a leader
    if (!stays) sticky_ = next;
    polled_ = 0;
  }
  polled_ += size;
  return PartitionIndex(static_cast<int32_t>(sticky_));
}

}  // namespace ottla
