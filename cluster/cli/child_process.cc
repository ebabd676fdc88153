#include "cluster/cli/child_process.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include <cstring>
#include <sstream>

#include "cluster/cli/commands/commands.h"
#include "core/os/file_descriptor.h"

namespace ottla::cli {
namespace {

bool is_executable_file(const std::string& path) {
  struct stat status{};
  return ::stat(path.c_str(), &status) == 0 && S_ISREG(status.st_mode) && ::access(path.c_str(), X_OK) == 0;
}

std::vector<char*> pointers_to(std::vector<std::string>& texts) {
  std::vector<char*> pointers(texts.size() + 1);
  for (size_t i = 0; i < texts.size(); ++i) pointers[i] = texts[i].data();
  return pointers;
}

}  // namespace

// The arguments are no option of the parser, which would split one in brackets, such as "[ -f x ]", as a list.
std::vector<std::string> command_after_dashes(const CLI::App& subcommand, const std::string& program) {
  std::vector<std::string> command = subcommand.remaining();
  if (command.empty()) command = {"--"};
  if (command[0] != "--") {
    throw CLI::ValidationError(command[0],
                               "is no option of ottla " + subcommand.get_name() + "; the command follows after --");
  }
  command[0] = program;
  return command;
}

void check_executable(const std::string& name) {
  if (name.find('/') != name.npos) {
    if (is_executable_file(name)) return;
    throw CommandError("cannot run " + name + ": it is not an executable file");
  }
  const char* path = std::getenv("PATH");
  std::istringstream folders(path == nullptr ? "/bin:/usr/bin" : path);
  for (std::string folder; std::getline(folders, folder, ':');) {
    if (is_executable_file(folder.append(folder.empty() ? "" : "/").append(name))) return;
  }
  throw CommandError("cannot run " + name + ": it is not on the PATH");
}

pid_t start_child(std::vector<std::string> command, std::vector<std::string> environment, int input) {
  const auto failure = [&](int code) { return CommandError("cannot run " + command[0] + ": " + std::strerror(code)); };
  const std::vector<char*> arguments = pointers_to(command);
  const std::vector<char*> variables = pointers_to(environment);
  int ends[2];  // the child writes here why it could not run the command
  if (::pipe2(ends, O_CLOEXEC) != 0) throw failure(errno);
  const FileDescriptor errors(ends[0]);
  const pid_t child = ::fork();
  if (child == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)::signal(SIGPIPE, SIG_DFL);
    sigset_t none;
    sigemptyset(&none);
    ::sigprocmask(SIG_SETMASK, &none, nullptr);
    ::dup2(input, STDIN_FILENO);
    ::execvpe(arguments[0], arguments.data(), variables.data());
    (void)!::write(ends[1], &errno, sizeof(errno));
    ::_exit(EX_OSERR);
  }
  int error = errno;
  ::close(ends[1]);
  if (child < 0 || ::read(errors.number(), &error, sizeof(error)) > 0) throw failure(error);
  return child;
}

}  // namespace ottla::cli
