// Decides which replicas the active controller moves by itself when ottla.balance.auto is on. The planner
// (core/replication/balance) chooses the moves.
//
//   a dead node   has been down for ottla.balance.dead.node.ms. Its replicas are rebuilt on the others, unless a third
//                 of the nodes or a whole rack is down: then the cause is a network or a power supply, and copies would
//                 only add to the load
//   a balance     evens out replicas and leaders, when no node has come or gone for ottla.balance.delay.ms
//
// The balancer starts a few moves at a time, and only while no reassignment is making progress. It changes no pinned
// partition. Its moves are ordinary reassignments, so they are in the metadata and survive a controller failover. The
// rest of its state is lost then: the next controller starts its delays again, and makes a new plan.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/log_sink.h"
#include "core/foundation/io/job.h"
#include "core/replication/controller/operation.h"

namespace ottla {

class AutoBalancer {
 public:
  static constexpr std::string_view kJobName = "plan moves";
  enum class NodeState : uint8_t { up, cordoned, down, dead };
  using Nodes = std::map<BrokerId, NodeState>;

  // `jobs` may be null. The arguments outlive this object.
  AutoBalancer(const SettingValues& node, Jobs* jobs, LogSink& sink, Instant now)
      : node_(node), jobs_(jobs), sink_(sink), changed_at_(now) {}

  void on_usage(BrokerId broker, const DiskUsage& usage) { usage_[broker] = usage; }
  // The balancer sets no timer, because broker heartbeats wake the event loop often enough.
  [[nodiscard]] bool is_due(Instant now) const { return now >= next_step_; }
  // Returns the moves to start now. They are valid for `image`.
  std::vector<PlannedMove> step(const ImagePtr& image, const BrokerSessions& sessions, Instant now);
  // Call this if none of the moves from step() could be started.
  void on_refused(Instant now);
  void completed(JobId id, Job& result, Instant now);

  // Returns a sentence for operators about what the balancer is doing. It is empty if there is nothing to report.
  [[nodiscard]] const std::string& status() const { return status_; }
  [[nodiscard]] uint64_t started_count() const { return started_count_; }
  [[nodiscard]] size_t dead_count() const;

 private:
  void observe_nodes(const MetadataImage& image, const BrokerSessions& sessions, Instant now);
  // Returns the reason why the replicas of dead nodes must not be rebuilt now, or an empty string if they may be.
  [[nodiscard]] std::string find_outage(const MetadataImage& image) const;
  // Reassignments that cannot complete.
  struct StuckMoves {
    // The stuck reassignments that the controller may cancel or redirect to other brokers.
    std::vector<PlannedMove> changed;
    size_t other_count = 0;
  };
  [[nodiscard]] StuckMoves find_stuck_moves(const MetadataImage& image) const;
  std::vector<PlannedMove> take_planned_moves(const MetadataImage& image);
  void plan_if_due(const ImagePtr& image, Instant now);
  void take_plan(Job& result, Instant now);
  [[nodiscard]] Duration delay() const;

  const SettingValues& node_;
  Jobs* jobs_;
  LogSink& sink_;
  Nodes nodes_;
  std::map<BrokerId, Instant> down_since_;
  std::map<BrokerId, DiskUsage> usage_;
  // The time at which nodes_ last changed.
  Instant changed_at_;
  Instant next_step_;
  Instant next_plan_;
  std::optional<JobId> job_;
  std::deque<PlannedMove> planned_;
  // True if the balancer itself started the running reassignments.
  bool is_moving_ = false;
  std::string status_;
  uint64_t started_count_ = 0;
};

}  // namespace ottla
