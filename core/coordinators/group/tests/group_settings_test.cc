// Settings of the node and of single groups, as the coordinator follows them.
#include "core/coordinators/group/group_settings.h"

#include <gtest/gtest.h>

#include "core/coordinators/group/tests/group_testing.h"
#include "core/protocol/wire/records/metadata_settings.h"

namespace ottla::group_testing {
namespace {

ImagePtr image_with(const std::string& group, const std::vector<std::pair<std::string, std::string>>& settings) {
  RecordList records;
  for (const auto& [name, value] : settings) {
    wire::ConfigRecord record;
    record.resource_type = static_cast<int8_t>(ConfigResource::Type::group);
    record.resource_name = std::string_view(group);
    record.name = std::string_view(name);
    record.value = std::string_view(value);
    records.add(record);
  }
  return metadata_testing::applied(MetadataImage::empty(), records);
}

TEST(GroupSettings, a_groups_own_settings_apply_within_the_limits_of_the_node) {
  const SettingValues node(SettingScope::node, SettingProfile::node);
  GroupContext context;
  context.node = &node;
  context.image = image_with("slow", {{"consumer.session.timeout.ms", "60000"}});
  EXPECT_EQ(context.consumer_timeouts("slow").session_timeout, Duration::from_s(60));
  EXPECT_EQ(context.consumer_timeouts("slow").heartbeat_interval, Duration::from_s(5)) << "the node's";
  EXPECT_EQ(context.consumer_timeouts("other").session_timeout, Duration::from_s(45));
  // The limit was higher when this was set.
  context.image = image_with("slow", {{"consumer.session.timeout.ms", "60001"}});
  EXPECT_EQ(context.consumer_timeouts("slow").session_timeout, Duration::from_s(45));
}

TEST(GroupSettings, members_can_use_only_the_assignors_of_the_node) {
  SettingValues node(SettingScope::node, SettingProfile::node);
  ASSERT_TRUE(node.set("group.consumer.assignors", "range", ConfigSource::static_broker).ok());
  GroupFixture fixture;
  fixture.context.settings = GroupSettings(node);
  const auto join = [&](const std::string& assignor) {
    const ExchangePtr sent = fixture.consumer_heartbeat(
        {.member = "m", .topics = std::vector<std::string>{kTopicA}, .owned = Partitions(), .assignor = assignor});
    fixture.commit();
    return static_cast<ErrorCode>(sent->read<wire::ConsumerGroupHeartbeatResponse>().error_code);
  };
  EXPECT_EQ(join("uniform"), ErrorCode::unsupported_assignor);
  EXPECT_EQ(join("range"), ErrorCode::none);
}

}  // namespace
}  // namespace ottla::group_testing
