// What `ottla produce`, `ottla consume` and `ottla work` have in common: a connection to a cluster.
#pragma once

#include <CLI/App.hpp>
#include <memory>
#include <string>
#include <vector>

#include "cluster/clients/records/shared_client.h"
#include "core/client/client_settings.h"

namespace ottla::cli {

struct RecordClientOptions {
  std::string bootstrap;
  std::string config;                   // a file of settings
  std::vector<std::string> settings{};  // name=value
  std::string registry{};               // its URL
};
// The options --bootstrap-server, --command-config, --profile, --schema-registry and --set.
void add_client_options(CLI::App& command, RecordClientOptions& options);

// Both throw a CommandError that says what is wrong.
ClientSettings read_client_settings(const RecordClientOptions& options);
std::shared_ptr<SharedClient> connect_to_cluster(const ClientSettings& settings,
                                                 const std::string& option = "--bootstrap-server");

// Whether the user wants the program to end: SIGINT or SIGTERM has come since the first call.
bool is_interrupted();

}  // namespace ottla::cli
