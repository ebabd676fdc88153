// Starts the commands that a user gives to `ottla work` and `ottla run`.
#pragma once

#include <sys/types.h>

#include <CLI/App.hpp>
#include <string>
#include <vector>

namespace ottla::cli {

// The program and its arguments, for a subcommand that allows extras.
std::vector<std::string> command_after_dashes(const CLI::App& subcommand, const std::string& program);

// Throws a CommandError unless this names a program, by its path or on the PATH.
void check_executable(const std::string& name);

// Starts a command with these variables, each as NAME=VALUE, and with the descriptor `input` as its standard input. It is
// killed when this process dies. Throws a CommandError if it cannot be run.
pid_t start_child(std::vector<std::string> command, std::vector<std::string> environment, int input);

}  // namespace ottla::cli
