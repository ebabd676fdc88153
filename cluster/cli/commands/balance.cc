// ottla balance: evens out the replicas and the leaders of the nodes.
//
//   ottla balance --plan
//   ottla balance
//   ottla balance --pause
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/moves.h"

namespace ottla::cli {

void add_balance_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand(
      "balance", "Moves replicas until they are spread over racks and machines, and all nodes have their share.");
  const auto options = std::make_shared<MoveOptions>();
  add_cluster_options(*command, *options);
  add_all_option(*command, *options);
  add_move_options(*command, *options, "Cancel all moves that are running, whoever has started them.");
  CLI::Option* pause = command->add_flag("--pause")
                           ->description("Stop the controller's automatic moves. Those that have started go on.")
                           ->excludes("--plan", "--no-wait", "--cancel");
  CLI::Option* resume = command->add_flag("--resume")
                            ->description("Let the controller move replicas by itself again.")
                            ->excludes("--plan", "--no-wait", "--cancel", "--pause");
  command->callback([options, pause, resume] {
    if (*pause || *resume) {
      ClusterClient(*options).call(admin::set_automatic_moves, resume->count() > 0);
      if (!options->json) std::puts(*pause ? "Automatic moves are paused." : "Automatic moves are on.");
      return;
    }
    if (options->cancels) return print_cancelled(*options, ClusterClient(*options).call(admin::cancel_moves, ""));
    move_replicas(*options, {.balances = true});
  });
}

}  // namespace ottla::cli
