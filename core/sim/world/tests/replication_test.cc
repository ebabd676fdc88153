// Tests of partitions with three copies on three nodes, step by step.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "core/broker/metrics.h"
#include "core/sim/world/workloads/group_requests.h"
#include "core/sim/world/workloads/record_clients.h"
#include "core/sim/world/world.h"
#include "core/wire/messages/22_init_producer_id.h"
#include "core/wire/messages/24_add_partitions_to_txn.h"
#include "core/wire/messages/44_incremental_alter_configs.h"

namespace ottla::sim {
namespace {

class ThreeReplicas : public testing::Test {
 protected:
  void begin(uint64_t seed, const std::string& durability = "persisted") {
    writer_.reset();
    invariants_ = std::make_unique<Invariants>(seed);
    WorldOptions options{.machine_count = 3};
    options.machine.settings["min.insync.replicas"] = "2";
    options.machine.settings["offsets.topic.num.partitions"] = "1";
    options.machine.settings["transaction.state.log.num.partitions"] = "1";
    world_ = std::make_unique<World>(seed, options);
    for (size_t node = 0; node < 3; ++node) ASSERT_TRUE(machine(node).start()) << machine(node).trouble();
    ASSERT_TRUE(until([&] { return machine(0).ready() && machine(1).ready() && machine(2).ready(); }));
    invariants_->add_topic("t", {.persisted = false});
    std::optional<ErrorCode> heard;
    SimClient& client = world_->add_client();
    client.client().admin().create_topic(
        {.name = "t", .partition_count = 1, .replication_factor = 3, .settings = {{"ottla.durability", durability}}},
        Duration::from_s(10), [&](const TopicOutcome& outcome) { heard = outcome.error; });
    client.changed();
    ASSERT_TRUE(until([&] { return heard.has_value(); }));
    ASSERT_EQ(heard, ErrorCode::none);
    writer_.emplace(*world_, *invariants_, 1, std::vector{kPartition}, ProducerOptions(), Duration::from_ms(1));
    ASSERT_TRUE(writes_on(100));
  }
  void make_persisted() {
    using Request = wire::IncrementalAlterConfigsRequest;
    std::optional<ErrorCode> heard;
    SimClient& client = world_->add_client();
    client.client().admin().call<Request, wire::IncrementalAlterConfigsResponse>(
        Duration::from_s(10),
        [](Request& request, wire::Arena& arena, wire::Version) {
          const auto resources = arena.array<Request::Resource>(1);
          const auto configs = arena.array<Request::Config>(1);
          configs[0].name = "ottla.durability";
          configs[0].value = "persisted";
          resources[0].resource_type = 2;
          resources[0].resource_name = "t";
          resources[0].configs = configs;
          request.resources = resources;
        },
        [&](ErrorCode error, const wire::IncrementalAlterConfigsResponse& told) {
          heard = error != ErrorCode::none ? error : static_cast<ErrorCode>(told.responses[0].error_code);
        });
    client.changed();
    ASSERT_TRUE(until([&] { return heard.has_value(); }));
    ASSERT_EQ(heard, ErrorCode::none);
  }
  SimMachine& machine(size_t node) { return world_->machine(node); }
  bool until(const std::function<bool()>& done, Duration at_most = Duration::from_s(10)) {
    return world_->run_until(done, at_most);
  }
  bool writes_on(uint64_t count, Duration at_most = Duration::from_s(10)) {
    const uint64_t end = invariants_->acknowledged_count() + count;
    return until([&] { return invariants_->acknowledged_count() >= end; }, at_most);
  }
  // As the first node that runs has it.
  const PartitionImage& partition() {
    size_t node = 0;
    while (!machine(node).ready()) ++node;
    return *machine(node).broker().image()->find_topic("t")->find(PartitionIndex(0));
  }
  size_t leader() { return static_cast<size_t>(partition().leader.value()) - 1; }
  // The other nodes do not hear the leader of the topic's only partition any more, nor it them.
  SimMachine& cut_off_leader(std::string_view topic) {
    const PartitionImage image = *machine(0).broker().image()->find_topic(topic)->find(PartitionIndex(0));
    for (const BrokerId other : image.replicas()) {
      if (other == image.leader) continue;
      world_->links().cut(image.leader, other);
      world_->links().cut(other, image.leader);
    }
    return machine(static_cast<size_t>(image.leader.value()) - 1);
  }
  size_t isr_size() { return partition().isr().size(); }
  void check() {
    writer_->rest();
    ASSERT_TRUE(until([&] { return writer_->idle(); }, Duration::from_s(150)));
    SimClient& client = world_->add_client();
    const WholePartition whole = read_all(*world_, client, *invariants_, kPartition, Duration::from_s(30));
    EXPECT_EQ(whole.trouble, "");
    invariants_->check_at_the_end(kPartition, whole.start, whole.end, whole.content);
    EXPECT_EQ(invariants_->violation(), "");
  }

  inline static const TopicPartition kPartition{"t", PartitionIndex(0)};
  std::unique_ptr<Invariants> invariants_;
  std::unique_ptr<World> world_;
  std::optional<VerifiableProducer> writer_;
};

TEST_F(ThreeReplicas, are_all_in_sync) {
  begin(1);
  EXPECT_EQ(isr_size(), 3U);
  check();
}

TEST_F(ThreeReplicas, lose_nothing_with_their_leader) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    begin(seed);
    const size_t old = leader();
    seed % 2 == 0 ? machine(old).kill() : machine(old).cut_power();
    EXPECT_TRUE(writes_on(100)) << "seed " << seed;
    ASSERT_TRUE(machine(old).start());
    EXPECT_TRUE(until([&] { return isr_size() == 3; })) << "seed " << seed;
    check();
  }
}

TEST_F(ThreeReplicas, are_led_by_their_first_leader_again_when_it_has_caught_up) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    begin(seed);
    const size_t first = leader();
    machine(first).kill();
    ASSERT_TRUE(writes_on(100));
    ASSERT_NE(leader(), first);
    ASSERT_TRUE(machine(first).start());
    EXPECT_TRUE(until([&] { return leader() == first; })) << "seed " << seed;
    EXPECT_EQ(isr_size(), 3U);
    EXPECT_TRUE(writes_on(100));
    check();
  }
}

// The others notice at once that its process has ended.
TEST_F(ThreeReplicas, take_records_again_250_ms_after_their_leader_was_killed) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    begin(seed);
    // Of those machines that a majority needs, none has a disk that is slow just now.
    for (size_t node = 0; node < 3; ++node) machine(node).jobs().set_delays({.slow_one_in = 0});
    machine(leader()).kill();
    EXPECT_TRUE(writes_on(1, Duration::from_ms(250))) << "seed " << seed;
  }
}

// Whichever node stands still: it may be leader or follower, and controller or not. An election and a session one after
// the other would take 3 s. A client notices silence only by a time-out of its own, so this test looks at the leader.
TEST_F(ThreeReplicas, go_on_without_a_silent_node_within_2200_ms) {
  size_t leading_controllers = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    begin(seed);
    world_->run(Duration::from_ms(static_cast<int64_t>(seed) * 17));  // anywhere between two heartbeats
    for (size_t node = 0; node < 3; ++node) machine(node).jobs().set_delays({.slow_one_in = 0});
    const size_t silent = seed % 3;
    const BrokerId id(static_cast<int32_t>(silent) + 1);
    leading_controllers += leader() == silent && machine(silent).broker().quorum().leader == id;
    machine(silent).pause(Duration::from_s(30));
    const auto goes_on = [&](size_t node) {
      const PartitionImage& now = *machine(node).broker().image()->find_topic("t")->find(PartitionIndex(0));
      return now.leader != id && now.leader != kNoBroker && std::ranges::count(now.isr(), id) == 0 &&
             now.isr().size() == 2;
    };
    EXPECT_TRUE(until([&] { return goes_on((silent + 1) % 3) && goes_on((silent + 2) % 3); }, Duration::from_ms(2'200)))
        << "seed " << seed;
  }
  EXPECT_GT(leading_controllers, 0U);
}

TEST_F(ThreeReplicas, refuse_records_while_too_few_are_in_sync) {
  begin(3);
  const size_t old = leader();
  machine((old + 1) % 3).kill();
  machine((old + 2) % 3).kill();
  world_->run(Duration::from_s(20));
  EXPECT_FALSE(writes_on(1, Duration::from_s(5)));
  ASSERT_TRUE(machine((old + 1) % 3).start());
  EXPECT_TRUE(writes_on(100, Duration::from_s(60)));
  check();
}

// What the reader gets is checked against what was written. It goes on with another copy when its own one dies. Only in
// worlds of an even seed do brokers send readers to the closest copy.
TEST_F(ThreeReplicas, serve_readers_in_their_rack) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    begin(2 * seed);
    const size_t near = (leader() + 1) % 3;
    const auto has_served = [&](size_t node) {
      const auto& topics = machine(node).broker().metrics().topics();
      return topics.contains("t") && topics.find("t")->second.bytes_out > 0;
    };
    VerifiableConsumer reader(*world_, *invariants_, {kPartition}, {.rack = "rack-" + std::to_string(near + 1)});
    ASSERT_TRUE(until([&] { return reader.has_read(kPartition, Offset(100)); })) << "seed " << seed;
    EXPECT_TRUE(has_served(near) && !has_served(leader())) << "seed " << seed;
    seed % 2 == 0 ? machine(near).kill() : machine(near).cut_power();
    ASSERT_TRUE(writes_on(500)) << "seed " << seed;
    reader.rest();
    ASSERT_TRUE(until([&] { return reader.has_read(kPartition, Offset(600)); }, Duration::from_s(30)))
        << "seed " << seed;
    ASSERT_TRUE(machine(near).start());
    check();
  }
}

// The metadata know of one node only that it was in sync to the last, and its disk is empty.
TEST_F(ThreeReplicas, of_a_persisted_topic_bear_that_all_lose_power_and_the_last_leader_its_disk) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    // In every second life the topic is persisted only after a while.
    begin(seed, seed % 2 == 0 ? "persisted" : "replicated");
    if (seed % 2 == 1) make_persisted();
    ASSERT_TRUE(until([&] { return partition().on_disk; })) << "seed " << seed;
    ASSERT_TRUE(writes_on(100));
    const size_t old = leader();
    for (size_t node = 0; node < 3; ++node) machine(node).cut_power();
    world_->replace_disks(old);
    for (size_t node = 0; node < 3; ++node) ASSERT_TRUE(machine((node + seed) % 3).start());
    EXPECT_TRUE(writes_on(100, Duration::from_s(60))) << "seed " << seed;
    EXPECT_NE(leader(), old) << "seed " << seed;
    check();
  }
}

// More is lost than a replicated topic bears. It goes on with what is left, and somebody says so.
TEST_F(ThreeReplicas, of_a_replicated_topic_go_on_with_what_is_left_when_all_have_lost_power) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    begin(seed, "replicated");
    for (size_t node = 0; node < 3; ++node) machine(node).cut_power();
    invariants_->power_was_cut(world_->clock().now(), [](const TopicPartition&) { return true; });
    for (size_t node = 0; node < 3; ++node) ASSERT_TRUE(machine(node).start());
    EXPECT_TRUE(writes_on(100, Duration::from_s(20))) << "seed " << seed;
    size_t told = 0;
    for (size_t node = 0; node < 3; ++node)
      told += machine(node).log().count_of("elected the copy with the most records");
    EXPECT_EQ(told, 1U) << "seed " << seed;
    check();
  }
}

// Whoever founds the cluster decides for all. Otherwise a leader that needs only itself would acknowledge records that
// nobody else has.
TEST_F(ThreeReplicas, count_by_the_same_settings_whatever_the_files_of_their_nodes_say) {
  begin(5);
  for (size_t node = 0; node < 3; ++node) {
    machine(node).write_setting("min.insync.replicas", "1");
    machine(node).kill();
    ASSERT_TRUE(machine(node).start());
    ASSERT_TRUE(until([&] { return machine(node).ready() && isr_size() == 3; }));
    EXPECT_EQ(machine(node).log().count_of("a setting of this node has no effect, because the cluster has one value"),
              1U);
  }
  const size_t old = leader();
  machine((old + 1) % 3).kill();
  machine((old + 2) % 3).kill();
  world_->run(Duration::from_s(20));
  EXPECT_FALSE(writes_on(1, Duration::from_s(5)));
  ASSERT_TRUE(machine((old + 1) % 3).start());
  EXPECT_TRUE(writes_on(100, Duration::from_s(60)));
  check();
}

// It is cut off and replaced, and more is written elsewhere. Then a client that has not heard of that asks it to
// delete. Some clients hear of the new leader and succeed. Others hear only the old one, which must not say that there
// are no such records.
TEST_F(ThreeReplicas, refuse_no_deletion_only_because_their_old_leader_knows_less) {
  std::set<ErrorCode> outcomes;
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    begin(seed);
    SimClient& client = world_->add_client();
    const auto delete_up_to = [&](Offset offset) {
      std::optional<ErrorCode> heard;
      invariants_->asked_to_delete(kPartition, offset);
      client.client().admin().delete_records(kPartition, offset, Duration::from_s(30),
                                             [&](const OffsetOutcome& outcome) { heard = outcome.error; });
      client.changed();
      EXPECT_TRUE(until([&] { return heard.has_value(); }, Duration::from_s(40)));
      return heard.value_or(ErrorCode::unknown_server_error);
    };
    ASSERT_EQ(delete_up_to(Offset(1)), ErrorCode::none);
    SimMachine& old = cut_off_leader("t");
    const uint64_t enough = invariants_->acknowledged_count() + 100;
    ASSERT_TRUE(until(
        [&] {
          writer_->client().drop_connections_to(old);
          return invariants_->acknowledged_count() >= enough;
        },
        Duration::from_s(60)));
    outcomes.insert(delete_up_to(invariants_->known_end(kPartition)));
    world_->links().mend();
    EXPECT_EQ(delete_up_to(invariants_->known_end(kPartition)), ErrorCode::none) << "seed " << seed;
    check();
  }
  EXPECT_EQ(outcomes, (std::set{ErrorCode::none, ErrorCode::not_leader_or_follower}));
}

// Asks the coordinator that the client knows, and waits for the answer.
template <class Request, class Response>
void ask_coordinator(World& world, SimClient& client, const CoordinatorKey& key, wire::Version highest,
                     std::function<void(Request&, wire::Arena&)> build, std::function<void(const Response&)> read) {
  bool is_over = false;
  client.client().admin().call<Request, Response>(
      Duration::from_s(10), [&](Request& request, wire::Arena& arena, wire::Version) { build(request, arena); },
      [&](ErrorCode error, const Response& told) {
        if (error == ErrorCode::none) read(told);
        is_over = true;
      },
      highest, key);
  client.changed();
  EXPECT_TRUE(world.run_until([&] { return is_over; }, Duration::from_s(20)));
}

// Lets the client look for the coordinator again, at any node but `avoided`, until attempt() succeeds. Returns false if
// it does not within a minute.
bool succeeds_elsewhere(World& world, SimClient& client, SimMachine* avoided, const std::function<bool()>& attempt) {
  for (const Instant end = world.clock().now() + Duration::from_s(60); world.clock().now() < end;) {
    if (avoided != nullptr) client.drop_connections_to(*avoided);
    client.client().admin().refresh_metadata();
    if (attempt()) return true;
    world.run(Duration::from_ms(10));
  }
  return false;
}

// Commits an offset for the group "g", or looks it up, with the coordinator that the client knows. Returns what it
// heard.
class Offsets {
 public:
  Offsets(World& world, const TopicPartition& partition) : world_(world), partition_(partition) {}

  bool commit(SimClient& client, Offset offset, SimMachine* avoided = nullptr) {
    return succeeds_elsewhere(world_, client, avoided, [&] {
      bool is_done = false;
      ask_coordinator<wire::OffsetCommitRequest, wire::OffsetCommitResponse>(
          world_, client, kGroup, kOffsetsByName,
          [&](wire::OffsetCommitRequest& request, wire::Arena& arena) {
            describe_commit({.group = "g", .member = "", .epoch = -1}, partition_, offset, request, arena);
          },
          [&](const wire::OffsetCommitResponse& told) { is_done = told.topics[0].partitions[0].error_code == 0; });
      return is_done;
    });
  }
  std::pair<ErrorCode, Offset> look_up(SimClient& client) {
    std::pair<ErrorCode, Offset> heard{ErrorCode::timed_out, Offset(-1)};
    ask_coordinator<wire::OffsetFetchRequest, wire::OffsetFetchResponse>(
        world_, client, kGroup, kOffsetsByName,
        [&](wire::OffsetFetchRequest& request, wire::Arena& arena) {
          describe_lookup("g", partition_, request, arena);
        },
        [&](const wire::OffsetFetchResponse& told) { heard = read_lookup(told); });
    return heard;
  }

 private:
  inline static const CoordinatorKey kGroup = CoordinatorKey::of_group("g");
  World& world_;
  const TopicPartition partition_;
};

// The others have replaced it, and newer offsets are committed there. A client that has not heard of that asks it.
TEST_F(ThreeReplicas, tell_no_old_offsets_when_their_coordinator_is_cut_off) {
  begin(4);
  Offsets offsets(*world_, kPartition);
  SimClient& old_client = world_->add_client();
  ASSERT_TRUE(offsets.commit(old_client, Offset(1)));
  ASSERT_EQ(offsets.look_up(old_client), std::pair(ErrorCode::none, Offset(1)));
  SimMachine& old = cut_off_leader("__consumer_offsets");
  SimClient& new_client = world_->add_client();
  ASSERT_TRUE(offsets.commit(new_client, Offset(2), &old));
  const auto [error, offset] = offsets.look_up(old_client);
  EXPECT_TRUE(error != ErrorCode::none || offset == Offset(2)) << "it was told " << offset.value();
}

// The others have replaced it, and its producer has a new epoch there. When it hears that epoch, it must not say that
// the producer has to give up.
TEST_F(ThreeReplicas, refuse_no_producer_for_good_when_their_coordinator_is_cut_off) {
  begin(5);
  const CoordinatorKey key = CoordinatorKey::of_transactions("id");
  wire::InitProducerIdResponse producer;
  const auto init = [&](SimClient& client, SimMachine* avoided) {
    return succeeds_elsewhere(*world_, client, avoided, [&] {
      producer.error_code = -1;
      ask_coordinator<wire::InitProducerIdRequest, wire::InitProducerIdResponse>(
          *world_, client, key, 4,
          [&](wire::InitProducerIdRequest& request, wire::Arena&) {
            request.transactional_id = wire::String("id");
            request.transaction_timeout_ms = 60'000;
          },
          [&](const wire::InitProducerIdResponse& told) { producer = told; });
      return producer.error_code == 0;
    });
  };
  SimClient& old_client = world_->add_client();
  ASSERT_TRUE(init(old_client, nullptr));
  ASSERT_EQ(producer.producer_epoch, 0);
  SimMachine& old = cut_off_leader("__transaction_state");
  ASSERT_TRUE(init(world_->add_client(), &old));
  ASSERT_EQ(producer.producer_epoch, 1);
  std::optional<ErrorCode> heard;
  ask_coordinator<wire::AddPartitionsToTxnRequest, wire::AddPartitionsToTxnResponse>(
      *world_, old_client, key, 3,
      [&](wire::AddPartitionsToTxnRequest& request, wire::Arena& arena) {
        const auto topics = only_topic<wire::AddPartitionsToTxnRequest::Topic>(arena, "t");
        const auto partitions = arena.array<int32_t>(1);
        partitions[0] = 0;
        topics[0].partitions = partitions;
        request.v3_and_below_transactional_id = "id";
        request.v3_and_below_producer_id = producer.producer_id;
        request.v3_and_below_producer_epoch = producer.producer_epoch;
        request.v3_and_below_topics = topics;
      },
      [&](const wire::AddPartitionsToTxnResponse& told) {
        const auto& partition = told.results_by_topic_v3_and_below[0].results_by_partition[0];
        heard = error_from_wire(partition.partition_error_code);
      });
  ASSERT_TRUE(heard);
  EXPECT_TRUE(is_retriable(*heard)) << error_name(*heard);
}

}  // namespace
}  // namespace ottla::sim
