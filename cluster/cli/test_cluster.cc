#include "cluster/cli/test_cluster.h"

#include <signal.h>
#include <unistd.h>

#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <future>
#include <thread>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/server/embedded/embedded_cluster.h"
#include "cluster/server/node/config/endpoints.h"
#include "cluster/server/node/config/environment.h"
#include "cluster/server/node/node_program.h"
#include "cluster/server/node/run_node.h"
#include "cluster/server/node/security/security_setup.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/settings_load.h"
#include "core/foundation/os/os_error.h"
#include "core/foundation/os/system.h"

namespace ottla::cli {
namespace {

constexpr int kTestProtocol = 1;  // raised with a change that a released kit would not survive

template <class T>
T value_or_throw(Result<T, ClusterError> result) {
  if (!result.ok()) throw OperationError(result.error().code, result.error().text);
  return std::move(*result);
}

NewTopic read_topic_option(const std::string& text) {
  const size_t colon = text.find(':');
  if (colon == text.npos) return {.name = text, .partition_count = -1};
  int32_t count = 0;
  if (!CLI::detail::lexical_cast(text.substr(colon + 1), count) || count < 1) {
    throw OperationError(ErrorCode::bad_setting,
                         "--topic " + text + ": expects a name, or a name and a partition count, such as orders:3");
  }
  return {.name = text.substr(0, colon), .partition_count = count};
}

std::vector<NewTopic> read_topic_options(const std::vector<std::string>& texts) {
  std::vector<NewTopic> topics;
  for (const std::string& text : texts) {
    const NewTopic& topic = topics.emplace_back(read_topic_option(text));
    if (std::ranges::find(topics, topic.name, &NewTopic::name)->partition_count == topic.partition_count) continue;
    throw OperationError(ErrorCode::bad_setting,
                         "--topic " + text + ": already given with a different partition count");
  }
  return topics;
}

ClusterOptions embedded_options(const TestClusterOptions& given) {
  const LoadedSettings loaded = read_given_settings(given.settings);
  if (!loaded.errors.empty()) throw OperationError(ErrorCode::bad_setting, CLI::detail::join(loaded.errors, "; "));
  for (const auto& [name, value] : loaded.given) {
    if (name != "ottla.join" && name != "controller.quorum.voters" && name != "controller.quorum.bootstrap.servers")
      continue;
    throw OperationError(ErrorCode::bad_setting, name + ": a test cluster has no other nodes; use --nodes instead");
  }
  for (const std::string& warning : loaded.warnings) print_error(warning, 0);
  // The tests own the terminal, and the faults that they cause are no news to them.
  ClusterOptions options{.settings = {{std::string(settings::kLogLevel.name), "error"}},
                         .log = [](LogLevel, const std::string& line) { print_error(line, 0); },
                         .node_count = static_cast<int32_t>(given.node_count),
                         .has_own_process = true};
  options.settings.insert(options.settings.end(), loaded.given.begin(), loaded.given.end());
  if (given.settings.port) {
    const std::string protocol = SecuritySetup::is_enabled(loaded.values) ? "SASL_SSL" : "PLAINTEXT";
    options.settings.emplace_back(settings::kListeners.name,
                                  endpoint_text(protocol, "127.0.0.1", *given.settings.port));
  }
  return options;
}

// Opens the ports, and creates the topics. Returns the members of the line.
admin::Fields prepare_for_tests(EmbeddedCluster& cluster, const std::vector<NewTopic>& topics) {
  const SecretsDirectory secrets(cluster.data_directory());
  const std::string config = secrets.has(secure_file::kAdminConfig) ? secrets.path(secure_file::kAdminConfig) : "";
  if (!topics.empty()) {
    ClusterClient client({.bootstrap = cluster.bootstrap_servers(), .config = config});
    for (const NewTopic& topic : topics) client.call(admin::create_topic, topic, true);
  }
  value_or_throw(cluster.fault("client_errors", "{}"));
  const auto unless_off = [](Result<const char*, ClusterError> url) -> std::string {
    return !url.ok() && url.error().code == ErrorCode::invalid_state ? "" : value_or_throw(std::move(url));
  };
  const std::string console = unless_off(cluster.console_url(nullptr));
  return {{"bootstrapServers", admin::omit_if_empty(cluster.bootstrap_servers())},
          {"schemaRegistryUrl", admin::omit_if_empty(unless_off(cluster.schema_registry_url()))},
          {"consoleUrl", admin::omit_if_empty(console)},
          {"dataDirectory", admin::omit_if_empty(cluster.data_directory())},
          {"clientConfig", admin::omit_if_empty(config)}};
}

void write_test_line(int output, const admin::Fields& members) {
  const admin::Fields header{{"protocol", kTestProtocol}, {"version", OTTLA_VERSION}};
  const std::string text = to_json(header + members) + "\n";
  for (std::string_view rest = text; !rest.empty();) {
    const ssize_t written = retry_interrupted([&] { return ::write(output, rest.data(), rest.size()); });
    if (written < 0) return;  // the parent has gone, and the end of the input follows
    rest.remove_prefix(static_cast<size_t>(written));
  }
}

// Returns the future of the request to stop. A cluster that still starts or stops long after it ends without cleaning up.
std::future<void> watch_end_of_tests(int input) {
  constexpr std::chrono::seconds kStopTimeMax{30};
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGTERM, SIGINT, SIGHUP}) sigaddset(&signals, number);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::thread([input] {
    char ignored[256];
    while (retry_interrupted([&] { return ::read(input, ignored, sizeof(ignored)); }) > 0) {
    }
    ::kill(::getpid(), SIGTERM);
  }).detach();
  std::promise<void> stop;
  std::future<void> requested = stop.get_future();
  std::thread([signals, kStopTimeMax, stop = std::move(stop)]() mutable {
    int number = 0;
    (void)::sigwait(&signals, &number);
    stop.set_value();
    std::this_thread::sleep_for(kStopTimeMax);
    ::_exit(print_error("the cluster did not stop within 30 seconds", kNodeFailed));
  }).detach();
  return requested;
}

}  // namespace

void add_settings_options(CLI::App& command, SettingsSource& source) {
  command.add_option("--config", source.file, "A file of settings in Kafka's properties syntax.")->type_name("FILE");
  command.add_option("--set", source.assignments, "A setting that overrides the file. May be repeated.")
      ->type_name("NAME=VALUE")
      ->allow_extra_args(false);
  command.add_flag_callback(
      "--env", [&source] { source.environment = environment_of_process(); },
      "Take settings from the KAFKA_* and OTTLA_* variables, as the apache/kafka image does: KAFKA_NODE_ID sets "
      "node.id. They override the file, and --set overrides them.");
}

CLI::Option* add_topic_option(CLI::App& command, std::vector<std::string>& topics) {
  return command
      .add_option("--topic", topics, "A topic to create: orders, or orders:3 for three partitions. May be repeated.")
      ->type_name("NAME")
      ->allow_extra_args(false);
}

void write_test_error(int output, const std::string& why) { write_test_line(output, {{"error", why}}); }

int serve_test_cluster(const TestClusterOptions& options, int input, int output) {
  // Whoever kills the process group of the tests must leave this process the time to remove its directory.
  if (::isatty(input) == 0) (void)::setsid();
  (void)::signal(SIGPIPE, SIG_IGN);
  const std::future<void> stop = watch_end_of_tests(input);
  os::raise_descriptor_limit();

  std::unique_ptr<EmbeddedCluster> cluster;
  try {
    const std::vector<NewTopic> topics = read_topic_options(options.topics);
    cluster = value_or_throw(EmbeddedCluster::open(embedded_options(options)));
    write_test_line(output, prepare_for_tests(*cluster, topics));
  } catch (const CommandError& error) {
    cluster.reset();
    write_test_error(output, error.what());
    const auto* known = dynamic_cast<const OperationError*>(&error);
    return known != nullptr && known->code == ErrorCode::bad_setting ? kNodeConfigError : kNodeFailed;
  }
  stop.wait();
  const auto closed = cluster->close();
  return closed.ok() ? kNodeStopped : print_error(closed.error().text, kNodeFailed);
}

}  // namespace ottla::cli
