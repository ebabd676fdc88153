// Tests what can be done to single nodes of a cluster in this process.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "bindings-tests/c/handles.h"

namespace {

using testing::HasSubstr;

constexpr int64_t kNodeTimeoutMs = 60'000;

class CNodes : public testing::Test {
 protected:
  int32_t state(int32_t number) {
    int32_t found = 0;
    const ErrorPtr error(ottla_cluster_node_state(cluster.get(), number, &found));
    EXPECT_FALSE(error) << message_of(error);
    return found;
  }

  const ClusterPtr cluster = open_cluster({}, 3).cluster;
};

// Creates a topic with a replica on every node.
void create_topic(const std::string& servers) {
  const OptionsPtr options = options_of({{"bootstrap.servers", servers}});
  ottla_client* client = nullptr;
  ottla_queue* queue = nullptr;
  ASSERT_FALSE(ErrorPtr(ottla_client_open(options.get(), &client)));
  ASSERT_FALSE(ErrorPtr(ottla_queue_open(1, &queue)));
  const char* body = R"({"topics": [{"name": "t", "numPartitions": 1, "replicationFactor": 3}], "timeoutMs": 60000})";
  ASSERT_FALSE(ErrorPtr(ottla_client_request(client, "CreateTopics", body, "", kNodeTimeoutMs, queue, 1)));
  ottla_events* events = nullptr;
  ASSERT_FALSE(ErrorPtr(ottla_queue_poll(queue, kNodeTimeoutMs, &events)));
  ASSERT_EQ(ottla_events_count(events), 1U);
  EXPECT_THAT(ottla_events_text(events, 0), HasSubstr(R"("errorCode":0)"));
  ottla_events_destroy(events);
  ottla_client_destroy(client);
  ottla_queue_destroy(queue);
}

TEST_F(CNodes, are_paused_killed_and_started_again) {
  EXPECT_EQ(state(2), OTTLA_NODE_RUNNING);
  EXPECT_FALSE(ErrorPtr(ottla_cluster_pause_node(cluster.get(), 2)));
  EXPECT_EQ(state(2), OTTLA_NODE_PAUSED);
  EXPECT_THAT(message_of(ErrorPtr(ottla_cluster_pause_node(cluster.get(), 2))), HasSubstr("node 2 is paused already"));
  EXPECT_FALSE(ErrorPtr(ottla_cluster_resume_node(cluster.get(), 2)));
  EXPECT_FALSE(ErrorPtr(ottla_cluster_kill_node(cluster.get(), 2)));
  EXPECT_EQ(state(2), OTTLA_NODE_KILLED);
  EXPECT_THAT(message_of(ErrorPtr(ottla_cluster_resume_node(cluster.get(), 2))), HasSubstr("node 2 is not running"));
  EXPECT_FALSE(ErrorPtr(ottla_cluster_start_node(cluster.get(), 2)));
  EXPECT_EQ(state(2), OTTLA_NODE_RUNNING);
}

TEST_F(CNodes, elect_another_controller_when_it_is_stopped) {
  int32_t first = 0;
  int32_t second = 0;
  ASSERT_FALSE(ErrorPtr(ottla_cluster_controller(cluster.get(), kNodeTimeoutMs, &first)));
  ASSERT_FALSE(ErrorPtr(ottla_cluster_stop_node(cluster.get(), first)));
  EXPECT_EQ(state(first), OTTLA_NODE_STOPPED);
  ASSERT_FALSE(ErrorPtr(ottla_cluster_controller(cluster.get(), kNodeTimeoutMs, &second)));
  EXPECT_EQ(state(second), OTTLA_NODE_RUNNING);
  EXPECT_THAT(message_of(ErrorPtr(ottla_cluster_rolling_restart(cluster.get(), kNodeTimeoutMs))),
              HasSubstr("is not running"));
  EXPECT_FALSE(ErrorPtr(ottla_cluster_start_node(cluster.get(), first)));
  EXPECT_FALSE(ErrorPtr(ottla_cluster_rolling_restart(cluster.get(), kNodeTimeoutMs)));
}

TEST_F(CNodes, are_added_while_the_earlier_bootstrap_servers_stay_valid) {
  const char* before = nullptr;
  ASSERT_FALSE(ErrorPtr(ottla_cluster_bootstrap_servers(cluster.get(), &before)));
  EXPECT_THAT(message_of(ErrorPtr(ottla_cluster_add_node(cluster.get(), kNodeTimeoutMs, nullptr))),
              HasSubstr("the output pointer"));
  int32_t added = 0;
  ASSERT_FALSE(ErrorPtr(ottla_cluster_add_node(cluster.get(), kNodeTimeoutMs, &added)));
  EXPECT_EQ(added, 4);
  EXPECT_THAT(servers_of(cluster), testing::StartsWith(std::string(before) + ",127.0.0.1:"));
}

TEST(CListeners, each_has_its_own_servers) {
  const auto [cluster, error] = open_cluster({{"listeners", "A://127.0.0.1:0,B://127.0.0.1:0"},
                                              {"listener.security.protocol.map", "A:PLAINTEXT,B:PLAINTEXT"}});
  ASSERT_FALSE(error) << message_of(error);
  const char* first = nullptr;
  const char* second = nullptr;
  ASSERT_FALSE(ErrorPtr(ottla_cluster_listener_servers(cluster.get(), "A", &first)));
  ASSERT_FALSE(ErrorPtr(ottla_cluster_listener_servers(cluster.get(), "b", &second)));
  EXPECT_EQ(first, servers_of(cluster));
  EXPECT_THAT(second, testing::StartsWith("127.0.0.1:"));
  EXPECT_STRNE(first, second);
  EXPECT_THAT(message_of(ErrorPtr(ottla_cluster_listener_servers(cluster.get(), "C", &first))),
              HasSubstr("no client listener C, only A, B"));
  EXPECT_THAT(message_of(ErrorPtr(ottla_cluster_listener_servers(cluster.get(), nullptr, &first))), HasSubstr("NULL"));
}

TEST_F(CNodes, have_links_that_are_cut_and_heal) {
  EXPECT_FALSE(ErrorPtr(ottla_cluster_cut_link(cluster.get(), 1, 3)));
  EXPECT_THAT(message_of(ErrorPtr(ottla_cluster_cut_link(cluster.get(), 3, 1))), HasSubstr("is already cut"));
  EXPECT_FALSE(ErrorPtr(ottla_cluster_heal_link(cluster.get(), 3, 1)));
  EXPECT_THAT(message_of(ErrorPtr(ottla_cluster_heal_link(cluster.get(), 1, 3))), HasSubstr("is not cut"));
}

TEST_F(CNodes, are_waited_for_until_every_replica_is_in_sync) {
  create_topic(servers_of(cluster));
  EXPECT_FALSE(ErrorPtr(ottla_cluster_wait(cluster.get(), kNodeTimeoutMs)));
  EXPECT_FALSE(ErrorPtr(ottla_cluster_kill_node(cluster.get(), 3)));
  const ErrorPtr late(ottla_cluster_wait(cluster.get(), 0));
  EXPECT_EQ(ottla_error_code(late.get()), OTTLA_ERROR_TIMED_OUT);
  EXPECT_THAT(message_of(late), HasSubstr("t-0: node 3, which has a replica, is not running"));
  EXPECT_FALSE(ErrorPtr(ottla_cluster_start_node(cluster.get(), 3)));
  EXPECT_FALSE(ErrorPtr(ottla_cluster_wait(cluster.get(), kNodeTimeoutMs)));
}

}  // namespace
