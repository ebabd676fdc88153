// Operations that take several turns: what they cost, and what happens when something comes in between.
#include <gtest/gtest.h>

#include <algorithm>

#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/partition_change.h"
#include "core/replication/controller/tests/cluster_testing.h"

namespace ottla::large_cluster_test {
namespace {

using controller_testing::TestCluster;

constexpr int64_t kWorkMax = 60;
constexpr BrokerId kOne(1);

// Three brokers with one topic, whose min ISR is 3. So a replica that leaves an ISR enters the ELR.
struct LargeCluster : TestCluster {
  explicit LargeCluster(int32_t partitions = 120) : TestCluster(3, kWorkMax) {
    wire::CreateTopicsRequest::Config configs[2];
    configs[0].name = "min.insync.replicas";
    configs[0].value = "3";
    configs[1].name = "ottla.durability";
    configs[1].value = "replicated";
    wire::CreateTopicsRequest::Topic topic;
    topic.name = "t";
    topic.num_partitions = partitions;
    topic.replication_factor = 3;
    topic.configs = std::span<const wire::CreateTopicsRequest::Config>(configs);
    wire::CreateTopicsRequest request;
    request.topics = std::span(&topic, 1);
    EXPECT_EQ(call<wire::CreateTopicsResponse>(request, 7).topics[0].error_code, 0);
  }

  [[nodiscard]] const PartitionList& partitions() const { return image().find_topic("t")->partitions; }
  [[nodiscard]] const BrokerImage& broker(int32_t id) const { return *image().find_broker(BrokerId(id)); }
  [[nodiscard]] ControllerRequest heartbeat(int32_t id) const {
    return {BrokerHeartbeat{BrokerId(id), broker(id).epoch, image().end(), false, false}};
  }
  void exit_broker_one() { runtime->broker_exited(kOne, broker(1).incarnation); }

  // What is not committed is lost, and the next controller hears of brokers 2 and 3.
  void change_controller() {
    log.lose();
    log.lead(image().epoch() + 1);
    tick_and_turn();
    for (const int32_t id : {2, 3}) (void)send(heartbeat(id));
  }

  // The request of a leader to have all replicas in the ISRs of its partitions.
  [[nodiscard]] ControllerRequest expansion(int32_t leader) const {
    AlterPartition request{.id = BrokerId(leader), .epoch = broker(leader).epoch, .partitions = {}};
    for (size_t index = 0; index < partitions().size(); ++index) {
      const PartitionImage& partition = partitions()[index];
      if (partition.leader != request.id) continue;
      request.partitions.push_back({.topic = image().find_topic("t")->id,
                                    .index = PartitionIndex(static_cast<int32_t>(index)),
                                    .leader_epoch = partition.leader_epoch,
                                    .partition_epoch = partition.partition_epoch,
                                    .isr = {}});
      for (const int32_t id : {1, 2, 3}) request.partitions.back().isr.push_back({BrokerId(id), broker(id).epoch});
    }
    return {std::move(request)};
  }
};

// A fenced broker is in no ISR, in any image. With `lost`, that incarnation of broker 1 is in no ELR either.
void expect_safe_images(const LargeCluster& cluster, const Incarnation& lost = {}) {
  for (const ImagePtr& image : cluster.images) {
    const TopicImage* topic = image->find_topic("t");
    if (topic == nullptr) continue;
    const BrokerImage& broker = *image->find_broker(kOne);
    for (const PartitionImage& partition : topic->partitions) {
      ASSERT_FALSE(broker.fenced && contains(partition.isr(), kOne)) << "a fenced broker is in an ISR";
      ASSERT_FALSE(broker.incarnation == lost && contains(partition.elr(), kOne)) << "a lost replica is in an ELR";
    }
  }
}

TEST(LargeCluster, a_failover_takes_bounded_turns_and_moves_the_leaders_first) {
  LargeCluster cluster(900);
  cluster.exit_broker_one();
  int turn_count = 0;
  for (; !cluster.broker(1).fenced; ++turn_count) {
    cluster.tick_and_turn();
    ASSERT_LE(cluster.runtime->turn_work(), 2 * kWorkMax);
    const auto in_isr =
        std::ranges::count_if(cluster.partitions(), [](const auto& placed) { return contains(placed.isr(), kOne); });
    if (cluster.image().counts().of(kOne).leaders > 0) {
      ASSERT_GT(in_isr, 600);
    }
  }
  EXPECT_GT(turn_count, 30);
  expect_safe_images(cluster);
  for (const PartitionImage& partition : cluster.partitions()) {
    EXPECT_EQ(partition.partition_epoch, 1) << "each partition changes once";
  }
}

TEST(LargeCluster, the_next_controller_finishes_a_failover) {
  for (int turn_count = 1; turn_count < 8; ++turn_count) {
    SCOPED_TRACE(turn_count);
    LargeCluster cluster;
    cluster.exit_broker_one();
    for (int turn = 0; turn < turn_count; ++turn) cluster.tick_and_turn();
    cluster.change_controller();
    cluster.settle();
    expect_safe_images(cluster);
    EXPECT_TRUE(cluster.broker(1).fenced);
    EXPECT_EQ(cluster.image().counts().partitions().leaderless, 0);
  }
}

// The leaders still know the old incarnation, and put it back into the ISRs that it has left.
TEST(LargeCluster, a_broker_that_lost_power_registers_only_when_it_has_left_every_isr_and_elr) {
  for (const bool changes_controller : {false, true}) {
    for (int turn_count = 1; turn_count < 6; ++turn_count) {
      SCOPED_TRACE(turn_count);
      LargeCluster cluster;
      cluster.change_controller();
      cluster.settle();
      const RegisterBroker again = TestCluster::registration(1, 99);
      (void)cluster.send({again});
      for (int turn = 0; turn < turn_count; ++turn) cluster.tick_and_turn();
      if (changes_controller) cluster.change_controller();
      for (const int32_t leader : {2, 3}) (void)cluster.send(cluster.expansion(leader));
      cluster.settle();
      EXPECT_EQ(cluster.request_and_wait({again}).error, ErrorCode::none);
      EXPECT_EQ(cluster.broker(1).incarnation, again.incarnation);
      expect_safe_images(cluster, again.incarnation);
    }
  }
}

TEST(LargeCluster, heartbeats_pass_a_long_operation_and_other_requests_wait) {
  LargeCluster cluster;
  cluster.exit_broker_one();
  cluster.tick_and_turn();
  const ControllerRequestId other = cluster.send({AllocateProducerIds{BrokerId(2), cluster.broker(2).epoch}});
  const ControllerRequestId heartbeat = cluster.send(cluster.heartbeat(2));
  cluster.turn();
  EXPECT_NE(cluster.response_to(heartbeat), nullptr);
  EXPECT_EQ(cluster.response_to(other), nullptr);
  cluster.log.lose();
  cluster.publish();
  ASSERT_NE(cluster.response_to(other), nullptr);
  EXPECT_EQ(cluster.response_to(other)->error, ErrorCode::not_controller);
}

TEST(LargeCluster, a_broker_that_returns_joins_the_isrs_and_leads_again_in_bounded_turns) {
  LargeCluster cluster(600);
  ASSERT_TRUE(cluster.node.set("auto.leader.rebalance.enable", "false", ConfigSource::static_broker).ok());
  cluster.exit_broker_one();
  cluster.settle();
  cluster.start_broker(1);
  cluster.longest_turn_work = 0;
  for (const int32_t leader : {2, 3}) {
    const ControllerResponse response = cluster.request_and_wait(cluster.expansion(leader));
    const auto& errors = std::get<AlterPartitionResult>(response.what).errors;
    EXPECT_EQ(std::ranges::count(errors, ErrorCode::none), cluster.image().counts().of(BrokerId(leader)).leaders);
  }
  wire::ElectLeadersRequest all;
  all.topic_partitions = wire::null;
  EXPECT_EQ(cluster.call<wire::ElectLeadersResponse>(all, 2).replica_election_results[0].partition_result.size(), 200U);
  EXPECT_EQ(cluster.image().counts().partitions().unsettled, 0);
  EXPECT_LE(cluster.longest_turn_work, 3 * kWorkMax);
}

TEST(LargeCluster, a_broker_may_stop_when_all_its_partitions_have_moved) {
  LargeCluster cluster;
  const auto may_shut_down = [&] {
    const BrokerHeartbeat stopping{kOne, cluster.broker(1).epoch, cluster.image().end(), false, true};
    return std::get<HeartbeatResult>(cluster.request_and_wait({stopping}).what).may_shut_down;
  };
  EXPECT_FALSE(may_shut_down());
  EXPECT_EQ(cluster.image().counts().of(kOne).leaders, 0);
  EXPECT_FALSE(may_shut_down()) << "the others do not know yet what they lead";
  for (const int32_t id : {2, 3}) cluster.request_and_wait(cluster.heartbeat(id));
  EXPECT_TRUE(may_shut_down());
  EXPECT_TRUE(cluster.broker(1).fenced);
  expect_safe_images(cluster);
}

TEST(LargeCluster, large_topics_are_deleted_one_in_a_turn) {
  LargeCluster cluster;
  const std::vector<wire::String> names = {"a", "b", "c", "missing"};
  std::vector<wire::CreateTopicsRequest::Topic> topics(3);
  for (size_t at = 0; at < topics.size(); ++at) {
    topics[at].name = names[at];
    topics[at].num_partitions = 400;
    topics[at].replication_factor = 1;
  }
  wire::CreateTopicsRequest creation;
  creation.topics = topics;
  cluster.call<wire::CreateTopicsResponse>(creation, 7);
  const size_t batch_count = cluster.log.batch_count();
  wire::DeleteTopicsRequest deletion;
  deletion.topic_names = names;
  const auto response = cluster.call<wire::DeleteTopicsResponse>(deletion, 5);
  ASSERT_EQ(response.responses.size(), 4U);
  for (size_t at = 0; at < names.size(); ++at) EXPECT_EQ(response.responses[at].error_code == 0, at < 3);
  EXPECT_EQ(cluster.log.batch_count(), batch_count + 3);
  EXPECT_EQ(cluster.image().topic_count(), 1U);
}

TEST(LargeCluster, a_long_log_is_read_over_several_turns) {
  LargeCluster cluster(30);
  for (int round = 0; round < 5; ++round) {
    cluster.exit_broker_one();
    cluster.settle();
    cluster.start_broker(1);
    for (const int32_t leader : {2, 3}) cluster.request_and_wait(cluster.expansion(leader));
  }
  cluster.restart(LeaderEpoch(2));
  EXPECT_FALSE(cluster.runtime->is_active());
  cluster.longest_turn_work = 0;
  cluster.settle();
  EXPECT_TRUE(cluster.runtime->is_active());
  EXPECT_EQ(cluster.replayed(), cluster.image().dump());
  EXPECT_LE(cluster.longest_turn_work, 3 * kWorkMax);
}

}  // namespace
}  // namespace ottla::large_cluster_test
