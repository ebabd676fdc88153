#include "core/replication/balance/planner.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <ctime>
#include <set>

#include "core/foundation/base/prng.h"

namespace ottla::balance {
namespace {

using Ids = std::vector<int32_t>;

// Broker i has the id i.
struct Layout {
  std::vector<Broker> brokers;
  std::vector<Partition> partitions;

  void add_brokers(int32_t count, int32_t rack_count = 0) {
    for (int32_t i = 0; i < count; ++i) {
      const auto id = static_cast<int32_t>(brokers.size());
      brokers.push_back({.id = id, .rack = rack_count == 0 ? "" : std::to_string(id % rack_count)});
    }
  }
  // Round the brokers that there are.
  void add_partitions(size_t count, size_t factor, int64_t size = 0) {
    for (size_t i = 0; i < count; ++i) {
      Partition& partition = partitions.emplace_back(Partition{.replicas = {}, .size = size});
      for (size_t slot = 0; slot < factor; ++slot)
        partition.replicas.push_back(static_cast<int32_t>((i + slot) % brokers.size()));
    }
  }
  // Returns how many replicas are copied.
  size_t apply(const std::vector<Move>& moves) {
    size_t copied = 0;
    for (const Move& move : moves) {
      Ids& replicas = partitions[move.partition].replicas;
      for (const int32_t id : move.replicas) copied += std::ranges::count(replicas, id) == 0 ? 1 : 0;
      replicas = move.replicas;
    }
    return copied;
  }
  size_t run(bool balances) { return apply(*plan(brokers, partitions, balances)); }

  [[nodiscard]] std::vector<size_t> counts(bool of_leaders = false) const {
    std::vector<size_t> all(brokers.size());
    for (const Partition& partition : partitions) {
      for (size_t slot = 0; slot < (of_leaders ? 1 : partition.replicas.size()); ++slot)
        ++all[size_t(partition.replicas[slot])];
    }
    return all;
  }
  [[nodiscard]] size_t spread(const Ids& replicas, std::string Broker::* domain) const {
    std::set<std::string> names;
    for (const int32_t id : replicas) {
      const std::string& name = brokers[size_t(id)].*domain;
      names.insert(name.empty() ? "only " + std::to_string(id) : name);
    }
    return names.size();
  }
};

TEST(Planner, gives_a_new_broker_its_share_and_copies_no_more) {
  Layout layout;
  layout.add_brokers(3);
  layout.add_partitions(120, 3);
  EXPECT_TRUE(plan(layout.brokers, layout.partitions, true)->empty());
  layout.add_brokers(1);
  EXPECT_TRUE(plan(layout.brokers, layout.partitions, false)->empty());
  EXPECT_EQ(layout.run(true), 90U);
  EXPECT_EQ(layout.counts(), std::vector<size_t>(4, 90));
  EXPECT_EQ(layout.counts(true), std::vector<size_t>(4, 30));
  EXPECT_TRUE(plan(layout.brokers, layout.partitions, true)->empty());
}

TEST(Planner, takes_from_all_topics) {
  Layout layout;
  layout.add_brokers(1);
  layout.add_partitions(200, 1);
  layout.add_brokers(1);
  const std::vector<Move> moves = *plan(layout.brokers, layout.partitions, true);
  EXPECT_NEAR(static_cast<double>(std::ranges::count_if(moves, [](const Move& move) { return move.partition < 100; })),
              50, 15);
}

TEST(Planner, keeps_a_replica_in_each_rack_although_the_numbers_stay_uneven) {
  Layout layout;
  layout.add_brokers(3, 3);
  layout.add_partitions(60, 3);
  layout.add_brokers(1, 3);
  EXPECT_EQ(layout.run(true), 30U);
  EXPECT_EQ(layout.counts(), (std::vector<size_t>{30, 60, 60, 30})) << "a rack has two replicas of a partition";
}

TEST(Planner, spreads_replicas_that_share_a_machine) {
  Layout layout{.brokers = {{.id = 0, .machine = "a"}, {.id = 1, .machine = "a"}, {.id = 2, .machine = "b"}},
                .partitions = {{.replicas = {0, 1}}, {.replicas = {1, 0}, .is_pinned = true}, {.replicas = {2, 1}}}};
  EXPECT_EQ(layout.run(true), 1U);
  EXPECT_EQ(layout.partitions[0].replicas, (Ids{0, 2}));
  EXPECT_EQ(layout.partitions[1].replicas, (Ids{1, 0}));
}

TEST(Planner, leaves_a_small_imbalance) {
  Layout layout;
  layout.add_brokers(2);
  layout.add_partitions(200, 1);
  for (int i = 0; i < 4; ++i) layout.partitions.push_back({.replicas = {0}});
  EXPECT_EQ(layout.run(true), 0U);
  for (int i = 0; i < 4; ++i) layout.partitions.push_back({.replicas = {0}});
  EXPECT_EQ(layout.run(true), 4U);
}

TEST(Planner, refuses_a_drain_that_cannot_succeed) {
  Layout layout;
  layout.add_brokers(3);
  layout.add_partitions(3, 3, 100);
  layout.brokers[2].is_drained = true;
  const auto obstacle = [&] {
    const auto planned = plan(layout.brokers, layout.partitions, false);
    return planned.ok() ? std::nullopt : std::optional(planned.error().what);
  };
  EXPECT_EQ(obstacle(), Obstacle::What::too_few_brokers);
  layout.brokers.push_back({.id = 3, .takes_replicas = false});
  EXPECT_EQ(obstacle(), Obstacle::What::too_few_brokers);
  layout.brokers[3] = {.id = 3, .free_size = 299};
  EXPECT_EQ(obstacle(), Obstacle::What::too_little_space) << "a plan fills a disk";
  layout.brokers[3].free_size = 300;
  EXPECT_EQ(layout.run(false), 3U);
  EXPECT_EQ(layout.counts(), (std::vector<size_t>{3, 3, 0, 3}));
}

TEST(Planner, a_lower_factor_drops_the_replica_that_is_down_and_keeps_the_leader) {
  Layout layout;
  layout.add_brokers(3);
  layout.partitions = {{.replicas = {0, 1, 2}, .factor = 2}, {.replicas = {2, 1, 0}, .factor = 1}};
  layout.brokers[1].takes_replicas = false;
  EXPECT_EQ(layout.run(false), 0U);
  EXPECT_EQ(layout.partitions[0].replicas, (Ids{0, 2}));
  EXPECT_EQ(layout.partitions[1].replicas, (Ids{2}));
}

TEST(Planner, a_lower_factor_keeps_the_replica_that_is_in_sync) {
  Layout layout;
  layout.add_brokers(3);
  layout.partitions = {{.replicas = {0, 1, 2}, .factor = 1, .lagging = {0, 2}}};
  layout.brokers[1].takes_replicas = false;
  layout.run(false);
  EXPECT_EQ(layout.partitions[0].replicas, (Ids{1}));
}

Layout random_layout(Prng& prng) {
  Layout layout;
  layout.add_brokers(static_cast<int32_t>(prng.between(1, 9)), static_cast<int32_t>(prng.below(4)));
  const bool shares_machines = prng.chance(1, 3);
  for (Broker& broker : layout.brokers) {
    if (shares_machines) broker.machine = broker.rack + "/" + std::to_string(prng.below(2));
    broker.takes_replicas = !prng.chance(1, 8);
    broker.is_drained = prng.chance(1, 10);
  }
  for (size_t left = prng.below(60); left > 0; --left) {
    Partition& partition = layout.partitions.emplace_back();
    for (size_t tries = 1 + prng.below(3); tries > 0; --tries) {
      const auto id = static_cast<int32_t>(prng.below(1 + prng.below(layout.brokers.size())));
      if (std::ranges::count(partition.replicas, id) == 0) partition.replicas.push_back(id);
    }
    partition.factor = prng.chance(1, 20) ? 1 + prng.below(3) : 0;
    partition.is_pinned = prng.chance(1, 10);
  }
  return layout;
}

TEST(Planner, keeps_its_rules_for_random_clusters_and_does_not_oscillate) {
  size_t planned_count = 0;
  for (uint64_t seed = 0; seed < 10'000; ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    Layout layout = random_layout(prng);
    const auto moves = plan(layout.brokers, layout.partitions, true);
    if (!moves.ok()) continue;
    ++planned_count;
    const std::vector<Partition> before = layout.partitions;
    layout.apply(*moves);
    for (size_t at = 0; at < before.size(); ++at) {
      const Ids& old = before[at].replicas;
      const Ids& now = layout.partitions[at].replicas;
      ASSERT_EQ(std::set(now.begin(), now.end()).size(), now.size());
      ASSERT_EQ(now.size(), before[at].factor == 0 ? old.size() : before[at].factor);
      for (const int32_t id : now) {
        ASSERT_FALSE(layout.brokers[size_t(id)].is_drained);
        ASSERT_TRUE(layout.brokers[size_t(id)].takes_replicas || std::ranges::count(old, id) == 1);
      }
      const auto is_drained = [&](int32_t id) { return layout.brokers[size_t(id)].is_drained; };
      if (now.size() != old.size() || std::ranges::any_of(old, is_drained)) continue;
      ASSERT_TRUE(!before[at].is_pinned || now == old);
      ASSERT_GE(layout.spread(now, &Broker::machine), layout.spread(old, &Broker::machine));
    }
    ASSERT_TRUE(plan(layout.brokers, layout.partitions, true)->empty()) << "the second plan moves again";
  }
  EXPECT_GT(planned_count, 5000U);
}

TEST(Planner, copies_little_more_than_the_surplus_of_a_large_cluster) {
  for (const auto& [old_count, rack_count] : {std::pair(90, 0), std::pair(10, 0), std::pair(80, 4)}) {
    Layout layout;
    layout.add_brokers(old_count, rack_count);
    layout.add_partitions(100'000, 3);
    layout.add_brokers(100 - old_count, rack_count);
    size_t surplus = 0;
    for (const size_t count : layout.counts()) surplus += count > 3000 ? count - 3000 : 0;
    const std::clock_t began = std::clock();
    const std::vector<Move> moves = *plan(layout.brokers, layout.partitions, true);
    const auto ms = static_cast<long>((std::clock() - began) * 1000 / CLOCKS_PER_SEC);
    const size_t copied = layout.apply(moves);
    std::printf("%d to 100 brokers, %d racks: %ld ms, %zu copies for a surplus of %zu\n", old_count, rack_count, ms,
                copied, surplus);
    EXPECT_LE(copied, surplus * 11 / 10);
    EXPECT_LE(std::ranges::max(layout.counts()), 3001U);
    EXPECT_LE(std::ranges::max(layout.counts(true)), 1050U);
  }
}

}  // namespace
}  // namespace ottla::balance
