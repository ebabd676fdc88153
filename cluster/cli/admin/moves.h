// What the commands that move replicas share: they show the plan, start it, and show its progress until it is done.
#pragma once

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/clients/admin/moves.h"

namespace ottla::cli {

struct MoveOptions : ConnectionOptions {
  bool only_plans = false;
  bool returns_at_once = false;
  bool cancels = false;

  [[nodiscard]] bool waits() const { return !only_plans && !returns_at_once; }
};
// --plan, --no-wait and --cancel.
void add_move_options(CLI::App& command, MoveOptions& options, const char* cancel_help);

admin::MovePlan move_replicas(const MoveOptions& options, const admin::MoveGoal& goal);
void print_cancelled(const MoveOptions& options, const std::vector<admin::ReplicaMove>& moves);

}  // namespace ottla::cli
