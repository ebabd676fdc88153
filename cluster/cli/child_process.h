// Starts the commands that a user gives to `ottla work` and `ottla run`.
#pragma once

#include <sys/types.h>

#include <CLI/App.hpp>
#include <string>
#include <vector>

#include "core/foundation/os/file_descriptor.h"

namespace ottla::cli {

// The program and its arguments, for a subcommand that allows extras.
std::vector<std::string> command_after_dashes(const CLI::App& subcommand, const std::string& program);

// Throws a CommandError unless this names a program, by its path or on the PATH.
void check_executable(const std::string& name);

// A command that is killed when this process dies. Its owner waits for it, and destroys this object then.
class ChildProcess {
 public:
  // Starts it with these variables, each as NAME=VALUE, and with the descriptor `input` as its standard input. Throws a
  // CommandError if it cannot be run.
  ChildProcess(std::vector<std::string> command, std::vector<std::string> environment, int input);
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;
  ~ChildProcess();

  [[nodiscard]] pid_t id() const { return id_; }

 private:
  const pid_t id_;
  // Only Linux kills a child with its parent. Elsewhere a shell does it, when its input ends.
  pid_t watcher_ = 0;
  FileDescriptor watcher_input_;
};

}  // namespace ottla::cli
