// The commands of the `ottla` program, one file each. Each adds its subcommand, whose callback does the work and throws
// a CommandError when it fails.
#pragma once

#include <CLI/App.hpp>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>

#include "core/foundation/base/result.h"

namespace ottla::cli {

// An error for the user. The program prints it as "ottla: ..." and ends with exit code 1.
class CommandError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// An error in the command line. The program prints it, and ends with exit code 2.
class UsageError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// Returns the result's value, or throws a CommandError with `prefix` followed by the error's text.
template <class T, class Error>
// NOLINTNEXTLINE(performance-unnecessary-value-param): it moves the value
T expect_ok(Result<T, Error> result, const std::string& prefix = "") {
  if (result.ok()) return std::move(result).value();
  if constexpr (std::is_same_v<Error, std::string>) {
    throw CommandError(prefix + result.error());
  } else {
    throw CommandError(prefix + result.error().text);
  }
}

// Adds a subcommand that calls run(*options). It also accepts the options of `parent`.
template <class Options, class Run>
CLI::App* add_action(CLI::App& parent, const std::string& name, const std::string& help,
                     const std::shared_ptr<Options>& options, Run run) {
  return parent.add_subcommand(name, help)->fallthrough()->callback([options, run] { run(*options); });
}

// Makes the subcommands of `command` optional, and calls `run` if none is given.
inline void set_default_action(CLI::App& command, std::function<void()> run) {
  command.require_subcommand(0, 1)->callback([&command, run = std::move(run)] {
    if (command.get_subcommands().empty()) run();
  });
}

// Arguments that may be given as options, too.
inline constexpr const char* kTopicArgument = "TOPIC,-t,--topic";
inline constexpr const char* kGroupArgument = "GROUP,-g,--group";

void add_wire_command(CLI::App& program);
void add_log_command(CLI::App& program);
void add_fault_command(CLI::App& program);
void add_demo_command(CLI::App& program);
// With --check or can-stop, its exit code is its answer.
void add_cluster_command(CLI::App& program, int& exit_code);
void add_console_command(CLI::App& program);
void add_balance_command(CLI::App& program);
// Its exit code says whether damage is left.
void add_scrub_command(CLI::App& program, int& exit_code);
// With `verify`, their exit codes say whether something is wrong.
void add_mirror_command(CLI::App& program, int& exit_code);
void add_backup_command(CLI::App& program, int& exit_code);
void add_restore_command(CLI::App& program);
void add_tier_command(CLI::App& program);
void add_upgrade_command(CLI::App& program);
void add_report_command(CLI::App& program);
void add_quorum_command(CLI::App& program);
void add_produce_command(CLI::App& program);
void add_consume_command(CLI::App& program);
void add_audit_command(CLI::App& program);
void add_work_command(CLI::App& program);
void add_topic_command(CLI::App& program);
void add_schema_command(CLI::App& program);
void add_group_command(CLI::App& program);
void add_config_command(CLI::App& program);
void add_transaction_command(CLI::App& program);
void add_health_command(CLI::App& program);
void add_invite_command(CLI::App& program);
void add_ca_command(CLI::App& program);
void add_user_command(CLI::App& program);
void add_acl_command(CLI::App& program);
void add_quota_command(CLI::App& program);
void add_profile_command(CLI::App& program);
void add_completion_command(CLI::App& program);
// It passes on the exit code of its command.
void add_run_command(CLI::App& program, int& exit_code);
// A node prints its errors itself, and sets the exit code (node/run_node.h).
void add_node_command(CLI::App& program, int& exit_code);

}  // namespace ottla::cli
