// A workload on three or five nodes in which clients only create and delete topics, through any of the nodes. No
// partition has records, so a machine may lose its disk.
#pragma once

#include <list>
#include <optional>

#include "core/sim/world/workloads/simulation_run.h"
#include "core/sim/world/workloads/topic_admin_client.h"
#include "core/sim/world/workloads/voter_admin_client.h"

namespace ottla::sim {

class ClusterWorkload : public SimulationRun {
 public:
  ClusterWorkload(uint64_t seed, const RunOptions& options);

 private:
  void begin() override;
  [[nodiscard]] uint64_t operations() const override;
  void quiesce() override;
  void check() override;
  void add_counts(RunOutcome& outcome) const override;
  [[nodiscard]] Duration cluster_fault_interval_max() const override { return Duration::from_ms(1'500); }
  // While an admin client changes the voters, and after a recovery, there may be too few to tolerate the loss of a disk.
  [[nodiscard]] bool tolerates_disk_loss() const override { return !voter_admin_.has_value() && !recovers_quorum_; }

  std::list<TopicAdminClient> topic_admins_;
  std::optional<VoterAdminClient> voter_admin_;  // in every second run
};

}  // namespace ottla::sim
