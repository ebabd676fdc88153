// Each row is a partition of the replicas 1, 2 and 3, an event, and what becomes of it. Two must be in sync, so that
// records are acknowledged.
#include "core/replication/controller/partition_change.h"

#include <gtest/gtest.h>

#include <string>

namespace ottla {
namespace {

using What = PartitionEvent::What;
using Ids = std::vector<int32_t>;
constexpr int32_t kNone = -1;

struct Row {
  const char* scenario;
  Ids in_sync;
  int32_t leader;
  Ids live;
  What what;
  int32_t broker;
  const char* becomes;  // only what changes
  Ids in_elr = {};
  Ids last_leader = {};
};

constexpr const char* kUnchanged = "";
const Row kRows[] = {
    {"a leader goes: the next one in sync leads", {1, 2, 3}, 1, {1, 2, 3}, What::unavailable, 1, "leader 2, ISR 2 3"},
    {"the next one is down", {1, 2, 3}, 1, {1, 3}, What::unavailable, 1, "leader 3, ISR 2 3"},
    {"the next one is not in sync", {1, 3}, 1, {1, 2, 3}, What::unavailable, 1, "leader 3, ISR 3, ELR 1"},
    {"a follower goes", {1, 2, 3}, 1, {1, 2, 3}, What::unavailable, 3, "ISR 1 2"},
    {"a follower goes that is not in sync", {1, 2}, 1, {1, 2, 3}, What::unavailable, 3, kUnchanged},
    {"too few are left", {1, 2}, 1, {1, 2, 3}, What::unavailable, 2, "ISR 1, ELR 2"},
    {"the last one in sync goes", {1}, 1, {1, 2, 3}, What::unavailable, 1, "leader -1, ISR, ELR 1, last 1"},
    {"an ELR member is alive", {1}, 1, {1, 2, 3}, What::unavailable, 1, "leader 2, ISR 2, ELR 1", {2}},
    {"no other is alive", {1, 2}, 1, {1}, What::unavailable, 1, "leader -1, ISR 2, ELR 1, last 1"},
    {"one that waits goes for good", {}, kNone, {2, 3}, What::unavailable, 1, kUnchanged, {1}, {1}},

    {"a leader stops", {1, 2}, 1, {1, 2, 3}, What::controlled_shutdown, 1, "leader 2, ISR 2, ELR 1"},
    {"the last one in sync stops, and leads until then", {1}, 1, {1, 2, 3}, What::controlled_shutdown, 1, kUnchanged},

    {"a leader has lost power", {1, 2}, 1, {1, 2, 3}, What::restarted, 1, "leader 2, ISR 2"},
    {"a follower has lost power", {1, 2}, 1, {1, 2, 3}, What::restarted, 2, "ISR 1"},
    {"the last one has lost power", {1}, 1, {2, 3}, What::restarted, 1, "leader -1, ISR, last 1"},
    {"a follower is back, and the leader has no session",
     {1, 2, 3},
     3,
     {},
     What::restarted,
     1,
     "leader -1, ISR 2, ELR 3, last 3"},
    {"one that waited has lost power", {}, kNone, {2, 3}, What::restarted, 1, "ELR", {1}, {1}},

    {"an ELR member serves", {}, kNone, {2, 3}, What::active, 1, "leader 1, ISR 1, ELR, last", {1}, {1}},
    {"the last leader serves, but has lost something", {}, kNone, {2, 3}, What::active, 1, kUnchanged, {}, {1}},
    {"another one has more than the last leader", {}, kNone, {3}, What::active, 1, kUnchanged, {2}, {1}},
    {"one serves that is not in sync", {2}, kNone, {3}, What::active, 1, kUnchanged},
    {"one serves where another leads", {1, 2}, 1, {1, 3}, What::active, 2, kUnchanged},

    {"a leader is missing", {2, 3}, kNone, {1, 2, 3}, What::election, kNone, "leader 2"},
    {"there is a leader already", {1, 2}, 2, {1, 2, 3}, What::election, kNone, kUnchanged},
    {"no ISR member is alive", {2}, kNone, {1, 3}, What::election, kNone, kUnchanged},

    {"another one leads than is preferred", {1, 2}, 2, {1, 2, 3}, What::preferred_election, kNone, "leader 1"},
    {"the preferred one leads", {1, 2}, 1, {1, 2, 3}, What::preferred_election, kNone, kUnchanged},
    {"the preferred one is not in sync", {2, 3}, 3, {1, 2, 3}, What::preferred_election, kNone, kUnchanged},
    {"the preferred one is down", {1, 2}, 2, {2, 3}, What::preferred_election, kNone, kUnchanged},
};

PartitionImage partition_of(const Row& row) {
  ReplicaSets sets;
  const auto add = [&](const Ids& ids, ReplicaSets::List which) {
    for (const int32_t id : ids) sets.brokers.emplace_back(id);
    sets.list_ends[which] = static_cast<uint16_t>(sets.brokers.size());
  };
  add({1, 2, 3}, ReplicaSets::replicas);
  add(row.in_sync, ReplicaSets::isr);
  add({}, ReplicaSets::adding);
  add({}, ReplicaSets::removing);
  add(row.in_elr, ReplicaSets::elr);
  add(row.last_leader, ReplicaSets::last_known_elr);
  PartitionImage partition;
  partition.leader = BrokerId(row.leader);
  partition.sets = SharedReplicaSets(sets);
  return partition;
}

std::string text(const std::optional<PartitionChange>& change) {
  if (!change) return {};
  std::string text;
  if (change->leader) text = "leader " + std::to_string(change->leader->value());
  const auto add = [&](const char* what, const std::optional<std::vector<BrokerId>>& brokers) {
    if (!brokers) return;
    text += (text.empty() ? "" : ", ") + std::string(what);
    for (const BrokerId broker : *brokers) text += " " + std::to_string(broker.value());
  };
  add("ISR", change->isr);
  add("ELR", change->elr);
  add("last", change->last_leader);
  return text;
}

TEST(PartitionChange, follows_the_table) {
  for (const Row& row : kRows) {
    SCOPED_TRACE(row.scenario);
    LiveBrokers live;
    for (const int32_t id : row.live) live.push_back({BrokerId(id)});
    EXPECT_EQ(text(change(partition_of(row), live, {.min_isr_size = 2}, {row.what, {BrokerId(row.broker)}})),
              row.becomes);
  }
}

TEST(PartitionChange, elects_uncleanly_only_where_that_is_enabled) {
  const PartitionImage partition = partition_of({"", {2}, kNone, {}, What::active, kNone, ""});
  const LiveBrokers live{{BrokerId(3)}};
  EXPECT_FALSE(change(partition, live, {.min_isr_size = 2}, {What::election}).has_value());
  const auto elected = change(partition, live, {.min_isr_size = 2, .allow_unclean = true}, {What::election});
  ASSERT_TRUE(elected.has_value());
  EXPECT_EQ(elected->leader, BrokerId(3));
  EXPECT_EQ(elected->recovering, true);
}

TEST(PartitionChange, an_unclean_election_empties_the_elr) {
  const PartitionImage partition = partition_of({"", {1}, kNone, {}, What::active, kNone, "", {2}});
  const auto elected =
      change(partition, {{BrokerId(3)}}, {.min_isr_size = 2, .allow_unclean = true}, {What::election}).value();
  EXPECT_EQ(elected.isr, std::vector{BrokerId(3)});
  EXPECT_EQ(elected.elr, std::vector<BrokerId>());
}

TEST(PartitionChange, elects_the_most_complete_replica_if_that_is_known) {
  const PartitionImage partition = partition_of({"", {}, kNone, {}, What::active, kNone, ""});
  const LiveBrokers live{{BrokerId(1)}, {BrokerId(3)}};
  const auto leader = [&](int32_t best) {
    return change(partition, live, {.min_isr_size = 2, .allow_unclean = true, .best = BrokerId(best)}, {What::election})
        ->leader;
  };
  EXPECT_EQ(leader(3), BrokerId(3));
  EXPECT_EQ(leader(2), BrokerId(1)) << "it is down";
  EXPECT_EQ(leader(kNone), BrokerId(1));
}

// The replicas lie in the directories 11, 12 and 13. Broker 2 has lost its disk.
TEST(PartitionChange, elects_no_broker_without_the_directory_that_has_its_replica) {
  const auto directory = [](uint8_t number) { return Uuid{{number}}; };
  const auto partition = [&](const Ids& in_sync, int32_t leader) {
    PartitionImage made = partition_of({"", in_sync, leader, {}, What::unavailable, kNone, ""});
    ReplicaSets sets = made.sets.unpack();
    for (uint8_t number = 11; number <= 13; ++number) sets.directories.push_back(directory(number));
    made.sets = SharedReplicaSets(sets);
    return made;
  };
  const Uuid first[] = {directory(1), directory(11)};
  const Uuid second[] = {directory(2), directory(22)};
  const Uuid third[] = {directory(13)};
  const LiveBrokers live{{BrokerId(1), first}, {BrokerId(2), second}, {BrokerId(3), third}};
  const auto becomes = [&](const Ids& in_sync, int32_t leader, PartitionEvent event) {
    return text(change(partition(in_sync, leader), live, {.min_isr_size = 2}, event));
  };
  EXPECT_EQ(becomes({1, 2, 3}, 1, {What::unavailable, live[0]}), "leader 3, ISR 2 3");
  EXPECT_EQ(becomes({1, 2, 3}, kNone, {What::election}), "leader 1");
  EXPECT_EQ(becomes({2}, kNone, {What::election}), kUnchanged);
  EXPECT_EQ(becomes({2}, kNone, {What::active, live[1]}), kUnchanged);
  EXPECT_EQ(becomes({1}, kNone, {What::active, live[0]}), "leader 1");
}

// A power loss takes nothing from a replica that is on the disk, as long as its broker still has that disk.
TEST(PartitionChange, keeps_a_replica_in_the_elr_after_a_power_loss_if_it_is_on_disk) {
  const auto becomes = [](bool on_disk, ShutdownKind last_shutdown, uint8_t has) {
    PartitionImage partition = partition_of({"", {1, 2}, 1, {}, What::restarted, kNone, ""});
    ReplicaSets sets = partition.sets.unpack();
    for (uint8_t number = 11; number <= 13; ++number) sets.directories.push_back(Uuid{{number}});
    partition.sets = SharedReplicaSets(sets);
    partition.on_disk = on_disk;
    const Uuid directories[] = {Uuid{{has}}};
    const Uuid leaders[] = {Uuid{{11}}};
    const LiveBrokers live{{BrokerId(1), leaders}};
    return text(
        change(partition, live, {.min_isr_size = 2}, {What::restarted, {BrokerId(2), directories}, last_shutdown}));
  };
  EXPECT_EQ(becomes(true, ShutdownKind::power_lost, 12), "ISR 1, ELR 2");
  EXPECT_EQ(becomes(false, ShutdownKind::power_lost, 12), "ISR 1");
  EXPECT_EQ(becomes(false, ShutdownKind::log_intact, 12), "ISR 1, ELR 2");
  EXPECT_EQ(becomes(true, ShutdownKind::power_lost, 22), "ISR 1") << "it has another disk";
  EXPECT_EQ(becomes(true, ShutdownKind::log_intact, 22), "ISR 1");
}

// The only replica waits for its broker, and stays in the ISR. That holds during a reassignment, too, until the new one
// has joined.
TEST(PartitionChange, keeps_a_single_replica_in_the_isr) {
  const auto directory = [](uint8_t number) { return Uuid{{number}}; };
  const auto becomes = [&](int32_t leader, What what, uint8_t has, bool moves = false) {
    ReplicaSets sets;
    sets.brokers = {BrokerId(1), BrokerId(1)};
    sets.list_ends = {1, 2, 2, 2, 2, 2};
    sets.directories = {directory(11)};
    if (moves) {
      sets.brokers = {BrokerId(2), BrokerId(1), BrokerId(1), BrokerId(2), BrokerId(1)};
      sets.list_ends = {2, 3, 4, 5, 5, 5};
      sets.directories = {directory(33), directory(11)};
    }
    PartitionImage partition;
    partition.leader = BrokerId(leader);
    partition.sets = SharedReplicaSets(sets);
    const Uuid directories[] = {directory(has)};
    return text(change(partition, {}, {.min_isr_size = 1}, {what, {BrokerId(1), directories}}));
  };
  EXPECT_EQ(becomes(1, What::restarted, 11), "leader 1");
  EXPECT_EQ(becomes(1, What::restarted, 22), "leader -1");
  EXPECT_EQ(becomes(kNone, What::restarted, 11), kUnchanged);
  EXPECT_EQ(becomes(1, What::unavailable, 11), "leader -1");
  EXPECT_EQ(becomes(1, What::controlled_shutdown, 11), kUnchanged);
  EXPECT_EQ(becomes(kNone, What::active, 11), "leader 1");
  EXPECT_EQ(becomes(kNone, What::active, 22), kUnchanged);
  EXPECT_EQ(becomes(1, What::restarted, 11, true), "leader 1");
  EXPECT_EQ(becomes(kNone, What::restarted, 11, true), kUnchanged);
  EXPECT_EQ(becomes(1, What::unavailable, 11, true), "leader -1");
  EXPECT_EQ(becomes(kNone, What::active, 11, true), "leader 1");
}

// After any event the leader is in the ISR, or the last leader is recorded.
TEST(PartitionChange, keeps_its_leader_in_sync) {
  const auto members = [](int bits) {
    Ids ids;
    for (int32_t id = 1; id <= 3; ++id) {
      if ((bits >> (id - 1) & 1) != 0) ids.push_back(id);
    }
    return ids;
  };
  constexpr What kAll[] = {What::restarted, What::unavailable, What::controlled_shutdown,
                           What::active,    What::election,    What::preferred_election};
  for (int in_sync = 1; in_sync < 8; ++in_sync) {
    for (int live = 0; live < 8; ++live) {
      for (int32_t leader : members(in_sync)) {
        for (const What what : kAll) {
          for (int32_t broker = 1; broker <= 3; ++broker) {
            const Row row{"", members(in_sync), leader, members(live), what, broker, ""};
            LiveBrokers living;
            for (const int32_t id : row.live) living.push_back({BrokerId(id)});
            const PartitionImage partition = partition_of(row);
            const auto changed = change(partition, living, {.min_isr_size = 2}, {what, {BrokerId(broker)}});
            if (!changed) continue;
            const std::vector<BrokerId> after =
                changed->isr.value_or(std::vector(partition.isr().begin(), partition.isr().end()));
            const BrokerId leads = changed->leader.value_or(partition.leader);
            EXPECT_TRUE(leads == kNoBroker || std::ranges::find(after, leads) != after.end()) << text(changed);
            EXPECT_TRUE(leads != kNoBroker || changed->last_leader.has_value()) << text(changed);
          }
        }
      }
    }
  }
}

}  // namespace
}  // namespace ottla
