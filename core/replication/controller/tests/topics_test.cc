// Deletion of topics, more partitions, elections, and the order of replicas.
#include <gtest/gtest.h>

#include <array>

#include "core/foundation/model/limits/metadata.h"
#include "core/metadata/snapshot.h"
#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/tests/cluster_testing.h"

namespace ottla {
namespace {

using namespace controller_testing;

class Topics : public testing::Test {
 protected:
  void create(std::string_view name, int32_t partitions = 1, int16_t replicas = 1) {
    wire::CreateTopicsRequest::Topic topic;
    topic.name = name;
    topic.num_partitions = partitions;
    topic.replication_factor = replicas;
    wire::CreateTopicsRequest request;
    request.topics = std::span(&topic, 1);
    ASSERT_EQ(cluster.call<wire::CreateTopicsResponse>(request, 7).topics[0].error_code, 0);
  }
  wire::DeleteTopicsResponse remove(std::vector<wire::DeleteTopicsRequest::Topic> topics) {
    topics_ = std::move(topics);
    wire::DeleteTopicsRequest request;
    request.topics = topics_;
    return cluster.call<wire::DeleteTopicsResponse>(request, 6);
  }
  static wire::DeleteTopicsRequest::Topic named(std::string_view name) {
    wire::DeleteTopicsRequest::Topic topic;
    topic.name = name;
    return topic;
  }
  static wire::DeleteTopicsRequest::Topic with_id(const TopicId& id) {
    wire::DeleteTopicsRequest::Topic topic;
    topic.topic_id = id;
    return topic;
  }
  static ErrorCode code(int16_t number) { return static_cast<ErrorCode>(number); }

  TestCluster cluster;

 private:
  std::vector<wire::DeleteTopicsRequest::Topic> topics_;
};

TEST_F(Topics, are_deleted_by_name_in_every_version) {
  for (wire::Version version = 1; version <= 5; ++version) {
    create("a");
    const wire::String name = "a";
    wire::DeleteTopicsRequest request;
    request.topic_names = std::span(&name, 1);
    const auto response = cluster.call<wire::DeleteTopicsResponse>(request, version);
    EXPECT_EQ(response.responses[0].error_code, 0);
    EXPECT_EQ(cluster.image().topic_count(), 0U);
    const auto again = cluster.call<wire::DeleteTopicsResponse>(request, version);
    EXPECT_EQ(code(again.responses[0].error_code), ErrorCode::unknown_topic_or_partition);
  }
}

TEST_F(Topics, are_deleted_by_name_or_by_id_but_not_by_both) {
  create("a");
  create("b");
  create("c");
  const TopicId a = cluster.image().find_topic("a")->id;
  const TopicId c = cluster.image().find_topic("c")->id;
  auto both = named("b");
  both.topic_id = cluster.image().find_topic("b")->id;
  const auto response =
      remove({named("a"), with_id(a), both, with_id(c), with_id(TopicId{{9}}), with_id({}), named("x")});
  EXPECT_EQ(code(response.responses[0].error_code), ErrorCode::invalid_request);
  EXPECT_EQ(code(response.responses[1].error_code), ErrorCode::none);
  EXPECT_EQ(response.responses[1].name.or_empty().view(), "a");
  EXPECT_EQ(code(response.responses[2].error_code), ErrorCode::invalid_request);
  EXPECT_EQ(code(response.responses[3].error_code), ErrorCode::none);
  EXPECT_EQ(code(response.responses[4].error_code), ErrorCode::unknown_topic_id);
  EXPECT_TRUE(response.responses[4].name.is_null());
  EXPECT_EQ(code(response.responses[5].error_code), ErrorCode::invalid_request);
  EXPECT_EQ(code(response.responses[6].error_code), ErrorCode::unknown_topic_or_partition);
  EXPECT_EQ(cluster.image().topic_count(), 1U);
  EXPECT_NE(cluster.image().find_topic("b"), nullptr);
}

TEST_F(Topics, named_twice_are_not_deleted) {
  create("a");
  const auto response = remove({named("a"), named("a")});
  EXPECT_EQ(code(response.responses[0].error_code), ErrorCode::invalid_request);
  EXPECT_EQ(code(response.responses[1].error_code), ErrorCode::invalid_request);
  const TopicId id = cluster.image().find_topic("a")->id;
  EXPECT_EQ(code(remove({with_id(id), with_id(id)}).responses[1].error_code), ErrorCode::invalid_request);
  EXPECT_EQ(cluster.image().topic_count(), 1U);
}

TEST_F(Topics, are_not_deleted_when_deletion_is_disabled) {
  create("a");
  ASSERT_TRUE(cluster.node.set("delete.topic.enable", "false", ConfigSource::static_broker).ok());
  EXPECT_EQ(code(remove({named("a")}).responses[0].error_code), ErrorCode::topic_deletion_disabled);
  const wire::String name = "a";
  wire::DeleteTopicsRequest request;
  request.topic_names = std::span(&name, 1);
  EXPECT_EQ(code(cluster.call<wire::DeleteTopicsResponse>(request, 2).responses[0].error_code),
            ErrorCode::invalid_request);
  EXPECT_EQ(code(cluster.call<wire::DeleteTopicsResponse>(request, 3).responses[0].error_code),
            ErrorCode::topic_deletion_disabled);
  EXPECT_EQ(cluster.image().topic_count(), 1U);
}

class Partitions : public Topics {
 protected:
  ErrorCode add_partitions(
      std::string_view name, int32_t count,
      wire::Nullable<wire::Array<wire::CreatePartitionsRequest::Assignment>> assignments = wire::null,
      bool validate_only = false) {
    wire::CreatePartitionsRequest::Topic topic;
    topic.name = name;
    topic.count = count;
    topic.assignments = assignments;
    wire::CreatePartitionsRequest request;
    request.topics = std::span(&topic, 1);
    request.validate_only = validate_only;
    return code(cluster.call<wire::CreatePartitionsResponse>(request, 3).results[0].error_code);
  }
};

TEST_F(Partitions, their_number_can_only_grow) {
  create("a", 2);
  EXPECT_EQ(add_partitions("a", 2), ErrorCode::invalid_partitions);
  EXPECT_EQ(add_partitions("a", 1), ErrorCode::invalid_partitions);
  EXPECT_EQ(add_partitions("a", -1), ErrorCode::invalid_partitions);
  EXPECT_EQ(add_partitions("b", 3), ErrorCode::unknown_topic_or_partition);
  EXPECT_EQ(add_partitions("a", INT32_MAX), ErrorCode::policy_violation);
  EXPECT_EQ(add_partitions("a", 5, wire::null, true), ErrorCode::none);
  EXPECT_EQ(cluster.image().find_topic("a")->partitions.size(), 2U);
  EXPECT_EQ(add_partitions("a", 5), ErrorCode::none);
  ASSERT_EQ(cluster.image().find_topic("a")->partitions.size(), 5U);
  EXPECT_EQ(cluster.image().find_topic("a")->partitions[4].leader, BrokerId(1));
}

TEST_F(Partitions, the_topics_of_coordinators_get_no_more) {
  for (const char* name : {"__consumer_offsets", "__transaction_state"}) {
    create(name, 2);
    EXPECT_EQ(add_partitions(name, 3), ErrorCode::invalid_partitions);
    EXPECT_EQ(cluster.image().find_topic(name)->partitions.size(), 2U);
  }
}

TEST_F(Partitions, many_requests_together_stay_within_the_limits_of_a_topic_and_of_a_broker) {
  constexpr auto kStep = static_cast<int32_t>(limits::kPartitionsPerRequestMax);
  constexpr auto kMost = static_cast<int32_t>(limits::kPartitionsPerTopicMax);
  static_assert(2 * limits::kPartitionsPerTopicMax == limits::kReplicasPerBrokerMax);
  for (const char* name : {"a", "b"}) {
    create(name);
    for (int32_t count = kStep; count <= kMost; count += kStep) ASSERT_EQ(add_partitions(name, count), ErrorCode::none);
    EXPECT_EQ(add_partitions(name, kMost + 1), ErrorCode::policy_violation);
  }
  wire::CreateTopicsRequest::Topic topic;
  topic.name = "c";
  topic.num_partitions = 1;
  topic.replication_factor = 1;
  wire::CreateTopicsRequest request;
  request.topics = std::span<const wire::CreateTopicsRequest::Topic>(&topic, 1);
  const auto refused = cluster.call<wire::CreateTopicsResponse>(request, 7);
  EXPECT_EQ(static_cast<ErrorCode>(refused.topics[0].error_code), ErrorCode::policy_violation);
  EXPECT_EQ(refused.topics[0].error_message->view(),
            "Broker 1 has 200000 replicas and may have at most 200000. Add brokers, and reassign partitions to them.");
}

TEST_F(Partitions, manual_assignments_need_as_many_replicas_as_the_first_partition) {
  cluster.start_broker(2);
  create("a", 1, 2);
  const int32_t one[] = {2};
  const int32_t two[] = {2, 1};
  wire::CreatePartitionsRequest::Assignment assignment;
  assignment.broker_ids = std::span<const int32_t>(one);
  const wire::Array<wire::CreatePartitionsRequest::Assignment> all(std::span(&assignment, 1));
  EXPECT_EQ(add_partitions("a", 2, all), ErrorCode::invalid_replica_assignment);
  assignment.broker_ids = std::span<const int32_t>(two);
  EXPECT_EQ(add_partitions("a", 3, all), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(add_partitions("a", 2, all), ErrorCode::none);
  EXPECT_EQ(cluster.image().find_topic("a")->partitions[1].leader, BrokerId(2));
}

TEST_F(Partitions, a_topic_named_twice_keeps_its_partitions) {
  create("a");
  wire::CreatePartitionsRequest::Topic topics[2];
  topics[0].name = topics[1].name = "a";
  topics[0].count = 2;
  topics[1].count = 3;
  topics[0].assignments = topics[1].assignments = wire::null;
  wire::CreatePartitionsRequest request;
  request.topics = std::span<const wire::CreatePartitionsRequest::Topic>(topics);
  const auto response = cluster.call<wire::CreatePartitionsResponse>(request, 2);
  EXPECT_EQ(code(response.results[0].error_code), ErrorCode::invalid_request);
  EXPECT_EQ(code(response.results[1].error_code), ErrorCode::invalid_request);
  EXPECT_EQ(cluster.image().find_topic("a")->partitions.size(), 1U);
}

TEST_F(Topics, a_preferred_leader_is_not_elected_without_need_or_while_it_is_away) {
  const int64_t epoch = cluster.start_broker(2);
  create("a", 2, 2);
  const PartitionImage before = cluster.image().find_topic("a")->partitions[0];
  const BrokerId preferred = before.replicas()[0];
  const auto elect = [&](int32_t partition, bool all = false) {
    wire::ElectLeadersRequest::TopicPartitions topic;
    topic.topic = "a";
    topic.partitions = std::span(&partition, 1);
    wire::ElectLeadersRequest request;
    request.topic_partitions = wire::null;
    if (!all) request.topic_partitions = std::span<const wire::ElectLeadersRequest::TopicPartitions>(&topic, 1);
    const auto response = cluster.call<wire::ElectLeadersResponse>(request, 2);
    if (response.replica_election_results.empty()) return ErrorCode::none;
    return code(response.replica_election_results[0].partition_result[0].error_code);
  };
  EXPECT_EQ(elect(0), ErrorCode::election_not_needed);
  EXPECT_EQ(elect(0, true), ErrorCode::none);
  EXPECT_EQ(elect(7), ErrorCode::unknown_topic_or_partition);

  // Broker 2 is fenced, so the other one leads its partitions. They return only by an election, once broker 2 is in
  // sync.
  BrokerHeartbeat heartbeat{BrokerId(2), epoch, cluster.image().end(), true, false};
  ASSERT_EQ(cluster.request_and_wait({heartbeat}).error, ErrorCode::none);
  for (const PartitionImage& partition : cluster.image().find_topic("a")->partitions) {
    EXPECT_EQ(partition.leader, BrokerId(1));
    EXPECT_EQ(partition.isr().size(), 1U);
  }
  const int32_t index = preferred == BrokerId(2) ? 0 : 1;
  EXPECT_EQ(elect(index), ErrorCode::preferred_leader_not_available);
}

TEST_F(Topics, with_the_default_replication_factor_get_more_replicas_when_brokers_join) {
  create("any", 2, -1);
  create("one", 2, 1);
  cluster.start_broker(2);
  cluster.start_broker(3);
  cluster.pass(Duration::from_s(1));
  for (const PartitionImage& partition : cluster.image().find_topic("any")->partitions) {
    EXPECT_EQ(partition.replicas().size(), 3U);
    EXPECT_EQ(partition.adding().size(), 2U);
    EXPECT_EQ(partition.isr().size(), 1U);
    EXPECT_EQ(partition.leader, BrokerId(1));
  }
  EXPECT_EQ(cluster.image().find_topic("one")->partitions[0].replicas().size(), 1U);
}

TEST_F(Topics, leaders_are_elected_for_one_partition_for_some_and_for_all) {
  cluster.start_broker(2);
  create("a", 5, 2);
  const auto partitions = [&]() -> const auto& { return cluster.image().find_topic("a")->partitions; };
  // Each partition gets the other broker as its preferred one, which is in sync already.
  std::array<std::array<int32_t, 2>, 5> turned{};
  std::array<wire::AlterPartitionReassignmentsRequest::Partition, 5> moves;
  for (size_t index = 0; index < moves.size(); ++index) {
    turned[index] = {partitions()[index].replicas()[1].value(), partitions()[index].replicas()[0].value()};
    moves[index].partition_index = static_cast<int32_t>(index);
    moves[index].replicas = wire::Array<int32_t>(turned[index]);
  }
  wire::AlterPartitionReassignmentsRequest::Topic moved;
  moved.name = "a";
  moved.partitions = moves;
  wire::AlterPartitionReassignmentsRequest move;
  move.topics = std::span(&moved, 1);
  ASSERT_EQ(cluster.call<wire::AlterPartitionReassignmentsResponse>(move, 1).error_code, 0);

  using Indexes = std::vector<int32_t>;
  // Returns the partitions that the response names as elected. An empty request means all.
  const auto elect = [&](const Indexes& requested) {
    wire::ElectLeadersRequest::TopicPartitions topic;
    topic.topic = "a";
    topic.partitions = requested;
    wire::ElectLeadersRequest request;
    request.topic_partitions = wire::null;
    if (!requested.empty())
      request.topic_partitions = std::span<const wire::ElectLeadersRequest::TopicPartitions>(&topic, 1);
    Indexes elected;
    for (const auto& result : cluster.call<wire::ElectLeadersResponse>(request, 2).replica_election_results) {
      for (const auto& partition : result.partition_result) {
        if (partition.error_code == 0) elected.push_back(partition.partition_id);
      }
    }
    return elected;
  };
  const auto led_by_preferred = [&] {
    Indexes led;
    for (size_t index = 0; index < turned.size(); ++index) {
      if (partitions()[index].leader.value() == turned[index][0]) led.push_back(static_cast<int32_t>(index));
    }
    return led;
  };
  EXPECT_EQ(led_by_preferred(), Indexes());
  EXPECT_EQ(elect({1}), Indexes{1});
  EXPECT_EQ(led_by_preferred(), Indexes{1});
  EXPECT_EQ(elect({0, 1, 3}), (Indexes{0, 3}));
  EXPECT_EQ(led_by_preferred(), (Indexes{0, 1, 3}));
  EXPECT_EQ(elect({}), (Indexes{2, 4}));
  EXPECT_EQ(led_by_preferred(), (Indexes{0, 1, 2, 3, 4}));
}

// The requests of reassignments, and the followers that catch up.
class Reassignments : public Topics {
 protected:
  using Ids = std::vector<int32_t>;
  void SetUp() override {
    ASSERT_TRUE(
        cluster.node.set("broker.session.timeout.ms", "1000000", ConfigSource::static_broker).ok());  // no heartbeats
    cluster.restart(LeaderEpoch(2));
    for (const int32_t id : {1, 2, 3}) cluster.start_broker(id);
    create("a", 1, 2);
  }
  ErrorCode move(std::optional<Ids> replicas, bool may_change_factor = true) {
    wire::AlterPartitionReassignmentsRequest::Partition partition;
    if (replicas) partition.replicas = wire::Array<int32_t>(*replicas);
    wire::AlterPartitionReassignmentsRequest::Topic topic;
    topic.name = "a";
    topic.partitions = std::span(&partition, 1);
    wire::AlterPartitionReassignmentsRequest request;
    request.topics = std::span(&topic, 1);
    request.allow_replication_factor_change = may_change_factor;
    const auto response = cluster.call<wire::AlterPartitionReassignmentsResponse>(request, 1);
    return code(response.responses[0].partitions[0].error_code);
  }
  const PartitionImage& partition() { return cluster.image().find_topic("a")->partitions[0]; }
  static Ids ids(std::span<const BrokerId> brokers) {
    Ids all;
    for (const BrokerId id : brokers) all.push_back(id.value());
    return all;
  }
  // The leader adds all replicas to the ISR, and the controller reconciles its partitions.
  void catch_up() {
    AlterPartition request{.id = partition().leader,
                           .epoch = cluster.image().find_broker(partition().leader)->epoch,
                           .partitions = {{.topic = cluster.image().find_topic("a")->id,
                                           .index = PartitionIndex(0),
                                           .leader_epoch = partition().leader_epoch,
                                           .partition_epoch = partition().partition_epoch,
                                           .isr = {}}}};
    for (const BrokerId id : partition().replicas()) {
      request.partitions[0].isr.push_back({id, cluster.image().find_broker(id)->epoch});
    }
    EXPECT_EQ(cluster.request_and_wait({.what = std::move(request)}).error, ErrorCode::none);
    cluster.pass(Duration::from_s(1));
  }
};

TEST_F(Reassignments, only_the_order_changes_at_once) {
  const PartitionImage before = partition();
  const Ids existing = ids(before.replicas());
  EXPECT_EQ(move(Ids{existing[1], existing[0]}), ErrorCode::none);
  EXPECT_EQ(ids(partition().replicas()), (Ids{existing[1], existing[0]}));
  EXPECT_EQ(partition().directory_of(BrokerId(existing[0])), before.directory_of(BrokerId(existing[0])));
  EXPECT_EQ(partition().leader, before.leader);
}

TEST_F(Reassignments, a_replica_leaves_when_the_new_one_is_in_sync) {
  const Ids existing = ids(partition().replicas());
  const int32_t third = 6 - existing[0] - existing[1];
  EXPECT_EQ(move(Ids{third, existing[1]}), ErrorCode::none);
  EXPECT_EQ(ids(partition().replicas()), (Ids{third, existing[1], existing[0]}));
  EXPECT_EQ(ids(partition().adding()), Ids{third});
  EXPECT_EQ(ids(partition().removing()), Ids{existing[0]});
  cluster.pass(Duration::from_s(1));
  EXPECT_EQ(partition().replicas().size(), 3U);  // it is not in sync yet
  const LeaderEpoch before = partition().leader_epoch;
  catch_up();
  EXPECT_EQ(ids(partition().replicas()), (Ids{third, existing[1]}));
  EXPECT_TRUE(partition().adding().empty() && partition().removing().empty());
  EXPECT_GT(partition().leader_epoch, before);
  EXPECT_EQ(partition().leader, BrokerId(third));
}

TEST_F(Reassignments, complete_when_only_one_broker_is_left) {
  const BrokerId last = partition().leader;
  for (const int32_t id : {1, 2, 3}) {
    if (id != last.value()) cluster.call<wire::UnregisterBrokerResponse>(wire::UnregisterBrokerRequest{id}, 0);
  }
  EXPECT_EQ(move(Ids{last.value()}), ErrorCode::none);
  cluster.pass(Duration::from_s(1));
  EXPECT_EQ(ids(partition().replicas()), Ids{last.value()});
}

// No session would end if that broker failed, so the partition would never get another leader.
TEST_F(Reassignments, a_single_replica_adds_no_other_to_the_isr_while_its_broker_is_fenced) {
  const BrokerId leader = partition().leader;
  const Ids both = ids(partition().replicas());
  EXPECT_EQ(move(Ids{leader.value()}), ErrorCode::none);
  cluster.pass(Duration::from_s(1));
  EXPECT_EQ(move(both), ErrorCode::none);
  cluster.restart(LeaderEpoch(3));
  ASSERT_EQ(cluster.request_and_wait({TestCluster::registration(leader.value(), 99)}).error, ErrorCode::none);
  ASSERT_EQ(partition().leader, leader);
  catch_up();
  EXPECT_EQ(partition().isr().size(), 1U);
  const int64_t epoch = cluster.image().find_broker(leader)->epoch;
  (void)cluster.request_and_wait({BrokerHeartbeat{leader, epoch, cluster.image().end(), false, false}});
  catch_up();
  EXPECT_EQ(partition().isr().size(), 2U);
}

TEST_F(Reassignments, are_cancelled) {
  const Ids existing = ids(partition().replicas());
  EXPECT_EQ(move(std::nullopt), ErrorCode::no_reassignment_in_progress);
  EXPECT_EQ(move(Ids{6 - existing[0] - existing[1]}), ErrorCode::none);
  const LeaderEpoch before = partition().leader_epoch;
  EXPECT_EQ(move(std::nullopt), ErrorCode::none);
  EXPECT_EQ(ids(partition().replicas()), existing);
  EXPECT_TRUE(partition().adding().empty() && partition().removing().empty());
  EXPECT_GT(partition().leader_epoch, before) << "what the replica has reported must not count if it comes again";
}

// All brokers but the new one have other disks now. What it has read of the partition is all that is left.
TEST_F(Reassignments, keep_the_last_replica_that_is_left_when_they_are_cancelled) {
  const Ids existing = ids(partition().replicas());
  const BrokerId third(6 - existing[0] - existing[1]);
  EXPECT_EQ(move(Ids{existing[0], existing[1], third.value()}), ErrorCode::none);
  cluster.restart(LeaderEpoch(3));
  for (const int32_t id : existing) {
    RegisterBroker changed = TestCluster::registration(id, 99);
    changed.directories = {Uuid{{9, static_cast<uint8_t>(id)}}};
    ASSERT_EQ(cluster.request_and_wait({changed}).error, ErrorCode::none);
  }
  ASSERT_TRUE(needs_unclean_recovery(partition()));
  EXPECT_EQ(move(std::nullopt), ErrorCode::none);
  EXPECT_TRUE(partition().has_replica(third));
  EXPECT_EQ(move(std::nullopt), ErrorCode::none);
  EXPECT_EQ(ids(partition().removing()), Ids{third.value()}) << "a second cancellation raises the replication factor";
}

// Otherwise the partition would need more replicas in sync than it had before it began to grow.
TEST_F(Reassignments, a_replica_that_is_not_wanted_any_more_goes_before_it_is_in_sync) {
  const Ids existing = ids(partition().replicas());
  const int32_t third = 6 - existing[0] - existing[1];
  EXPECT_EQ(move(Ids{existing[0]}), ErrorCode::none);
  cluster.pass(Duration::from_s(1));
  ASSERT_EQ(ids(partition().replicas()), Ids{existing[0]});
  EXPECT_EQ(move(Ids{existing[0], existing[1]}), ErrorCode::none);
  EXPECT_EQ(move(Ids{existing[0], third}), ErrorCode::none);
  EXPECT_EQ(ids(partition().replicas()), (Ids{existing[0], third}));
  EXPECT_EQ(ids(partition().adding()), Ids{third});
  EXPECT_EQ(partition().leader, BrokerId(existing[0]));
}

TEST_F(Reassignments, what_is_impossible_is_refused) {
  EXPECT_EQ(move(Ids{9}), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(move(Ids{1, 2, 3}, false), ErrorCode::invalid_replication_factor);
  RegisterBroker controller = TestCluster::registration(4, 1);
  controller.directories.clear();
  ASSERT_EQ(cluster.request_and_wait({controller}).error, ErrorCode::none);
  EXPECT_EQ(move(Ids{1, 4}), ErrorCode::invalid_replica_assignment) << "it would never be in sync";
  EXPECT_EQ(move(Ids{1, 2, 3}), ErrorCode::none);
}

}  // namespace
}  // namespace ottla
