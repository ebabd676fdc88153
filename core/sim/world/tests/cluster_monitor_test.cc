// The checker of events must notice each report that no fault explains.
#include "core/sim/world/invariants/cluster_monitor.h"

#include <gtest/gtest.h>

namespace ottla::sim {
namespace {

// A bit has flipped in node 2's replica of t-0, and node 1 reports the event.
std::string violation_of(NodeEvent event, std::initializer_list<LogField> fields) {
  World world(1);
  Invariants invariants(1);
  ClusterMonitor monitor(world, invariants);
  EXPECT_TRUE(world.machine().start());
  monitor.bit_flipped({"t", PartitionIndex(0)}, BrokerId(2));
  report_event(world.machine().log(), event, fields);
  monitor.observe(0);
  EXPECT_EQ(monitor.event_counts()[event], 1U);
  return invariants.violation();
}

TEST(ReportedEvents, blame_only_the_leader_that_is_damaged) {
  EXPECT_EQ(violation_of(NodeEvent::truncation_refused, {{"partition", "t-0"}, {"leader", 2}}), "");
  EXPECT_NE(violation_of(NodeEvent::truncation_refused, {{"partition", "t-0"}, {"leader", 3}}), "");
  EXPECT_NE(violation_of(NodeEvent::truncation_refused, {{"partition", "t-1"}, {"leader", 2}}), "");
}

TEST(ReportedEvents, of_damage_and_loss_need_a_cause) {
  EXPECT_NE(violation_of(NodeEvent::log_quarantined, {{"partition", "t-0"}}), "");
  EXPECT_NE(violation_of(NodeEvent::older_copy_found, {}), "");
  EXPECT_NE(violation_of(NodeEvent::records_lost, {{"partition", "t-0"}, {"first_offset", 0}, {"last_offset", 1}}), "");
}

}  // namespace
}  // namespace ottla::sim
