// ottla node: runs a node until SIGTERM or SIGINT, or several in one process.
//
//   ottla node                                                   at 127.0.0.1:9092, with its data in ./ottla-data
//   ottla node --join localhost:9093                             joins the cluster of the node at this address
//   ottla node --secure --name kafka.example                     with TLS, SASL and ACLs
//   ottla node --nodes 8                                         eight nodes for eight cores, each with its own loop
//   ottla node --dev 3                                           three nodes at the ports 9092, 9093 and 9094
//   ottla node --test --nodes 3                                  a temporary cluster for the tests of the parent process
//   ottla node --config server.properties                        with a file of Kafka's settings
//   ottla node --set listeners=PLAINTEXT://127.0.0.1:0           with one setting, which overrides the file's
//   ottla node --env                                             with settings from KAFKA_* and OTTLA_*
#include <unistd.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <memory>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/test_cluster.h"
#include "cluster/server/faults/control.h"
#include "cluster/server/node/node_threads.h"
#include "cluster/server/node/run_node.h"
#include "core/foundation/model/limits.h"

namespace ottla::cli {

void add_node_command(CLI::App& program, int& exit_code) {
  CLI::App* command = program.add_subcommand("node", "Runs a node until SIGTERM or SIGINT.");
  auto source = std::make_shared<SettingsSource>();
  add_settings_options(*command, *source);
  command
      ->add_option(
          "--port", source->port,
          "The port for clients, in place of 9092. Other nodes connect at the next one, unless the node is secure.")
      ->type_name("PORT")
      ->check(CLI::Range(0, UINT16_MAX - 1));
  auto data = std::make_shared<std::optional<std::string>>();
  command->add_option("--data", *data, "The data directory, in place of ./ottla-data. The same as log.dirs.")
      ->type_name("DIR");
  auto join = std::make_shared<std::string>();
  command
      ->add_option(
          "--join", *join,
          "Joins the cluster of the nodes at these addresses, and never bootstraps one. The same as ottla.join.")
      ->type_name("HOST:PORT");
  auto secure = std::make_shared<bool>(false);
  command->add_flag(
      "--secure", *secure,
      "Makes the cluster secure, permanently: clients need TLS and SASL, and may do only what ACLs allow. "
      "The first start makes the certificates, and a client configuration file for the admin.");
  command->add_option("--name", source->names, "A host name at which clients reach a secure node. May be repeated.")
      ->type_name("HOST")
      ->allow_extra_args(false);
  command
      ->add_option("--token-file", source->token_file,
                   "Has the token of `ottla invite`, with which the node joins a secure cluster; - is standard input. "
                   "The variable OTTLA_TOKEN may have it instead.")
      ->type_name("FILE")
      ->needs("--join");
  auto nodes = std::make_shared<size_t>(0);
  command
      ->add_option("--dev", *nodes,
                   "Runs this number of nodes in this process, as a cluster to try things with. The first listens as "
                   "the setting "
                   "listeners says, and each other at the next port: 9092, 9093, 9094. Their data are in the folders "
                   "node-1, node-2, ... of log.dirs. They share one thread. Only such a cluster obeys "
                   "`ottla fault`.")
      ->type_name("NUMBER")
      ->check(CLI::Range(size_t{1}, limits::kProcessNodesMax));
  auto threads = std::make_shared<std::optional<size_t>>();
  command
      ->add_option("--nodes", *threads,
                   "Runs this number of nodes in this process, each on its own thread, to use the cores of a large "
                   "machine. The first bootstraps or joins a cluster, and the others join it at the next ports: 9092, "
                   "9094, 9096. Their data are in the folders node-1, node-2, ... of log.dirs.")
      ->type_name("NUMBER")
      ->check(CLI::Range(size_t{1}, limits::kProcessNodesMax))
      ->excludes("--dev");
  CLI::Option* test =
      command->add_flag("--test")
          ->description(
              "Runs a cluster for the tests of the parent process, in a temporary directory and at free ports. It "
              "prints one line of JSON with its addresses, and ends when its input closes. --nodes sets its size.")
          ->excludes("--dev", "--join", "--name");
  auto topics = std::make_shared<std::vector<std::string>>();
  add_topic_option(*command, *topics)->needs(test);
  command->callback([source, data, join, secure, nodes, threads, test, topics, &exit_code] {
    if (*nodes > 1) source->assignments.insert(source->assignments.begin(), "ottla.balance.auto=false");
    if (data->has_value()) source->assignments.push_back("log.dirs=" + **data);
    if (!join->empty()) {
      (void)read_addresses(*join, "--join");
      source->assignments.push_back("ottla.join=" + *join);
    }
    if (*secure || !source->names.empty()) source->assignments.emplace_back("ottla.secure=true");
    if (*test) {
      exit_code = serve_test_cluster({*source, threads->value_or(1), *topics}, STDIN_FILENO, STDOUT_FILENO);
      return;
    }
    // A token is never passed on the command line, which every user of the machine can read.
    if (const char* token = std::getenv("OTTLA_TOKEN")) source->token = token;
    if (source->token_file == "-") source->token_file = "/dev/stdin";
    exit_code = threads->has_value() ? run_node_threads(*source, **threads)
                                     : run_node(*source, faults::make_control, open_posix_disk, *nodes);
  });
}

}  // namespace ottla::cli
