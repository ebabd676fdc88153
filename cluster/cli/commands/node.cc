// ottla node: runs a node until SIGTERM or SIGINT, or several in one process.
//
//   ottla node                                                   at 127.0.0.1:9092, with its data in ./ottla-data
//   ottla node --join localhost:9093                             joins the cluster of the node at this address
//   ottla node --secure --name kafka.example                     with TLS, SASL and ACLs
//   ottla node --nodes 8                                         eight nodes for a large machine, each with its own loop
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
#include "core/foundation/model/limits/local_clusters.h"

namespace ottla::cli {

void add_node_command(CLI::App& program, int& exit_code) {
  CLI::App* command = program.add_subcommand("node", "Runs a node until SIGTERM or SIGINT.");
  auto source = std::make_shared<SettingsSource>();
  add_settings_options(*command, *source);
  command
      ->add_option("--port", source->port,
                   "The client port, instead of 9092. Other nodes connect on the next port, unless the node is secure.")
      ->type_name("PORT")
      ->check(CLI::Range(0, UINT16_MAX - 1));
  auto data = std::make_shared<std::optional<std::string>>();
  command->add_option("--data", *data, "The data directory, instead of ./ottla-data. Same as log.dirs.")
      ->type_name("DIR");
  auto join = std::make_shared<std::string>();
  command
      ->add_option("--join", *join, "Join the cluster at these addresses, and never bootstrap one. Same as ottla.join.")
      ->type_name("HOST:PORT");
  auto secure = std::make_shared<bool>(false);
  command->add_flag("--secure", *secure,
                    "Make the cluster secure, permanently: clients need TLS and SASL, and may do only what ACLs allow. "
                    "The first start creates the certificates and a client configuration file for the admin.");
  command->add_option("--name", source->names, "A host name at which clients reach a secure node. May be repeated.")
      ->type_name("HOST")
      ->allow_extra_args(false);
  command
      ->add_option("--token-file", source->token_file,
                   "A file with the token from `ottla invite`, for joining a secure cluster; - means standard input. "
                   "You can set OTTLA_TOKEN instead.")
      ->type_name("FILE")
      ->needs("--join");
  auto nodes = std::make_shared<size_t>(0);
  command
      ->add_option("--dev", *nodes,
                   "Run this many nodes in one process and on one thread, as a development cluster. The first uses the "
                   "listeners setting, and the others take the following ports: 9092, 9093, 9094. Their data is in the "
                   "folders node-1, node-2, ... under log.dirs. `ottla fault` works only on such a cluster.")
      ->type_name("NUMBER")
      ->check(CLI::Range(size_t{1}, limits::kProcessNodesMax));
  auto threads = std::make_shared<std::optional<size_t>>();
  command
      ->add_option("--nodes", *threads,
                   "Run this many nodes in one process, each on its own thread, to use the cores of a large machine. "
                   "The first bootstraps or joins a cluster, and the others join it on the following ports: 9092, "
                   "9094, 9096. Their data is in the folders node-1, node-2, ... under log.dirs.")
      ->type_name("NUMBER")
      ->check(CLI::Range(size_t{1}, limits::kProcessNodesMax))
      ->excludes("--dev");
  CLI::Option* test =
      command->add_flag("--test")
          ->description(
              "Run a test cluster for the parent process, in a temporary directory and on free ports. It prints its "
              "addresses as one line of JSON, and exits when its input closes. --nodes sets its size.")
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
