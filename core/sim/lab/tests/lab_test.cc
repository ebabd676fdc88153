#include "core/sim/lab/tests/lab_testing.h"

namespace ottla::sim {
namespace {

TEST_F(LabTest, keeps_every_acknowledged_record_when_a_leader_dies) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    begin(seed);
    act("run 60");
    const std::string old = act("leader orders");
    act("kill " + old);
    act("run 200");
    EXPECT_NE(act("leader orders"), old) << "seed " << seed;
    EXPECT_EQ(table("lost").size(), 0U) << "seed " << seed;
    EXPECT_EQ(table("twice").size(), 0U) << "seed " << seed;
    const Table deliveries = table("deliveries writer-1");
    EXPECT_GT(deliveries.size(), 200U);
    EXPECT_GT(counted(deliveries, "offset"), 100U) << "seed " << seed;
    act("restart " + old);
    act("stop writer-1");
    act("run 300");
    EXPECT_NE(act("explain writer-1").find("waits for nothing"), std::string::npos) << act("explain writer-1");
  }
}

// A leader whose link has failed goes on writing for those who wait for it alone. The others elect another one.
TEST_F(LabTest, shows_what_a_writer_loses_that_waits_for_the_leader_alone) {
  size_t lost = 0;
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    begin(seed, "acks=1");
    act("run 60");
    const std::string leader = act("leader orders");
    for (const char* other : {"1", "2", "3"}) {
      if (leader != other) act("cut " + leader + " " + other);
    }
    act("run 50");
    act("kill " + leader);
    act("run 2500");
    lost += table("lost orders").size();
  }
  EXPECT_GT(lost, 5 * 30U);
}

TEST_F(LabTest, is_a_function_of_its_seed_and_steps_whatever_was_asked) {
  const auto run_workload = [this](bool asks) {
    begin(11);
    std::string answers;
    for (const char* step : {"run 30", "kill 2", "run 40.5", "restart 2", "cut 1 3", "run 100", "heal 1 3", "run 20"}) {
      act(step);
      if (!asks) continue;
      for (const char* question : {"lost", "twice", "log orders", "history orders"}) (void)table(question);
      for (const char* question : {"explain orders", "explain writer-1", "now"}) (void)act(question);
    }
    return text(table("history orders")) + text(table("deliveries writer-1")) + text(table("log orders"));
  };
  const std::string once = run_workload(false);
  EXPECT_EQ(once, run_workload(false));
  EXPECT_EQ(once, run_workload(true));
}

TEST_F(LabTest, goes_back_to_any_moment) {
  begin(3);
  act("run 60");
  const std::string at_60 = text(table("history orders"));
  act("kill 1");
  act("run 100");
  act("topic late partitions=2");
  act("restart 1");
  act("run 50");
  const std::string at_the_end = text(table("history orders")) + act("now");
  const auto at = [&](const char* ms) {
    auto then = lab_->rewind(*Step::parse_ms(ms));
    EXPECT_TRUE(then.ok());
    return std::move(then).value();
  };
  EXPECT_EQ(text(*at("60")->table("history orders")), at_60);
  const auto again = at(act("now").c_str());
  EXPECT_EQ(text(*again->table("history orders")) + *again->act("now"), at_the_end);
  // In the middle of a step that takes time.
  const auto middle = at("160.5");
  EXPECT_EQ(*middle->act("now"), "160.5");
  EXPECT_TRUE(middle->act("run 100").ok());
  EXPECT_EQ(*at("0")->act("now"), "0");
}

TEST_F(LabTest, says_what_would_be_right) {
  begin(1);
  act("run 5");
  const auto refusal = [this](std::string_view line) {
    const auto done = lab_->act(line);
    const auto told = lab_->table(line);
    EXPECT_FALSE(done.ok() || told.ok()) << line;
    return done.error().text;
  };
  EXPECT_EQ(refusal("kill 4"), "kill: there is no node 4; the nodes are 1 to 3");
  EXPECT_EQ(refusal("kill"), "kill: expects the number of a node");
  EXPECT_EQ(refusal("restart 1"), "node 1 runs already");
  EXPECT_EQ(refusal("cut 1 1"), "cut: expects two nodes, not node 1 twice");
  EXPECT_EQ(refusal("run -5"), "run: expects milliseconds from 0 on, with up to three digits behind the point, not -5");
  EXPECT_EQ(refusal("explain tea"), "explain: there is no topic tea; there is orders");
  EXPECT_EQ(refusal("explain orders partition=1"), "explain: topic orders has no partition 1; the last one is 0");
  EXPECT_EQ(refusal("writer orders acks=2"), "writer: acks expects all, 1 or 0, not 2");
  EXPECT_EQ(refusal("writer orders ack=1").substr(0, 42), "writer: there is no ack here; it knows eve");
  EXPECT_EQ(refusal("writer orders acks=1 idempotent=true"), "writer: idempotent=true needs acks=all");
  EXPECT_EQ(refusal("stop writer-2"), "stop: there is no writer writer-2; there is writer-1");
  EXPECT_EQ(refusal("jump 5").substr(0, 33), "there is no \"jump\" here; there is");
  EXPECT_EQ(refusal("topic orders"), "Topic 'orders' already exists.");
  const auto later = lab_->rewind(Duration::from_s(9));
  ASSERT_FALSE(later.ok());
  EXPECT_EQ(later.error().text.substr(0, 46), "only time that has passed comes back: from 0 t");
  EXPECT_FALSE(Lab::open({.node_count = 0}).ok());
  EXPECT_FALSE(Lab::open({.settings = {{"log.retention.hour", "1"}}}).ok());
}

}  // namespace
}  // namespace ottla::sim
