// Tests of groups and transactions in a lab.
#include "core/sim/lab/tests/lab_testing.h"

namespace ottla::sim {
namespace {

class LabGroup : public LabTest {
 protected:
  // A topic with two partitions, a few orders in it, and a topic for invoices.
  void begin(uint64_t seed) {
    open(
        {.seed = seed,
         .node_count = 3,
         .settings = {{"group.consumer.session.timeout.ms", "1000"}, {"group.consumer.heartbeat.interval.ms", "100"}}});
    execute("topic orders partitions=2");
    execute("topic invoices");
    execute("producer orders every_ms=5");
    execute("run 200");
    execute("stop producer-1");
  }
  size_t invoices() {
    size_t count = 0;
    const Table log = table("log invoices");
    const std::string& states = column(log, "state").text;
    for (size_t i = 0; i < log.size(); ++i) {
      const auto from = static_cast<size_t>(column(log, "state").bounds[i]);
      if (column(log, "record").is_set[i] != 0 && states.compare(from, 9, "committed") == 0) ++count;
    }
    return count;
  }
};

TEST_F(LabGroup, assigns_partitions_and_waits_for_the_session_timeout_of_a_dead_member) {
  begin(1);
  execute("consumer orders group.id=billing");
  execute("run 1000");
  execute("consumer orders group.id=billing");
  execute("run 1500");
  const std::string both = execute("explain group=billing");
  EXPECT_NE(both.find("billing-1 is reading"), std::string::npos) << both;
  EXPECT_NE(both.find("billing-2 is reading"), std::string::npos) << both;
  EXPECT_EQ(column(table("history group=billing"), "lag").integers.back(), 0);
  execute("kill billing-1");
  execute("run 100");
  const std::string explanation = execute("explain group=billing");
  EXPECT_NE(explanation.find("its session of 1 s has not timed out"), std::string::npos) << explanation;
  execute("run 3000");
  const std::string rest = execute("explain group=billing");
  EXPECT_EQ(rest.find("billing-1"), std::string::npos) << rest;
}

TEST_F(LabGroup, makes_each_invoice_once_whenever_its_worker_dies) {
  for (const char* step : {"read", "write", "commit"}) {
    SCOPED_TRACE(step);
    begin(2);
    execute("worker orders invoices group.id=billing every_ms=20 max.poll.records=5");
    execute("run 150");
    execute(std::string("kill billing-1 before=") + step);
    execute("run 1000");
    execute("restart billing-1");
    execute("run 6000");
    EXPECT_EQ(invoices(), 40U) << execute("explain transaction=billing-1") << "\n" << execute("explain billing-1");
    EXPECT_EQ(table("duplicates invoices").size(), 0U);
  }
}

TEST_F(LabGroup, makes_some_invoices_twice_without_transactions) {
  begin(3);
  execute("worker orders invoices group.id=billing commit=last every_ms=20 max.poll.records=5");
  execute("run 150");
  execute("kill billing-1 before=commit");
  execute("run 1000");
  execute("restart billing-1");
  execute("run 6000");
  EXPECT_GT(table("duplicates invoices").size(), 0U);
}

TEST_F(LabGroup, misses_some_invoices_if_its_worker_commits_first) {
  begin(3);
  execute_all({"worker orders invoices group.id=billing commit=first every_ms=20 max.poll.records=5", "run 150",
               "kill billing-1 before=write", "run 1000", "restart billing-1", "run 6000"});
  EXPECT_EQ(invoices(), 35U);
  EXPECT_EQ(table("duplicates invoices").size(), 0U);
}

TEST_F(LabGroup, leaves_a_worker_dead_when_only_its_zombie_resumes) {
  begin(4);
  execute_all({"worker orders invoices", "run 150", "pause workers-1", "restart workers-1", "kill workers-1",
               "resume workers-1", "run 10"});
  EXPECT_EQ(error_of("kill workers-1"), "kill: workers-1 is not running");
}

TEST_F(LabGroup, fences_a_worker_that_was_replaced_while_it_was_paused) {
  begin(4);
  execute("worker orders invoices group.id=billing every_ms=20 max.poll.records=5");
  const auto is_writing = [this] {
    return execute("explain billing-1").find("has not finished its commit") != std::string::npos;
  };
  for (int i = 0; i < 500 && !is_writing(); ++i) execute("run 2");
  execute("pause billing-1");
  execute("restart billing-1");
  execute("run 3000");
  EXPECT_EQ(execute("error billing-1"), "");
  execute("resume billing-1");
  execute("run 3000");
  EXPECT_NE(execute("error billing-1"), "");
  EXPECT_EQ(invoices(), 40U);
  EXPECT_EQ(table("duplicates invoices").size(), 0U);
}

}  // namespace
}  // namespace ottla::sim
