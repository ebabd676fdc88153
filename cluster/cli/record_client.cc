#include "cluster/cli/record_client.h"

#include <signal.h>
#include <atomic>

#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/admin/registry_requests.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/server/node/config/load_settings.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::cli {
namespace {

constexpr Duration kConnectTimeout = Duration::from_s(10);
std::atomic<int> interrupted = 0;  // other threads read it, too

}  // namespace

void add_client_options(CLI::App& command, RecordClientOptions& options) {
  add_connection_options(command, options.bootstrap, options.config);
  add_registry_option(command, options.registry);
  command.add_option("-X,--set", options.settings, "A Kafka producer or consumer setting, as name=value.")
      ->allow_extra_args(false);
}

ClientSettings read_client_settings(const RecordClientOptions& options) {
  // Addresses in --set name a cluster, too, which must not get the credentials of the current profile.
  std::string bootstrap = options.bootstrap;
  for (const std::string& setting : options.settings) {
    const auto [name, value] = expect_ok(split_assignment(setting));
    if (name == "bootstrap.servers") bootstrap = value;
  }
  const ClientConfig config = find_client_config(bootstrap, options.config);
  ClientSettings settings = config.settings();
  expect_ok(settings.set("bootstrap.servers", config.bootstrap));
  for (const std::string& setting : options.settings) {
    const auto [name, value] = expect_ok(split_assignment(setting));
    expect_ok(settings.set(name, value));
  }
  if (!options.registry.empty()) expect_ok(settings.set("schema.registry.url", options.registry));
  expect_ok(settings.check());
  return settings;
}

std::shared_ptr<SharedClient> connect_to_cluster(const ClientSettings& settings, const std::string& option) {
  auto client = expect_ok(SharedClient::start(settings.client()));
  const auto connected = client->connect(monotonic_now() + kConnectTimeout);
  if (!connected.ok()) throw CommandError(connected.error().text + "; use " + option + " to try other nodes");
  return client;
}

bool is_interrupted() {
  static const bool listens = [] {
    struct sigaction action{};
    action.sa_handler = [](int) { interrupted = 1; };
    action.sa_flags = SA_RESETHAND;  // a second one ends the program at once
    return ::sigaction(SIGINT, &action, nullptr) == 0 && ::sigaction(SIGTERM, &action, nullptr) == 0;
  }();
  return listens && interrupted != 0;
}

}  // namespace ottla::cli
