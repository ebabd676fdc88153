#include "cluster/cli/child_process.h"

#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include <cstring>
#include <sstream>

#include "cluster/cli/commands/commands.h"
#include "core/foundation/os/os_error.h"
#include "core/foundation/os/system.h"

#if !OTTLA_PORTABLE
#include <sys/prctl.h>
#endif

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

void kill_child(pid_t child) {
  ::kill(child, SIGKILL);
  (void)retry_interrupted([&] { return ::waitpid(child, nullptr, 0); });
}

pid_t start_child(std::vector<std::string> command, std::vector<std::string> environment, int input) {
  const auto failure = [&](int code) { return CommandError("cannot run " + command[0] + ": " + std::strerror(code)); };
  const std::vector<char*> arguments = pointers_to(command);
  std::vector<char*> variables = pointers_to(environment);
  std::optional<os::Pipe> errors = os::open_pipe();  // the child writes here why it could not run the command
  if (!errors) throw failure(errno);
  const pid_t child = ::fork();
  if (child == 0) {
#if !OTTLA_PORTABLE
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
#endif
    for (const int number : {SIGPIPE, SIGXFSZ})
      (void)::signal(number, SIG_DFL);  // we ignore the first, and Python both
    sigset_t none;
    sigemptyset(&none);
    ::sigprocmask(SIG_SETMASK, &none, nullptr);
    ::dup2(input, STDIN_FILENO);
    os::environment() = variables.data();
    ::execvp(arguments[0], arguments.data());
    (void)!::write(errors->input.number(), &errno, sizeof(errno));
    ::_exit(EX_OSERR);
  }
  int error = errno;
  errors->input = FileDescriptor();
  if (child < 0 || ::read(errors->output.number(), &error, sizeof(error)) > 0) throw failure(error);
  return child;
}

}  // namespace

// The arguments are no option of the parser, which would split one in brackets, such as "[ -f x ]", as a list.
std::vector<std::string> command_after_dashes(const CLI::App& subcommand, const std::string& program) {
  std::vector<std::string> command = subcommand.remaining();
  if (command.empty()) command = {"--"};
  if (command[0] != "--") {
    throw CLI::ValidationError(command[0],
                               "is not an option of ottla " + subcommand.get_name() + "; put the command after --");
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

ChildProcess::ChildProcess(std::vector<std::string> command, std::vector<std::string> environment, int input)
    : id_(start_child(std::move(command), std::move(environment), input)) {
#if OTTLA_PORTABLE
  try {
    std::optional<os::Pipe> pipe = os::open_pipe();
    if (!pipe) throw CommandError(std::string("cannot watch the command: ") + std::strerror(errno));
    // The signals of a terminal reach the watcher, too, and this process may survive them.
    watcher_ = start_child(
        {"/bin/sh", "-c", "trap '' HUP INT QUIT TERM; read -r _; kill -KILL $0 2> /dev/null", std::to_string(id_)}, {},
        pipe->output.number());
    watcher_input_ = std::move(pipe->input);
  } catch (const CommandError&) {
    kill_child(id_);
    throw;
  }
#endif
}

ChildProcess::~ChildProcess() {
  if (watcher_ != 0) kill_child(watcher_);
}

}  // namespace ottla::cli
