// ACLs that change while nodes fail.
#include <gtest/gtest.h>

#include "core/access/authorizer.h"
#include "core/protocol/wire/messages/30_create_acls.h"
#include "core/sim/world/world.h"

namespace ottla::sim {
namespace {

// Returns whether the creation of the ACL was acknowledged.
bool deny_reading(World& world, SimClient& client, const std::string& topic) {
  const auto result = std::make_shared<std::optional<bool>>();
  client.call<wire::CreateAclsRequest, wire::CreateAclsResponse>(
      Duration::from_s(5),
      [topic](wire::CreateAclsRequest& request, wire::Arena& arena) {
        const auto rules = arena.array<wire::CreateAclsRequest::Creation>(1);
        rules[0].resource_type = static_cast<int8_t>(ResourceType::topic);
        rules[0].resource_name = arena.copy(topic);
        rules[0].principal = "User:alice";
        rules[0].host = "*";
        rules[0].operation = static_cast<int8_t>(AclOperation::read);
        rules[0].permission_type = static_cast<int8_t>(AclPermission::deny);
        request.creations = rules;
      },
      [result](ErrorCode error, const wire::CreateAclsResponse& response) {
        *result = error == ErrorCode::none && response.results[0].error_code == 0;
      });
  return world.run_until([&] { return result->has_value(); }, Duration::from_s(60)) && **result;
}

// A node may lack the ACL only if it is fenced, as the newest image has it.
void expect_everywhere(World& world, const std::string& topic) {
  ImagePtr newest = MetadataImage::empty();
  for (size_t node = 0; node < 3; ++node) {
    if (world.machine(node).ready() && world.machine(node).broker().image()->end() > newest->end())
      newest = world.machine(node).broker().image();
  }
  for (const auto& [id, broker] : newest->brokers()) {
    SimMachine& machine = world.machine(static_cast<size_t>(id.value()) - 1);
    if (broker->fenced || !machine.ready()) continue;
    const auto is_for_topic = [&](const StandardAcl& rule) { return rule.resource.name == topic; };
    EXPECT_TRUE(std::ranges::any_of(read_acls(*machine.broker().image()), is_for_topic))
        << "node " << id.value() << " lacks " << topic;
  }
}

TEST(ChangedAcls, are_on_every_unfenced_node_when_they_are_acknowledged) {
  int acknowledged_count = 0;
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    WorldOptions options{.machine_count = 3};
    options.machine.settings["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    options.machine.settings["super.users"] = "User:ANONYMOUS";
    World world(seed, options);
    for (size_t node = 0; node < 3; ++node) ASSERT_TRUE(world.machine(node).start());
    const auto all_ready = [&] {
      return world.machine(0).ready() && world.machine(1).ready() && world.machine(2).ready();
    };
    ASSERT_TRUE(world.run_until(all_ready, Duration::from_s(10)));
    SimClient& client = world.add_client();
    ASSERT_TRUE(deny_reading(world, client, "calm"));
    expect_everywhere(world, "calm");

    const auto victim = static_cast<int32_t>(seed % 3);
    if (seed % 4 == 0) world.machine(static_cast<size_t>(victim)).kill();
    for (const int32_t step : {1, 2})
      world.links().cut(BrokerId((victim + step) % 3 + 1), BrokerId(victim + 1));  // it receives nothing
    if (!deny_reading(world, client, "storm")) continue;
    ++acknowledged_count;
    expect_everywhere(world, "storm");
  }
  EXPECT_GE(acknowledged_count, 10);
}

}  // namespace
}  // namespace ottla::sim
