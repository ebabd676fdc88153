// The group workload: members join, leave, crash and pause, while the broker that coordinates them is killed and
// stopped. Some groups have members of the classic protocol, some of the consumer protocol (KIP-848), and some of both:
// these change their protocol whenever the first member of the new one joins or the last one leaves. In the end all
// members stay, and each partition has one owner.
#pragma once

#include <list>
#include <memory>

#include "core/sim/world/workloads/group_client.h"
#include "core/sim/world/workloads/group_member.h"
#include "core/sim/world/workloads/offset_committers.h"
#include "core/sim/world/workloads/simulation_run.h"

namespace ottla::sim {

class GroupWorkload : public SimulationRun {
 public:
  GroupWorkload(uint64_t seed, const RunOptions& options);

 private:
  static constexpr Duration kStabilizeTimeout = Duration::from_s(30);  // virtual; several sessions and many heartbeats

  void begin() override;
  [[nodiscard]] uint64_t operations() const override;
  void quiesce() override;
  void check() override;
  void add_counts(RunOutcome& outcome) const override;

  [[nodiscard]] Duration session() const;
  void add_group(const std::string& name, size_t member_count);
  void add_group_of_clients();
  [[nodiscard]] bool all_records_processed();
  // Why the group is not stable; empty if it is.
  [[nodiscard]] std::string unstable_reason(const std::string& group) const;
  void wait_until_stable();

  GroupInvariants groups_;
  std::vector<std::string> names_;  // of the groups
  std::list<VerifiableProducer> producers_;
  std::vector<std::unique_ptr<GroupMember>> members_;
  std::optional<ProcessedRecords> handled_;  // by the members that use core/client
  std::vector<std::unique_ptr<GroupClient>> clients_;
  std::optional<ZombieCommitter> zombie_;
  std::optional<StaleCoordinatorProbe> probe_;
  std::optional<TxnOffsetCommitter> txn_committer_;
  uint64_t compacted_ = 0;  // partitions of the coordinators' topics
};

}  // namespace ottla::sim
