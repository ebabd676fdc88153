#include "cluster/server/node/config/endpoints.h"

#include <gtest/gtest.h>

namespace ottla {
namespace {

std::string endpoints(std::initializer_list<std::pair<const char*, const char*>> given) {
  SettingValues node(SettingScope::node, SettingProfile::node);
  for (const auto& [name, value] : given) EXPECT_TRUE(node.set(name, value, ConfigSource::static_broker).ok()) << name;
  std::string text;
  for (const Endpoint& at : client_endpoints(node)) {
    text += endpoint_text(at.name, at.host, at.port) + " advertised " + at.advertised_host + ":" +
            std::to_string(at.advertised_port) + "; ";
  }
  return text;
}

TEST(Endpoints, are_on_loopback_by_default) {
  EXPECT_EQ(endpoints({}), "PLAINTEXT://127.0.0.1:9092 advertised 127.0.0.1:9092; ");
}

TEST(Endpoints, clients_get_the_advertised_addresses) {
  EXPECT_EQ(endpoints({{"listeners", "inside://:1,OUTSIDE://[::1]:2"},
                       {"advertised.listeners", "outside://example.org:19092"}}),
            "INSIDE://:1 advertised :1; OUTSIDE://[::1]:2 advertised example.org:19092; ");
}

TEST(Endpoints, wildcard_addresses_are_advertised_as_the_host_name) {
  EXPECT_EQ(endpoints({{"listeners", "PLAINTEXT://0.0.0.0:0"}}), "PLAINTEXT://0.0.0.0:0 advertised :0; ");
  EXPECT_EQ(endpoints({{"listeners", "PLAINTEXT://[::]:5"}}), "PLAINTEXT://[::]:5 advertised :5; ");
}

TEST(Endpoints, controller_listeners_are_left_out) {
  EXPECT_EQ(endpoints({{"listeners", "PLAINTEXT://localhost:1,controller://localhost:2"}}),
            "PLAINTEXT://localhost:1 advertised localhost:1; ");
  EXPECT_EQ(endpoints({{"listeners", "A://localhost:1,B://localhost:2"}, {"controller.listener.names", "a"}}),
            "B://localhost:2 advertised localhost:2; ");
}

TEST(Endpoints, depend_on_the_roles_of_the_node) {
  const auto counts = [](const char* roles) {
    SettingValues node(SettingScope::node, SettingProfile::node);
    EXPECT_TRUE(node.set("process.roles", roles, ConfigSource::static_broker).ok());
    return std::pair(client_endpoints(node).size(), controller_endpoints(node).size());
  };
  EXPECT_EQ(counts("broker,controller"), (std::pair<size_t, size_t>(1, 1)));
  EXPECT_EQ(counts("broker"), (std::pair<size_t, size_t>(1, 0)));
  EXPECT_EQ(counts("controller"), (std::pair<size_t, size_t>(0, 1)));
}

TEST(Endpoints, leave_the_default_ports_to_the_node_that_bootstraps_a_cluster_here) {
  const auto ports = [](const char* join, const char* id = nullptr) {
    SettingValues node(SettingScope::node, SettingProfile::node);
    EXPECT_TRUE(id == nullptr || node.set("node.id", id, ConfigSource::static_broker).ok());
    EXPECT_TRUE(node.set("ottla.join", join, ConfigSource::static_broker).ok());
    const Endpoint client = client_endpoints(node)[0];
    EXPECT_TRUE(client.allows_port_fallback);
    return std::pair(client.port, controller_endpoints(node)[0].port);
  };
  EXPECT_EQ(ports("localhost:9093"), (std::pair<uint16_t, uint16_t>(9094, 9095)));
  EXPECT_EQ(ports("localhost:9093", "2"), (std::pair<uint16_t, uint16_t>(9094, 9095)));
  EXPECT_EQ(ports("localhost:9095", "1"), (std::pair<uint16_t, uint16_t>(9092, 9093)));
  EXPECT_EQ(ports("192.0.2.1:9093"), (std::pair<uint16_t, uint16_t>(9092, 9093)));
  SettingValues first_node(SettingScope::node, SettingProfile::node);
  EXPECT_FALSE(client_endpoints(first_node)[0].allows_port_fallback);
  EXPECT_TRUE(controller_endpoints(first_node)[0].allows_port_fallback);
}

TEST(Endpoints, a_broker_joins_the_voters) {
  SettingValues node(SettingScope::node, SettingProfile::node);
  EXPECT_TRUE(node.set("controller.quorum.voters", "1@a:9093,2@b:9093", ConfigSource::static_broker).ok());
  EXPECT_TRUE(join_addresses(node).empty());
  EXPECT_TRUE(node.set("process.roles", "broker", ConfigSource::static_broker).ok());
  EXPECT_EQ(join_addresses(node), (std::vector<std::string>{"a:9093", "b:9093"}));
  EXPECT_TRUE(initial_voters(node).empty());
}

TEST(Endpoints, a_node_is_alone_if_the_quorum_names_nobody_else) {
  const auto voters = [](const char* name, const char* value) {
    SettingValues node(SettingScope::node, SettingProfile::node);
    EXPECT_TRUE(node.set("node.id", "1", ConfigSource::static_broker).ok());
    EXPECT_TRUE(node.set("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093", ConfigSource::static_broker).ok());
    EXPECT_TRUE(node.set(name, value, ConfigSource::static_broker).ok());
    std::string text;
    for (const VoterAddress& voter : initial_voters(node))
      text += std::to_string(voter.id.value()) + "@" + voter.address + " ";
    return text;
  };
  const char* by_id = "controller.quorum.voters";
  const char* by_address = "controller.quorum.bootstrap.servers";
  EXPECT_EQ(voters("node.id", "1"), "");
  EXPECT_EQ(voters(by_id, "1@localhost:9093"), "");
  EXPECT_EQ(voters(by_id, "1@localhost:9093,2@b:9093"), "1@localhost:9093 2@b:9093 ");
  EXPECT_EQ(voters(by_address, "127.0.0.1:9093"), "");
  EXPECT_EQ(voters(by_address, "127.0.0.1:9094"), "-1@127.0.0.1:9094 ");
  EXPECT_EQ(voters(by_address, "192.0.2.1:9093"), "-1@192.0.2.1:9093 ");  // for documentation: no machine has it
  EXPECT_EQ(voters(by_address, "localhost:9093,b:9093"), "-1@localhost:9093 -1@b:9093 ");
}

TEST(Endpoints, a_lone_voter_on_another_machine_is_found) {
  SettingValues node(SettingScope::node, SettingProfile::node);
  const auto foreign = [&](const char* voters) {
    EXPECT_TRUE(node.set("controller.quorum.voters", voters, ConfigSource::static_broker).ok());
    return find_foreign_voter(node);
  };
  EXPECT_EQ(find_foreign_voter(node), std::nullopt);
  EXPECT_EQ(foreign("1@localhost:9093"), std::nullopt);
  EXPECT_EQ(foreign("1@192.0.2.1:9093"), "controller.quorum.voters: 1@192.0.2.1:9093");
  EXPECT_EQ(foreign("1@192.0.2.1:9093,2@localhost:9093"), std::nullopt) << "it may be reached by another address";
}

}  // namespace
}  // namespace ottla
