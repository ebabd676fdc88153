// A cluster that lives as long as the process that has started it: `ottla node --test`, and the cluster of `ottla run`.
// docs/reference/test-process.md has the contract, on which the kits of cluster/testkits rely.
#pragma once

#include <CLI/App.hpp>
#include <string>
#include <vector>

#include "cluster/server/node/config/load_settings.h"

namespace ottla::cli {

struct TestClusterOptions {
  SettingsSource settings;
  size_t node_count = 1;
  std::vector<std::string> topics;  // NAME or NAME:PARTITIONS
};
// --config, --set and --env.
void add_settings_options(CLI::App& command, SettingsSource& source);
CLI::Option* add_topic_option(CLI::App& command, std::vector<std::string>& topics);

// Writes one line of JSON to the descriptor `output`, and serves until `input` ends or a signal stops it. The process must
// have no other thread yet. Returns the exit code, as run_node() does.
int serve_test_cluster(const TestClusterOptions& options, int input, int output);
// The line of a cluster that does not start.
void write_test_error(int output, const std::string& why);

}  // namespace ottla::cli
