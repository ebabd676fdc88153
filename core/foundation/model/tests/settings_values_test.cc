#include "core/foundation/model/settings_values.h"

#include <gtest/gtest.h>

#include "core/foundation/model/handles/broker.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/handles/topics.h"

namespace ottla {
namespace {

void set(SettingValues& values, std::string_view name, std::string_view value,
         ConfigSource source = ConfigSource::static_broker) {
  const auto done = values.set(name, value, source);
  ASSERT_TRUE(done.ok()) << done.error().text;
}

std::string text_of(SettingList list) {
  std::string text;
  while (const auto part = list.next()) text += "[" + std::string(*part) + "]";
  return text;
}

TEST(SettingValues, defaults_depend_on_the_profile) {
  const SettingValues kafka(SettingScope::node, SettingProfile::kafka);
  const SettingValues node(SettingScope::node, SettingProfile::node);
  const SettingValues embedded(SettingScope::node, SettingProfile::embedded);
  EXPECT_EQ(text_of(kafka.get(settings::kListeners)), "[PLAINTEXT://:9092]");
  EXPECT_EQ(text_of(node.get(settings::kListeners)), "[PLAINTEXT://127.0.0.1:9092][CONTROLLER://127.0.0.1:9093]");
  EXPECT_EQ(text_of(embedded.get(settings::kListeners)), "[PLAINTEXT://127.0.0.1:0]");
  constexpr settings::IntegerSetting kDelay{SettingScope::node, "group.initial.rebalance.delay.ms"};
  EXPECT_EQ(node.get(kDelay), 3000);
  EXPECT_EQ(embedded.get(kDelay), 0);
  EXPECT_FALSE(node.find(settings::kBrokerRack).has_value());
  EXPECT_EQ(node.source("listeners"), ConfigSource::default_config);
}

// A short text lies inside its std::string, and would move with it.
TEST(SettingValues, a_text_stays_valid_while_other_settings_change) {
  SettingValues node(SettingScope::node, SettingProfile::node);
  set(node, "ottla.metrics.listener", "127.0.0.1:9404");
  const std::string_view before = *node.find(settings::kMetricsListener);
  set(node, "node.id", "3");
  set(node, "log.dirs", "data");
  set(node, "ottla.metrics.listener", "127.0.0.1:9404");
  ASSERT_TRUE(node.unset("node.id", ConfigSource::static_broker));
  EXPECT_EQ(static_cast<const void*>(node.find(settings::kMetricsListener)->data()), before.data());
  EXPECT_EQ(before, "127.0.0.1:9404");
}

// Users rely on this: by default, records on a node survive a power failure.
TEST(SettingValues, records_are_persisted_on_nodes_and_replicated_in_embedded_clusters) {
  SettingValues node(SettingScope::node, SettingProfile::node);
  const SettingValues embedded(SettingScope::node, SettingProfile::embedded);
  const SettingValues topic(SettingScope::topic, SettingProfile::node, &node);
  EXPECT_EQ(topic.get(settings::kDurability), "persisted");
  EXPECT_EQ(SettingValues(SettingScope::topic, SettingProfile::embedded, &embedded).get(settings::kDurability),
            "replicated");
  set(node, "ottla.default.durability", "replicated");
  EXPECT_EQ(topic.get(settings::kDurability), "replicated");
}

TEST(SettingValues, topics_fall_back_to_the_node_with_units_converted) {
  SettingValues node(SettingScope::node, SettingProfile::node);
  SettingValues topic(SettingScope::topic, SettingProfile::node, &node);
  EXPECT_EQ(topic.get(settings::kRetentionMs), 604'800'000);
  set(node, "log.retention.hours", "24");
  EXPECT_EQ(topic.get(settings::kRetentionMs), 86'400'000);
  set(node, "log.retention.minutes", "10");
  EXPECT_EQ(topic.get(settings::kRetentionMs), 600'000);
  set(node, "log.retention.ms", "5");
  EXPECT_EQ(topic.get(settings::kRetentionMs), 5);
  set(topic, "retention.ms", "7", ConfigSource::dynamic_topic);
  EXPECT_EQ(topic.get(settings::kRetentionMs), 7);
  EXPECT_EQ(topic.source("retention.ms"), ConfigSource::dynamic_topic);
}

TEST(SettingValues, minus_one_is_not_converted_to_another_unit) {
  SettingValues node(SettingScope::node, SettingProfile::node);
  set(node, "log.retention.hours", "-1");
  EXPECT_EQ(SettingValues(SettingScope::topic, SettingProfile::node, &node).get(settings::kRetentionMs), -1);
  set(node, "log.retention.hours", "2147483647");
  EXPECT_EQ(SettingValues(SettingScope::topic, SettingProfile::node, &node).get(settings::kRetentionMs),
            int64_t{2147483647} * 3'600'000);
}

TEST(SettingValues, values_of_one_broker_precede_those_of_all_and_of_the_file) {
  SettingValues node(SettingScope::node, SettingProfile::node);
  set(node, "max.connections", "10", ConfigSource::static_broker);
  set(node, "max.connections", "30", ConfigSource::dynamic_broker);
  set(node, "max.connections", "20", ConfigSource::dynamic_default_broker);
  EXPECT_EQ(node.get(settings::kMaxConnections), 30);
  EXPECT_TRUE(node.unset("max.connections", ConfigSource::dynamic_broker));
  EXPECT_EQ(node.get(settings::kMaxConnections), 20);
  EXPECT_TRUE(node.unset("max.connections", ConfigSource::dynamic_default_broker));
  EXPECT_FALSE(node.unset("max.connections", ConfigSource::dynamic_default_broker));
  EXPECT_EQ(node.get(settings::kMaxConnections), 10);
  set(node, "max.connections", "11", ConfigSource::static_broker);
  EXPECT_EQ(node.get(settings::kMaxConnections), 11);
}

TEST(SettingValues, changes_that_need_a_restart_are_refused) {
  SettingValues node(SettingScope::node, SettingProfile::node);
  const auto id = node.set("node.id", "7", ConfigSource::dynamic_broker);
  ASSERT_FALSE(id.ok());
  EXPECT_EQ(id.error().text, "node.id: it can only be changed by a restart");
  const auto rate = node.set("leader.replication.throttled.rate", "7", ConfigSource::dynamic_default_broker);
  ASSERT_FALSE(rate.ok());
  EXPECT_EQ(rate.error().text, "leader.replication.throttled.rate: it can only be changed for one broker");
  EXPECT_TRUE(node.set("leader.replication.throttled.rate", "7", ConfigSource::dynamic_broker).ok());
}

TEST(SettingValues, a_wrong_value_changes_nothing) {
  SettingValues topic(SettingScope::topic, SettingProfile::node);
  set(topic, "retention.ms", "7", ConfigSource::dynamic_topic);
  EXPECT_FALSE(topic.set("retention.ms", "soon", ConfigSource::dynamic_topic).ok());
  EXPECT_FALSE(topic.set("retenton.ms", "8", ConfigSource::dynamic_topic).ok());
  EXPECT_EQ(topic.get(settings::kRetentionMs), 7);
}

TEST(SettingValues, a_listener_can_have_its_own_value) {
  SettingValues node(SettingScope::node, SettingProfile::node);
  set(node, "max.connections", "10");
  set(node, "listener.name.external.max.connections", "3");
  EXPECT_EQ(node.get(settings::kMaxConnections), 10);
  EXPECT_EQ(node.get(settings::kMaxConnections, "EXTERNAL"), 3);
  EXPECT_EQ(node.get(settings::kMaxConnections, "external"), 3);
  EXPECT_EQ(node.get(settings::kMaxConnections, "INTERNAL"), 10);
}

TEST(SettingValues, descriptions_have_the_origin_and_all_synonyms) {
  SettingValues node(SettingScope::node, SettingProfile::node);
  SettingValues topic(SettingScope::topic, SettingProfile::node, &node);
  set(node, "log.retention.hours", "24");
  set(node, "log.retention.ms", "99", ConfigSource::dynamic_default_broker);
  set(topic, "retention.ms", "7", ConfigSource::dynamic_topic);
  const SettingDescription all = topic.describe(*find_setting(SettingScope::topic, "retention.ms"));
  EXPECT_EQ(all.value, "7");
  EXPECT_EQ(all.source, ConfigSource::dynamic_topic);
  EXPECT_FALSE(all.read_only);
  const auto synonyms = topic.synonyms(*find_setting(SettingScope::topic, "retention.ms"));
  ASSERT_EQ(synonyms.size(), 4U);
  EXPECT_EQ(synonyms[0].name, "retention.ms");
  EXPECT_EQ(synonyms[1].name, "log.retention.ms");
  EXPECT_EQ(synonyms[1].source, ConfigSource::dynamic_default_broker);
  EXPECT_EQ(synonyms[2].name, "log.retention.hours");
  EXPECT_EQ(synonyms[2].value, "24");
  EXPECT_EQ(synonyms[3].source, ConfigSource::default_config);

  topic.unset("retention.ms", ConfigSource::dynamic_topic);
  node.unset("log.retention.ms", ConfigSource::dynamic_default_broker);
  const SettingDescription hours = topic.describe(*find_setting(SettingScope::topic, "retention.ms"));
  EXPECT_EQ(hours.value, "86400000") << "given in the unit of the requested setting";
  EXPECT_EQ(hours.source, ConfigSource::static_broker);
}

TEST(SettingValues, descriptions_leave_out_secrets_and_null_values) {
  SettingValues node(SettingScope::node, SettingProfile::node);
  set(node, "delegation.token.secret.key", "");
  const Setting& key = *find_setting(SettingScope::node, "delegation.token.secret.key");
  const SettingDescription secret = node.describe(key);
  EXPECT_EQ(secret.source, ConfigSource::static_broker);
  EXPECT_FALSE(secret.value.has_value());
  EXPECT_FALSE(node.synonyms(key).at(0).value.has_value());
  const Setting& where = *find_setting(SettingScope::node, "broker.rack");
  const SettingDescription rack = node.describe(where);
  EXPECT_FALSE(rack.value.has_value());
  EXPECT_TRUE(node.synonyms(where).empty());
  EXPECT_TRUE(rack.read_only);
}

TEST(SettingValues, what_kafka_would_refuse_of_a_topic_is_described_as_read_only) {
  const SettingValues node(SettingScope::node, SettingProfile::node);
  SettingValues topic(SettingScope::topic, SettingProfile::node, &node);
  for (const auto& [name, value] :
       {std::pair("ottla.durability", "replicated"), std::pair("confluent.key.schema.validation", "true")}) {
    set(topic, name, value, ConfigSource::dynamic_topic);
    EXPECT_TRUE(topic.describe(*find_setting(SettingScope::topic, name)).read_only) << name;
  }
}

TEST(SettingValues, every_row_can_be_described) {
  for (const SettingScope scope : kSettingScopes) {
    const SettingValues values(scope, SettingProfile::embedded);
    for (const Setting& setting : all_settings()) {
      if (!setting.in(scope)) continue;
      EXPECT_EQ(values.describe(setting).source, ConfigSource::default_config) << setting.name;
      for (const SettingSynonym& synonym : values.synonyms(setting))
        EXPECT_EQ(synonym.source, ConfigSource::default_config);
    }
  }
}

TEST(SettingValues, missing_required_settings_are_listed) {
  SettingValues kafka(SettingScope::node, SettingProfile::kafka);
  EXPECT_EQ(kafka.missing().size(), 3U);
  set(kafka, "node.id", "4");
  EXPECT_EQ(kafka.missing().size(), 2U);
  EXPECT_TRUE(SettingValues(SettingScope::node, SettingProfile::node).missing().empty());
  EXPECT_TRUE(SettingValues(SettingScope::node, SettingProfile::embedded).missing().empty());
  EXPECT_EQ(SettingValues(SettingScope::producer, SettingProfile::node).missing().size(), 1U) << "bootstrap.servers";
}

TEST(SettingValues, values_can_be_listed_by_origin) {
  SettingValues node(SettingScope::node, SettingProfile::node);
  EXPECT_TRUE(node.set("log.retention.ms", "5", ConfigSource::static_broker).ok());
  EXPECT_TRUE(node.set("log.retention.ms", "7", ConfigSource::dynamic_broker).ok());
  EXPECT_TRUE(node.set("message.max.bytes", "1000", ConfigSource::dynamic_broker).ok());
  const std::map<std::string, std::string, std::less<>> given = {{"log.retention.ms", "7"},
                                                                 {"message.max.bytes", "1000"}};
  EXPECT_EQ(node.values_from(ConfigSource::dynamic_broker), given);
  EXPECT_TRUE(node.values_from(ConfigSource::dynamic_default_broker).empty());
}

}  // namespace
}  // namespace ottla
