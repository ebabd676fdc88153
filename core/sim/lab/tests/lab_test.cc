#include "core/sim/lab/tests/lab_testing.h"

namespace ottla::sim {
namespace {

TEST_F(LabTest, keeps_every_acknowledged_record_when_a_leader_dies) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    begin(seed);
    execute("run 60");
    const std::string old = execute("leader orders");
    execute("kill " + old);
    execute("run 200");
    EXPECT_NE(execute("leader orders"), old) << "seed " << seed;
    EXPECT_EQ(table("lost").size(), 0U) << "seed " << seed;
    EXPECT_EQ(table("duplicates").size(), 0U) << "seed " << seed;
    const Table deliveries = table("deliveries producer-1");
    EXPECT_GT(deliveries.size(), 200U);
    EXPECT_GT(counted(deliveries, "offset"), 100U) << "seed " << seed;
    execute("restart " + old);
    execute("stop producer-1");
    execute("run 300");
    EXPECT_NE(execute("explain producer-1").find("is not waiting for anything"), std::string::npos)
        << execute("explain producer-1");
  }
}

// A leader whose link has failed goes on writing for producers with acks=1. The others elect another one.
TEST_F(LabTest, shows_what_a_producer_loses_with_acks_1) {
  size_t lost = 0;
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    begin(seed, "acks=1");
    execute("run 60");
    execute("isolate leader");
    execute("run 50");
    execute("kill leader");
    execute("run 2500");
    lost += table("lost orders").size();
  }
  EXPECT_GT(lost, 5 * 30U);
}

TEST_F(LabTest, is_a_function_of_its_seed_and_steps_regardless_of_queries) {
  const auto simulate = [this](bool with_queries) {
    begin(11);

    for (const char* step : {"run 30", "kill 2", "run 40.5", "restart 2", "cut 1 3", "run 100", "heal 1 3", "run 20"}) {
      execute(step);
      if (!with_queries) continue;
      for (const char* query : {"lost", "duplicates", "log orders", "history orders"}) (void)table(query);
      for (const char* query : {"explain orders", "explain producer-1", "now"}) (void)execute(query);
    }
    return text(table("history orders")) + text(table("deliveries producer-1")) + text(table("log orders"));
  };
  const std::string once = simulate(false);
  EXPECT_EQ(once, simulate(false));
  EXPECT_EQ(once, simulate(true));
}

TEST_F(LabTest, goes_back_to_any_moment) {
  begin(3);
  execute("run 60");
  const std::string at_60 = text(table("history orders"));
  execute("kill 1");
  execute("run 100");
  execute("topic late partitions=2");
  execute("restart 1");
  execute("run 50");
  const std::string at_the_end = text(table("history orders")) + execute("now");
  const auto at = [&](const char* ms) {
    auto then = lab_->rewind(*Step::parse_ms(ms));
    EXPECT_TRUE(then.ok());
    return std::move(then).value();
  };
  EXPECT_EQ(text(*at("60")->table("history orders")), at_60);
  const auto again = at(execute("now").c_str());
  EXPECT_EQ(text(*again->table("history orders")) + *again->execute("now"), at_the_end);
  // In the middle of a step that takes time.
  const auto middle = at("160.5");
  EXPECT_EQ(*middle->execute("now"), "160.5");
  EXPECT_TRUE(middle->execute("run 100").ok());
  EXPECT_EQ(*at("0")->execute("now"), "0");
}

TEST_F(LabTest, suggests_the_nearest_right_word) {
  begin(1);
  const std::pair<const char*, const char*> cases[] = {
      {"kil 1", "kill"},
      {"power_cut 1", "power-cut"},
      {"writer orders", "producer"},
      {"reader orders", "consumer"},
      {"kill leder", "leader"},
      {"slow folower 5", "follower"},
      {"kill leader=orders", "leader topic=orders"},
      {"kill leader partiton=0", "partition"},
      {"producer order", "orders"},
      {"producer orders ack=1", "acks"},
      {"producer orders linger_ms=5", "linger.ms"},
      {"producer orders every.ms=5", "every_ms"},
      {"producer orders idempotent=false", "enable.idempotence"},
      {"consumer orders group=billing", "group.id"},
      {"consumer orders commit_ms=5", "auto.commit.interval.ms"},
      {"worker orders orders exactly_once=false", "commit"},
      {"topic tea retention_ms=5", "retention.ms"},
      {"topic tea replication.factor=1", "replication_factor"},
  };
  for (const auto& [line, meant] : cases) {
    const std::string error = error_of(line);
    EXPECT_TRUE(error.ends_with(std::string("; did you mean ") + meant + "?")) << line << ": " << error;
  }
  EXPECT_EQ(table("steps").size(), 2U);
}

TEST_F(LabTest, explains_an_invalid_command) {
  begin(1);
  execute("run 5");
  EXPECT_EQ(error_of("kill 4"), "kill: there is no node 4; the nodes are 1 to 3");
  EXPECT_EQ(error_of("kill"), "kill: expects a node: its number, or a role such as leader");
  EXPECT_EQ(error_of("restart 1"), "node 1 is already running");
  EXPECT_EQ(error_of("cut 1 1"), "cut: expects two nodes, not node 1 twice");
  EXPECT_EQ(error_of("run -5"),
            "run: expects a non-negative number of milliseconds, with up to three decimal places, not -5");
  EXPECT_EQ(error_of("explain tea"), "explain: there is no topic tea; available: orders");
  EXPECT_EQ(error_of("explain orders partition=1"), "explain: topic orders has no partition 1; the last one is 0");
  EXPECT_EQ(error_of("stop producer-2"), "stop: there is no producer producer-2; did you mean producer-1?");
  EXPECT_EQ(error_of("kill producer-1"), "kill: a producer can only take the steps send, stop and drop");
  EXPECT_EQ(error_of("send producer-1 0"), "send: expects 1 to 10000 records, not 0");
  EXPECT_EQ(error_of("kill owner"), "kill: an owner needs a group; add a consumer first");
  EXPECT_EQ(error_of("restart all"), "restart: this applies to no node at this moment");
  EXPECT_EQ(error_of("topic tea replicas=1,1"),
            "topic: replicas expects a list of different nodes from 1 to 3, not 1,1");
  EXPECT_EQ(error_of("jump 5").substr(0, 44), "there is no command \"jump\"; the commands are");
  EXPECT_EQ(error_of("topic orders"), "Topic 'orders' already exists.");
  const auto later = lab_->rewind(Duration::from_s(9));
  ASSERT_FALSE(later.ok());
  EXPECT_EQ(later.error().text.substr(0, 51), "a simulation can only rewind to the past: from 0 to");
  EXPECT_FALSE(Lab::open({.node_count = 0}).ok());
  EXPECT_FALSE(Lab::open({.settings = {{"log.retention.hour", "1"}}}).ok());
}

}  // namespace
}  // namespace ottla::sim
