// Which records count as lost, and the other figures of a run. The lessons' test covers those that a lesson shows.
#include "core/sim/lab/summary.h"

#include "core/sim/lab/tests/lab_testing.h"

namespace ottla::sim {
namespace {

class Figures : public LabTest {
 protected:
  void start(size_t node_count, const std::vector<std::string>& steps) {
    open({.node_count = node_count,
          .settings = {{"log.initial.task.delay.ms", "0"},
                       {"log.retention.check.interval.ms", "100"},
                       {"log.cleaner.backoff.ms", "100"}}});
    take(steps);
  }
  void take(const std::vector<std::string>& steps) {
    for (const std::string& step : steps) execute(step);
  }
  double figure(std::string_view name) {
    const std::vector<Figure> figures = summarize(*lab_);
    return std::ranges::find_if(figures, [&](const Figure& each) { return each.name == name; })->value;
  }
  std::string lost() { return column(table("lost"), "record").text; }
};

TEST_F(Figures, a_record_that_retention_has_deleted_is_not_lost) {
  for (const std::string acks : {"all", "0"}) {
    start(1, {"topic orders retention.ms=500", "producer orders count=3 acks=" + acks, "run 2000"});
    EXPECT_EQ(figure("stored"), 0);
    EXPECT_EQ(figure("deleted"), 3);
    EXPECT_EQ(lost(), "");
  }
}

TEST_F(Figures, a_record_that_compaction_has_removed_is_not_lost) {
  start(1,
        {"topic orders cleanup.policy=compact segment.ms=50 min.cleanable.dirty.ratio=0.01 ottla.durability=persisted",
         "producer orders count=20 keys=2 every_ms=40", "run 2000"});
  EXPECT_GT(figure("deleted"), 10);
  EXPECT_EQ(figure("deleted") + figure("stored"), 20);
  EXPECT_EQ(lost(), "");
}

TEST_F(Figures, a_lost_record_stays_lost_when_retention_passes_its_offset) {
  start(3, {"topic orders replicas=1,2,3 retention.ms=8000", "producer orders count=1 acks=1", "run 20", "isolate 1",
            "send producer-1", "run 20", "kill 1"});
  EXPECT_EQ(lost(), "");  // node 1 could still come back as the leader
  take({"run 5000", "send producer-1 2", "run 1000"});
  EXPECT_EQ(lost(), "order 2");
  take({"run 10000"});
  EXPECT_EQ(figure("stored"), 0);
  EXPECT_EQ(figure("deleted"), 3);
  EXPECT_EQ(lost(), "order 2");
}

TEST_F(Figures, a_record_in_the_journal_of_a_node_without_power_is_not_lost) {
  start(1, {"topic orders ottla.durability=persisted", "producer orders count=3", "run 20", "power-cut 1"});
  EXPECT_EQ(figure("acknowledged"), 3);
  EXPECT_EQ(lost(), "");
  take({"restart 1", "run 1000"});
  EXPECT_EQ(figure("stored"), 3);
  EXPECT_EQ(lost(), "");
}

TEST_F(Figures, a_record_that_a_paused_leader_has_yet_to_read_is_not_lost) {
  start(1, {"topic orders", "producer orders count=1 acks=0", "run 20", "pause 1", "send producer-1", "run 100"});
  EXPECT_EQ(figure("acknowledged"), 2);
  EXPECT_EQ(lost(), "");
  take({"kill 1", "run 20"});
  EXPECT_EQ(lost(), "order 2");
}

TEST_F(Figures, a_refused_record_without_retries_has_failed) {
  start(1, {"topic orders", "producer orders count=1 acks=1 retries=0", "refuse 1", "run 100"});
  EXPECT_EQ(figure("failed"), 1);
  EXPECT_EQ(figure("waiting"), 0);
  EXPECT_EQ(lost(), "");
}

}  // namespace
}  // namespace ottla::sim
