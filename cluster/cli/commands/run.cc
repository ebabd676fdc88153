// ottla run: runs a command beside a cluster for tests.
//
//   ottla run -- go test ./...
//   ottla run --nodes 3 --port 9092 --topic orders:3 -- mvn verify
//
// The cluster has a process of its own, so it cleans up even if this one is killed.
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstring>
#include <memory>

#include "cluster/cli/child_process.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/test_cluster.h"
#include "cluster/server/node/config/environment.h"
#include "cluster/server/node/node_program.h"
#include "core/foundation/json/json.h"
#include "core/foundation/model/limits/local_clusters.h"
#include "core/foundation/os/os_error.h"
#include "core/foundation/os/system.h"

namespace ottla::cli {
namespace {

// As in a shell.
constexpr int kCommandNotFound = 127;
constexpr int kKilledBySignal = 128;
// As for env and timeout, so that it differs from the usual codes of a command.
constexpr int kClusterFailed = 125;

// A variable of the command, and the member of the cluster's line that has its value.
constexpr std::pair<const char*, const char*> kRunVariables[] = {
    {"KAFKA_BOOTSTRAP_SERVERS", "bootstrapServers"}, {"SCHEMA_REGISTRY_URL", "schemaRegistryUrl"},
    {"OTTLA_BOOTSTRAP", "bootstrapServers"},         {"OTTLA_CONSOLE_URL", "consoleUrl"},
    {"OTTLA_COMMAND_CONFIG", "clientConfig"},
};

int await_exit_code(pid_t child) {
  int status = 0;
  if (retry_interrupted([&] { return ::waitpid(child, &status, 0); }) < 0) return kClusterFailed;
  return WIFEXITED(status) ? WEXITSTATUS(status) : kKilledBySignal + WTERMSIG(status);
}

class ClusterProcess {
 public:
  explicit ClusterProcess(const TestClusterOptions& options) {
    std::optional<os::Pipe> to = os::open_pipe();
    std::optional<os::Pipe> from = os::open_pipe();
    if (!to || !from || (id_ = ::fork()) < 0)
      throw CommandError(std::string("cannot start the cluster: ") + std::strerror(errno));
    if (id_ == 0) {
      to->input = FileDescriptor();
      from->output = FileDescriptor();
      ::_exit(serve_test_cluster(options, to->output.number(), from->input.number()));
    }
    input_ = std::move(to->input);
    output_ = std::move(from->output);
  }

  JsonValue read_line() {
    std::string text;
    for (char letter = 0;
         retry_interrupted([&] { return ::read(output_.number(), &letter, 1); }) == 1 && letter != '\n';)
      text += letter;
    auto line = parse_json(text);
    if (!line.ok()) throw CommandError("the cluster exited before it was ready");
    if (const JsonValue* error = line->find("error")) throw CommandError(error->text());
    return std::move(*line);
  }

  // Returns its exit code, when its ports are free.
  int stop() {
    input_ = FileDescriptor();
    return await_exit_code(id_);
  }

 private:
  pid_t id_ = 0;
  FileDescriptor input_;
  FileDescriptor output_;
};

std::vector<std::string> environment_with(const JsonValue& line) {
  std::map<std::string, std::string> variables = environment_of_process();
  variables.erase("OTTLA_PROFILE");
  for (const auto& [name, member] : kRunVariables) {
    variables.erase(name);  // it would name another cluster
    if (const JsonValue* value = line.find(member)) variables[name] = value->text();
  }
  std::vector<std::string> all;
  for (const auto& [name, value] : variables) all.emplace_back(name).append("=").append(value);
  return all;
}

std::atomic<pid_t> running_command;

// The terminal sends its signals to the command, too. On macOS they have a sender like any other.
bool is_from_terminal(int number, const siginfo_t& info) {
  if (number != SIGINT && number != SIGQUIT) return false;
  const auto is_foreground = [](int terminal) { return ::tcgetpgrp(terminal) == ::getpgrp(); };
  return OTTLA_PORTABLE ? is_foreground(STDIN_FILENO) || is_foreground(STDERR_FILENO) : info.si_pid == 0;
}

void forward_signal(int number, siginfo_t* info, void*) {
  const int error = errno;
  if (const pid_t command = running_command; command != 0 && !is_from_terminal(number, *info)) ::kill(command, number);
  errno = error;
}

int run_until_exit(const std::vector<std::string>& command, const JsonValue& line) {
  // A signal may come as soon as the command runs. It waits until it can be forwarded.
  constexpr int kForwarded[] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT};
  sigset_t forwarded;
  sigemptyset(&forwarded);
  for (const int number : kForwarded) sigaddset(&forwarded, number);
  ::sigprocmask(SIG_BLOCK, &forwarded, nullptr);
  const ChildProcess child(command, environment_with(line), STDIN_FILENO);
  running_command = child.id();
  struct sigaction action{};
  action.sa_sigaction = forward_signal;
  action.sa_flags = SA_SIGINFO;
  for (const int number : kForwarded) ::sigaction(number, &action, nullptr);
  ::sigprocmask(SIG_UNBLOCK, &forwarded, nullptr);
  const int code = await_exit_code(running_command);
  running_command = 0;
  for (const int number : kForwarded) (void)::signal(number, SIG_DFL);
  return code;
}

int run_with_cluster(const TestClusterOptions& options, const std::vector<std::string>& command) {
  try {
    check_executable(command[0]);
  } catch (const CommandError& error) {
    return print_error(error.what(), kCommandNotFound);
  }
  (void)::signal(SIGCHLD, SIG_DFL);  // if the parent has ignored it, no exit code would be kept
  ClusterProcess cluster(options);
  int code = 0;
  try {
    code = run_until_exit(command, cluster.read_line());
  } catch (const CommandError& error) {
    cluster.stop();
    return print_error(error.what(), kClusterFailed);
  }
  const int ended = cluster.stop();
  if (ended == 0) return code;
  return print_error("the cluster failed with exit code " + std::to_string(ended), code != 0 ? code : kClusterFailed);
}

}  // namespace

void add_run_command(CLI::App& program, int& exit_code) {
  CLI::App* command = program.add_subcommand("run", "Runs a command against a temporary test cluster.");
  const auto options = std::make_shared<TestClusterOptions>();
  const auto name = std::make_shared<std::string>();
  command->add_option("COMMAND", *name, "The command and its arguments, after --.")->required();
  command->allow_extras();
  command->add_option("--nodes", options->node_count, "The number of nodes. Defaults to one.")
      ->type_name("NUMBER")
      ->check(CLI::Range(size_t{1}, limits::kProcessNodesMax));
  command
      ->add_option("--port", options->settings.port,
                   "The client port, instead of a free one. Additional nodes take the following ports.")
      ->type_name("PORT");
  add_topic_option(*command, options->topics);
  add_settings_options(*command, options->settings);
  command->footer(
      "The command gets the variables KAFKA_BOOTSTRAP_SERVERS, SCHEMA_REGISTRY_URL and OTTLA_CONSOLE_URL, and any "
      "ottla commands it runs use this cluster. The exit code is the command's, or 125 if the cluster fails, or 127 if "
      "there is no such command.");
  command->callback([options, name, command, &exit_code] {
    exit_code = run_with_cluster(*options, command_after_dashes(*command, *name));
  });
}

}  // namespace ottla::cli
