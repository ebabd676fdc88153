#include "cluster/node/run_node.h"

#include <malloc.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <optional>

#include "cluster/net/job_threads.h"
#include "cluster/net/loop.h"
#include "cluster/node/local/local_nodes.h"
#include "cluster/node/membership/startup_logger.h"
#include "cluster/node/security/node_authenticator.h"
#include "cluster/node/security/startup_security.h"
#include "cluster/node/spdlog_sink.h"
#include "core/model/settings_handles.h"
#include "core/model/settings_load.h"
#include "core/os/posix_clock.h"
#include "core/os/posix_entropy.h"

namespace ottla {
namespace {

constexpr size_t kJobThreads = 4;  // syncs, cold reads and compaction wait for the disk most of the time
constexpr Duration kDrainMax = Duration::from_s(5);

// By default the heap returns large free blocks to the system. The page faults at the next use of such a block take
// longer than the work on it, so here the heap keeps them. There are few arenas, because each keeps free memory of its
// own.
void set_up_heap() {
  (void)::mallopt(M_MMAP_THRESHOLD, 64 * 1024 * 1024);
  (void)::mallopt(M_TRIM_THRESHOLD, 16 * 1024 * 1024);
  (void)::mallopt(M_ARENA_MAX, 2);
}

// The soft limit protects programs that use select(). We do not, so we take the hard limit.
void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

LogLevel level_of(std::string_view name) {
  if (name == "debug") return LogLevel::debug;
  if (name == "warn") return LogLevel::warn;
  return name == "error" ? LogLevel::error : LogLevel::info;
}

int print_error(const std::string& text, int code) {
  (void)std::fprintf(stderr, "ottla: %s\n", text.c_str());
  return code;
}

std::string joined(const std::vector<std::string>& parts) {
  std::string text;
  for (const std::string& part : parts) text += (text.empty() ? "" : ", ") + part;
  return text;
}

class NodeRunner {
 public:
  NodeRunner(LoadedSettings& loaded, const OpenDisk& open_disk, size_t node_count, StartupSecurity secure,
             Instant begun)
      : loaded_(loaded),
        secure_(std::move(secure)),
        open_disk_(open_disk),
        node_count_(node_count),
        begun_(begun),
        sink_(loaded.values.get(settings::kLogFormat) == "json" ? LogFormat::json : LogFormat::logfmt,
              level_of(loaded.values.get(settings::kLogLevel))),
        threads_(kJobThreads) {
    if (node_count == 1) links_ = Links::make(loop_, threads_, sink_);
  }

  int run() {
    for (const std::string& warning : loaded_.warnings) sink_.warn("a setting has no effect", {{"text", warning}});
    auto terminated = on_signal(SIGTERM);
    auto interrupted = on_signal(SIGINT);
    if (const auto started = start_nodes(); !started.ok()) {
      if (secure_.files) secure_.files->undo();
      return stopping_ ? kNodeStopped : print_error(started.error(), kNodeFailed);
    }
    std::optional<StartupLogger> report;
    if (links_ != nullptr) report.emplace(loop_, *nodes_->nodes().front(), loaded_.values, sink_);
    loop_.run_until([this] { return stopping_ || nodes_->ready() || failure(); });
    if (!stopping_ && !failure()) {
      if (report.has_value()) report->end();
      const auto finished = SecuritySetup::finish(secure_.files ? &*secure_.files : nullptr, *nodes_->node(1));
      if (!finished.ok()) return print_error(finished.error(), kNodeFailed);
      print_ready();
    }
    loop_.run_until([this] { return stopping_ || failure(); });
    // A node that has failed has already synced what it could, so only the message is left.
    if (failure()) return print_error(failure()->text, kNodeFailed);
    sink_.info("stopping");
    nodes_->stop(kDrainMax);
    loop_.run_until([this] { return nodes_->stopped(); });
    sink_.info("stopped");
    return kNodeStopped;
  }

 private:
  kj::Promise<void> on_signal(int number) {
    return loop_.port()
        .onSignal(number)
        .then([this, number](siginfo_t) {
          if (stopping_) ::_exit(kNodeFailed);
          stopping_ = true;
          return on_signal(number);
        })
        .eagerlyEvaluate(nullptr);
  }

  [[nodiscard]] std::optional<StartError> failure() const {
    if (authenticator_ && !authenticator_->removal_reason().empty())
      return StartError{authenticator_->removal_reason()};
    return nodes_->failed();
  }

  Result<void, std::string> start_nodes() {
    NodeOptions options;
    options.settings = &loaded_.values;
    options.sink = &sink_;
    options.entropy = &entropy_;
    options.threads = &threads_;
    options.open_disk = [this](const std::string& name) -> IoResult<std::unique_ptr<Disk>> {
      if (secure_.directory.disk != nullptr && name == secure_.directory.name) return std::move(secure_.directory.disk);
      return open_disk_(name);
    };
    options.links = links_.get();
    options.incarnation = secure_.incarnation;
    options.is_cancelled = [this] { return stopping_; };
    if (secure_.files) secure_.files->apply_to(options);
    if (secure_.files && links_ != nullptr) OTTLA_TRY_DONE(secure_links());
    auto nodes = LocalNodes::start(loop_, options, node_count_);
    if (!nodes.ok()) return Failure(nodes.error().text);
    nodes_ = std::move(*nodes);
    if (!authenticator_) return {};
    return authenticator_->attach(*nodes_->node(1),
                                  BrokerId(static_cast<int32_t>(loaded_.values.get(settings::kNodeId))));
  }

  // An invited node has the id that its certificate names.
  Result<void, std::string> secure_links() {
    OTTLA_TRY_DONE(authenticator_.emplace(loop_, threads_, *links_, *secure_.files, sink_).open());
    SettingValues& node = loaded_.values;
    if (authenticator_->id() == kNoBroker || node.source(settings::kNodeId.name) != ConfigSource::default_config)
      return {};
    OTTLA_ASSERT(
        node.set(settings::kNodeId.name, std::to_string(authenticator_->id().value()), ConfigSource::static_broker)
            .ok());
    return {};
  }

  void print_ready() {
    std::vector<std::string> listeners;
    std::vector<std::string> metrics;
    for (const Node* node : nodes_->nodes()) {
      listeners.insert(listeners.end(), node->listeners().begin(), node->listeners().end());
      if (!node->metrics_address().empty()) metrics.push_back(node->metrics_address());
    }
    const std::string who = node_count_ == 1
                                ? "node " + std::to_string(loaded_.values.get(settings::kNodeId)) + " listens"
                                : std::to_string(node_count_) + " nodes listen";
    std::string text = "ottla " OTTLA_VERSION ": " + who + " at " + joined(listeners);
    if (!metrics.empty()) text += ", metrics at " + joined(metrics);
    if (secure_.files && secure_.files->secrets().has(secure_file::kAdminConfig)) {
      text += ", the admin's credentials in " + secure_.files->secrets().path(secure_file::kAdminConfig);
    }
    text += ", data in " + directories_text(loaded_.values) + ", ready after " +
            std::to_string((monotonic_now() - begun_).ms()) + " ms";
    (void)std::printf("%s\n", text.c_str());
    (void)std::fflush(stdout);
  }

  LoadedSettings& loaded_;
  StartupSecurity secure_;
  const OpenDisk& open_disk_;
  size_t node_count_;
  Instant begun_;
  SpdlogSink sink_;
  PosixEntropy entropy_;
  JobThreads threads_;
  Loop loop_;
  std::unique_ptr<Links> links_;  // several nodes of one process have none
  std::optional<NodeAuthenticator> authenticator_;
  std::unique_ptr<LocalNodes> nodes_;
  bool stopping_ = false;
};

}  // namespace

int run_node(const SettingsSource& source, const OpenDisk& open_disk, size_t node_count) {
  const Instant begun = monotonic_now();
  LoadedSettings loaded = read_node_settings(source);
  StartupSecurity secure;
  if (loaded.errors.empty()) {
    PosixEntropy entropy;
    auto prepared = prepare_startup(loaded.values, source, node_count, entropy);
    if (!prepared.ok())
      return print_error(prepared.error().text,
                         prepared.error().code == ErrorCode::bad_setting ? kNodeConfigError : kNodeFailed);
    secure = std::move(*prepared);
  }
  validate_combined_settings(loaded);
  for (const std::string& error : loaded.errors) print_error(error, kNodeConfigError);
  if (!loaded.errors.empty()) return kNodeConfigError;
  set_up_heap();
  raise_descriptor_limit();
  // This comes before any thread starts, because threads inherit the signal mask.
  kj::UnixEventPort::captureSignal(SIGTERM);
  kj::UnixEventPort::captureSignal(SIGINT);
  return NodeRunner(loaded, open_disk, node_count, std::move(secure), begun).run();
}

}  // namespace ottla
