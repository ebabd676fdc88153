// Registration, heartbeats and shutdown of brokers; producer ids; features.
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "core/protocol/wire/messages/45_alter_partition_reassignments.h"
#include "core/protocol/wire/messages/94_unregister_controller.h"
#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/replica_placer.h"
#include "core/replication/controller/tests/cluster_testing.h"

namespace ottla {
namespace {

using namespace controller_testing;

class Brokers : public testing::Test {
 protected:
  void create(std::string_view name, int32_t partitions, int16_t replicas,
              std::span<const wire::CreateTopicsRequest::Config> settings = {}) {
    wire::CreateTopicsRequest::Topic topic;
    topic.configs = settings;
    topic.name = name;
    topic.num_partitions = partitions;
    topic.replication_factor = replicas;
    wire::CreateTopicsRequest request;
    request.topics = std::span(&topic, 1);
    ASSERT_EQ(cluster.call<wire::CreateTopicsResponse>(request, 7).topics[0].error_code, 0);
  }
  HeartbeatResult heartbeat(int32_t id, int64_t epoch, bool fence = false, bool shutdown = false,
                            std::optional<Offset> end = std::nullopt) {
    const auto response = cluster.request_and_wait(
        {BrokerHeartbeat{BrokerId(id), epoch, end.value_or(cluster.image().end()), fence, shutdown}});
    EXPECT_EQ(response.error, ErrorCode::none) << response.message;
    return std::get<HeartbeatResult>(response.what);
  }
  // Returns the epoch of each.
  std::map<int32_t, int64_t> start_three() {
    std::map<int32_t, int64_t> epochs;
    for (const int32_t id : {1, 2, 3}) epochs[id] = cluster.start_broker(id);
    return epochs;
  }
  int64_t register_as(const RegisterBroker& request) {
    const auto response = cluster.request_and_wait({request});
    EXPECT_EQ(response.error, ErrorCode::none) << response.message;
    return std::get<BrokerRegistered>(response.what).epoch;
  }
  [[nodiscard]] const PartitionImage& partition(std::string_view topic, size_t index = 0) const {
    return cluster.image().find_topic(topic)->partitions[index];
  }

  TestCluster cluster{0};
};

TEST_F(Brokers, new_replicas_go_to_the_directory_with_the_fewest) {
  RegisterBroker request = TestCluster::registration(1, 1);
  const Uuid a{{1, 1}};
  const Uuid b{{1, 2}};
  const Uuid c{{1, 3}};
  request.directories = {c, a, b};
  const int64_t epoch = register_as(request);
  heartbeat(1, epoch);
  create("t", 7, 1);
  create("u", 2, 1);
  std::map<Uuid, int> counts;
  for (const char* topic : {"t", "u"}) {
    for (const PartitionImage& partition : cluster.image().find_topic(topic)->partitions) {
      ASSERT_EQ(partition.directories().size(), 1U);
      ++counts[partition.directories()[0]];
    }
  }
  EXPECT_EQ(counts, (std::map<Uuid, int>{{a, 3}, {b, 3}, {c, 3}}));
}

TEST_F(Brokers, stay_fenced_until_they_have_read_their_registration) {
  const int64_t epoch = register_as(TestCluster::registration(1, 1, "r1"));
  const BrokerImage& broker = *cluster.image().find_broker(BrokerId(1));
  EXPECT_EQ(broker.epoch, epoch);
  EXPECT_EQ(epoch, cluster.image().end().value() - 1);  // the offset of its record
  EXPECT_TRUE(broker.fenced);
  EXPECT_EQ(broker.rack, "r1");
  EXPECT_EQ(broker.listener("PLAINTEXT")->port, 9093);
  ASSERT_EQ(broker.features.size(), 7U);
  EXPECT_EQ(broker.features[0].name, kMetadataVersion);
  EXPECT_EQ(broker.features[1].name, "group.version");
  EXPECT_EQ(broker.features[2].name, "transaction.version");

  const HeartbeatResult behind = heartbeat(1, epoch, false, false, Offset(epoch));
  EXPECT_FALSE(behind.caught_up);
  EXPECT_TRUE(behind.fenced);
  const HeartbeatResult caught_up = heartbeat(1, epoch);
  EXPECT_TRUE(caught_up.caught_up);
  EXPECT_FALSE(caught_up.fenced);
  EXPECT_FALSE(cluster.image().find_broker(BrokerId(1))->fenced);
  const Offset end = cluster.log.log_end();
  EXPECT_FALSE(heartbeat(1, epoch).fenced);
  EXPECT_EQ(cluster.log.log_end(), end);  // a heartbeat that changes nothing writes nothing
}

TEST_F(Brokers, requests_with_another_broker_epoch_are_refused) {
  const int64_t epoch = cluster.start_broker(1);
  EXPECT_EQ(cluster.request_and_wait({BrokerHeartbeat{BrokerId(1), epoch + 1, Offset(0), false, false}}).error,
            ErrorCode::stale_broker_epoch);
  EXPECT_EQ(cluster.request_and_wait({BrokerHeartbeat{BrokerId(2), epoch, Offset(0), false, false}}).error,
            ErrorCode::broker_id_not_registered);
}

TEST_F(Brokers, a_restarted_broker_leads_its_partitions_in_a_new_epoch) {
  cluster.start_broker(1);
  create("a", 3, 1);
  cluster.restart(LeaderEpoch(5));
  const int64_t epoch = register_as(TestCluster::registration(1, 99));
  for (size_t index = 0; index < 3; ++index) {
    EXPECT_EQ(partition("a", index).leader, BrokerId(1));
    EXPECT_EQ(partition("a", index).leader_epoch, LeaderEpoch(1));
    EXPECT_EQ(partition("a", index).isr().size(), 1U);
  }
  EXPECT_EQ(epoch, cluster.image().end().value() - 1);  // all in one batch, the registration last
  EXPECT_FALSE(heartbeat(1, epoch).fenced);
  EXPECT_EQ(partition("a").leader_epoch, LeaderEpoch(1));
}

// An empty log in the place of the only replica would make the others' offsets wrong, so nobody leads until it is back.
TEST_F(Brokers, with_a_new_disk_do_not_lead_what_the_old_one_had) {
  cluster.start_broker(1);
  create("a", 1, 1);
  cluster.restart(LeaderEpoch(5));
  RegisterBroker changed = TestCluster::registration(1, 98);
  changed.directories = {Uuid{{3, 1}}};
  EXPECT_FALSE(heartbeat(1, register_as(changed)).fenced);
  EXPECT_EQ(partition("a").leader, kNoBroker);
  create("b", 1, 1);
  EXPECT_EQ(partition("b").leader, BrokerId(1));

  cluster.restart(LeaderEpoch(6));
  changed = TestCluster::registration(1, 99);
  changed.directories.push_back(Uuid{{3, 1}});
  EXPECT_FALSE(heartbeat(1, register_as(changed)).fenced);
  EXPECT_EQ(partition("a").leader, BrokerId(1));
  EXPECT_EQ(partition("b").leader, BrokerId(1));
}

TEST_F(Brokers, with_a_new_disk_replicate_again_what_another_one_leads) {
  for (const int32_t id : {1, 2}) cluster.start_broker(id);
  create("a", 4, 2);
  cluster.restart(LeaderEpoch(5));
  heartbeat(2, cluster.image().find_broker(BrokerId(2))->epoch);
  RegisterBroker changed = TestCluster::registration(1, 98);
  changed.directories = {Uuid{{3, 1}}};
  EXPECT_FALSE(heartbeat(1, register_as(changed)).fenced);
  cluster.pass(Duration::from_s(1));
  for (size_t index = 0; index < 4; ++index) {
    EXPECT_EQ(partition("a", index).leader, BrokerId(2));
    EXPECT_EQ(partition("a", index).directory_of(BrokerId(1)), changed.directories[0]);
    EXPECT_EQ(partition("a", index).directory_of(BrokerId(2)), (Uuid{{2, 2}}));
    EXPECT_TRUE(partition("a", index).elr().empty());
  }
}

TEST_F(Brokers, that_come_back_are_elected_uncleanly_where_that_is_enabled) {
  ASSERT_TRUE(cluster.node.set("unclean.leader.election.enable", "true", ConfigSource::static_broker).ok());
  const int64_t first = cluster.start_broker(1);
  const int64_t second = cluster.start_broker(2);
  create("a", 1, 2);
  heartbeat(2, second, true);
  heartbeat(1, first, true);
  EXPECT_EQ(partition("a").leader, kNoBroker);
  EXPECT_EQ(partition("a").isr().size() + partition("a").elr().size(), 1U);
  heartbeat(2, second);
  cluster.pass(Duration::from_s(1));
  EXPECT_EQ(partition("a").leader, BrokerId(2));
  EXPECT_TRUE(partition("a").recovering);
}

TEST_F(Brokers, a_repeated_registration_keeps_epoch_and_partitions) {
  const int64_t first = register_as(TestCluster::registration(1, 1));
  ASSERT_FALSE(heartbeat(1, first).fenced);
  create("a", 1, 1);
  RegisterBroker again = TestCluster::registration(1, 1);
  again.listeners.push_back({"SECOND", "127.0.0.1", 1, 0});
  EXPECT_EQ(register_as(again), first);
  EXPECT_FALSE(cluster.image().find_broker(BrokerId(1))->fenced);
  EXPECT_NE(cluster.image().find_broker(BrokerId(1))->listener("SECOND"), nullptr);
  EXPECT_EQ(partition("a").leader_epoch, LeaderEpoch(0));
}

TEST_F(Brokers, without_directories_get_no_partitions) {
  cluster.start_broker(1);
  RegisterBroker controller = TestCluster::registration(2, 1);
  controller.directories.clear();
  const int64_t epoch = register_as(controller);
  EXPECT_TRUE(heartbeat(2, epoch).fenced);
  EXPECT_TRUE(cluster.image().find_broker(BrokerId(2))->fenced);
  create("a", 10, 1);
  for (size_t index = 0; index < 10; ++index) EXPECT_EQ(partition("a", index).leader, BrokerId(1));
}

TEST_F(Brokers, only_those_without_directories_are_unregistered_as_controllers) {
  cluster.start_broker(1);
  RegisterBroker controller = TestCluster::registration(2, 1);
  controller.directories.clear();
  register_as(controller);
  const auto remove = [&](int32_t id) {
    return error_from_wire(
        cluster.call<wire::UnregisterControllerResponse>(wire::UnregisterControllerRequest{id}, 0).error_code);
  };
  EXPECT_EQ(remove(1), ErrorCode::controller_id_not_registered);
  EXPECT_EQ(remove(2), ErrorCode::none);
  EXPECT_EQ(remove(2), ErrorCode::controller_id_not_registered);
  EXPECT_EQ(cluster.image().brokers().size(), 1U);
}

TEST_F(Brokers, invalid_registrations_are_refused) {
  cluster.start_broker(1);
  const auto refused = [&](auto change, ErrorCode expected = ErrorCode::invalid_registration) {
    RegisterBroker request = TestCluster::registration(2, 50);
    change(request);
    EXPECT_EQ(cluster.request_and_wait({request}).error, expected);
    EXPECT_EQ(cluster.image().find_broker(BrokerId(2)), nullptr);
  };
  refused([](RegisterBroker& r) { r.listeners.clear(); });
  refused([](RegisterBroker& r) { r.listeners.push_back(r.listeners.front()); });
  refused([](RegisterBroker& r) { r.directories.push_back(r.directories.front()); });
  refused([](RegisterBroker& r) { r.directories = {kLostDirectory}; });
  refused([](RegisterBroker& r) { r.directories = TestCluster::registration(1, 1).directories; });
  refused([](RegisterBroker& r) { r.incarnation = {}; });
  refused([](RegisterBroker& r) { r.id = BrokerId(-5); });
  refused([](RegisterBroker& r) { r.features = {{"metadata.version", 1, 29}}; }, ErrorCode::unsupported_version);
  refused([](RegisterBroker& r) { r.features = {{"other", 1, 30}}; }, ErrorCode::unsupported_version);
}

TEST_F(Brokers, a_fenced_broker_loses_its_leaderships) {
  const int64_t first = cluster.start_broker(1);
  cluster.start_broker(2);
  create("shared", 2, 2);
  create("alone", 2, 1);
  EXPECT_TRUE(heartbeat(1, first, true).fenced);
  for (size_t index = 0; index < 2; ++index) {
    EXPECT_EQ(partition("shared", index).leader, BrokerId(2));
    EXPECT_EQ(partition("shared", index).isr().size(), 1U);
    const PartitionImage& lone = partition("alone", index);
    EXPECT_EQ(lone.leader, lone.replicas()[0] == BrokerId(1) ? kNoBroker : BrokerId(2));
    EXPECT_EQ(lone.isr().size(), 1U);
  }
  EXPECT_FALSE(heartbeat(1, first).fenced);
  for (size_t index = 0; index < 2; ++index) {
    EXPECT_EQ(partition("alone", index).leader, partition("alone", index).replicas()[0]);
    EXPECT_EQ(partition("shared", index).leader, BrokerId(2));  // in sync only when it has caught up
  }
}

TEST_F(Brokers, a_stopping_broker_hands_over_its_leaderships) {
  const int64_t first = cluster.start_broker(1);
  const int64_t second = cluster.start_broker(2);
  create("shared", 2, 2);
  create("alone", 2, 1);
  EXPECT_FALSE(heartbeat(1, first, false, true).may_shut_down);
  EXPECT_TRUE(cluster.image().find_broker(BrokerId(1))->shutting_down);
  for (size_t index = 0; index < 2; ++index) {
    EXPECT_EQ(partition("shared", index).leader, BrokerId(2));
    EXPECT_EQ(partition("alone", index).leader, partition("alone", index).replicas()[0]);
  }
  EXPECT_FALSE(heartbeat(1, first, false, true).may_shut_down) << "broker 2 does not know yet what it leads";
  EXPECT_FALSE(cluster.image().find_broker(BrokerId(1))->fenced);
  heartbeat(2, second);
  // A stopping broker gets no new partitions.
  create("later", 4, 1);
  for (size_t index = 0; index < 4; ++index) EXPECT_EQ(partition("later", index).leader, BrokerId(2));
  EXPECT_TRUE(heartbeat(1, first, false, true).may_shut_down);
  EXPECT_TRUE(cluster.image().find_broker(BrokerId(1))->fenced) << "clients need not wait until its session ends";
  for (size_t index = 0; index < 2; ++index) {
    const PartitionImage& lone = partition("alone", index);
    EXPECT_EQ(lone.leader, lone.replicas()[0] == BrokerId(1) ? kNoBroker : BrokerId(2));
  }
  EXPECT_TRUE(heartbeat(1, first, false, true).may_shut_down);
  const int64_t again = register_as(TestCluster::registration(1, 99));  // it need not wait for the end of its session
  EXPECT_FALSE(heartbeat(1, again).fenced);
}

TEST_F(Brokers, a_taken_id_is_refused_while_its_broker_has_a_session) {
  const int64_t first = cluster.start_broker(1);
  RegisterBroker other = TestCluster::registration(1, 99);
  other.listeners[0].host = "10.0.0.2";
  const ControllerResponse refused = cluster.request_and_wait({other});
  EXPECT_EQ(refused.error, ErrorCode::duplicate_broker_registration);
  EXPECT_NE(refused.message.find("127.0.0.1:9093"), std::string::npos) << refused.message;
  EXPECT_NE(refused.message.find("10.0.0.2:9093"), std::string::npos) << refused.message;
  cluster.pass(Duration::from_s(9));
  const int64_t second = register_as(other);
  const ControllerResponse replaced =
      cluster.request_and_wait({BrokerHeartbeat{BrokerId(1), first, Offset(0), false, false}});
  EXPECT_EQ(replaced.error, ErrorCode::stale_broker_epoch);
  EXPECT_NE(replaced.message.find("10.0.0.2:9093"), std::string::npos) << replaced.message;
  EXPECT_FALSE(heartbeat(1, second).fenced);
}

TEST_F(Brokers, a_broker_that_misses_heartbeats_is_fenced) {
  const int64_t first = cluster.start_broker(1);
  cluster.start_broker(2);
  create("shared", 2, 2);
  for (int step = 0; step < 7; ++step) {
    cluster.pass(Duration::from_ms(200));
    heartbeat(1, first);
  }
  EXPECT_FALSE(cluster.image().find_broker(BrokerId(2))->fenced);
  cluster.pass(Duration::from_ms(100));
  EXPECT_TRUE(cluster.image().find_broker(BrokerId(2))->fenced);
  EXPECT_FALSE(cluster.image().find_broker(BrokerId(1))->fenced);
  for (size_t index = 0; index < 2; ++index) EXPECT_EQ(partition("shared", index).leader, BrokerId(1));
}

TEST_F(Brokers, a_new_controller_fences_exited_brokers_at_once) {
  for (const int32_t id : {1, 2, 3}) cluster.start_broker(id);
  cluster.log.lose();
  for (const int32_t id : {1, 2}) {
    cluster.runtime->broker_exited(BrokerId(id), cluster.image().find_broker(BrokerId(id))->incarnation);
  }
  cluster.runtime->broker_reconnected(BrokerId(2));
  cluster.log.lead(LeaderEpoch(2));
  cluster.turn();
  cluster.pass(Duration::from_ms(1));
  EXPECT_TRUE(cluster.image().find_broker(BrokerId(1))->fenced);
  for (const int32_t id : {2, 3}) EXPECT_FALSE(cluster.image().find_broker(BrokerId(id))->fenced) << id;
}

TEST_F(Brokers, a_new_controller_starts_sessions_with_a_full_timeout) {
  cluster.start_broker(1);
  cluster.pass(Duration::from_ms(1'400));
  cluster.log.lose();
  cluster.log.lead(LeaderEpoch(2));
  cluster.turn();
  cluster.pass(Duration::from_ms(1'400));
  EXPECT_FALSE(cluster.image().find_broker(BrokerId(1))->fenced);
  cluster.pass(Duration::from_ms(100));
  EXPECT_TRUE(cluster.image().find_broker(BrokerId(1))->fenced);
}

TEST_F(Brokers, the_session_of_the_former_controller_counts_from_its_last_message) {
  for (const auto& [idle_ms, left_ms] : {std::pair(1'000, 500), std::pair(1'600, 250)}) {
    TestCluster three(3);
    three.log.lose();
    three.log.set_former_leader({.node = BrokerId(2), .silence = Duration::from_ms(idle_ms)});
    three.log.lead(LeaderEpoch(2));
    three.turn();
    three.pass(Duration::from_ms(left_ms - 10));
    EXPECT_FALSE(three.image().find_broker(BrokerId(2))->fenced) << idle_ms;
    three.pass(Duration::from_ms(20));
    EXPECT_TRUE(three.image().find_broker(BrokerId(2))->fenced) << idle_ms;
    EXPECT_FALSE(three.image().find_broker(BrokerId(3))->fenced) << idle_ms;
  }
}

// The process of each broker is killed. The metadata show the third one as unfenced and in sync until its session ends.
TEST_F(Brokers, that_are_back_lead_although_another_one_stays_away) {
  for (const int32_t id : {1, 2, 3}) cluster.start_broker(id);
  create("t", 3, 3);
  cluster.restart(LeaderEpoch(9));
  std::map<int32_t, int64_t> epochs;
  for (const int32_t id : {1, 2}) {
    RegisterBroker again = TestCluster::registration(id, 99);
    again.last_shutdown = ShutdownKind::log_intact;
    epochs[id] = register_as(again);
  }
  for (int step = 0; step < 10; ++step) {
    for (const auto& [id, epoch] : epochs) heartbeat(id, epoch);
    cluster.pass(Duration::from_ms(300));
  }
  EXPECT_TRUE(cluster.image().find_broker(BrokerId(3))->fenced);
  for (size_t index = 0; index < 3; ++index) {
    EXPECT_NE(partition("t", index).leader, kNoBroker);
    EXPECT_FALSE(partition("t", index).recovering);
  }
}

TEST_F(Brokers, lead_as_soon_as_a_new_controller_gets_their_heartbeat) {
  for (const int32_t id : {1, 2}) cluster.start_broker(id);
  create("t", 2, 2);
  cluster.log.lose();
  cluster.runtime->broker_exited(BrokerId(1), cluster.image().find_broker(BrokerId(1))->incarnation);
  cluster.log.lead(LeaderEpoch(2));
  cluster.turn();
  cluster.pass(Duration::from_ms(1));
  heartbeat(2, cluster.image().find_broker(BrokerId(2))->epoch);
  for (size_t index = 0; index < 2; ++index) EXPECT_EQ(partition("t", index).leader, BrokerId(2));
}

TEST_F(Brokers, a_new_controller_completes_a_reassignment_after_the_first_heartbeats) {
  auto epochs = start_three();
  create("t", 1, 3);
  const std::vector<int32_t> wanted{partition("t").replicas().back().value()};
  wire::AlterPartitionReassignmentsRequest::Partition moved;
  moved.replicas = wanted;
  wire::AlterPartitionReassignmentsRequest::Topic topic;
  topic.name = "t";
  topic.partitions = std::span(&moved, 1);
  wire::AlterPartitionReassignmentsRequest request;
  request.topics = std::span(&topic, 1);
  cluster.call<wire::AlterPartitionReassignmentsResponse>(request, 0);
  cluster.restart(LeaderEpoch(9));
  cluster.pass(Duration::from_ms(1));
  ASSERT_TRUE(partition("t").is_reassigning());
  for (const auto& [id, epoch] : epochs) heartbeat(id, epoch);
  cluster.pass(Duration::from_ms(1'200));
  EXPECT_FALSE(partition("t").is_reassigning()) << "it waits for an unrelated record";
}

TEST_F(Brokers, a_new_controller_elects_uncleanly_only_when_those_in_sync_have_had_their_time) {
  auto epochs = start_three();
  wire::CreateTopicsRequest::Config unclean;
  unclean.name = "unclean.leader.election.enable";
  unclean.value = "true";
  create("t", 3, 3, std::span(&unclean, 1));
  heartbeat(2, epochs[2], true);  // so it is not in sync
  heartbeat(2, epochs[2]);
  cluster.log.lose();
  cluster.log.set_former_leader({.node = BrokerId(1), .silence = Duration::from_ms(1'500)});
  cluster.log.lead(LeaderEpoch(2));
  cluster.turn();
  const auto leaders_after = [&](int steps) {
    for (int step = 0; step < steps; ++step) {
      heartbeat(2, epochs[2]);
      cluster.pass(Duration::from_ms(200));
    }
    return std::set{partition("t", 0).leader, partition("t", 1).leader, partition("t", 2).leader};
  };
  EXPECT_EQ(leaders_after(7), (std::set{kNoBroker, BrokerId(3)}));
  ASSERT_TRUE(cluster.image().find_broker(BrokerId(1))->fenced);
  EXPECT_EQ(leaders_after(1), std::set{BrokerId(2)}) << "broker 3 has sent no heartbeat";
}

TEST_F(Brokers, that_were_away_may_lead_a_new_partition_that_never_had_enough_in_sync) {
  auto epochs = start_three();
  wire::CreateTopicsRequest::Config two;
  two.name = "min.insync.replicas";
  two.value = "2";
  heartbeat(3, epochs[3], true);
  create("enough", 1, 3, std::span(&two, 1));
  EXPECT_TRUE(partition("enough").elr().empty());
  heartbeat(2, epochs[2], true);
  create("t", 1, 3, std::span(&two, 1));
  heartbeat(1, epochs[1], true);
  heartbeat(3, epochs[3]);
  EXPECT_EQ(partition("enough").leader, kNoBroker);
  EXPECT_EQ(partition("t").leader, BrokerId(3));
  EXPECT_FALSE(partition("t").recovering);
}

// After a stopped process goes on, the others' heartbeats still have to be read.
TEST_F(Brokers, sessions_do_not_expire_while_the_controller_is_paused) {
  const int64_t epoch = cluster.start_broker(1);
  cluster.now = cluster.now + Duration::from_s(1000);
  for (int tick = 0; tick < 3; ++tick) cluster.runtime->tick(cluster.now, Timestamp::from_ms(1));
  cluster.turn();
  EXPECT_FALSE(cluster.image().find_broker(BrokerId(1))->fenced);
  EXPECT_FALSE(heartbeat(1, epoch).fenced);
}

// It sends its next heartbeat only when it has its response.
TEST_F(Brokers, a_session_does_not_expire_while_a_response_is_pending) {
  const int64_t epoch = cluster.start_broker(1);
  (void)cluster.send({BrokerHeartbeat{BrokerId(1), epoch, cluster.image().end(), true, false}});
  for (int step = 0; step < 200; ++step) {
    cluster.now = cluster.now + Duration::from_ms(100);
    cluster.runtime->tick(cluster.now, Timestamp::from_ms(1));
  }
  const Offset end = cluster.log.log_end();
  EXPECT_EQ(cluster.replies.size(), 0U);
  cluster.turn();
  EXPECT_EQ(cluster.replies.size(), 1U);
  EXPECT_EQ(cluster.log.log_end(), end);
}

TEST_F(Brokers, the_only_broker_may_stop_and_keeps_its_partitions) {
  cluster.incarnation = TestCluster::registration(1, 1).incarnation;
  cluster.restart(LeaderEpoch(2));
  const int64_t epoch = cluster.start_broker(1);
  create("a", 2, 1);
  EXPECT_TRUE(heartbeat(1, epoch, false, true).may_shut_down);
  cluster.pass(Duration::from_s(60));  // it still serves its clients
  EXPECT_EQ(partition("a").leader, BrokerId(1));
  EXPECT_EQ(partition("a").leader_epoch, LeaderEpoch(0));
}

TEST_F(Brokers, every_block_of_producer_ids_is_given_once) {
  const int64_t epoch = cluster.start_broker(1);
  int64_t next = 0;
  for (int round = 0; round < 3; ++round) {
    const auto response = cluster.request_and_wait({AllocateProducerIds{BrokerId(1), epoch}});
    ASSERT_EQ(response.error, ErrorCode::none);
    const auto block = std::get<ProducerIdBlock>(response.what);
    if (round == 0) next = block.first.value();
    EXPECT_GE(next, int64_t{1} << 40);
    EXPECT_EQ(block.first, ProducerId(next));
    EXPECT_EQ(block.count, 1000);
    next += 1000;
    if (round == 1) cluster.restart(LeaderEpoch(5));
  }
  EXPECT_EQ(cluster.request_and_wait({AllocateProducerIds{BrokerId(1), epoch + 1}}).error,
            ErrorCode::stale_broker_epoch);
  EXPECT_EQ(cluster.request_and_wait({AllocateProducerIds{BrokerId(2), epoch}}).error,
            ErrorCode::broker_id_not_registered);
}

TEST_F(Brokers, a_leader_changes_the_isr_of_the_partition_epoch_that_it_knows) {
  const int64_t first = cluster.start_broker(1);
  const int64_t second = cluster.start_broker(2);
  create("a", 1, 2);
  const BrokerId leader = partition("a").leader;
  const BrokerId other(3 - leader.value());
  const int64_t others_epoch = leader == BrokerId(1) ? second : first;
  const auto request_and_wait = [&](int32_t partition_epoch, std::vector<AlterPartition::Replica> members) {
    AlterPartition request{.id = leader, .epoch = leader == BrokerId(1) ? first : second, .partitions = {}};
    request.partitions.push_back({.topic = cluster.image().find_topic("a")->id,
                                  .index = PartitionIndex(0),
                                  .leader_epoch = partition("a").leader_epoch,
                                  .partition_epoch = partition_epoch,
                                  .isr = std::move(members)});
    const ControllerResponse response = cluster.request_and_wait({std::move(request)});
    EXPECT_EQ(response.error, ErrorCode::none) << response.message;
    return std::get<AlterPartitionResult>(response.what).errors.at(0);
  };
  EXPECT_EQ(request_and_wait(0, {{leader}}), ErrorCode::none);
  EXPECT_EQ(partition("a").isr().size(), 1U);
  EXPECT_EQ(request_and_wait(0, {{leader}}), ErrorCode::invalid_update_version);  // the request came twice
  EXPECT_EQ(request_and_wait(1, {{leader}, {other, others_epoch - 1}}),
            ErrorCode::ineligible_replica);  // it has started again
  EXPECT_EQ(request_and_wait(1, {{other, others_epoch}}), ErrorCode::eligible_leaders_not_available);
  EXPECT_EQ(request_and_wait(1, {{leader}, {other, others_epoch}}), ErrorCode::none);
  EXPECT_EQ(partition("a").isr().size(), 2U);
  EXPECT_EQ(partition("a").leader_epoch, LeaderEpoch(0));
}

TEST_F(Brokers, a_removed_broker_is_no_longer_listed_and_may_come_back) {
  cluster.start_broker(1);
  const int64_t second = cluster.start_broker(2);
  create("shared", 2, 2);
  create("alone", 2, 1);
  const auto remove = [&](int32_t id) {
    wire::UnregisterBrokerRequest request;
    request.broker_id = id;
    return static_cast<ErrorCode>(cluster.call<wire::UnregisterBrokerResponse>(request, 0).error_code);
  };
  EXPECT_EQ(remove(3), ErrorCode::broker_id_not_registered);
  EXPECT_EQ(remove(2), ErrorCode::none);
  EXPECT_EQ(remove(2), ErrorCode::broker_id_not_registered);
  EXPECT_EQ(cluster.image().find_broker(BrokerId(2)), nullptr);
  for (size_t index = 0; index < 2; ++index) {
    EXPECT_EQ(partition("shared", index).leader, BrokerId(1));
    const PartitionImage& lone = partition("alone", index);
    EXPECT_EQ(lone.leader, lone.replicas()[0] == BrokerId(2) ? kNoBroker : BrokerId(1));
  }
  EXPECT_EQ(cluster.request_and_wait({BrokerHeartbeat{BrokerId(2), second, Offset(0), false, false}}).error,
            ErrorCode::broker_id_not_registered);
  cluster.start_broker(2);
  for (size_t index = 0; index < 2; ++index) {
    EXPECT_EQ(partition("alone", index).leader, partition("alone", index).replicas()[0]);
  }
}

TEST_F(Brokers, a_removed_broker_leaves_no_cordon_to_a_later_one_with_its_id) {
  cluster.start_broker(1);
  cluster.start_broker(2);
  wire::IncrementalAlterConfigsRequest::Config cordon;
  cordon.name = std::string_view("cordoned.log.dirs");
  cordon.value = std::string_view("*");
  wire::IncrementalAlterConfigsRequest::Resource broker;
  broker.resource_type = static_cast<int8_t>(ConfigResource::Type::broker);
  broker.resource_name = std::string_view("2");
  broker.configs = std::span(&cordon, 1);
  wire::IncrementalAlterConfigsRequest alter;
  alter.resources = std::span(&broker, 1);
  cluster.call<wire::IncrementalAlterConfigsResponse>(alter, 1);
  ASSERT_TRUE(is_cordoned(cluster.image(), BrokerId(2)));
  wire::UnregisterBrokerRequest request;
  request.broker_id = 2;
  EXPECT_EQ(cluster.call<wire::UnregisterBrokerResponse>(request, 0).error_code, 0);
  EXPECT_FALSE(is_cordoned(cluster.image(), BrokerId(2)));
}

class Features : public Brokers {
 protected:
  ErrorCode update(std::string_view name, int16_t level, wire::Version version, int8_t type = 1) {
    wire::UpdateFeaturesRequest::FeatureUpdate feature;
    feature.feature = name;
    feature.max_version_level = level;
    feature.upgrade_type = type;
    feature.allow_downgrade = type != 1;
    wire::UpdateFeaturesRequest request;
    request.feature_updates = std::span(&feature, 1);
    const auto response = cluster.call<wire::UpdateFeaturesResponse>(request, version);
    EXPECT_EQ(response.results.size(), response.error_code == 0 && version < 2 ? 1U : 0U);
    return static_cast<ErrorCode>(response.error_code);
  }
};

TEST_F(Features, are_finalized_at_one_level) {
  cluster.start_broker(1);
  for (wire::Version version = 0; version <= 2; ++version) {
    SCOPED_TRACE(version);
    EXPECT_EQ(update("metadata.version", 30, version), ErrorCode::none);
    EXPECT_EQ(update("metadata.version", 31, version), ErrorCode::invalid_update_version);
    EXPECT_EQ(update("metadata.version", 29, version, 2), ErrorCode::invalid_update_version);
    EXPECT_EQ(update("metadata.version", 0, version, 3), ErrorCode::invalid_update_version);
    EXPECT_EQ(update("metadata.version", -1, version), ErrorCode::invalid_update_version);
    EXPECT_EQ(update("transaction.version", 3, version), ErrorCode::invalid_update_version);
    EXPECT_EQ(update("kraft.version", 1, version), ErrorCode::invalid_update_version);
    EXPECT_EQ(update("", 1, version), ErrorCode::invalid_request);
  }
  EXPECT_EQ(update("metadata.version", 30, 1, 9), ErrorCode::invalid_update_version);
}

TEST_F(Features, a_new_cluster_has_all_features_at_their_highest_levels) {
  EXPECT_EQ(cluster.image().feature("metadata.version"), 30);
  EXPECT_EQ(cluster.image().feature("group.version"), 1);
  EXPECT_EQ(cluster.image().feature("transaction.version"), 2);
  EXPECT_EQ(cluster.image().feature("share.version"), 2);
  EXPECT_EQ(cluster.image().feature("streams.version"), 1);
  EXPECT_EQ(cluster.image().feature("ottla.version"), highest_ottla_version());
}

TEST_F(Features, ottla_version_is_never_lowered_and_keeps_older_nodes_out) {
  cluster.start_broker(1);
  for (const int8_t type : {int8_t{2}, int8_t{3}})
    EXPECT_EQ(update("ottla.version", 0, 2, type), ErrorCode::invalid_update_version) << "it was lowered";
  RegisterBroker older = TestCluster::registration(2, 50);
  older.features.clear();
  EXPECT_EQ(cluster.request_and_wait({older}).error, ErrorCode::unsupported_version) << "an older node was admitted";
}

TEST_F(Features, features_other_than_metadata_version_can_be_removed_and_set_again) {
  cluster.start_broker(1);
  EXPECT_EQ(update("transaction.version", 0, 2), ErrorCode::invalid_update_version);  // not an upgrade
  EXPECT_EQ(update("transaction.version", 0, 2, 2), ErrorCode::none);
  EXPECT_EQ(cluster.image().feature("transaction.version"), 0);
  for (const int16_t level : {int16_t{1}, int16_t{2}}) {
    EXPECT_EQ(update("transaction.version", level, 2), ErrorCode::none);
    EXPECT_EQ(cluster.image().feature("transaction.version"), level);
  }
}

TEST_F(Features, an_older_cluster_without_group_version_opens_and_can_upgrade) {
  cluster.start_broker(1);
  ASSERT_EQ(update("group.version", 0, 2, 2), ErrorCode::none);
  cluster.restart(LeaderEpoch(5));
  cluster.start_broker(1);
  EXPECT_EQ(cluster.image().feature("group.version"), 0);
  EXPECT_EQ(update("group.version", 1, 2), ErrorCode::none);
  EXPECT_EQ(cluster.image().feature("group.version"), 1);
}

}  // namespace
}  // namespace ottla
