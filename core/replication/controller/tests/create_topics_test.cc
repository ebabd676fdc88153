#include <gtest/gtest.h>

#include <set>

#include "core/foundation/model/limits/metadata.h"
#include "core/foundation/model/topic_name.h"
#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/tests/cluster_testing.h"

namespace ottla {
namespace {

using namespace controller_testing;
using Request = wire::CreateTopicsRequest;
using Response = wire::CreateTopicsResponse;

Request::Topic topic_of(std::string_view name, int32_t partitions = 1, int16_t replicas = 1) {
  Request::Topic topic;
  topic.name = name;
  topic.num_partitions = partitions;
  topic.replication_factor = replicas;
  return topic;
}

class CreateTopics : public testing::Test {
 protected:
  Response create(std::vector<Request::Topic> topics, wire::Version version = 7, bool validate_only = false) {
    topics_ = std::move(topics);
    Request request;
    request.topics = topics_;
    request.validate_only = validate_only;
    return cluster.call<Response>(request, version);
  }
  ErrorCode error_of(Request::Topic topic, wire::Version version = 7) {
    const Response response = create({topic}, version);
    return static_cast<ErrorCode>(response.topics[0].error_code);
  }

  TestCluster cluster;

 private:
  std::vector<Request::Topic> topics_;
};

TEST_F(CreateTopics, every_version_creates_a_topic) {
  for (wire::Version version = 2; version <= 7; ++version) {
    const std::string name = "t" + std::to_string(version);
    const Response response = create({topic_of(name, 2)}, version);
    ASSERT_EQ(response.topics.size(), 1U);
    EXPECT_EQ(response.topics[0].error_code, 0) << message_of(response.topics[0].error_message);
    const TopicImage* topic = cluster.image().find_topic(name);
    ASSERT_NE(topic, nullptr);
    EXPECT_EQ(topic->partitions.size(), 2U);
    EXPECT_EQ(topic->partitions[1].leader, BrokerId(1));
    EXPECT_EQ(topic->partitions[1].leader_epoch, LeaderEpoch(0));
    EXPECT_EQ(topic->partitions[1].isr().size(), 1U);
    EXPECT_EQ(topic->partitions[1].directory_of(BrokerId(1)), cluster.image().find_broker(BrokerId(1))->directories[0]);
    if (version >= 7) {
      EXPECT_EQ(response.topics[0].topic_id, topic->id);
    }
  }
}

TEST_F(CreateTopics, defaults_come_from_the_node) {
  ASSERT_TRUE(cluster.node.set("num.partitions", "3", ConfigSource::static_broker).ok());
  const Response response = create({topic_of("a", -1, -1)});
  EXPECT_EQ(response.topics[0].num_partitions, 3);
  EXPECT_EQ(response.topics[0].replication_factor, 1);
  EXPECT_EQ(cluster.image().find_topic("a")->partitions.size(), 3U);
}

TEST_F(CreateTopics, responses_contain_the_settings_from_version_5_on) {
  EXPECT_EQ(create({topic_of("old")}, 4).topics[0].configs.or_empty().size(), 0U);
  Request::Config config;
  config.name = "retention.ms";
  config.value = "12345";
  Request::Topic topic = topic_of("new");
  topic.configs = std::span(&config, 1);
  const Response response = create({topic, topic_of("plain")}, 5);
  ASSERT_TRUE(response.topics[0].configs);
  std::string last;
  bool found = false;
  for (const auto& described : *response.topics[0].configs) {
    EXPECT_LT(last, described.name.view());
    last = described.name.view();
    if (described.name.view() != "retention.ms") continue;
    found = true;
    EXPECT_EQ(described.value.or_empty().view(), "12345");
    EXPECT_EQ(described.config_source, 1);
    EXPECT_FALSE(described.read_only);
  }
  EXPECT_TRUE(found);
  for (const auto& described : *response.topics[1].configs)
    EXPECT_NE(described.config_source, 1) << described.name.view();
  EXPECT_EQ(cluster.image().configs(ConfigResource::Type::topic, "new")->at("retention.ms"), "12345");
  EXPECT_EQ(cluster.image().configs(ConfigResource::Type::topic, "plain"), nullptr);
}

TEST_F(CreateTopics, validate_only_creates_nothing) {
  const Offset before = cluster.log.log_end();
  const Response response = create({topic_of("a"), topic_of("b", 0)}, 7, true);
  EXPECT_EQ(response.topics[0].error_code, 0);
  EXPECT_EQ(response.topics[0].num_partitions, 1);
  EXPECT_EQ(static_cast<ErrorCode>(response.topics[1].error_code), ErrorCode::invalid_partitions);
  EXPECT_EQ(cluster.log.log_end(), before);
  EXPECT_EQ(cluster.image().topic_count(), 0U);
}

TEST_F(CreateTopics, illegal_names_are_refused) {
  EXPECT_EQ(error_of(topic_of("")), ErrorCode::invalid_topic_exception);
  EXPECT_EQ(error_of(topic_of("..")), ErrorCode::invalid_topic_exception);
  EXPECT_EQ(error_of(topic_of("a b")), ErrorCode::invalid_topic_exception);
  EXPECT_EQ(error_of(topic_of(std::string(250, 'x'))), ErrorCode::invalid_topic_exception);
  EXPECT_EQ(error_of(topic_of("__cluster_metadata")), ErrorCode::invalid_request);
  EXPECT_EQ(error_of(topic_of(std::string(249, 'x'))), ErrorCode::none);
  EXPECT_EQ(error_of(topic_of(std::string(249, 'x'))), ErrorCode::topic_already_exists);
}

TEST_F(CreateTopics, names_that_differ_in_dots_and_underscores_collide) {
  EXPECT_EQ(error_of(topic_of("a.b_c")), ErrorCode::none);
  EXPECT_EQ(error_of(topic_of("a_b_c")), ErrorCode::invalid_topic_exception);
  EXPECT_EQ(error_of(topic_of("a.b.c")), ErrorCode::invalid_topic_exception);
  EXPECT_EQ(error_of(topic_of("a_b.c")), ErrorCode::invalid_topic_exception);
  EXPECT_EQ(error_of(topic_of("a.b_c")), ErrorCode::topic_already_exists);
  EXPECT_EQ(error_of(topic_of("a.b_cd")), ErrorCode::none);
  EXPECT_EQ(error_of(topic_of("a.b-c")), ErrorCode::none);
  EXPECT_EQ(error_of(topic_of("a_b_")), ErrorCode::none);
  EXPECT_EQ(error_of(topic_of("a_b.")), ErrorCode::invalid_topic_exception);
  const Response response = create({topic_of("x.y"), topic_of("x_y")});
  EXPECT_EQ(response.topics[0].error_code, 0);
  EXPECT_EQ(static_cast<ErrorCode>(response.topics[1].error_code), ErrorCode::invalid_topic_exception);
}

TEST_F(CreateTopics, names_that_differ_only_in_case_collide_only_if_the_disk_ignores_case) {
  EXPECT_EQ(error_of(topic_of("tea")), ErrorCode::none);
  EXPECT_EQ(error_of(topic_of("Tea")), ErrorCode::none);
  cluster.disk_ignores_case = true;
  cluster.restart(LeaderEpoch(9));
  EXPECT_EQ(error_of(topic_of("Orders-2")), ErrorCode::none);
  EXPECT_EQ(
      message_of(create({topic_of("ordeRs-2")}).topics[0].error_message),
      "Topic 'ordeRs-2' collides with existing topic: Orders-2. Their folders would have the same name, because the "
      "file system ignores case.");
  for (const std::string_view name : {"TEA", "orders-2", "__Consumer_Offsets", "__CLUSTER_metadata", "__Schemas"})
    EXPECT_EQ(error_of(topic_of(name)), ErrorCode::invalid_topic_exception) << name;
  for (const std::string_view name : {"orders-", "orders-21", "orders_2", "__consumer_offsets"})
    EXPECT_EQ(error_of(topic_of(name)), ErrorCode::none) << name;
  const Response response = create({topic_of("xy"), topic_of("xY")});
  EXPECT_EQ(response.topics[0].error_code, 0);
  EXPECT_EQ(static_cast<ErrorCode>(response.topics[1].error_code), ErrorCode::invalid_topic_exception);
}

TEST_F(CreateTopics, finds_the_same_collisions_as_a_search_of_all_topics) {
  const auto metric_letter = [](char c) { return c == '.' ? '_' : c; };
  Prng prng(11);
  std::vector<std::string> names;
  for (int number = 0; number < 300; ++number) {
    std::string name;
    for (size_t size = prng.below(6) + 1; size > 0; --size) name.push_back("ab._"[prng.below(4)]);
    if (name == "." || name == "..") continue;
    ErrorCode expected = ErrorCode::none;
    for (const std::string& other : names) {
      if (std::ranges::equal(name, other, {}, metric_letter, metric_letter))
        expected = ErrorCode::invalid_topic_exception;
    }
    if (std::find(names.begin(), names.end(), name) != names.end()) expected = ErrorCode::topic_already_exists;
    EXPECT_EQ(error_of(topic_of(name)), expected) << name;
    if (expected == ErrorCode::none) names.push_back(name);
  }
  EXPECT_GT(names.size(), 20U);
}

TEST_F(CreateTopics, a_topic_named_twice_is_refused_and_the_others_are_created) {
  const Response response = create({topic_of("twice"), topic_of("once"), topic_of("twice")});
  EXPECT_EQ(static_cast<ErrorCode>(response.topics[0].error_code), ErrorCode::invalid_request);
  EXPECT_EQ(response.topics[1].error_code, 0);
  EXPECT_EQ(static_cast<ErrorCode>(response.topics[2].error_code), ErrorCode::invalid_request);
  EXPECT_EQ(cluster.image().topic_count(), 1U);
}

TEST_F(CreateTopics, numbers_of_partitions_and_replicas_are_limited) {
  EXPECT_EQ(error_of(topic_of("a", 0)), ErrorCode::invalid_partitions);
  EXPECT_EQ(error_of(topic_of("a", -2)), ErrorCode::invalid_partitions);
  EXPECT_EQ(error_of(topic_of("a", 1, 0)), ErrorCode::invalid_replication_factor);
  EXPECT_EQ(error_of(topic_of("a", 1, -2)), ErrorCode::invalid_replication_factor);
  EXPECT_EQ(error_of(topic_of("a", 1, 2)), ErrorCode::invalid_replication_factor);
  EXPECT_EQ(error_of(topic_of("a", INT32_MAX)), ErrorCode::policy_violation);
  const auto most = static_cast<int32_t>(limits::kPartitionsPerRequestMax);
  const Response response = create({topic_of("full", most), topic_of("over")});
  EXPECT_EQ(response.topics[0].error_code, 0);
  EXPECT_EQ(static_cast<ErrorCode>(response.topics[1].error_code), ErrorCode::policy_violation);
}

TEST_F(CreateTopics, a_partition_has_three_replicas_or_as_many_as_there_are_brokers) {
  const auto factor = [this](const char* name) { return create({topic_of(name, 1, -1)}).topics[0].replication_factor; };
  EXPECT_EQ(factor("on-one"), 1);
  cluster.start_broker(2);
  EXPECT_EQ(factor("on-two"), 2);
  cluster.start_broker(3);
  cluster.start_broker(4);
  EXPECT_EQ(factor("on-four"), 3);
}

TEST_F(CreateTopics, an_explicit_default_replication_factor_is_not_lowered) {
  ASSERT_TRUE(cluster.node.set("default.replication.factor", "2", ConfigSource::static_broker).ok());
  EXPECT_EQ(error_of(topic_of("two", 1, -1)), ErrorCode::invalid_replication_factor);
  cluster.start_broker(2);
  cluster.start_broker(3);
  EXPECT_EQ(create({topic_of("two", 1, -1)}).topics[0].replication_factor, 2);
}

TEST_F(CreateTopics, settings_are_checked) {
  const auto with = [&](std::string_view name, wire::Nullable<wire::String> value) {
    Request::Config config;
    config.name = name;
    config.value = value;
    Request::Topic topic = topic_of("a");
    topic.configs = std::span(&config, 1);
    return error_of(topic);
  };
  EXPECT_EQ(with("no.such.setting", "1"), ErrorCode::invalid_config);
  EXPECT_EQ(with("retention.ms", "soon"), ErrorCode::invalid_config);
  EXPECT_EQ(with("retention.ms", wire::null), ErrorCode::invalid_config);
  EXPECT_EQ(with("min.insync.replicas", "0"), ErrorCode::invalid_config);
  Request::Config lags[2];
  lags[0].name = "min.compaction.lag.ms";
  lags[0].value = "10";
  lags[1].name = "max.compaction.lag.ms";
  lags[1].value = "9";
  Request::Topic topic = topic_of("a");
  topic.configs = std::span<const Request::Config>(lags);
  EXPECT_EQ(error_of(topic), ErrorCode::invalid_config);
  EXPECT_EQ(cluster.image().topic_count(), 0U);
}

class Assignments : public CreateTopics {
 protected:
  struct Assigned {
    int32_t index;
    std::vector<int32_t> brokers;
  };
  ErrorCode assign(std::vector<Assigned> all, int32_t partitions = -1, int16_t replicas = -1) {
    all_ = std::move(all);
    std::vector<Request::Assignment> assignments(all_.size());
    for (size_t at = 0; at < all_.size(); ++at) {
      assignments[at].partition_index = all_[at].index;
      assignments[at].broker_ids = all_[at].brokers;
    }
    Request::Topic topic = topic_of("assigned", partitions, replicas);
    topic.assignments = assignments;
    return error_of(topic);
  }

 private:
  std::vector<Assigned> all_;
};

TEST_F(Assignments, are_used_unchanged) {
  cluster.start_broker(2);
  cluster.start_broker(3);
  EXPECT_EQ(assign({{1, {3, 1}}, {0, {2, 3}}}), ErrorCode::none);
  const TopicImage* topic = cluster.image().find_topic("assigned");
  ASSERT_EQ(topic->partitions.size(), 2U);
  EXPECT_EQ(topic->partitions[0].leader, BrokerId(2));
  EXPECT_EQ(topic->partitions[1].replicas()[0], BrokerId(3));
  EXPECT_EQ(topic->partitions[1].replicas()[1], BrokerId(1));
  EXPECT_EQ(topic->partitions[1].isr().size(), 2U);
}

TEST_F(Assignments, impossible_ones_are_refused) {
  cluster.start_broker(2);
  EXPECT_EQ(assign({{0, {1}}}, 1), ErrorCode::invalid_request);
  EXPECT_EQ(assign({{0, {1}}}, -1, 1), ErrorCode::invalid_request);
  EXPECT_EQ(assign({{1, {1}}}), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(assign({{-1, {1}}}), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(assign({{0, {1}}, {0, {2}}}), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(assign({{0, {}}}), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(assign({{0, {1, 1}}}), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(assign({{0, {9}}}), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(assign({{0, {1, 2}}, {1, {1}}}), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(cluster.image().topic_count(), 0U);
}

TEST_F(Assignments, fenced_brokers_become_replicas_that_are_not_in_sync) {
  ASSERT_EQ(cluster.request_and_wait({TestCluster::registration(2, 200)}).error, ErrorCode::none);
  EXPECT_EQ(assign({{0, {2}}}), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(assign({{0, {2, 1}}}), ErrorCode::none);
  const PartitionImage& partition = cluster.image().find_topic("assigned")->partitions[0];
  EXPECT_EQ(partition.leader, BrokerId(1));
  EXPECT_EQ(partition.replicas().size(), 2U);
  EXPECT_EQ(partition.isr().size(), 1U);
}

// Such a topic gets more replicas when more nodes come. Kafka's tools skip the note.
TEST(DefaultReplicationFactor, are_noted_in_the_log) {
  TestCluster cluster(2);
  Request::Topic topics[] = {topic_of("any", 1, -1), topic_of("one", 1, 1), topic_of("placed", -1, -1)};
  const int32_t first = 1;
  const Request::Assignment assignment{0, std::span(&first, 1)};
  topics[2].assignments = std::span(&assignment, 1);
  Request request;
  request.topics = topics;
  for (const auto& made : cluster.call<Response>(request, 7).topics) EXPECT_EQ(made.error_code, 0);
  EXPECT_TRUE(cluster.image().find_topic("any")->default_replication_factor);
  EXPECT_FALSE(cluster.image().find_topic("one")->default_replication_factor);
  EXPECT_FALSE(cluster.image().find_topic("placed")->default_replication_factor);
  EXPECT_EQ(cluster.replayed(), cluster.image().dump());
}

TEST(ReplicaPlacer, spreads_leaders_and_racks_evenly) {
  TestCluster cluster(0);
  for (int id = 1; id <= 6; ++id) cluster.start_broker(id, id % 2 == 0 ? "even" : "odd");
  Request::Topic topic = topic_of("spread", 60, 2);
  Request request;
  request.topics = std::span(&topic, 1);
  ASSERT_EQ(cluster.call<Response>(request, 7).topics[0].error_code, 0);
  std::map<BrokerId, int> leaders;
  std::map<BrokerId, int> replicas;
  for (const PartitionImage& partition : cluster.image().find_topic("spread")->partitions) {
    ++leaders[partition.leader];
    for (const BrokerId broker : partition.replicas()) ++replicas[broker];
    EXPECT_NE(partition.replicas()[0].value() % 2, partition.replicas()[1].value() % 2) << "both in one rack";
  }
  for (int id = 1; id <= 6; ++id) {
    EXPECT_EQ(leaders[BrokerId(id)], 10) << id;
    EXPECT_EQ(replicas[BrokerId(id)], 20) << id;
  }
}

// Machine m has the brokers 10 * m + 1, 10 * m + 2, ...
class Machines : public testing::Test {
 protected:
  void add_machine(int number, int broker_count, const std::optional<std::string>& rack = {}, bool is_fenced = false) {
    for (int id = 10 * number + 1; id <= 10 * number + broker_count; ++id) {
      RegisterBroker request = TestCluster::registration(id, 1, rack);
      request.machine = "machine " + std::to_string(number);
      const ControllerResponse registered = cluster.request_and_wait({request});
      const int64_t epoch = std::get<BrokerRegistered>(registered.what).epoch;
      if (!is_fenced) (void)cluster.request_and_wait({BrokerHeartbeat{BrokerId(id), epoch, cluster.image().end()}});
    }
  }
  const TopicImage& create(const char* name, int32_t partitions, int16_t factor) {
    Request::Topic topic = topic_of(name, partitions, factor);
    Request request;
    request.topics = std::span(&topic, 1);
    EXPECT_EQ(cluster.call<Response>(request, 7).topics[0].error_code, 0);
    return *cluster.image().find_topic(name);
  }
  // How many replicas each machine has.
  static std::map<int, int> by_machine(const PartitionImage& partition) {
    std::map<int, int> counts;
    for (const BrokerId broker : partition.replicas()) ++counts[broker.value() / 10];
    return counts;
  }

  TestCluster cluster{0};
};

TEST_F(Machines, get_one_replica_of_a_partition_each_and_even_shares) {
  for (int machine = 1; machine <= 4; ++machine) add_machine(machine, 4);
  std::map<BrokerId, int> leaders;
  std::map<BrokerId, int> replicas;
  for (const PartitionImage& partition : create("spread", 1600, 3).partitions) {
    EXPECT_EQ(by_machine(partition).size(), 3U);
    ++leaders[partition.leader];
    for (const BrokerId broker : partition.replicas()) ++replicas[broker];
  }
  ASSERT_EQ(leaders.size(), 16U);
  for (const auto& [broker, count] : leaders) EXPECT_EQ(count, 100) << broker.value();
  for (const auto& [broker, count] : replicas) EXPECT_NEAR(count, 300, 15) << broker.value();
  std::set<int> leading;
  for (const PartitionImage& partition : create("small", 4, 1).partitions)
    leading.insert(partition.leader.value() / 10);
  EXPECT_EQ(leading.size(), 4U) << "even a small topic uses all machines";
  EXPECT_EQ(cluster.replayed(), cluster.image().dump());
}

TEST_F(Machines, share_a_partition_evenly_if_they_are_too_few) {
  add_machine(1, 4);
  add_machine(2, 2);
  for (const PartitionImage& partition : create("wide", 12, 4).partitions) {
    EXPECT_EQ(by_machine(partition), (std::map<int, int>{{1, 2}, {2, 2}}));
  }
}

TEST_F(Machines, are_spread_within_racks_too) {
  add_machine(1, 3, "left");
  add_machine(2, 3, "right");
  add_machine(3, 3, "right");
  for (const PartitionImage& partition : create("two", 18, 2).partitions) EXPECT_EQ(by_machine(partition)[1], 1);
  for (const PartitionImage& partition : create("three", 18, 3).partitions) EXPECT_EQ(by_machine(partition).size(), 3U);
}

TEST_F(Machines, get_their_replica_while_they_are_fenced) {
  add_machine(1, 2);
  add_machine(2, 2, {}, true);
  for (const PartitionImage& partition : create("waits", 4, 2).partitions) EXPECT_EQ(by_machine(partition).size(), 2U);
}

TEST_F(Machines, decide_the_default_replication_factor_as_they_join) {
  add_machine(1, 3);
  for (const PartitionImage& partition : create("grows", 6, -1).partitions) EXPECT_EQ(partition.replicas().size(), 1U);
  add_machine(2, 3);
  cluster.pass(Duration::from_ms(1100));
  for (const PartitionImage& partition : cluster.image().find_topic("grows")->partitions) {
    EXPECT_EQ(by_machine(partition), (std::map<int, int>{{1, 1}, {2, 1}}));
  }
}

TEST(ReplicaPlacer, spreads_leaders_where_every_broker_has_a_replica) {
  TestCluster cluster(3);
  Request::Topic topic = topic_of("everywhere", 9, 3);
  Request request;
  request.topics = std::span(&topic, 1);
  ASSERT_EQ(cluster.call<Response>(request, 7).topics[0].error_code, 0);
  std::map<BrokerId, int> leaders;
  for (const PartitionImage& partition : cluster.image().find_topic("everywhere")->partitions) {
    ++leaders[partition.leader];
  }
  for (int id = 1; id <= 3; ++id) EXPECT_EQ(leaders[BrokerId(id)], 3) << id;
}

TEST(ReplicaPlacer, takes_fenced_brokers_last_and_never_as_leaders) {
  TestCluster cluster(2);
  ASSERT_EQ(cluster.request_and_wait({TestCluster::registration(3, 200)}).error, ErrorCode::none);
  const auto create = [&](std::string_view name, int16_t replicas) {
    Request::Topic topic = topic_of(name, 20, replicas);
    Request request;
    request.topics = std::span(&topic, 1);
    return static_cast<ErrorCode>(cluster.call<Response>(request, 7).topics[0].error_code);
  };
  ASSERT_EQ(create("two", 2), ErrorCode::none);
  for (const PartitionImage& partition : cluster.image().find_topic("two")->partitions) {
    EXPECT_FALSE(partition.has_replica(BrokerId(3)));
  }
  ASSERT_EQ(create("three", 3), ErrorCode::none);
  for (const PartitionImage& partition : cluster.image().find_topic("three")->partitions) {
    EXPECT_NE(partition.leader, BrokerId(3));
    EXPECT_EQ(partition.isr().size(), 2U);
  }
  EXPECT_EQ(create("four", 4), ErrorCode::invalid_replication_factor);
}

// As in every rolling restart.
TEST(ReplicaPlacer, takes_a_broker_that_has_stopped_like_a_fenced_one) {
  TestCluster cluster(2);
  const BrokerHeartbeat stops{BrokerId(3), cluster.start_broker(3), cluster.image().end(), false, true};
  ASSERT_EQ(cluster.request_and_wait({stops}).error, ErrorCode::none);
  ASSERT_TRUE(cluster.image().find_broker(BrokerId(3))->shutting_down);
  const Request::Topic topics[] = {topic_of("two", 6, 2), topic_of("three", 6, 3)};
  Request request;
  request.topics = topics;
  for (const auto& result : cluster.call<Response>(request, 7).topics) ASSERT_EQ(result.error_code, 0);
  for (const PartitionImage& partition : cluster.image().find_topic("two")->partitions)
    EXPECT_FALSE(partition.has_replica(BrokerId(3)));
  for (const PartitionImage& partition : cluster.image().find_topic("three")->partitions) {
    EXPECT_EQ(partition.replicas().back(), BrokerId(3));
    EXPECT_EQ(partition.isr().size(), 2U);
  }
}

TEST(ReplicaPlacer, fails_without_an_unfenced_broker) {
  TestCluster cluster(0);
  Request::Topic topic = topic_of("a");
  Request request;
  request.topics = std::span(&topic, 1);
  EXPECT_EQ(static_cast<ErrorCode>(cluster.call<Response>(request, 7).topics[0].error_code),
            ErrorCode::invalid_replication_factor);
  ASSERT_EQ(cluster.request_and_wait({TestCluster::registration(1, 1)}).error, ErrorCode::none);
  EXPECT_EQ(static_cast<ErrorCode>(cluster.call<Response>(request, 7).topics[0].error_code),
            ErrorCode::invalid_replication_factor);
}

}  // namespace
}  // namespace ottla
