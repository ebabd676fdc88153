// ottla console: serves the web console for any cluster, on loopback, until SIGTERM or SIGINT.
//
//   ottla console --bootstrap-server kafka:9092
//   ottla console --command-config admin.properties      its link has a one-time token
#include "cluster/server/console/console.h"

#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/record_client.h"
#include "cluster/server/node/node_program.h"

namespace ottla::cli {
namespace {

struct ConsoleCommandOptions : RecordClientOptions {
  std::optional<uint16_t> port;
  bool is_read_only = false;
  std::string files;
};

void print_console_link(const std::string& text) {
  (void)std::puts(text.c_str());
  (void)std::fflush(stdout);
}

void serve_console(const ConsoleCommandOptions& given) {
  const ClientConfig config = find_client_config(given.bootstrap, given.config);
  console::Options options{.port = given.port, .cluster = read_client_settings(given)};
  options.is_read_only = given.is_read_only;
  options.files = given.files;
  options.command_options = "--bootstrap-server " + config.bootstrap;
  if (!config.file.empty()) options.command_options += " --command-config " + config.file;
  // Other users of this machine can reach the port. They must not get what only this user's credentials allow.
  const auto registry = expect_ok(options.cluster->registry());
  const bool has_credentials = registry.cluster_credentials || registry.cluster_encryption || registry.credentials ||
                               registry.urls.find('@') != std::string::npos;
  if (has_credentials) options.link = console::Options::Link::one_time;
  options.on_new_link = [](const std::string& url) {
    print_console_link("That link has been used. For another browser: " + url);
  };

  set_up_process(1);
  (void)connect_to_cluster(*options.cluster);  // a wrong address or password is reported here, and not in a page
  const std::unique_ptr<LogSink> sink = make_program_sink(SettingValues(SettingScope::node, SettingProfile::node));
  JobThreads threads(2);
  Loop loop;
  const StopSignals signals(loop);
  const auto console = expect_ok(console::Console::open(loop, threads, *sink, std::move(options)), "--port: ");
  print_console_link("console for " + config.bootstrap + " at " + console->url());
  loop.run_until([&] { return signals.has_come(); });
}

}  // namespace

void add_console_command(CLI::App& program) {
  CLI::App* command =
      program.add_subcommand("console", "Serves the web console for an Ottla or Apache Kafka cluster, on loopback.");
  const auto options = std::make_shared<ConsoleCommandOptions>();
  add_client_options(*command, *options);
  command
      ->add_option("--port", options->port,
                   "The port; 0 picks a free one. Defaults to 9080, or a free port if that is taken.")
      ->type_name("PORT");
  command->add_flag("--read-only", options->is_read_only, "Refuse every change.");
  command
      ->add_option("--files", options->files,
                   "Serve the pages from this copy of cluster/server/console/web, for development.")
      ->type_name("DIR");
  command->callback([options] { serve_console(*options); });
}

}  // namespace ottla::cli
