// Tests of partitions with three replicas on three nodes, step by step.
#include <gtest/gtest.h>

#include <algorithm>

#include "core/broker/runtime/metrics.h"
#include "core/protocol/record/batch_builder.h"
#include "core/protocol/wire/messages/00_produce.h"
#include "core/protocol/wire/messages/01_fetch.h"
#include "core/protocol/wire/messages/22_init_producer_id.h"
#include "core/protocol/wire/messages/24_add_partitions_to_txn.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"
#include "core/sim/world/workloads/group_requests.h"
#include "core/sim/world/workloads/record_clients.h"
#include "core/sim/world/world.h"

namespace ottla::sim {
namespace {

class ThreeReplicas : public testing::Test {
 protected:
  void begin(uint64_t seed, const std::string& durability = "persisted") {
    producer_.reset();
    invariants_ = std::make_unique<Invariants>(seed);
    WorldOptions options{.machine_count = 3};
    options.machine.settings["min.insync.replicas"] = "2";
    options.machine.settings["replica.selector.class"] = kRackAwareSelector;
    options.machine.settings["offsets.topic.num.partitions"] = "1";
    options.machine.settings["transaction.state.log.num.partitions"] = "1";
    world_ = std::make_unique<World>(seed, options);
    for (size_t node = 0; node < 3; ++node) ASSERT_TRUE(machine(node).start()) << machine(node).start_error();
    ASSERT_TRUE(until([&] { return machine(0).ready() && machine(1).ready() && machine(2).ready(); }));
    invariants_->add_topic("t", {.persisted = false});
    std::optional<ErrorCode> result;
    SimClient& client = world_->add_client();
    client.client().admin().create_topic(
        {.name = "t", .partition_count = 1, .replication_factor = 3, .settings = {{"ottla.durability", durability}}},
        Duration::from_s(10), [&](const TopicOutcome& outcome) { result = outcome.error; });
    client.wakeup();
    ASSERT_TRUE(until([&] { return result.has_value(); }));
    ASSERT_EQ(result, ErrorCode::none);
    producer_.emplace(*world_, *invariants_, 1, std::vector{kPartition}, ProducerOptions(), Duration::from_ms(1));
    ASSERT_TRUE(keeps_writing(100));
  }
  void make_persisted() {
    using Request = wire::IncrementalAlterConfigsRequest;
    std::optional<ErrorCode> result;
    SimClient& client = world_->add_client();
    client.call<Request, wire::IncrementalAlterConfigsResponse>(
        Duration::from_s(10),
        [](Request& request, wire::Arena& arena) {
          const auto resources = arena.array<Request::Resource>(1);
          const auto configs = arena.array<Request::Config>(1);
          configs[0].name = "ottla.durability";
          configs[0].value = "persisted";
          resources[0].resource_type = 2;
          resources[0].resource_name = "t";
          resources[0].configs = configs;
          request.resources = resources;
        },
        [&](ErrorCode error, const wire::IncrementalAlterConfigsResponse& response) {
          result = error != ErrorCode::none ? error : static_cast<ErrorCode>(response.responses[0].error_code);
        });
    ASSERT_TRUE(until([&] { return result.has_value(); }));
    ASSERT_EQ(result, ErrorCode::none);
  }
  SimMachine& machine(size_t node) { return world_->machine(node); }
  bool until(const std::function<bool()>& done, Duration at_most = Duration::from_s(10)) {
    return world_->run_until(done, at_most);
  }
  bool keeps_writing(uint64_t count, Duration at_most = Duration::from_s(10)) {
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
  // Cuts the links between the leader of the topic's only partition and the other nodes, in both directions.
  SimMachine& isolate_leader(std::string_view topic) {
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
    producer_->quiesce();
    ASSERT_TRUE(until([&] { return producer_->idle(); }, Duration::from_s(150)));
    SimClient& client = world_->add_client();
    const PartitionContents whole = read_all(*world_, client, *invariants_, kPartition, Duration::from_s(30));
    EXPECT_EQ(whole.error, "");
    invariants_->check_final_state(kPartition, whole.start, whole.end, whole.content);
    EXPECT_EQ(invariants_->violation(), "");
  }

  inline static const TopicPartition kPartition{"t", PartitionIndex(0)};
  std::unique_ptr<Invariants> invariants_;
  std::unique_ptr<World> world_;
  std::optional<VerifiableProducer> producer_;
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
    EXPECT_TRUE(keeps_writing(100)) << "seed " << seed;
    ASSERT_TRUE(machine(old).start());
    EXPECT_TRUE(until([&] { return isr_size() == 3; })) << "seed " << seed;
    check();
  }
}

// An orchestrator stops the next node at the very moment when the last one is ready.
TEST_F(ThreeReplicas, survive_the_next_failure_as_soon_as_a_node_with_a_new_disk_is_ready) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    begin(seed);
    for (size_t node = 0; node < 3; ++node) {
      machine(node).cut_power();
      world_->replace_disks(node);
      ASSERT_TRUE(keeps_writing(300)) << "the cluster is unavailable, seed " << seed;
      ASSERT_TRUE(machine(node).start());
      const Broker& broker = machine(node).broker();
      ASSERT_TRUE(until([&] { return broker.readiness() == Readiness::ready; }, Duration::from_s(60)));
      ASSERT_TRUE(broker.quorum().is_voter) << "it is ready too early, seed " << seed;
      ASSERT_EQ(broker.image()->find_topic("t")->partitions[0].isr().size(), 3U)
          << "it is ready too early, seed " << seed;
    }
    check();
  }
}

TEST_F(ThreeReplicas, are_led_by_their_first_leader_again_when_it_has_caught_up) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    begin(seed);
    const size_t first = leader();
    machine(first).kill();
    ASSERT_TRUE(keeps_writing(100));
    ASSERT_NE(leader(), first);
    ASSERT_TRUE(machine(first).start());
    EXPECT_TRUE(until([&] { return leader() == first; })) << "seed " << seed;
    EXPECT_EQ(isr_size(), 3U);
    EXPECT_TRUE(keeps_writing(100));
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
    EXPECT_TRUE(keeps_writing(1, Duration::from_ms(250))) << "seed " << seed;
  }
}

// Any node may be the paused one: it may be leader or follower, and controller or not. An election and a session one
// after the other would take 3 s. A client notices an unresponsive node only by its own timeout, so this test looks at
// the leader.
TEST_F(ThreeReplicas, fail_over_from_a_paused_node_within_2200_ms) {
  size_t leading_controllers = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    begin(seed);
    world_->run(Duration::from_ms(static_cast<int64_t>(seed) * 17));  // anywhere between two heartbeats
    for (size_t node = 0; node < 3; ++node) machine(node).jobs().set_delays({.slow_one_in = 0});
    const size_t paused = seed % 3;
    const BrokerId id(static_cast<int32_t>(paused) + 1);
    leading_controllers += leader() == paused && machine(paused).broker().quorum().leader == id;
    machine(paused).pause(Duration::from_s(30));
    const auto makes_progress = [&](size_t node) {
      const PartitionImage& now = *machine(node).broker().image()->find_topic("t")->find(PartitionIndex(0));
      return now.leader != id && now.leader != kNoBroker && std::ranges::count(now.isr(), id) == 0 &&
             now.isr().size() == 2;
    };
    EXPECT_TRUE(until([&] { return makes_progress((paused + 1) % 3) && makes_progress((paused + 2) % 3); },
                      Duration::from_ms(2'200)))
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
  EXPECT_FALSE(keeps_writing(1, Duration::from_s(5)));
  ASSERT_TRUE(machine((old + 1) % 3).start());
  EXPECT_TRUE(keeps_writing(100, Duration::from_s(60)));
  check();
}

// As in the middle of the rolling restart that brings the setting.
TEST_F(ThreeReplicas, serve_readers_on_a_follower_that_has_no_selector) {
  begin(1);
  const size_t near = (leader() + 1) % 3;
  machine(near).kill();
  machine(near).write_setting("replica.selector.class", "org.apache.kafka.common.replica.LeaderSelector");
  ASSERT_TRUE(machine(near).start());
  ASSERT_TRUE(until([&] { return machine(near).broker().readiness() == Readiness::ready; }));
  ASSERT_TRUE(keeps_writing(100));
  VerifiableConsumer reader(*world_, *invariants_, {kPartition}, {.rack = "rack-" + std::to_string(near + 1)});
  ASSERT_TRUE(until([&] { return reader.has_read(kPartition, Offset(100)); }, Duration::from_s(1)))
      << "the reader gets nothing";
  EXPECT_GT(machine(near).broker().metrics().topics().find("t")->second.bytes_out, 0U);
}

// What the consumer gets is checked against what was written. It goes on with another replica when its own one dies.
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
    ASSERT_TRUE(keeps_writing(500)) << "seed " << seed;
    reader.quiesce();
    ASSERT_TRUE(until([&] { return reader.has_read(kPartition, Offset(600)); }, Duration::from_s(30)))
        << "seed " << seed;
    ASSERT_TRUE(machine(near).start());
    check();
  }
}

// The follower forgets the epoch of the deleted records when it opens a new stream.
TEST_F(ThreeReplicas, let_a_reader_wait_on_a_follower_whose_records_were_all_deleted) {
  begin(1);
  check();
  const BrokerId follower = world_->id_of((leader() + 1) % 3);
  const Offset end = invariants_->observed_end_offset(kPartition);
  SimClient& client = world_->add_client();
  std::optional<ErrorCode> result;
  client.client().admin().delete_records(kPartition, end, Duration::from_s(10),
                                         [&](const OffsetOutcome& outcome) { result = outcome.error; });
  client.wakeup();
  ASSERT_TRUE(until([&] { return result.has_value(); }));
  ASSERT_EQ(std::exchange(result, std::nullopt), ErrorCode::none);
  world_->links().drop(partition().leader, follower);
  world_->run(Duration::from_s(1));

  client.call<wire::FetchRequest, wire::FetchResponse>(
      Duration::from_s(10),
      [&](wire::FetchRequest& request, wire::Arena& arena) {
        const auto partitions = arena.array<wire::FetchRequest::Partition>(1);
        partitions[0].fetch_offset = end.value();
        partitions[0].last_fetched_epoch = partition().leader_epoch.value();
        const auto topics = arena.array<wire::FetchRequest::Topic>(1);
        topics[0].topic = "t";
        topics[0].partitions = partitions;
        request.topics = topics;
      },
      [&](ErrorCode error, const wire::FetchResponse& response) {
        result = error != ErrorCode::none ? error : error_from_wire(response.responses[0].partitions[0].error_code);
      },
      12, follower);
  ASSERT_TRUE(until([&] { return result.has_value(); }));
  EXPECT_EQ(result, ErrorCode::none);
}

// The last member of the ISR comes back with an empty disk.
TEST_F(ThreeReplicas, of_a_persisted_topic_survive_a_total_power_loss_and_a_wiped_leader) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    // In every second run the topic is persisted only after a while.
    begin(seed, seed % 2 == 0 ? "persisted" : "replicated");
    if (seed % 2 == 1) make_persisted();
    ASSERT_TRUE(until([&] { return partition().on_disk; })) << "seed " << seed;
    ASSERT_TRUE(keeps_writing(100));
    const size_t old = leader();
    for (size_t node = 0; node < 3; ++node) machine(node).cut_power();
    world_->replace_disks(old);
    for (size_t node = 0; node < 3; ++node) ASSERT_TRUE(machine((node + seed) % 3).start());
    EXPECT_TRUE(keeps_writing(100, Duration::from_s(60))) << "seed " << seed;
    EXPECT_NE(leader(), old) << "seed " << seed;
    check();
  }
}

// More is lost than a replicated topic tolerates. It goes on with what is left, and the controller logs that.
TEST_F(ThreeReplicas, of_a_replicated_topic_go_on_with_what_is_left_when_all_have_lost_power) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    begin(seed, "replicated");
    for (size_t node = 0; node < 3; ++node) machine(node).cut_power();
    invariants_->power_was_cut([](const TopicPartition&) { return true; });
    for (size_t node = 0; node < 3; ++node) ASSERT_TRUE(machine(node).start());
    EXPECT_TRUE(keeps_writing(100, Duration::from_s(20))) << "seed " << seed;
    size_t logged = 0;
    for (size_t node = 0; node < 3; ++node)
      logged += machine(node).log().count_of("elected the replica with the most records");
    EXPECT_EQ(logged, 1U) << "seed " << seed;
    check();
  }
}

// The node that bootstraps the cluster sets the value for all. Otherwise a leader that needs only itself would
// acknowledge records that nobody else has.
TEST_F(ThreeReplicas, use_the_min_isr_of_the_cluster_and_not_that_of_a_node) {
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
  EXPECT_FALSE(keeps_writing(1, Duration::from_s(5)));
  ASSERT_TRUE(machine((old + 1) % 3).start());
  EXPECT_TRUE(keeps_writing(100, Duration::from_s(60)));
  check();
}

// The leader is isolated and replaced, and more is written elsewhere. Then a client with stale metadata sends it
// DeleteRecords. The old leader must not return OFFSET_OUT_OF_RANGE, and the client finds the new one in the end.
TEST_F(ThreeReplicas, refuse_no_deletion_only_because_their_old_leader_knows_less) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    begin(seed);
    SimClient& client = world_->add_client();
    const auto delete_up_to = [&](Offset offset) {
      std::optional<ErrorCode> result;
      invariants_->delete_requested(kPartition, offset);
      client.client().admin().delete_records(kPartition, offset, Duration::from_s(30),
                                             [&](const OffsetOutcome& outcome) { result = outcome.error; });
      client.wakeup();
      EXPECT_TRUE(until([&] { return result.has_value(); }, Duration::from_s(40)));
      return result.value_or(ErrorCode::unknown_server_error);
    };
    ASSERT_EQ(delete_up_to(Offset(1)), ErrorCode::none);
    SimMachine& old = isolate_leader("t");
    const uint64_t enough = invariants_->acknowledged_count() + 100;
    ASSERT_TRUE(until(
        [&] {
          producer_->client().drop_connections_to(old);
          return invariants_->acknowledged_count() >= enough;
        },
        Duration::from_s(60)));
    ASSERT_EQ(old.broker().readiness(), Readiness::ready) << "it knows that it is cut off";
    EXPECT_EQ(delete_up_to(invariants_->observed_end_offset(kPartition)), ErrorCode::none) << "seed " << seed;
    world_->links().heal_all();
    EXPECT_EQ(delete_up_to(invariants_->observed_end_offset(kPartition)), ErrorCode::none) << "seed " << seed;
    check();
  }
}

// Sends the batch of an idempotent producer to the leader. Returns its offset, or -1 after an error.
Offset produce_sequence(World& world, const TopicPartition& partition, int32_t sequence) {
  using Request = wire::ProduceRequest;
  constexpr wire::Version kLastVersionWithNames = 12;
  BytesBuffer batch;
  BatchBuilder builder;
  builder.start(
      {.producer_id = ProducerId(1'000'000), .producer_epoch = ProducerEpoch(0), .base_sequence = Sequence(sequence)},
      batch);
  builder.append({.timestamp = world.machine(0).wall_clock().at(world.clock().now())});
  builder.finish();
  std::optional<Offset> offset;
  SimClient& client = world.add_client();
  client.call<Request, wire::ProduceResponse>(
      Duration::from_s(10),
      [&](Request& request, wire::Arena& arena) {
        const auto topics = arena.array<Request::Topic>(1);
        const auto partitions = arena.array<Request::Partition>(1);
        partitions[0].index = partition.partition.value();
        partitions[0].records = wire::Records(batch.view());
        topics[0].name = wire::String(partition.topic);
        topics[0].partition_data = partitions;
        request.acks = -1;
        request.timeout_ms = 5'000;
        request.topic_data = topics;
      },
      [&](ErrorCode error, const wire::ProduceResponse& response) {
        const bool is_stored = error == ErrorCode::none && response.responses[0].partition_responses[0].error_code == 0;
        offset = Offset(is_stored ? response.responses[0].partition_responses[0].base_offset : -1);
      },
      kLastVersionWithNames, partition);
  EXPECT_TRUE(world.run_until([&] { return offset.has_value(); }, Duration::from_s(20)));
  return offset.value_or(Offset(-1));
}

// The preferred replica is down while four batches are written and deleted. It returns, and is elected.
TEST_F(ThreeReplicas, store_no_retry_again_on_a_leader_that_began_at_the_log_start) {
  begin(6);
  check();
  const size_t late = static_cast<size_t>(partition().replicas()[0].value()) - 1;
  machine(late).kill();
  world_->run(Duration::from_s(5));
  const Offset first = produce_sequence(*world_, kPartition, 0);
  ASSERT_GT(first, Offset(0));
  for (int32_t sequence = 1; sequence < 4; ++sequence)
    ASSERT_EQ(produce_sequence(*world_, kPartition, sequence), first + sequence);
  std::optional<ErrorCode> deleted;
  SimClient& client = world_->add_client();
  client.client().admin().delete_records(kPartition, first + 4, Duration::from_s(10),
                                         [&](const OffsetOutcome& outcome) { deleted = outcome.error; });
  client.wakeup();
  ASSERT_TRUE(until([&] { return deleted == ErrorCode::none; }));

  ASSERT_TRUE(machine(late).start());
  world_->run(Duration::from_s(5));
  ASSERT_EQ(isr_size(), 3U);
  if (leader() != late) machine(leader()).kill();
  world_->run(Duration::from_s(5));
  ASSERT_EQ(leader(), late);
  for (int32_t sequence = 0; sequence < 5; ++sequence)
    EXPECT_EQ(produce_sequence(*world_, kPartition, sequence), first + sequence) << "a retry is stored again";
}

// Sends a request to the coordinator that the client knows, and waits for the response.
template <class Request, class Response>
void send_to_coordinator(World& world, SimClient& client, const CoordinatorKey& key, wire::Version highest,
                         std::function<void(Request&, wire::Arena&)> build, std::function<void(const Response&)> read) {
  bool is_finished = false;
  client.call<Request, Response>(
      Duration::from_s(10), build,
      [&](ErrorCode error, const Response& response) {
        if (error == ErrorCode::none) read(response);
        is_finished = true;
      },
      highest, key);
  EXPECT_TRUE(world.run_until([&] { return is_finished; }, Duration::from_s(20)));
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

// Commits an offset for the group "g", or looks it up, with the coordinator that the client knows.
class Offsets {
 public:
  Offsets(World& world, const TopicPartition& partition) : world_(world), partition_(partition) {}

  bool commit(SimClient& client, Offset offset, SimMachine* avoided = nullptr) {
    return succeeds_elsewhere(world_, client, avoided, [&] {
      bool is_done = false;
      send_to_coordinator<wire::OffsetCommitRequest, wire::OffsetCommitResponse>(
          world_, client, kGroup, kOffsetsByNameMaxVersion,
          [&](wire::OffsetCommitRequest& request, wire::Arena& arena) {
            build_offset_commit({.group = "g", .member = "", .epoch = -1}, partition_, offset, request, arena);
          },
          [&](const wire::OffsetCommitResponse& response) {
            is_done = response.topics[0].partitions[0].error_code == 0;
          });
      return is_done;
    });
  }
  std::pair<ErrorCode, Offset> look_up(SimClient& client) {
    std::pair<ErrorCode, Offset> result{ErrorCode::timed_out, Offset(-1)};
    send_to_coordinator<wire::OffsetFetchRequest, wire::OffsetFetchResponse>(
        world_, client, kGroup, kOffsetsByNameMaxVersion,
        [&](wire::OffsetFetchRequest& request, wire::Arena& arena) {
          build_offset_fetch("g", partition_, request, arena);
        },
        [&](const wire::OffsetFetchResponse& response) { result = parse_offset_fetch(response); });
    return result;
  }

 private:
  inline static const CoordinatorKey kGroup = CoordinatorKey::of_group("g");
  World& world_;
  const TopicPartition partition_;
};

// The coordinator was replaced, and newer offsets are committed at the new one. A client still fetches offsets from the
// old one.
TEST_F(ThreeReplicas, return_no_stale_offsets_from_an_isolated_coordinator) {
  begin(4);
  Offsets offsets(*world_, kPartition);
  SimClient& old_client = world_->add_client();
  ASSERT_TRUE(offsets.commit(old_client, Offset(1)));
  ASSERT_EQ(offsets.look_up(old_client), std::pair(ErrorCode::none, Offset(1)));
  SimMachine& old = isolate_leader("__consumer_offsets");
  SimClient& new_client = world_->add_client();
  ASSERT_TRUE(offsets.commit(new_client, Offset(2), &old));
  const auto [error, offset] = offsets.look_up(old_client);
  EXPECT_TRUE(error != ErrorCode::none || offset == Offset(2)) << "it received " << offset.value();
}

// The coordinator was replaced, and the producer has a new epoch at the new one. When the old one receives that epoch,
// it must not return a fatal error.
TEST_F(ThreeReplicas, fence_no_producer_from_an_isolated_coordinator) {
  begin(5);
  const CoordinatorKey key = CoordinatorKey::of_transactions("id");
  wire::InitProducerIdResponse producer;
  const auto init = [&](SimClient& client, SimMachine* avoided) {
    return succeeds_elsewhere(*world_, client, avoided, [&] {
      producer.error_code = -1;
      send_to_coordinator<wire::InitProducerIdRequest, wire::InitProducerIdResponse>(
          *world_, client, key, 4,
          [&](wire::InitProducerIdRequest& request, wire::Arena&) {
            request.transactional_id = wire::String("id");
            request.transaction_timeout_ms = 60'000;
          },
          [&](const wire::InitProducerIdResponse& response) { producer = response; });
      return producer.error_code == 0;
    });
  };
  SimClient& old_client = world_->add_client();
  ASSERT_TRUE(init(old_client, nullptr));
  ASSERT_EQ(producer.producer_epoch, 0);
  SimMachine& old = isolate_leader("__transaction_state");
  ASSERT_TRUE(init(world_->add_client(), &old));
  ASSERT_EQ(producer.producer_epoch, 1);
  std::optional<ErrorCode> result;
  send_to_coordinator<wire::AddPartitionsToTxnRequest, wire::AddPartitionsToTxnResponse>(
      *world_, old_client, key, 3,
      [&](wire::AddPartitionsToTxnRequest& request, wire::Arena& arena) {
        const auto topics = arena.array<wire::AddPartitionsToTxnRequest::Topic>(1);
        topics[0].name = "t";
        const auto partitions = arena.array<int32_t>(1);
        partitions[0] = 0;
        topics[0].partitions = partitions;
        request.v3_and_below_transactional_id = "id";
        request.v3_and_below_producer_id = producer.producer_id;
        request.v3_and_below_producer_epoch = producer.producer_epoch;
        request.v3_and_below_topics = topics;
      },
      [&](const wire::AddPartitionsToTxnResponse& response) {
        const auto& partition = response.results_by_topic_v3_and_below[0].results_by_partition[0];
        result = error_from_wire(partition.partition_error_code);
      });
  ASSERT_TRUE(result);
  EXPECT_TRUE(is_retriable(*result)) << error_name(*result);
}

}  // namespace
}  // namespace ottla::sim
