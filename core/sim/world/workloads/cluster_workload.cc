#include "core/sim/world/workloads/cluster_workload.h"

#include <algorithm>

namespace ottla::sim {
namespace {

RunOptions with_nodes(RunOptions options, uint64_t seed) {
  if (options.machine_count == 0) options.machine_count = Prng(seed ^ 0x5017).chance(1, 4) ? 5 : 3;
  return options;
}

}  // namespace

ClusterWorkload::ClusterWorkload(uint64_t seed, const RunOptions& options)
    : SimulationRun(seed, with_nodes(options, seed), [seed] {
        Prng prng(seed ^ 0xc105);
        return world_options(prng);
      }()) {}

void ClusterWorkload::begin() {
  for (uint32_t number = 0; number < 3; ++number) topic_admins_.emplace_back(world_, monitor_.invariants(), number);
  if (prng_.chance(1, 2) && !recovers_quorum_) voter_admin_.emplace(world_, monitor_.invariants());
}

uint64_t ClusterWorkload::operations() const {
  uint64_t sum = 0;
  for (const TopicAdminClient& admin : topic_admins_) sum += admin.operation_count();
  return sum;
}

void ClusterWorkload::quiesce() {
  for (TopicAdminClient& admin : topic_admins_) admin.quiesce();
  if (voter_admin_.has_value()) voter_admin_->quiesce();
  wait([&] { return std::ranges::all_of(topic_admins_, &TopicAdminClient::idle); }, "some requests get no response");
}

void ClusterWorkload::check() {
  if (voter_admin_.has_value() && !wait([&] { return voter_admin_->check(); }, "DescribeQuorum gets no response"))
    return;
  monitor_.invariants().check_final_state(*world_.machine().broker().image());
}

void ClusterWorkload::add_counts(RunOutcome& outcome) const {
  if (voter_admin_.has_value()) outcome.done["voters changed by an admin client"] = voter_admin_->change_count();
}

RunOutcome run_cluster_workload(uint64_t seed, const RunOptions& options) {
  return ClusterWorkload(seed, options).run();
}

}  // namespace ottla::sim
