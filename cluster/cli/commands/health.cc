// ottla health: asks one node's monitoring port whether the node is ready. It is the health check of the container
// image, which has no other program.
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <thread>

#include "cluster/cli/commands/commands.h"
#include "cluster/transport/http/client.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::cli {
namespace {

struct HealthOptions {
  std::string address = "127.0.0.1:9404";
  bool is_liveness = false;
  double wait_s = 0;
};

void check_health(const HealthOptions& options) {
  constexpr Duration kResponseTimeout = Duration::from_s(5);
  const auto endpoint = read_endpoint(options.address);
  if (!endpoint) throw CommandError(options.address + ": expects the node's ottla.metrics.listener, as host:port");
  const bool is_wildcard = endpoint->host.empty() || endpoint->host == "0.0.0.0" || endpoint->host == "::";
  HttpClient client({.url = {.host = is_wildcard ? "127.0.0.1" : std::string(endpoint->host), .port = endpoint->port}});
  const Instant deadline = monotonic_now() + Duration::from_ms(static_cast<int64_t>(options.wait_s * 1000));
  while (true) {
    const auto response = client.send(
        {.method = "GET", .target = options.is_liveness ? "/health/live" : "/health/ready"}, kResponseTimeout);
    if (response.ok() && response->status == 200) return void(std::puts(options.is_liveness ? "live" : "ready"));
    if (monotonic_now() >= deadline) {
      if (!response.ok())
        throw CommandError(response.error().text + ". A node serves probes only if ottla.metrics.listener is set");
      throw CommandError(response->status == 503
                             ? response->body.substr(0, response->body.find('\n'))
                             : options.address + " responded with status " + std::to_string(response->status) +
                                   "; expects the node's ottla.metrics.listener");
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

}  // namespace

void add_health_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand(
      "health", "Exits with 0 if a node is ready: it has joined its cluster, and its replicas have caught up.");
  auto options = std::make_shared<HealthOptions>();
  command
      ->add_option("address", options->address,
                   "The node's ottla.metrics.listener. Defaults to OTTLA_METRICS_LISTENER, or 127.0.0.1:9404.")
      ->type_name("HOST:PORT");
  for (const char* variable : {"KAFKA_OTTLA_METRICS_LISTENER", "OTTLA_METRICS_LISTENER"}) {
    if (const char* address = std::getenv(variable)) options->address = address;
  }
  command->add_flag("--live", options->is_liveness, "Check only that the node's event loop is running.");
  command->add_option("--wait", options->wait_s, "Keep trying for this many seconds.")
      ->type_name("SECONDS")
      ->check(CLI::Range(0.0, 1e6));
  command->callback([options] { check_health(*options); });
}

}  // namespace ottla::cli
