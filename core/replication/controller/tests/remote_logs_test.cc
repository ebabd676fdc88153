// The controller's part of tiered storage: the settings of a tiered topic, commits, attach and take-over.
#include "core/metadata/remote_logs.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/metadata/features.h"
#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/tests/cluster_testing.h"

namespace ottla::remote_logs_test {
namespace {

using controller_testing::message_of;
using controller_testing::TestCluster;
using testing::HasSubstr;
using Kind = RemoteLogChange::Kind;
using Settings = std::map<std::string_view, std::string_view>;

const Settings kTiered = {{"remote.storage.enable", "true"}};

class Tiering : public testing::Test {
 protected:
  Tiering() { set("ottla.remote.url", "file:/bucket"); }

  void set(std::string_view name, std::string_view value) {
    ASSERT_TRUE(cluster.node.set(name, value, ConfigSource::static_broker).ok());
  }
  ErrorCode note(int16_t error, const wire::Nullable<wire::String>& why) {
    message = message_of(why);
    return static_cast<ErrorCode>(error);
  }
  ErrorCode create(std::string_view name, const Settings& settings = kTiered) {
    std::vector<wire::CreateTopicsRequest::Config> configs;
    for (const auto& [key, value] : settings) configs.push_back({.name = key, .value = value});
    wire::CreateTopicsRequest::Topic topic;
    topic.name = name;
    topic.num_partitions = 2;
    topic.replication_factor = replication_factor;
    topic.configs = configs;
    wire::CreateTopicsRequest request;
    request.topics = std::span(&topic, 1);
    const auto result = cluster.call<wire::CreateTopicsResponse>(request, 7).topics[0];
    return note(result.error_code, result.error_message);
  }
  ErrorCode alter(std::string_view name, const Settings& settings) {
    using Request = wire::IncrementalAlterConfigsRequest;
    std::vector<Request::Config> configs;
    for (const auto& [key, value] : settings) configs.push_back({.name = key, .value = value});
    const Request::Resource resource{.resource_type = 2, .resource_name = name, .configs = configs};
    const auto result =
        cluster.call<wire::IncrementalAlterConfigsResponse>(Request{.resources = std::span(&resource, 1)}, 1)
            .responses[0];
    return note(result.error_code, result.error_message);
  }
  void remove(std::string_view name) {
    wire::DeleteTopicsRequest::Topic topic;
    topic.name = name;
    wire::DeleteTopicsRequest request;
    request.topics = std::span(&topic, 1);
    ASSERT_EQ(cluster.call<wire::DeleteTopicsResponse>(request, 6).responses[0].error_code, 0);
  }
  ErrorCode attach(std::string_view name, const RemoteFolder& first) {
    const Uuid folders[] = {first.id, Uuid()};
    const wire::RemoteTopicSetting setting{"retention.ms", "-1"};
    const auto response = cluster.call<wire::AttachRemoteTopicResponse>(
        wire::AttachRemoteTopicRequest{name, first.topic, std::span(folders), 1, std::span(&setting, 1)}, 0);
    return note(response.error_code, response.error_message);
  }
  ErrorCode take_over(std::string_view name) {
    const auto response = cluster.call<wire::TakeOverRemoteTopicResponse>(wire::TakeOverRemoteTopicRequest{name}, 0);
    taken_count = response.partition_count;
    return note(response.error_code, response.error_message);
  }
  ErrorCode send(const RemoteLogChange& change, bool is_internal = true) {
    ForwardedRequest request;
    request.api_key = kRemoteLogChangeKey;
    request.body = encode_remote_log_change(change);
    request.is_internal = is_internal;
    request.timeout_ms = 1000;
    return cluster.request_and_wait({request}).error;
  }
  // The leader of the first partition commits a root.
  ErrorCode commit(Kind kind, std::string_view name, int64_t end, int64_t version, int32_t last_epoch = 0) {
    RemoteLog changed = *log(name);
    changed.root = {.upload = {Offset(end), version, {}}, .all = {Offset(end), LeaderEpoch(last_epoch)}};
    return send({kind, changed, epoch(name), log(name)->version()});
  }
  [[nodiscard]] RemoteLog new_log(std::string_view name) const {
    const TopicId id = cluster.image().find_topic(name)->id;
    return {.topic = id, .index = PartitionIndex(0), .folder = {id, PartitionIndex(0), Uuid{{1}}}};
  }
  RemoteLog create_with_log(std::string_view name) {
    EXPECT_EQ(create(name), ErrorCode::none) << message;
    EXPECT_EQ(send({Kind::create, new_log(name), epoch(name)}), ErrorCode::none);
    return new_log(name);
  }
  [[nodiscard]] RemoteLogPtr log(std::string_view name, int32_t index = 0) const {
    return cluster.image().remote_log(cluster.image().find_topic(name)->id, PartitionIndex(index));
  }
  [[nodiscard]] LeaderEpoch epoch(std::string_view name) const {
    return cluster.image().find_topic(name)->partitions[0].leader_epoch;
  }

  TestCluster cluster;
  const RemoteFolder foreign{TopicId{{5}}, PartitionIndex(0), Uuid{{6}}};
  std::string message;
  int16_t replication_factor = 1;
  int32_t taken_count = 0;
};

// --- Settings

TEST_F(Tiering, needs_a_bucket) {
  set("ottla.remote.url", "");
  EXPECT_EQ(create("a"), ErrorCode::invalid_config);
  EXPECT_THAT(message, HasSubstr("ottla.remote.url"));
}

TEST_F(Tiering, needs_its_level_of_ottla_version) {
  set("ottla.initial.version", std::to_string(ottla_version::kTieredStorage - 1));
  cluster.runtime = nullptr;
  cluster.log = {};
  cluster.restart(LeaderEpoch(1));
  RegisterBroker broker = TestCluster::registration(1, 1);
  broker.features = registered_features();
  const int64_t broker_epoch = std::get<BrokerRegistered>(cluster.request_and_wait({broker}).what).epoch;
  cluster.request_and_wait({BrokerHeartbeat{BrokerId(1), broker_epoch, cluster.image().end(), false, false}});

  EXPECT_EQ(create("a"), ErrorCode::invalid_config) << "tiering is allowed before the upgrade";
  EXPECT_THAT(message, HasSubstr("ottla upgrade finalize"));
  EXPECT_EQ(attach("a", foreign), ErrorCode::invalid_config);
  ASSERT_EQ(create("a", {}), ErrorCode::none);
  EXPECT_EQ(alter("a", kTiered), ErrorCode::invalid_config);
  EXPECT_EQ(send({Kind::create, new_log("a"), epoch("a")}), ErrorCode::invalid_request);

  const wire::UpdateFeaturesRequest::FeatureUpdate level{kOttlaVersion, ottla_version::kTieredStorage};
  const wire::UpdateFeaturesRequest upgrade{.feature_updates = std::span(&level, 1)};
  ASSERT_EQ(cluster.call<wire::UpdateFeaturesResponse>(upgrade, 2).error_code, 0);
  EXPECT_EQ(alter("a", kTiered), ErrorCode::none) << message;
  EXPECT_EQ(send({Kind::create, new_log("a"), epoch("a")}), ErrorCode::none);
}

TEST_F(Tiering, refuses_the_settings_that_kafka_refuses) {
  const std::pair<Settings, const char*> cases[] = {
      {{{"cleanup.policy", "compact"}}, "only supports topics with cleanup.policy=delete"},
      {{{"cleanup.policy", "delete,compact"}}, "only supports topics with cleanup.policy=delete"},
      {{{"retention.ms", "10"}, {"local.retention.ms", "11"}}, "must not be more than retention.ms"},
      {{{"retention.ms", "10"}, {"local.retention.ms", "-1"}}, "must not be -1"},
      {{{"retention.bytes", "10"}, {"local.retention.bytes", "11"}}, "must not be more than retention.bytes"},
      {{{"local.retention.ms", "10"}, {"remote.copy.lag.ms", "11"}}, "must not exceed local.retention.ms"},
      {{{"local.retention.ms", "10"}, {"remote.log.copy.disable", "true"}}, "identical value"},
  };
  ASSERT_EQ(create("tiered"), ErrorCode::none) << message;
  for (auto [settings, why] : cases) {
    const std::string plain = "plain" + std::to_string(cluster.image().end().value());
    ASSERT_EQ(create(plain, settings), ErrorCode::none) << message;
    EXPECT_EQ(alter(plain, kTiered), ErrorCode::invalid_config) << why;
    EXPECT_EQ(alter("tiered", settings), ErrorCode::invalid_config) << why;
    settings.insert(*kTiered.begin());
    EXPECT_EQ(create("new", settings), ErrorCode::invalid_config) << why;
    EXPECT_THAT(message, HasSubstr(why));
  }
  EXPECT_EQ(alter("tiered", {{"cleanup.policy", ""}, {"retention.ms", "-1"}, {"local.retention.ms", "10"}}),
            ErrorCode::none);
}

TEST_F(Tiering, is_turned_off_only_with_the_consent_to_delete_the_history) {
  const RemoteLog created = create_with_log("a");
  EXPECT_EQ(alter("a", {{"remote.storage.enable", "false"}}), ErrorCode::invalid_config);
  EXPECT_THAT(message, HasSubstr("It is invalid to disable remote storage without deleting remote data"));
  EXPECT_EQ(alter("a", {{"remote.storage.enable", "false"}, {"remote.log.delete.on.disable", "true"}}),
            ErrorCode::none);
  EXPECT_EQ(log("a"), nullptr);
  EXPECT_NE(cluster.image().tombstone(created.topic, created.folder), nullptr);
  EXPECT_EQ(send({Kind::create, created, epoch("a")}), ErrorCode::invalid_update_version);
}

// --- Commits

TEST_F(Tiering, commits_only_for_the_leader_and_only_on_the_latest_version) {
  RemoteLog next = create_with_log("a");
  next.root = {.upload = {Offset(10), 1, {}}, .all = {Offset(10)}};
  EXPECT_EQ(send({Kind::upload, next, epoch("a"), 0}, false), ErrorCode::unsupported_version) << "a client commits";
  EXPECT_EQ(send({Kind::upload, next, epoch("a") + 1, 0}), ErrorCode::fenced_leader_epoch);
  EXPECT_EQ(send({Kind::upload, next, epoch("a"), 1}), ErrorCode::invalid_update_version);
  EXPECT_EQ(send({Kind::remove, next}), ErrorCode::invalid_request);
  EXPECT_EQ(log("a")->version(), 0);
  EXPECT_EQ(send({Kind::upload, next, epoch("a"), 0}), ErrorCode::none);
  const Offset end = cluster.image().end();
  EXPECT_EQ(send({Kind::upload, next, epoch("a"), 0}), ErrorCode::none);
  EXPECT_EQ(cluster.image().end(), end) << "a repeated commit is written again";
  EXPECT_EQ(epoch("a"), LeaderEpoch(0));
  cluster.restart(LeaderEpoch(2));
  EXPECT_EQ(*log("a"), next);
  remove("a");
  EXPECT_EQ(send({Kind::raise_start, next, LeaderEpoch(0), 1}), ErrorCode::unknown_topic_or_partition);
}

// --- Attach and take-over

TEST_F(Tiering, an_attached_topic_is_read_only_and_leaves_no_tombstone) {
  ASSERT_EQ(attach("a", foreign), ErrorCode::none) << message;
  EXPECT_EQ(log("a")->folder, foreign);
  EXPECT_EQ(log("a", 1)->state, RemoteLogState::attached);
  EXPECT_EQ(cluster.image().configs(ConfigResource::Type::topic, "a")->at("retention.ms"), "-1");
  EXPECT_EQ(attach("a", foreign), ErrorCode::topic_already_exists);
  EXPECT_EQ(attach("b", {}), ErrorCode::invalid_request);

  EXPECT_EQ(commit(Kind::upload, "a", 10, 1), ErrorCode::invalid_update_version);
  EXPECT_EQ(commit(Kind::take_over, "a", 10, 1), ErrorCode::invalid_update_version);
  EXPECT_EQ(alter("a", {{"remote.storage.enable", "false"}, {"remote.log.delete.on.disable", "true"}}),
            ErrorCode::invalid_config);
  wire::CreatePartitionsRequest::Topic more;
  more.name = "a";
  more.count = 3;
  wire::CreatePartitionsRequest request;
  request.topics = std::span(&more, 1);
  EXPECT_EQ(cluster.call<wire::CreatePartitionsResponse>(request, 3).results[0].error_code,
            static_cast<int16_t>(ErrorCode::policy_violation));
  const TopicId id = log("a")->topic;
  remove("a");
  EXPECT_EQ(cluster.image().tombstone(id, foreign), nullptr);
}

TEST_F(Tiering, an_adoption_that_moves_the_end_begins_an_epoch_above_the_roots) {
  ASSERT_EQ(attach("a", foreign), ErrorCode::none) << message;
  ASSERT_EQ(commit(Kind::adopt, "a", 10, 3, 40), ErrorCode::none);
  EXPECT_EQ(epoch("a"), LeaderEpoch(41));
  ASSERT_EQ(commit(Kind::adopt, "a", 10, 4, 40), ErrorCode::none);
  EXPECT_EQ(epoch("a"), LeaderEpoch(41));
  ASSERT_EQ(commit(Kind::adopt, "a", 20, 5, 40), ErrorCode::none);
  EXPECT_EQ(epoch("a"), LeaderEpoch(42));

  ASSERT_EQ(take_over("a"), ErrorCode::none) << message;
  EXPECT_EQ(taken_count, 2);
  EXPECT_EQ(log("a")->state, RemoteLogState::claiming);
  ASSERT_EQ(commit(Kind::take_over, "a", 20, 1'000'005, 40), ErrorCode::none);
  EXPECT_EQ(log("a")->state, RemoteLogState::owned);
  EXPECT_EQ(epoch("a"), LeaderEpoch(43));
}

TEST_F(Tiering, a_take_over_resumes_only_halted_partitions) {
  EXPECT_EQ(take_over("a"), ErrorCode::unknown_topic_or_partition);
  ASSERT_EQ(create("plain", {}), ErrorCode::none);
  EXPECT_EQ(take_over("plain"), ErrorCode::invalid_request);
  RemoteLog halted = create_with_log("a");
  EXPECT_EQ(take_over("a"), ErrorCode::none);
  EXPECT_EQ(taken_count, 0);
  halted.halt_reason = "why";
  ASSERT_EQ(send({Kind::set_halt_reason, halted, epoch("a"), 0}), ErrorCode::none);
  ASSERT_EQ(alter("a", {{"remote.log.copy.disable", "false"}, {"remote.storage.enable", "true"}}), ErrorCode::none);
  EXPECT_EQ(*log("a"), halted);
  EXPECT_EQ(take_over("a"), ErrorCode::none);
  EXPECT_EQ(taken_count, 1);
  EXPECT_EQ(log("a")->state, RemoteLogState::resuming);
}

TEST_F(Tiering, a_take_over_with_foreign_records_leaves_only_the_leader_in_the_isr) {
  cluster.start_broker(2);
  replication_factor = 2;
  RemoteLog changed = create_with_log("a");
  changed.halt_reason = "why";
  ASSERT_EQ(send({Kind::set_halt_reason, changed, epoch("a"), 0}), ErrorCode::none);
  ASSERT_EQ(take_over("a"), ErrorCode::none);
  changed.root = {.upload = {Offset(10), 1'000'005, {}}, .all = {Offset(10), LeaderEpoch(7)}};
  changed.foreign = {Offset(5), Offset(10)};
  ASSERT_EQ(send({Kind::take_over, changed, epoch("a"), 0}), ErrorCode::none);
  EXPECT_EQ(log("a")->foreign, changed.foreign);
  EXPECT_GT(epoch("a"), LeaderEpoch(7));
  const PartitionImage& partition = cluster.image().find_topic("a")->partitions[0];
  EXPECT_THAT(partition.isr(), testing::ElementsAre(partition.leader));
}

TEST_F(Tiering, a_folder_is_taken_from_a_deleted_topic_but_not_from_a_live_one) {
  RemoteLog old = create_with_log("old");
  ASSERT_EQ(attach("new", old.folder), ErrorCode::none) << message;
  EXPECT_EQ(take_over("new"), ErrorCode::invalid_request) << "two topics own one folder";
  EXPECT_THAT(message, HasSubstr("'old'"));
  EXPECT_EQ(log("new")->state, RemoteLogState::attached);
  remove("old");
  EXPECT_EQ(take_over("new"), ErrorCode::none) << message;
  old.state = RemoteLogState::deleted;
  EXPECT_EQ(send({Kind::begin_emptying, old}), ErrorCode::invalid_update_version) << "a folder in use is emptied";
}

TEST_F(Tiering, a_folder_that_is_being_emptied_is_not_taken_over) {
  RemoteLog old = create_with_log("old");
  remove("old");
  old.state = RemoteLogState::deleted;
  ASSERT_EQ(send({Kind::begin_emptying, old}), ErrorCode::none);
  ASSERT_EQ(attach("new", old.folder), ErrorCode::none) << message;
  EXPECT_EQ(take_over("new"), ErrorCode::invalid_request);
  EXPECT_THAT(message, HasSubstr("too late"));
  EXPECT_EQ(send({Kind::remove, old}), ErrorCode::none);
  EXPECT_EQ(cluster.image().tombstone(old.topic, old.folder), nullptr);
}

}  // namespace
}  // namespace ottla::remote_logs_test
