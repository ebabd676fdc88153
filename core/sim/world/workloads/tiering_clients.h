// The clients of a run with tiering, in addition to those of its workload.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/sim/world/faults/fault_plan.h"
#include "core/sim/world/invariants/tiering_invariants.h"
#include "core/sim/world/workloads/record_clients.h"

namespace ottla::sim {

// Fetches offsets below the local start from any replica, and searches by time. Consumers retry, and would hide a wrong
// response. No replica may call such an offset out of range, and a search may skip no record of the bucket.
class HistoryProbe {
 public:
  // Only `searched` are searched, because a replaced leader of the others may have records that are lost by now.
  HistoryProbe(World& world, const ClusterMonitor& monitor, Invariants& invariants, TieringInvariants& tiering,
               std::vector<TopicPartition> partitions, std::vector<TopicPartition> searched);
  void quiesce() { task_.stop(); }

 private:
  using History = TieringInvariants::History;

  void act();
  void fetch(const History& history);
  void search(const History& history);
  [[nodiscard]] Offset local_start(BrokerId node, const History& history);

  World& world_;
  const ClusterMonitor& monitor_;
  Invariants& invariants_;
  TieringInvariants& tiering_;
  std::vector<TopicPartition> partitions_;
  std::vector<TopicPartition> searched_;
  Prng prng_;
  SimClient& client_;
  bool is_in_flight_ = false;
  PeriodicTask task_;
};

// Turns the tiering of topics on and off, attaches a copy of one and reads it, and resumes halted partitions.
class TieringOperator {
 public:
  static constexpr const char* kCopy = "attached";

  struct Options {
    std::vector<TopicPartition> partitions;
    // The operator may attach a copy of this topic. It is empty if no topic keeps all that its leaders have uploaded.
    std::string source;
    // To turn tiering off deletes records, which some checkers do not expect.
    bool may_turn_off = false;
  };

  TieringOperator(World& world, const ClusterMonitor& monitor, Invariants& invariants, TieringInvariants& tiering,
                  const FaultPlan& plan, FaultCounts& counts, Options options);

  // From now on it only resumes partitions, and attaches the copy if that has not succeeded yet.
  void quiesce() { is_quiescing_ = true; }
  // From now on it deletes the copy, and turns all tiering off.
  void end_tiering() { is_ending_ = true; }
  [[nodiscard]] bool idle() const { return !is_in_flight_; }
  // Says how far the copy or its reader is behind the source. The text is empty if both have caught up.
  [[nodiscard]] std::string copy_lag() const;

 private:
  void act();
  void set_tiered(const std::string& topic, bool is_tiered);
  void attach(const TopicImage& source);
  void take_over(const std::string& topic);
  template <class Request, class Response>
  void send(std::function<void(Request&, wire::Arena&)> build);
  void read_copy();

  const ClusterMonitor& monitor_;
  Invariants& invariants_;
  TieringInvariants& tiering_;
  const FaultPlan& plan_;
  FaultCounts& counts_;
  Options options_;
  Prng prng_;
  SimClient& client_;
  Fetcher& fetcher_;
  bool is_in_flight_ = false;
  bool is_quiescing_ = false;
  bool is_ending_ = false;
  PeriodicTask task_;
};

}  // namespace ottla::sim
