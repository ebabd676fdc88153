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
      "balance", "Moves replicas until they are spread across racks and machines, and every node has its share.");
  const auto options = std::make_shared<MoveOptions>();
  add_cluster_options(*command, *options);
  add_all_option(*command, *options);
  add_move_options(*command, *options, "Cancel all running moves, no matter who started them.");
  CLI::Option* pause = command->add_flag("--pause")
                           ->description("Pause the controller's automatic moves. Moves in progress continue.")
                           ->excludes("--plan", "--no-wait", "--cancel");
  CLI::Option* resume = command->add_flag("--resume")
                            ->description("Resume the controller's automatic moves.")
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
