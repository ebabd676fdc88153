#include "cluster/server/embedded/standalone_console.h"

#include <system_error>

#include "cluster/server/console/console.h"
#include "cluster/server/embedded/loop_thread.h"

namespace ottla {

// The console lives on the loop's thread.
struct StandaloneConsole::Components {
  CallbackSink sink{nullptr, LogLevel::error};
  std::optional<JobThreads> jobs;
  std::unique_ptr<LoopThread> thread;
  std::unique_ptr<console::Console> console;
};

StandaloneConsole::StandaloneConsole() : components_(std::make_unique<Components>()) {}

StandaloneConsole::~StandaloneConsole() {
  if (components_->thread != nullptr) components_->thread->call([this](Loop&) { components_->console.reset(); });
}

Result<std::unique_ptr<StandaloneConsole>, ClusterError> StandaloneConsole::open(console::Options options) {
  std::unique_ptr<StandaloneConsole> made(new StandaloneConsole);
  Components& parts = *made->components_;
  try {
    parts.jobs.emplace(2);
  } catch (const std::system_error& error) {
    return Failure(ClusterError{ErrorCode::out_of_resources, std::string("cannot start a thread: ") + error.what()});
  }
  auto thread = LoopThread::start();
  if (!thread.ok()) return Failure(ClusterError{ErrorCode::out_of_resources, thread.error()});
  parts.thread = std::move(*thread);
  std::optional<ClusterError> failure;
  parts.thread->call([&](Loop& loop) {
    auto opened = console::Console::open(loop, *parts.jobs, parts.sink, std::move(options));
    if (opened.ok()) parts.console = std::move(*opened);
    if (!opened.ok()) failure = ClusterError{opened.error().code, opened.error().text};
  });
  if (failure) return Failure(std::move(*failure));
  return made;
}

std::string StandaloneConsole::url(const std::string& page) const {
  std::string url;
  components_->thread->call([&](Loop&) { url = components_->console->url(page); });
  return url;
}

}  // namespace ottla
