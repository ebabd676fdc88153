#include <unistd.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <exception>
#include <string>
#include <vector>

#include "cluster/cli/command_line.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/help.h"
#include "cluster/cli/output.h"
#include "cluster/cli/test_cluster.h"

namespace {

constexpr int kDone = 0;
constexpr int kFailed = 1;
constexpr int kUsageError = 2;  // the command line is wrong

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
      inner->footer("Also accepts " + names + "; see `ottla " + command->get_name() + " --help`.");
    }
  }
}

void parse(CLI::App& program, std::vector<std::string> words) {
  words = ottla::cli::normalize_command_line(program, std::move(words));
  program.parse(std::vector<std::string>(words.rbegin(), words.rend()));  // it takes them from the back
}

// The parent of `ottla node --test` reads only the output.
int fail_usage(const std::vector<std::string>& words, const std::string& text) {
  std::fprintf(stderr, "ottla: %s\n", text.c_str());
  if (!words.empty() && words[0] == "node" && std::ranges::count(words, "--test") > 0)
    ottla::cli::write_test_error(STDOUT_FILENO, text);
  return kUsageError;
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
  ottla::cli::add_tier_command(program);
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
  ottla::cli::add_profile_command(program);
  ottla::cli::add_completion_command(program);
  name_outer_options(program);
  // A command that is added later would inherit the footer.
  program.footer(
      "The Python package adds `ottla sql` (SQL over topics), `ottla source`, `ottla sink` and `ottla verify` "
      "(connectors), and `ottla sim` (a simulated cluster).");
  const std::vector<std::string> words(argv + 1, argv + argc);
  try {
    parse(program, words);
  } catch (const ottla::cli::UsageError& error) {
    return fail_usage(words, error.what());
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == kDone) return program.exit(error);  // --help or --version
    return fail_usage(words, ottla::cli::explain_parse_error(program, error));
  }
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) {
    std::fputs("ottla: cannot write the output\n", stderr);
    return kFailed;
  }
  return exit_code;
}

}  // namespace

// The wheel's library exports this, see .cmake/library.cmake.
extern "C" [[gnu::visibility("default")]] int ottla_program_main(int argc, char** argv) {
  ottla::cli::escape_output();
  try {
    return run(argc, argv);
  } catch (const std::exception& error) {
    ottla::cli::print_warning(error.what());
  } catch (...) {
    std::fputs("ottla: stopped by an unknown exception\n", stderr);
  }
  return kFailed;
}

int main(int argc, char** argv) { return ottla_program_main(argc, argv); }
