// Tests of groups and transactions in a lab.
#include "core/sim/lab/tests/lab_testing.h"

namespace ottla::sim {
namespace {

class LabGroup : public LabTest {
 protected:
  // A topic with two partitions, a few orders in it, and a topic for invoices.
  void begin(uint64_t seed) {
    open({.seed = seed, .node_count = 3});
    act("topic orders partitions=2");
    act("topic invoices");
    act("writer orders every_ms=5");
    act("run 200");
    act("stop writer-1");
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

TEST_F(LabGroup, shares_out_partitions_and_waits_for_the_session_of_a_dead_member) {
  begin(1);
  act("reader orders group=billing");
  act("run 1000");
  act("reader orders group=billing");
  act("run 1500");
  const std::string both = act("explain group=billing");
  EXPECT_NE(both.find("billing-1 reads"), std::string::npos) << both;
  EXPECT_NE(both.find("billing-2 reads"), std::string::npos) << both;
  EXPECT_EQ(column(table("history group=billing"), "lag").wholes.back(), 0);
  act("kill billing-1");
  act("run 100");
  const std::string one = act("explain group=billing");
  EXPECT_NE(one.find("its session of 1000 ms is over"), std::string::npos) << one;
  act("run 3000");
  const std::string rest = act("explain group=billing");
  EXPECT_EQ(rest.find("billing-1"), std::string::npos) << rest;
}

TEST_F(LabGroup, makes_each_invoice_once_whenever_its_worker_dies) {
  for (const char* step : {"read", "write", "commit"}) {
    SCOPED_TRACE(step);
    begin(2);
    act("worker orders invoices group=billing every_ms=20");
    act("run 150");
    act(std::string("kill billing-1 before=") + step);
    act("run 1000");
    act("restart billing-1");
    act("run 6000");
    EXPECT_EQ(invoices(), 40U) << act("explain transaction=billing-1") << "\n" << act("explain billing-1");
    EXPECT_EQ(table("twice invoices").size(), 0U);
  }
}

TEST_F(LabGroup, makes_some_invoices_twice_without_transactions) {
  begin(3);
  act("worker orders invoices group=billing exactly_once=false every_ms=20");
  act("run 150");
  act("kill billing-1 before=commit");
  act("run 1000");
  act("restart billing-1");
  act("run 6000");
  EXPECT_GT(table("twice invoices").size(), 0U);
}

TEST_F(LabGroup, refuses_a_worker_that_was_replaced_while_it_stood_still) {
  begin(4);
  act("worker orders invoices group=billing every_ms=20");
  const auto is_writing = [this] { return act("explain billing-1").find("is about to commit") != std::string::npos; };
  for (int i = 0; i < 500 && !is_writing(); ++i) act("run 2");
  act("pause billing-1");
  act("restart billing-1");
  act("run 3000");
  EXPECT_EQ(act("refusal billing-1"), "");
  act("resume billing-1");
  act("run 3000");
  EXPECT_NE(act("refusal billing-1"), "");
  EXPECT_EQ(invoices(), 40U);
  EXPECT_EQ(table("twice invoices").size(), 0U);
}

}  // namespace
}  // namespace ottla::sim
