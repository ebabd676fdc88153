#include "cluster/server/node/run_node.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <optional>

#include "cluster/server/node/config/resource_limits.h"
#include "cluster/server/node/heap_trimmer.h"
#include "cluster/server/node/local/local_nodes.h"
#include "cluster/server/node/log_line.h"
#include "cluster/server/node/membership/startup_logger.h"
#include "cluster/server/node/node_console.h"
#include "cluster/server/node/node_program.h"
#include "cluster/server/node/process_metrics.h"
#include "cluster/server/node/security/node_authenticator.h"
#include "cluster/server/node/security/startup_security.h"
#include "cluster/server/node/spdlog_sink.h"
#include "cluster/transport/net/job_threads.h"
#include "cluster/transport/net/loop.h"
#include "cluster/transport/net/network_threads.h"
#include "cluster/transport/net/service_notifier.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/settings_load.h"
#include "core/foundation/os/posix_clock.h"
#include "core/foundation/os/posix_entropy.h"
#include "core/foundation/os/system.h"

namespace ottla {
namespace {

constexpr size_t kJobThreads = 6;  // syncs, cold reads and compaction wait for the disk most of the time
constexpr Duration kDrainMax = Duration::from_s(5);

std::string joined(const std::vector<std::string>& parts) {
  std::string text;
  for (const std::string& part : parts) text += (text.empty() ? "" : ", ") + part;
  return text;
}

int report_error(NodeSupervisor* supervisor, const std::string& text, int code) {
  if (supervisor == nullptr) return print_error(text, code);
  supervisor->on_error(text);
  return code;
}

// Completes and checks the settings, and makes the files of a secure node. The error is an exit code.
Result<StartupSecurity, int> prepare(LoadedSettings& loaded, const SettingsSource& source, size_t node_count,
                                     NodeSupervisor* supervisor) {
  StartupSecurity secure;
  if (loaded.errors.empty()) {
    PosixEntropy entropy;
    auto prepared = prepare_startup(loaded.values, source, node_count, entropy);
    if (!prepared.ok()) {
      const int code = prepared.error().code == ErrorCode::bad_setting ? kNodeConfigError : kNodeFailed;
      return Failure(report_error(supervisor, prepared.error().text, code));
    }
    secure = std::move(*prepared);
  }
  validate_combined_settings(loaded);
  for (const std::string& error : loaded.errors) report_error(supervisor, error, kNodeConfigError);
  if (!loaded.errors.empty()) return Failure(int{kNodeConfigError});
  return secure;
}

// Runs the nodes of one loop: a single node with links to others, or a cluster for tests.
class NodeRunner {
 public:
  struct Options {
    OpenDisk open_disk = open_posix_disk;
    size_t node_count = 1;
    bool is_dev = false;
    MakeDevFaults make_faults = nullptr;  // needed if is_dev
    size_t nodes_in_process = 1;
    NodeSupervisor* supervisor = nullptr;  // null: the loop has the process to itself
    Instant begun{};
  };

  NodeRunner(LoadedSettings& loaded, StartupSecurity secure, LogSink& sink, Options options)
      : loaded_(loaded), secure_(std::move(secure)), options_(std::move(options)), sink_(sink), threads_(kJobThreads) {
    if (options_.is_dev) faults_ = options_.make_faults(loop_);
    if (!options_.is_dev) make_links();
    if (supervisor_ == nullptr) signals_.emplace(loop_), notifier_.emplace(loop_);
    if (supervisor_ != nullptr) supervisor_->set_loop(&loop_);
  }
  ~NodeRunner() noexcept(false) {
    if (faults_) faults_->close();
    if (supervisor_ != nullptr) supervisor_->set_loop(nullptr);
  }

  int run() {
    for (const std::string& warning : loaded_.warnings) sink_.warn("a setting has no effect", {{"text", warning}});
    if (notifier_) notifier_->status(text(Readiness::starting));
    if (const auto started = start_nodes(); !started.ok()) {
      if (secure_.files) secure_.files->undo();
      return is_stopping() ? kNodeStopped : report_error(supervisor_, started.error(), kNodeFailed);
    }
    Node& first = *nodes_->node(1);
    SecuritySetup* const secure = secure_.files ? &*secure_.files : nullptr;
    if (supervisor_ != nullptr) supervisor_->on_started(first, id(), secure);
    std::optional<StartupLogger> report;
    if (links_ != nullptr) report.emplace(loop_, first, loaded_.values, sink_);
    loop_.run_until([this] { return is_stopping() || nodes_->ready() || failure(); });
    if (!is_stopping() && !failure()) {
      if (report.has_value()) report->end();
      const auto finished = SecuritySetup::finish(secure, first);
      if (!finished.ok()) return report_error(supervisor_, finished.error(), kNodeFailed);
      if (faults_) console_names_ = publish_console(loop_, sink_, nodes_->nodes(), console_url());
      supervisor_ != nullptr ? supervisor_->on_ready(first, secure, console_url()) : print_ready(secure);
      // From here on a node may be gone, and `first` with it.
      if (console_ != nullptr && faults_) console_->offer(*faults_);
      await_catch_up();
    }
    std::optional<HeapTrimmer> trimmer;
    if (supervisor_ == nullptr || !supervisor_->registry_elsewhere()) trimmer.emplace(loop_);  // in the first node
    loop_.run_until([this] { return is_stopping() || failure(); });
    // A node that has failed has already synced what it could, so only the message is left.
    if (failure()) return report_error(supervisor_, failure()->text, kNodeFailed);
    sink_.info("stopping");
    if (console_ != nullptr) console_->close();
    if (faults_) faults_->close();
    if (notifier_) notifier_->stopping();
    supervisor_ != nullptr ? stop_beside_others(first) : nodes_->stop(kDrainMax);
    loop_.run_until([this] { return nodes_->stopped(); });
    sink_.info("stopped");
    return kNodeStopped;
  }

 private:
  // The network threads take their turn first, so that the links and the host see their reports in the same round.
  void make_links() {
    const size_t node_count = options_.nodes_in_process;
    const NetworkThreads::Resources resources{
        .spare_cores = spare_cores(node_count),
        .memory_size = memory_budget(loaded_.values, node_count).of(MemoryPart::network_buffers)};
    network_threads_.emplace(loop_, loaded_.values, resources, sink_);
    links_ = Links::make(loop_, threads_, sink_);
    links_->use_network_threads(*network_threads_);
  }

  void await_catch_up() {
    const auto is_caught_up = [this] {
      return std::ranges::all_of(nodes_->nodes(),
                                 [](const Node* node) { return node->readiness() == Readiness::ready; });
    };
    if (notifier_) notifier_->status(text(Readiness::catching_up));
    if (!is_caught_up()) loop_.run_until([&] { return is_stopping() || failure() || is_caught_up(); });
    if (is_caught_up()) notifier_ ? notifier_->ready() : supervisor_->on_caught_up();
  }

  // The only voter stays until the other nodes of its process have ended. Without a controller they could not leave the
  // ISRs, and the other machines could not take writes.
  void stop_beside_others(Node& node) {
    if (supervisor_->has_all_nodes(*node.broker().image())) return node.stop(kDrainMax, Broker::Stop::whole_cluster);
    if (node.broker().voters() == std::vector{id()}) loop_.run_until([this] { return supervisor_->is_last(); });
    node.stop(kDrainMax);
  }

  [[nodiscard]] bool is_stopping() const {
    return supervisor_ != nullptr ? supervisor_->is_stopping() : signals_->has_come();
  }
  [[nodiscard]] BrokerId id() const { return BrokerId(static_cast<int32_t>(loaded_.values.get(settings::kNodeId))); }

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
    if (network_threads_) options.network_threads = &*network_threads_;
    options.open_disk = [this](const std::string& name) -> IoResult<std::unique_ptr<Disk>> {
      if (secure_.directory.disk != nullptr && name == secure_.directory.name) return std::move(secure_.directory.disk);
      return options_.open_disk(name);
    };
    options.links = links_.get();
    options.has_default_metrics_port = true;
    options.nodes_in_process = options_.nodes_in_process;
    options.is_cancelled = [this] { return is_stopping(); };
    if (supervisor_ != nullptr) options.registry_elsewhere = supervisor_->registry_elsewhere();
    if (const auto found = find_cluster_by_secret(secure_, options, loop_); !found.ok())
      return Failure(found.error().text);
    options.incarnation = secure_.incarnation;
    if (secure_.files) secure_.files->apply_to(options);
    if (secure_.files && links_ != nullptr) OTTLA_TRY_DONE(secure_links());
    if (authenticator_) options.awaits_ca_keys = [this] { return authenticator_->awaits_ca_keys(); };
    options.write_metrics = [this](PrometheusPage& page) {
      if (console_ != nullptr) write_console_metrics(page, console_->counts());
      write_rotation_metrics(page, authenticator_ ? authenticator_->rotation_stage() : RotationStage::none);
    };
    auto nodes = faults_ ? faults_->start_nodes(options, options_.node_count) : LocalNodes::start(loop_, options, 1);
    if (!nodes.ok()) return Failure(nodes.error().text);
    nodes_ = std::move(*nodes);
    if (!options.registry_elsewhere.has_value()) {  // the first node of a process has its HTTP ports
      auto console = open_node_console(loop_, options, nodes_->nodes());
      if (!console.ok()) return Failure(console.error().text);
      console_ = std::move(*console);
    }
    if (console_ != nullptr) {
      console_->on_limit([this](Limit limit, std::string_view user) {
        if (const auto running = nodes_->nodes(); !running.empty())
          report_limit(running.front()->broker().sink(), limit, user);
      });
      audit_console(*console_, *nodes_);
    }
    if (!authenticator_) return {};
    return authenticator_->attach(*nodes_->node(1), id());
  }

  // An invited node has the id that its certificate names.
  Result<void, std::string> secure_links() {
    OTTLA_TRY_DONE(
        authenticator_.emplace(loop_, threads_, *links_, *secure_.files, BootstrapSecret(loaded_.values), sink_)
            .open());
    SettingValues& node = loaded_.values;
    if (authenticator_->id() == kNoBroker || node.source(settings::kNodeId.name) != ConfigSource::default_config)
      return {};
    OTTLA_ASSERT(
        node.set(settings::kNodeId.name, std::to_string(authenticator_->id().value()), ConfigSource::static_broker)
            .ok());
    return {};
  }

  [[nodiscard]] std::string console_url() const { return console_ == nullptr ? "" : console_->url(); }

  void print_ready(const SecuritySetup* secure) const {
    ReadyLine line;
    for (const Node* node : nodes_->nodes()) line.add(*node, secure, console_url());
    const std::string who = options_.node_count == 1 ? "node " + std::to_string(id().value()) + " listens"
                                                     : std::to_string(options_.node_count) + " nodes listen";
    line.print(who, loaded_.values, options_.begun);
  }

  LoadedSettings& loaded_;
  StartupSecurity secure_;
  const Options options_;
  NodeSupervisor* const supervisor_ = options_.supervisor;
  LogSink& sink_;
  PosixEntropy entropy_;
  JobThreads threads_;
  Loop loop_;
  // Under a supervisor, the process has neither stop signals nor a service notifier.
  std::optional<StopSignals> signals_;
  std::optional<ServiceNotifier> notifier_;
  // A cluster for tests has neither network threads nor links.
  std::optional<NetworkThreads> network_threads_;
  std::unique_ptr<Links> links_;
  std::optional<NodeAuthenticator> authenticator_;
  std::unique_ptr<DevFaults> faults_;  // only a cluster for tests has them
  std::unique_ptr<LocalNodes> nodes_;
  std::unique_ptr<console::Console> console_;  // null: it is off
  std::vector<std::unique_ptr<LocalName>> console_names_;
};

}  // namespace

void set_up_process(size_t loop_count) {
  os::set_up_heap(loop_count);
  os::raise_descriptor_limit();
  kj::UnixEventPort::captureSignal(SIGTERM);
  kj::UnixEventPort::captureSignal(SIGINT);
}

std::unique_ptr<LogSink> make_program_sink(const SettingValues& settings) {
  const LogFormat format = settings.get(settings::kLogFormat) == "json" ? LogFormat::json : LogFormat::logfmt;
  return std::make_unique<SpdlogSink>(format, log_level(settings.get(settings::kLogLevel)));
}

int print_error(const std::string& text, int code) {
  (void)std::fprintf(stderr, "ottla: %s\n", text.c_str());
  return code;
}

StopSignals::StopSignals(Loop& loop) : loop_(loop), terminated_(watch(SIGTERM)), interrupted_(watch(SIGINT)) {}

kj::Promise<void> StopSignals::watch(int number) {
  return loop_.port()
      .onSignal(number)
      .then([this, number](siginfo_t) {
        if (has_come_) ::_exit(kNodeFailed);
        has_come_ = true;
        return watch(number);
      })
      .eagerlyEvaluate(nullptr);
}

void ReadyLine::add(const Node& node, const SecuritySetup* secure, const std::string& console_url) {
  if (console_url_.empty()) console_url_ = console_url;
  listeners_.insert(listeners_.end(), node.listeners().begin(), node.listeners().end());
  if (!node.metrics_address().empty()) metrics_.push_back(node.metrics_address());
  if (registry_url_.empty()) registry_url_ = node.registry_url();
  if (secure != nullptr && secure->secrets().has(secure_file::kAdminConfig)) {
    admin_config_ = secure->secrets().path(secure_file::kAdminConfig);
  }
}

void ReadyLine::add(const ReadyLine& other) {
  listeners_.insert(listeners_.end(), other.listeners_.begin(), other.listeners_.end());
  metrics_.insert(metrics_.end(), other.metrics_.begin(), other.metrics_.end());
  if (admin_config_.empty()) admin_config_ = other.admin_config_;
  if (registry_url_.empty()) registry_url_ = other.registry_url_;
  if (console_url_.empty()) console_url_ = other.console_url_;
}

void ReadyLine::print(const std::string& who, const SettingValues& settings, Instant begun) const {
  std::string text = "ottla " OTTLA_VERSION ": " + who + " at " + joined(listeners_);
  if (!metrics_.empty()) text += ", metrics at " + joined(metrics_);
  if (!admin_config_.empty()) text += ", the admin's credentials in " + admin_config_;
  text += ", data in " + directories_text(settings) + ", ready after " +
          std::to_string((monotonic_now() - begun).ms()) + " ms";
  if (!registry_url_.empty()) text += "\nschema registry at " + registry_url_;
  if (!console_url_.empty()) text += "\nconsole at " + console_url_;
  (void)std::printf("%s\n", text.c_str());
  (void)std::fflush(stdout);
}

int run_supervised_node(LoadedSettings& loaded, const SettingsSource& source, size_t nodes_in_process, LogSink& sink,
                        NodeSupervisor& supervisor) {
  auto secure = prepare(loaded, source, 1, &supervisor);
  if (!secure.ok()) return secure.error();
  return NodeRunner(loaded, std::move(*secure), sink, {.nodes_in_process = nodes_in_process, .supervisor = &supervisor})
      .run();
}

int run_node(const SettingsSource& source, MakeDevFaults make_faults, const OpenDisk& open_disk, size_t dev_nodes) {
  const size_t node_count = std::max<size_t>(dev_nodes, 1);
  const Instant begun = monotonic_now();
  LoadedSettings loaded = read_node_settings(source);
  if (dev_nodes == 1 && (!join_addresses(loaded.values).empty() || !initial_voters(loaded.values).empty()))
    loaded.errors.emplace_back("--dev: runs a standalone cluster, but the settings name other nodes; remove them");
  auto secure = prepare(loaded, source, node_count, nullptr);
  if (!secure.ok()) return secure.error();
  set_up_process(1);
  const std::unique_ptr<LogSink> sink = make_program_sink(loaded.values);
  return NodeRunner(loaded, std::move(*secure), *sink,
                    {.open_disk = open_disk,
                     .node_count = node_count,
                     .is_dev = dev_nodes > 0,
                     .make_faults = make_faults,
                     .begun = begun})
      .run();
}

}  // namespace ottla
