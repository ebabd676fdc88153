// ottla invite: lets one more node join a secure cluster.
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/server/node/security/client_config_file.h"
#include "cluster/server/node/security/invitation.h"
#include "core/foundation/os/posix_entropy.h"

namespace ottla::cli {
namespace {

struct InviteOptions {
  std::string data = kDefaultData;
  std::string file;
};

void print_invitation(const InviteOptions& options) {
  const SecretsDirectory secrets(secure_node_directory(options.data));
  if (!secrets.exists()) {
    throw CommandError(options.data +
                       " does not belong to a secure node; set --data to the first directory of log.dirs. A cluster "
                       "that is not secure needs no invitation: ottla node --join HOST:PORT");
  }
  PosixEntropy entropy;
  const auto made = expect_ok(invite(secrets, entropy));
  std::string command = "ottla node --join " + made.address;
  if (options.file.empty()) {
    command = "OTTLA_TOKEN=" + made.token + " " + command;
  } else {
    expect_ok(write_secret(options.file, made.token + "\n"));
    command += " --token-file " + options.file;
  }
  std::fputs(
      "This works once, within 30 minutes. Add --name HOST if the other nodes reach the new\n"
      "machine by a name other than its host name.\n\n",
      stderr);
  std::puts(command.c_str());
}

}  // namespace

void add_invite_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("invite", "Prints the command that adds one node to a secure cluster.");
  const auto options = std::make_shared<InviteOptions>();
  command->add_option("--data", options->data, "The first data directory of a node running on this machine.")
      ->capture_default_str();
  command->add_option("--file", options->file, "Write the token to this file instead of printing it.");
  command->callback([options] { print_invitation(*options); });
}

}  // namespace ottla::cli
