// A workload in which clients only create and delete topics, through any of the brokers.
#include <algorithm>
#include <list>

#include "core/sim/world/workloads/simulation_run.h"
#include "core/sim/world/workloads/topic_admin_client.h"

namespace ottla::sim {
namespace {

class ClusterWorkload final : public SimulationRun {
 public:
  ClusterWorkload(uint64_t seed, const RunOptions& options)
      : SimulationRun(seed, options, [](const FaultPlan&, Prng&) { return NodeSettings(); }) {}

 private:
  void begin() override {
    for (uint32_t number = 0; number < 3; ++number) admins_.emplace_back(world_, invariants_, number);
  }
  [[nodiscard]] uint64_t operations() const override {
    uint64_t sum = 0;
    for (const TopicAdminClient& admin : admins_) sum += admin.operation_count();
    return sum;
  }
  void quiesce() override {
    for (TopicAdminClient& admin : admins_) admin.quiesce();
    wait([&] { return are_idle(admins_); }, "some requests get no response");
  }
  void check() override {
    for (TopicAdminClient& admin : admins_) admin.check_final_state(*world_.machine().broker().image());
  }
  void add_counts(RunOutcome&) const override {}
  [[nodiscard]] Duration cluster_fault_interval_max() const override { return Duration::from_ms(1'500); }

  std::list<TopicAdminClient> admins_;
};

}  // namespace

RunOutcome run_cluster_workload(uint64_t seed, const RunOptions& options) {
  return ClusterWorkload(seed, options).run();
}

}  // namespace ottla::sim
