#include "core/client/producer/partitioner.h"

#include <gtest/gtest.h>

#include <set>

namespace ottla {
namespace {

// The hashes that Kafka's Java client computes.
TEST(Partitioner, hashes_as_kafkas_clients_do) {
  const auto hash = [](std::string_view text) { return murmur2(BytesView::of(text)); };
  EXPECT_EQ(hash("21"), -973932308);
  EXPECT_EQ(hash("foobar"), -790332482);
  EXPECT_EQ(hash("a-little-bit-long-string"), -985981536);
  EXPECT_EQ(hash("a-little-bit-longer-string"), -1486304829);
  EXPECT_EQ(hash("lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8"), -58897971);
  EXPECT_EQ(hash("abc"), 479470107);
}

TEST(Partitioner, puts_a_key_into_one_of_the_partitions) {
  EXPECT_EQ(partition_of_key(BytesView::of("foobar"), 1), PartitionIndex(0));
  EXPECT_EQ(partition_of_key(BytesView::of("foobar"), 7).value(), (-790332482 & INT32_MAX) % 7);
}

TEST(Partitioner, fills_a_batch_before_it_changes_the_partition) {
  Prng prng(1);
  Partitioner partitioner(Partitioning::by_key, 100);
  const std::vector<ClientPartition> partitions(4, {.leader = BrokerId(1)});
  const auto choose = [&](size_t count) {
    return partitioner.choose(std::span(partitions).first(count), std::nullopt, 50, prng);
  };
  std::set<int32_t> seen;
  for (int batch = 0; batch < 50; ++batch) {
    const PartitionIndex first = choose(4);
    EXPECT_EQ(choose(4), first);
    seen.insert(first.value());
  }
  EXPECT_EQ(seen.size(), 4U);
  EXPECT_EQ(choose(1), PartitionIndex(0)) << "the topic is another one now";
}

TEST(Partitioner, avoids_partitions_without_a_leader_but_not_with_a_key) {
  Prng prng(1);
  Partitioner partitioner(Partitioning::by_key, 50);
  std::vector<ClientPartition> partitions(4);
  partitions[2].leader = BrokerId(1);
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(partitioner.choose(partitions, std::nullopt, 50, prng), PartitionIndex(2));
  }
  const BytesView key = BytesView::of("foobar");
  EXPECT_EQ(partitioner.choose(partitions, key, 50, prng), partition_of_key(key, 4));
}

TEST(Partitioner, round_robin_ignores_the_key) {
  Prng prng(1);
  Partitioner partitioner(Partitioning::round_robin, 1000);
  std::vector<ClientPartition> partitions(4, {.leader = BrokerId(1)});
  const auto choose = [&] { return partitioner.choose(partitions, BytesView::of("foobar"), 50, prng).value(); };
  const int32_t first = choose();
  for (int32_t i = 1; i < 12; ++i) EXPECT_EQ(choose(), (first + i) % 4);
  partitions[static_cast<size_t>(first)].leader = kNoBroker;
  EXPECT_EQ(choose(), (first + 1) % 4);
}

TEST(Partitioner, can_ignore_keys_and_fill_batches) {
  Prng prng(1);
  Partitioner partitioner(Partitioning::ignore_keys, 100);
  const std::vector<ClientPartition> partitions(4, {.leader = BrokerId(1)});
  std::set<PartitionIndex> seen;
  for (int batch = 0; batch < 50; ++batch) {
    const PartitionIndex first = partitioner.choose(partitions, BytesView::of("foobar"), 50, prng);
    EXPECT_EQ(partitioner.choose(partitions, BytesView::of("foobar"), 50, prng), first);
    seen.insert(first);
  }
  EXPECT_EQ(seen.size(), 4U);
}

}  // namespace
}  // namespace ottla
