#include "cluster/server/node/config/divide_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/foundation/model/handles/controller.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/settings_load.h"

namespace ottla {
namespace {

SettingValues settings_of(const std::vector<std::pair<std::string, std::string>>& given) {
  SettingValues values(SettingScope::node, SettingProfile::node);
  for (const auto& [name, value] : given)
    EXPECT_TRUE(values.set(name, value, ConfigSource::static_broker).ok()) << name;
  return values;
}

std::string text_of(SettingList list) {
  std::string text;
  while (const auto part = list.next()) text += (text.empty() ? "" : ",") + std::string(*part);
  return text;
}

TEST(DivideSettings, gives_each_node_a_number_a_folder_and_ports) {
  const auto divided =
      divide_settings(settings_of({{"log.dirs", "/a, /b"},
                                   {"listeners", "PLAINTEXT://127.0.0.1:9092, OTHER://[::1]:0, CONTROLLER://:9093"},
                                   {"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT"},
                                   {"advertised.listeners", "PLAINTEXT://localhost:19092"},
                                   {"ottla.metrics.listener", "127.0.0.1:9404"},
                                   {"num.partitions", "5"}}),
                      3);
  ASSERT_TRUE(divided.ok());
  ASSERT_EQ(divided->size(), 3U);
  const SettingValues& third = divided->back();
  EXPECT_EQ(third.get(settings::kNodeId), 3);
  EXPECT_EQ(text_of(third.get(settings::kLogDirs)), "/a/node-3,/b/node-3");
  EXPECT_EQ(text_of(third.get(settings::kListeners)), "PLAINTEXT://127.0.0.1:9094,OTHER://[::1]:0");
  EXPECT_EQ(text_of(third.get(settings::kAdvertisedListeners)), "PLAINTEXT://localhost:19094,OTHER://[::1]:0");
  EXPECT_EQ(third.get(settings::kMetricsListener), "127.0.0.1:9406");
  EXPECT_EQ(third.get(settings::kNumPartitions), 5);
  EXPECT_EQ(text_of(divided->front().get(settings::kListeners)), "PLAINTEXT://127.0.0.1:9092,OTHER://[::1]:0");
  for (const SettingValues& node : *divided) EXPECT_THAT(check_node_settings(node), testing::IsEmpty());
}

TEST(DivideSettings, refuses_what_only_one_node_can_have) {
  const auto error_of = [](const std::string& name, const std::string& value) {
    const auto divided = divide_settings(settings_of({{name, value}}), 2);
    return divided.ok() ? "" : divided.error().text;
  };
  EXPECT_THAT(error_of("node.id", "4"), testing::StartsWith("node.id: "));
  EXPECT_THAT(error_of("controller.quorum.voters", "1@localhost:9092"),
              testing::StartsWith("controller.quorum.voters: "));
  EXPECT_THAT(error_of("ottla.join", "localhost:9093"), testing::StartsWith("ottla.join: "));
  EXPECT_THAT(error_of("process.roles", "broker"), testing::StartsWith("process.roles: "));
  EXPECT_THAT(error_of("listeners", "PLAINTEXT://:65535"), testing::StartsWith("port 65535 leaves none"));
}

}  // namespace
}  // namespace ottla
