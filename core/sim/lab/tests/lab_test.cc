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
    const Table deliveries = table("deliveries writer-1");
    EXPECT_GT(deliveries.size(), 200U);
    EXPECT_GT(counted(deliveries, "offset"), 100U) << "seed " << seed;
    execute("restart " + old);
    execute("stop writer-1");
    execute("run 300");
    EXPECT_NE(execute("explain writer-1").find("is not waiting for anything"), std::string::npos)
        << execute("explain writer-1");
  }
}

// A leader whose link has failed goes on writing for producers with acks=1. The others elect another one.
TEST_F(LabTest, shows_what_a_writer_loses_with_acks_1) {
  size_t lost = 0;
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    begin(seed, "acks=1");
    execute("run 60");
    const std::string leader = execute("leader orders");
    for (const char* other : {"1", "2", "3"}) {
      if (leader != other) execute("cut " + leader + " " + other);
    }
    execute("run 50");
    execute("kill " + leader);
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
      for (const char* query : {"explain orders", "explain writer-1", "now"}) (void)execute(query);
    }
    return text(table("history orders")) + text(table("deliveries writer-1")) + text(table("log orders"));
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

TEST_F(LabTest, explains_an_invalid_command) {
  begin(1);
  execute("run 5");
  const auto error_of = [this](std::string_view line) {
    const auto done = lab_->execute(line);
    const auto result = lab_->table(line);
    EXPECT_FALSE(done.ok() || result.ok()) << line;
    return done.error().text;
  };
  EXPECT_EQ(error_of("kill 4"), "kill: there is no node 4; the nodes are 1 to 3");
  EXPECT_EQ(error_of("kill"), "kill: expects a node number");
  EXPECT_EQ(error_of("restart 1"), "node 1 is already running");
  EXPECT_EQ(error_of("cut 1 1"), "cut: expects two nodes, not node 1 twice");
  EXPECT_EQ(error_of("run -5"),
            "run: expects a non-negative number of milliseconds, with up to three decimal places, not -5");
  EXPECT_EQ(error_of("explain tea"), "explain: there is no topic tea; available: orders");
  EXPECT_EQ(error_of("explain orders partition=1"), "explain: topic orders has no partition 1; the last one is 0");
  EXPECT_EQ(error_of("writer orders acks=2"), "writer: acks expects all, 1 or 0, not 2");
  EXPECT_EQ(error_of("writer orders ack=1").substr(0, 44), "writer: there is no ack here; it accepts eve");
  EXPECT_EQ(error_of("writer orders acks=1 idempotent=true"), "writer: idempotent=true needs acks=all");
  EXPECT_EQ(error_of("stop writer-2"), "stop: there is no writer writer-2; available: writer-1");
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
