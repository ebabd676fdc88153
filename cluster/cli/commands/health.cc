// ottla health: asks one node's monitoring port whether the node is ready. It is the health check of the container
// image, which has no other program.
//
// The default port belongs to whichever node of the machine started first. So the command asks a node that it cannot
// identify only if the user has given that address.
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <thread>

#include "cluster/cli/commands/commands.h"
#include "cluster/server/node/config/divide_settings.h"
#include "cluster/server/node/monitoring_port.h"
#include "cluster/transport/http/client.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::cli {
namespace {

struct HealthOptions {
  std::optional<std::string> address;
  std::optional<std::string> data;
  bool is_liveness = false;
  double wait_s = 0;
};

// The error says why a node is not healthy.
using ProbeResult = Result<void, std::string>;

ProbeResult probe_address(const HealthOptions& options, const std::string& address, std::string_view query = {}) {
  constexpr Duration kResponseTimeout = Duration::from_s(5);
  if (address == "off") throw CommandError("ottla.metrics.listener is off, so the node serves no probes");
  const auto endpoint = read_endpoint(address);
  if (!endpoint) throw CommandError(address + ": expects the node's ottla.metrics.listener, as host:port");
  // A listener at [::] takes only IPv6, and another node may have the same port at 127.0.0.1.
  std::string host(endpoint->host == "::" ? "::1" : endpoint->host);
  if (host.empty() || host == "0.0.0.0") host = "127.0.0.1";
  HttpClient client({.url = {.host = host, .port = endpoint->port}});
  const std::string target = (options.is_liveness ? "/health/live" : "/health/ready") + std::string(query);
  const auto response = client.send({.method = "GET", .target = target}, kResponseTimeout);
  const std::string advice = ". To find a node of this machine by its data directory, use --data";
  if (!response.ok()) return Failure(response.error().text + (options.data ? "" : advice));
  if (response->status == 200) return {};
  if (response->status == 503) return Failure(response->body.substr(0, response->body.find('\n')));
  if (response->status == MonitoringPort::kUnexpectedNode)
    return Failure("the node at " + address + " took that port because it was free, and may not be the one you mean" +
                   advice);
  return Failure(address + " responded with status " + std::to_string(response->status) +
                 "; expects the node's ottla.metrics.listener");
}

bool has_directory(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_directory(path, ignored);
}

ProbeResult probe_node_in(const HealthOptions& options, const std::string& directory) {
  if (const auto address = MonitoringPort::find(directory)) return probe_address(options, *address);
  if (!has_directory(directory)) return Failure(directory + ": no such directory; expects a node's data directory");
  return Failure("the node with its data in " + directory +
                 " is not running, does not respond, has ottla.metrics.listener=off, or is of an older release" +
                 (options.data ? "" : ". To ask another node, use --data or give its address"));
}

// The nodes of --nodes and --dev have a folder each, and all of them must be healthy.
ProbeResult probe_directory(const HealthOptions& options, const std::string& directory) {
  const auto folder = [&](size_t number) { return directory + "/" + node_directory_name(number); };
  if (!has_directory(folder(1))) return probe_node_in(options, directory);
  for (size_t number = 1; has_directory(folder(number)); ++number)
    OTTLA_TRY_DONE(probe_node_in(options, folder(number)));
  return {};
}

ProbeResult probe_meant_node(const HealthOptions& options) {
  if (options.address) return probe_address(options, *options.address);
  if (options.data) return probe_directory(options, *options.data);
  for (const char* variable : {"OTTLA_METRICS_LISTENER", "KAFKA_OTTLA_METRICS_LISTENER"}) {
    if (const char* address = std::getenv(variable))
      return probe_address(options, address, MonitoringPort::kExpectConfigured);
  }
  const SettingValues defaults(SettingScope::node, SettingProfile::node);
  const std::string directory(*defaults.get(settings::kLogDirs).next());
  if (has_directory(directory)) return probe_directory(options, directory);
  return probe_address(options, std::string(MonitoringPort::kDefaultAddress), MonitoringPort::kExpectDefault);
}

void check_health(const HealthOptions& options) {
  const Instant deadline = monotonic_now() + Duration::from_ms(static_cast<int64_t>(options.wait_s * 1000));
  while (true) {
    const ProbeResult result = probe_meant_node(options);
    if (result.ok()) return void(std::puts(options.is_liveness ? "live" : "ready"));
    if (monotonic_now() >= deadline) throw CommandError(result.error());
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

}  // namespace

void add_health_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand(
      "health", "Exits with 0 if a node is ready: it has joined its cluster, and its replicas have caught up.");
  auto options = std::make_shared<HealthOptions>();
  command
      ->add_option(
          "address", options->address,
          "The node's ottla.metrics.listener. Defaults to OTTLA_METRICS_LISTENER, then to the node in "
          "./ottla-data, and then to 127.0.0.1:9404 if that node is configured for it or has client port 9092.")
      ->type_name("HOST:PORT");
  command
      ->add_option("--data", options->data,
                   "Ask the node of this machine that has this data directory, or all the nodes of --nodes or --dev.")
      ->type_name("DIR")
      ->excludes("address");
  command->add_flag("--live", options->is_liveness, "Check only that the node's event loop is running.");
  command->add_option("--wait", options->wait_s, "Keep trying for this many seconds.")
      ->type_name("SECONDS")
      ->check(CLI::Range(0.0, 1e6));
  command->callback([options] { check_health(*options); });
}

}  // namespace ottla::cli
