#include "cluster/cli/admin/moves.h"

#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <thread>

#include "cluster/cli/text_table.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::cli {
namespace {

constexpr Duration kProgressInterval = Duration::from_s(5);
constexpr Duration kMovesUnreachableMax = Duration::from_s(60);

std::string moved_size_text(int64_t size) {
  char text[32];
  const bool is_large = size >= 1'000'000'000;
  std::snprintf(text, sizeof text, "%.1f %s", static_cast<double>(size) / (is_large ? 1e9 : 1e6),
                is_large ? "GB" : "MB");
  return text;
}

void print_plan(const MoveOptions& options, const admin::MovePlan& plan) {
  if (!plan.running.empty()) std::printf("Already moving: %s.\n", count_text(plan.running.size(), "partition").c_str());
  if (plan.moves.empty()) return void(std::puts("Nothing needs to move."));
  TextTable moves({"PARTITION", "FROM", "TO", "BYTES-TO-COPY"});
  const ShownRows rows(plan.moves.size(), options.all, [&](size_t row) { return plan.moves[row].size; });
  for (const size_t row : rows) {
    const admin::ReplicaMove& move = plan.moves[row];
    moves.add({move.partition.text(), ids_text(move.from, options.all), ids_text(move.to, options.all),
               std::to_string(move.size * std::ssize(move.added()))});
  }
  rows.print(moves, "moves, the largest first");
  TextTable nodes({"NODE", "STATE", "REPLICAS", "PREFERRED-LEADERS"});
  const auto change = [](size_t before, size_t after) {
    return std::to_string(before) + " -> " + std::to_string(after);
  };
  for (const auto& [id, node] : plan.nodes) {
    nodes.add({std::to_string(id), node.state, change(node.replicas_before, node.replicas_after),
               change(node.leaders_before, node.leaders_after)});
  }
  std::puts("");
  nodes.print();
  std::printf("\nThe plan changes %s, and copies %s.\n", count_text(plan.moves.size(), "partition").c_str(),
              moved_size_text(plan.size()).c_str());
}

// Each check has a new client, because the node that has answered may be the one that is drained, and stop.
void await_moves(const MoveOptions& options, const std::vector<admin::ReplicaMove>& moves) {
  Instant answered = monotonic_now();
  for (Instant shown = answered; !moves.empty();) {
    const Instant began = monotonic_now();
    try {
      const admin::MoveProgress progress = ClusterClient(options).call(admin::check_moves, moves);
      if (progress.left_count == 0) return;
      answered = monotonic_now();
      if (answered - shown >= kProgressInterval) {
        shown = answered;
        const std::string waits =
            progress.awaited_nodes.empty()
                ? ""
                : " Waiting for nodes that are down: " + admin::nodes_text(progress.awaited_nodes) + ".";
        std::fprintf(stderr, "%zu of %s left, with %s to copy.%s\n", progress.left_count,
                     count_text(moves.size(), "partition").c_str(), moved_size_text(progress.left_size).c_str(),
                     waits.c_str());
      }
    } catch (const OperationError& error) {
      if (!is_local(error.code) || monotonic_now() - answered > kMovesUnreachableMax) throw;
    } catch (const CommandError& error) {
      if (monotonic_now() - answered > kMovesUnreachableMax)
        throw CommandError(std::string(error.what()) + ". The moves continue without this command");
    }
    const Duration pause = std::clamp(monotonic_now() - began, Duration::from_ms(200), kProgressInterval);
    std::this_thread::sleep_for(std::chrono::nanoseconds(pause.ns()));
  }
}

}  // namespace

void add_move_options(CLI::App& command, MoveOptions& options, const char* cancel_help) {
  CLI::Option* plan = command.add_flag("--plan", options.only_plans, "Only show the moves.");
  CLI::Option* no_wait =
      command.add_flag("--no-wait", options.returns_at_once, "Return as soon as the moves have started.");
  command.add_flag("--cancel", options.cancels, cancel_help)->excludes(plan, no_wait);
}

admin::MovePlan move_replicas(const MoveOptions& options, const admin::MoveGoal& goal) {
  ClusterClient client(options);
  admin::MovePlan plan = client.call(admin::plan_moves, goal);
  options.json ? print_json(plan) : print_plan(options, plan);
  if (options.only_plans) return plan;
  std::fflush(stdout);
  client.call(admin::start_moves, plan);
  const std::vector<admin::ReplicaMove> moves = plan.awaited();
  if (options.waits()) await_moves(options, moves);
  if (!options.json && !moves.empty())
    std::puts(options.waits() ? "The moves are complete." : "The moves have started.");
  return plan;
}

void print_cancelled(const MoveOptions& options, const std::vector<admin::ReplicaMove>& moves) {
  if (options.json) return print_json(moves);
  std::printf("Cancelled %s. Completed moves are not undone.\n", count_text(moves.size(), "move").c_str());
}

}  // namespace ottla::cli
