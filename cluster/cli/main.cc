#include <unistd.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <exception>
#include <stdexcept>
#include <string>

#include "cluster/cli/child_process.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/help.h"
#include "cluster/cli/output.h"
#include "cluster/cli/test_cluster.h"

namespace {

constexpr int kDone = 0;
constexpr int kFailed = 1;
constexpr int kUsageError = 2;  // the command line is wrong

struct UsageError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Names the commands there are when one is missing or misspelt. The parser would only report that it did not expect the
// word.
void check_commands(const CLI::App& program, int argc, char** argv) {
  const CLI::App* at = &program;
  std::string path = "ottla";
  for (int i = 1; i == argc || argv[i][0] != '-'; ++i) {
    const CLI::App* next = nullptr;
    std::string there;
    for (const CLI::App* command : at->get_subcommands([](const CLI::App*) { return true; })) {
      if (i < argc && command->get_name() == argv[i]) next = command;
      if (command->get_group().empty()) continue;  // hidden
      there += (there.empty() ? "" : ", ") + command->get_name();
    }
    if (there.empty() || (i == argc && at->get_require_subcommand_min() == 0)) return;
    if (i == argc) throw UsageError(path.append(" needs a command: ").append(there).append("; --help says more"));
    if (const std::string name = argv[i]; i == 1 && (name == "sim" || name == "sql")) {
      throw UsageError(
          std::string(name)
              .append(" comes with the Python package; after `make test` it is build/python-env/bin/ottla ")
              .append(name));
    }
    if (next == nullptr && at->get_name() == "backup") return;  // the word is its archive
    if (next == nullptr) {
      throw UsageError(path.append(" has no command \"").append(argv[i]).append("\", only ").append(there));
    }
    at = next;
    path += " " + at->get_name();
  }
}

// `ottla group list` takes the options of `ottla group`, too. Its own help would not say so.
void name_outer_options(CLI::App& program) {
  const auto all = [](const CLI::App*) { return true; };
  for (CLI::App* command : program.get_subcommands(all)) {
    std::string names;
    for (const CLI::Option* option : command->get_options()) {
      if (option != command->get_help_ptr() && !option->get_group().empty())
        names += (names.empty() ? "" : ", ") + option->get_name();
    }
    for (CLI::App* inner : command->get_subcommands(all)) {
      if (!inner->get_fallthrough() || names.empty()) continue;
      inner->footer("Also takes " + names + "; `ottla " + command->get_name() + " --help` explains them.");
    }
  }
}

// After an unknown option, CLI11 takes its value for the command to run, and would complain of the real command.
void parse(CLI::App& program, int argc, char** argv) {
  try {
    program.parse(argc, argv);
  } catch (const CLI::ExtrasError&) {
    for (const CLI::App* command : program.get_subcommands()) {
      if (command->get_allow_extras()) (void)ottla::cli::command_after_dashes(*command, "");
    }
    throw;
  }
}

int run(int argc, char** argv) {
  CLI::App program("Kafka's little sister: a Kafka-compatible broker cluster in one small library.", "ottla");
  program.formatter_fn([](const CLI::App* command, const std::string& path, CLI::AppFormatMode) {
    return ottla::cli::help_text(*command, path);
  });
  program.set_version_flag("--version", std::string("ottla ") + OTTLA_VERSION);
  program.require_subcommand(1);
  int exit_code = kDone;
  ottla::cli::add_node_command(program, exit_code);
  ottla::cli::add_run_command(program, exit_code);
  ottla::cli::add_produce_command(program);
  ottla::cli::add_consume_command(program);
  ottla::cli::add_work_command(program);
  ottla::cli::add_cluster_command(program, exit_code);
  ottla::cli::add_console_command(program);
  ottla::cli::add_balance_command(program);
  ottla::cli::add_scrub_command(program, exit_code);
  ottla::cli::add_mirror_command(program, exit_code);
  ottla::cli::add_backup_command(program, exit_code);
  ottla::cli::add_restore_command(program);
  ottla::cli::add_quorum_command(program);
  ottla::cli::add_upgrade_command(program);
  ottla::cli::add_topic_command(program);
  ottla::cli::add_schema_command(program);
  ottla::cli::add_group_command(program);
  ottla::cli::add_config_command(program);
  ottla::cli::add_transaction_command(program);
  ottla::cli::add_health_command(program);
  ottla::cli::add_invite_command(program);
  ottla::cli::add_ca_command(program);
  ottla::cli::add_user_command(program);
  ottla::cli::add_acl_command(program);
  ottla::cli::add_audit_command(program);
  ottla::cli::add_quota_command(program);
  ottla::cli::add_report_command(program);
  ottla::cli::add_fault_command(program);
  ottla::cli::add_demo_command(program);
  ottla::cli::add_log_command(program);
  ottla::cli::add_wire_command(program);
  ottla::cli::add_completion_command(program);
  name_outer_options(program);
  // A command that is added later would inherit the footer.
  program.footer("The Python package adds `ottla sql` (SQL over topics) and `ottla sim` (a simulated cluster).");
  try {
    check_commands(program, argc, argv);
    parse(program, argc, argv);
  } catch (const UsageError& usage_error) {
    std::fprintf(stderr, "ottla: %s\n", usage_error.what());
    return kUsageError;
  } catch (const CLI::ParseError& error) {
    if (program.exit(error) == 0) return kDone;
    // Its parent reads only the output.
    const std::vector<std::string_view> words(argv, argv + argc);
    if (argc > 1 && words[1] == "node" && std::ranges::count(words, "--test") > 0)
      ottla::cli::write_test_error(STDOUT_FILENO, error.what());
    return kUsageError;
  }
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) {
    std::fputs("ottla: cannot write the output\n", stderr);
    return kFailed;
  }
  return exit_code;
}

}  // namespace

int main(int argc, char** argv) {
  ottla::cli::escape_output();
  try {
    return run(argc, argv);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "ottla: %s\n", ottla::printable(error.what()).c_str());
  } catch (...) {
    std::fputs("ottla: stopped by an unknown exception\n", stderr);
  }
  return kFailed;
}
