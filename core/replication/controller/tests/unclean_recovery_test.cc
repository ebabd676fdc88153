// Three replicas, and all have lost what may have been acknowledged. The controller chooses among what is left.
#include "core/replication/controller/unclean_recovery.h"

#include <gtest/gtest.h>

#include <map>

#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/protocol/wire/messages/43_elect_leaders.h"
#include "core/replication/controller/tests/cluster_testing.h"

namespace ottla {
namespace {

using namespace controller_testing;

class UncleanRecoveryTest : public testing::Test {
 protected:
  // All brokers have lost their power, and are back. Of a persisted topic one replica is left, which was not in sync:
  // the other brokers have new disks.
  void begin(std::string_view durability) {
    wire::CreateTopicsRequest::Config config;
    config.name = "ottla.durability";
    config.value = wire::String(durability);
    wire::CreateTopicsRequest::Topic topic;
    topic.name = "t";
    topic.num_partitions = 1;
    topic.replication_factor = 3;
    topic.configs = std::span(&config, 1);
    wire::CreateTopicsRequest request;
    request.topics = std::span(&topic, 1);
    ASSERT_EQ(cluster.call<wire::CreateTopicsResponse>(request, 7).topics[0].error_code, 0);
    if (durability == "persisted") leave_one_behind();
    for (int32_t id = 1; id <= 3; ++id) {
      cluster.runtime->broker_exited(BrokerId(id), cluster.image().find_broker(BrokerId(id))->incarnation);
      cluster.pass(Duration::from_ms(200));
      RegisterBroker again = TestCluster::registration(id, 100);
      again.last_shutdown = ShutdownKind::power_lost;
      if (durability == "persisted" && id != behind) again.directories = {Uuid{{3, static_cast<uint8_t>(id)}}};
      const ControllerResponse registered = cluster.request_and_wait({again});
      ASSERT_EQ(registered.error, ErrorCode::none) << registered.message;
      epochs[id] = std::get<BrokerRegistered>(registered.what).epoch;
    }
    ASSERT_TRUE(needs_unclean_recovery(partition()));
  }
  void leave_one_behind() {
    const BrokerId leader = partition().leader;
    AlterPartition requested{.id = leader, .epoch = cluster.image().find_broker(leader)->epoch, .partitions = {}};
    requested.partitions.push_back({.topic = cluster.image().find_topic("t")->id,
                                    .index = PartitionIndex(0),
                                    .leader_epoch = partition().leader_epoch,
                                    .partition_epoch = partition().partition_epoch,
                                    .isr = {{leader, -1}}});
    for (int32_t id = 1; id <= 3; ++id) {
      if (BrokerId(id) == leader) continue;
      if (behind != 0) requested.partitions[0].isr.push_back({BrokerId(id), -1});
      if (behind == 0) behind = id;
    }
    ASSERT_EQ(std::get<AlterPartitionResult>(cluster.request_and_wait({requested}).what).errors,
              std::vector{ErrorCode::none});
  }
  [[nodiscard]] const PartitionImage& partition() const { return cluster.image().find_topic("t")->partitions[0]; }

  // The brokers send heartbeats for a while, and report where their logs end.
  void pass(Duration time) {
    for (const Instant end = cluster.now + time; cluster.now < end;) {
      for (const auto& [id, epoch] : epochs) {
        BrokerHeartbeat heartbeat{.id = BrokerId(id), .epoch = epoch, .metadata_end = cluster.image().end()};
        if (const auto log = logs.find(id); log != logs.end() && needs_unclean_recovery(partition())) {
          heartbeat.log_infos.push_back({.topic = cluster.image().find_topic("t")->id,
                                         .index = PartitionIndex(0),
                                         .leader_epoch = partition().leader_epoch,
                                         .last_epoch = LeaderEpoch(log->second.first),
                                         .log_end = Offset(log->second.second)});
        }
        ASSERT_EQ(cluster.request_and_wait({heartbeat}).error, ErrorCode::none);
      }
      cluster.pass(Duration::from_ms(500));
    }
  }

  TestCluster cluster{3};
  std::map<int32_t, int64_t> epochs;
  std::map<int32_t, std::pair<int32_t, int64_t>> logs;  // the last epoch and the end
  int32_t behind = 0;
};

TEST_F(UncleanRecoveryTest, the_longest_log_leads_once_all_have_reported) {
  begin("replicated");
  logs = {{1, {0, 5}}, {2, {0, 9}}};
  pass(Duration::from_s(10));
  EXPECT_EQ(partition().leader, kNoBroker);
  logs[3] = {0, 7};
  pass(Duration::from_s(2));
  EXPECT_EQ(partition().leader, BrokerId(2));
  EXPECT_TRUE(partition().recovering);
}

TEST_F(UncleanRecoveryTest, a_newer_epoch_counts_more_than_a_longer_log) {
  begin("replicated");
  logs = {{1, {0, 9}}, {2, {0, 9}}, {3, {1, 4}}};
  pass(Duration::from_s(2));
  EXPECT_EQ(partition().leader, BrokerId(3));
}

TEST_F(UncleanRecoveryTest, waits_at_most_30_s_for_reports) {
  begin("replicated");
  logs = {{1, {0, 5}}, {2, {0, 4}}};
  pass(Duration::from_s(29));
  EXPECT_EQ(partition().leader, kNoBroker);
  pass(Duration::from_s(3));
  EXPECT_EQ(partition().leader, BrokerId(1));
}

// The lost disks may still be found.
TEST_F(UncleanRecoveryTest, an_operator_decides_about_a_persisted_topic) {
  begin("persisted");
  logs = {{behind, {0, 5}}};
  pass(Duration::from_s(60));
  EXPECT_EQ(partition().leader, kNoBroker);
  wire::ElectLeadersRequest request;
  request.election_type = 1;  // unclean
  request.topic_partitions = wire::null;
  const auto response = cluster.call<wire::ElectLeadersResponse>(request, 2);
  ASSERT_EQ(response.replica_election_results.size(), 1U);
  EXPECT_EQ(response.replica_election_results[0].partition_result[0].error_code, 0);
  EXPECT_EQ(partition().leader, BrokerId(behind));
}

}  // namespace
}  // namespace ottla
