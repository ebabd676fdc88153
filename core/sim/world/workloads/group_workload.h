// The group workload: members join, leave, crash and pause, while the broker that coordinates them is killed and
// stopped. Some groups have members of the classic protocol, some of the consumer protocol (KIP-848), and some of both:
// these change their protocol whenever the first member of the new one joins or the last one leaves. In the end all
// members stay, and each partition has one reader.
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
  static constexpr Duration kSettled = Duration::from_s(30);  // virtual; several sessions and many heartbeats

  void begin() override;
  [[nodiscard]] uint64_t operations() const override;
  void quiesce() override;
  void check() override;
  void add_counts(RunOutcome& outcome) const override;

  [[nodiscard]] Duration session() const;
  void add_group(const std::string& name, size_t member_count);
  void add_own_group();
  [[nodiscard]] bool have_handled_all();
  // Why the group has not settled; empty if it has.
  [[nodiscard]] std::string unsettled(const std::string& group) const;
  void settle();

  GroupInvariants groups_;
  std::vector<std::string> names_;  // of the groups
  std::list<VerifiableProducer> writers_;
  std::vector<std::unique_ptr<GroupMember>> members_;
  std::optional<HandledRecords> handled_;  // by the members that use core/client
  std::vector<std::unique_ptr<GroupClient>> clients_;
  std::optional<ZombieCommitter> zombie_;
  std::optional<StaleCoordinatorProbe> probe_;
  std::optional<TxnOffsetCommitter> txn_committer_;
  uint64_t compacted_ = 0;  // partitions of the coordinators' topics
};

}  // namespace ottla::sim
