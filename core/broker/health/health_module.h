// The module that watches this node: its disks, its links, its clock, its memory, and whether its replicas agree with
// the others. It reports what it finds as conditions and as the node's readiness.
//
// The disks are watched until the logs close. Slow syncs, isolation and the agreement of replicas are checked only while the broker
// is ready. The replicas and the coordinators get the verdict of each tick before they act in it. Otherwise a node
// whose clock has just jumped ahead would delete records that have not expired.
#pragma once

#include <string>

#include "core/broker/control/clock_check.h"
#include "core/broker/health/activity.h"
#include "core/broker/health/condition_monitor.h"
#include "core/broker/health/digest_server.h"
#include "core/broker/health/directory_health.h"
#include "core/broker/health/foreign_nodes.h"
#include "core/broker/health/isolation_check.h"
#include "core/broker/health/readiness.h"
#include "core/broker/health/replica_comparisons.h"
#include "core/broker/runtime/broker_runtime.h"
#include "core/replication/replica/node_health.h"

namespace ottla {

class ControlModule;
class GroupCoordinators;
class PartitionModule;
class TieringModule;
class TransactionCoordinators;

class HealthModule {
 public:
  // The references must be valid in every call. The destructor does not use the coordinators, which are gone by then.
  HealthModule(BrokerRuntime& runtime, PeerRequests& peers, PartitionModule& partitions, ControlModule& control,
               GroupCoordinators& group_coordinators, TransactionCoordinators& transaction_coordinators,
               const TieringModule& tiering_module);

  // --- The phases of a tick, in their order
  void begin_tick() { foreign_nodes.tick(); }
  // Checks the node's health, and returns the verdict that the replicas and the coordinators need for their ticks.
  NodeHealth check();
  void tick_background();

  [[nodiscard]] Instant next_deadline() const;
  void apply(const MetadataDelta& delta, bool is_first);
  // Returns false if the job belongs to another module.
  bool completed(JobId id, Job& result) { return directories.completed(id, result) || digests_.completed(id, result); }
  [[nodiscard]] Readiness readiness();
  void write_metrics(std::string& text);

  // --- The checks of the conditions look at these parts of other modules.
  BrokerRuntime& broker;
  ReplicaManager& replicas;
  GroupCoordinators& groups;
  TransactionCoordinators& transactions;
  const ClockCheck& clock;
  const TieringModule& tiering;

  IsolationCheck isolation;
  ForeignNodes foreign_nodes;
  DirectoryHealth directories;
  Activity activity;
  ReplicaComparisons comparisons;
  ConditionMonitor conditions;

 private:
  // Returns whether the broker serves clients in a cluster that has other brokers.
  [[nodiscard]] bool has_peers() const { return broker.is_ready() && broker.image->brokers().size() > 1; }

  ControlModule& control_;
  DigestServer digests_;
  InitialCatchUp initial_catch_up_;
  bool has_caught_up_ = false;
};

}  // namespace ottla
