// What all workloads share: a world of one machine or several, its faults, and the phases of a run. Each workload
// (record_workload.cc is one) derives from this class, adds its clients, and defines the final check.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/sim/world/faults/fault_injector.h"
#include "core/sim/world/invariants/replica_invariants.h"
#include "core/sim/world/workloads/drain_client.h"
#include "core/sim/world/workloads/hostile_tenant.h"
#include "core/sim/world/workloads/partition_clients.h"
#include "core/sim/world/workloads/tiering_clients.h"
#include "core/sim/world/workloads/voter_admin_client.h"
#include "core/sim/world/workloads/workloads.h"

namespace ottla::sim {

class SimulationRun {
 public:
  virtual ~SimulationRun() = default;
  SimulationRun(const SimulationRun&) = delete;
  SimulationRun& operator=(const SimulationRun&) = delete;
  RunOutcome run();

 protected:
  static constexpr uint64_t kOperationsMin = 500;              // that are acknowledged in a run
  static constexpr Duration kWaitMax = Duration::from_s(120);  // virtual; longer than every timeout in the world

  // A topic that exists from the beginning to the end.
  struct PermanentTopic {
    std::string name;
    int32_t partition_count = 3;
    Invariants::TopicPolicy policy;
    std::map<std::string, std::string> settings;
    int16_t replication_factor = -1;  // -1: that of the run
    // Only the records that Invariants has made can be checked in the bucket.
    bool may_be_tiered = true;
  };

  // The workload's own settings, for all nodes.
  using DrawSettings = std::function<NodeSettings(const FaultPlan& plan, Prng& prng)>;
  SimulationRun(uint64_t seed, const RunOptions& options, const DrawSettings& draw_settings);
  // Makes the broker roll segments and compact them all the time, those of the coordinators' topics included.
  static void enable_frequent_compaction(NodeSettings& settings, Prng& prng);

  // What each workload defines, in the order in which it is called. When begin() is called the brokers run, and
  // nothing breaks yet.
  virtual void begin() = 0;
  [[nodiscard]] virtual uint64_t operations() const = 0;  // acknowledged so far
  virtual void stop_own_faults() {}
  virtual void quiesce() = 0;                              // stops new work, and waits for all that was begun
  virtual void check() = 0;                                // after the last fault, when all brokers are ready
  virtual void add_counts(RunOutcome& outcome) const = 0;  // adds counts of its own
  // The longest time between two occasional faults.
  [[nodiscard]] virtual Duration cluster_fault_interval_max() const { return Duration::from_s(6); }

  // A run with tiering adds the settings for that.
  void create_topics(std::vector<PermanentTopic> topics);
  void enable_tiering(std::map<std::string, std::string>& topic_settings);
  // Looks up the coordinators of groups and of transactions, which makes the broker create their topics.
  void create_coordinator_topics();
  [[nodiscard]] std::vector<TopicPartition> partitions_of(std::string_view topic) const;
  // Runs the world until `done`. Returns whether the run goes on: to wait longer than kWaitMax violates liveness.
  bool wait(const std::function<bool()>& done, const char* what);
  // Repeats a request until accepts(response).
  template <class Request, class Response>
  bool request_until(SimClient& client, const std::function<void(Request&, wire::Arena&)>& build,
                     const std::function<bool(const Response&)>& accepts, const char* what,
                     wire::Version highest = wire::kVersionLast, const ClientTarget& to = {});
  [[nodiscard]] static bool are_idle(const auto& clients) {
    return std::ranges::all_of(clients, [](const auto& each) { return each.idle(); });
  }
  [[nodiscard]] bool violated() const { return !invariants_.violation().empty(); }
  void check_responses();
  // Replicas of the topic that have been compacted.
  uint64_t compacted_count(std::string_view topic);

  [[nodiscard]] bool is_cluster() const { return world_.machine_count() > 1; }

  const RunProfile profile_;
  const FaultPlan plan_;
  Prng prng_;
  World world_;
  Invariants invariants_;
  ClusterMonitor monitor_;
  FaultInjector faults_;
  // The partitions of the permanent topics.
  std::vector<TopicPartition> partitions_;

 private:
  WorldOptions world_options(const RunOptions& options, const DrawSettings& draw_settings);
  void start_faults();
  void run_with_faults();
  void finish_work();
  void inject_last_fault();
  bool wait_until_healthy();
  void check_operators();
  void check_backlogs();
  void check_replicas();
  void check_diagnoses();
  void check_bucket();
  void end_tiering();
  // Like wait(), for a condition that takes long to check. `left` says what is missing, and is empty when nothing is.
  bool poll(const std::function<std::string()>& left, Duration interval);
  void finish();

  ReplicaInvariants replica_invariants_;
  RunOutcome outcome_;
  std::set<std::string> fixed_topics_;  // that no operator may reassign
  std::optional<DrainClient> drain_;
  std::optional<HostileTenant> tenant_;
  std::optional<ReassignmentClient> reassigner_;
  std::optional<VoterAdminClient> voter_admin_;
  std::optional<TieringInvariants> tiering_;
  std::vector<TopicPartition> tiered_;
  // The tiered partitions that never lose an acknowledged record.
  std::vector<TopicPartition> lossless_;
  std::optional<HistoryProbe> history_probe_;
  std::optional<TieringOperator> tiering_operator_;
};

template <class Request, class Response>
bool SimulationRun::request_until(SimClient& client, const std::function<void(Request&, wire::Arena&)>& build,
                                  const std::function<bool(const Response&)>& accepts, const char* what,
                                  wire::Version highest, const ClientTarget& to) {
  bool accepted = false;
  bool in_flight = false;
  const auto send_request = [&] {
    in_flight = true;
    client.call<Request, Response>(
        kWaitMax, build,
        [&](ErrorCode error, const Response& response) {
          in_flight = false;
          accepted = error == ErrorCode::none && accepts(response);
          if (!accepted) client.client().admin().refresh_metadata();
        },
        highest, to);
  };
  return wait(
      [&] {
        if (!accepted && !in_flight) send_request();
        return accepted;
      },
      what);
}

}  // namespace ottla::sim
