#include "cluster/server/node/node_threads.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <deque>
#include <filesystem>
#include <mutex>
#include <set>
#include <system_error>
#include <thread>

#include "cluster/server/node/config/divide_settings.h"
#include "cluster/server/node/config/endpoints.h"
#include "cluster/server/node/descriptor_budget.h"
#include "cluster/server/node/local/local_nodes.h"
#include "cluster/server/node/node_program.h"
#include "cluster/server/node/node_sink.h"
#include "cluster/server/node/run_node.h"
#include "cluster/server/node/security/invitation.h"
#include "cluster/transport/net/service_notifier.h"
#include "cluster/transport/net/thread.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/os/posix_clock.h"
#include "core/foundation/os/posix_entropy.h"

namespace ottla {
namespace {

// A controller that was just elected needs a moment to fetch the CA keys.
constexpr Duration kInvitationWaitMax = Duration::from_s(30);
constexpr std::chrono::milliseconds kInvitationRetryDelay(200);

// What the threads share. The main thread sleeps in `loop`.
struct Process {
  Loop& loop;
  LogSink& sink;
  const size_t node_count;
  std::atomic<bool> is_stopping = false;
  std::atomic<size_t> running_count = 0;
  std::mutex mutex{};  // guards the rest, and the loops of the nodes
  std::set<BrokerId> ids{};
  std::vector<std::string> errors{};
};

// What the other nodes need to know of the first one.
struct FirstNode {
  std::string address;
  std::optional<SecretsDirectory> secrets;  // if it is secure
  // The certificate names that the user has given, if the node is secure.
  std::vector<std::string> names;
  RegistryAddress registry;
};

class NodeThread final : public NodeSupervisor {
 public:
  enum class Stage : uint8_t { starting, started, ready, caught_up, ended };

  NodeThread(Process& process, size_t number, LoadedSettings settings)
      : process_(process),
        loaded_(std::move(settings)),
        directory_(first_directory(loaded_.values)),
        sink_(process.sink, node_directory_name(number), configured_node_id(loaded_.values)) {
    std::error_code ignored;  // the node's start reports it
    has_data_ = std::filesystem::exists(directory_ + "/meta.properties", ignored);
  }
  ~NodeThread() { thread_.join(); }

  // --- For the main thread

  // `first` is null for the first node itself. Otherwise it outlives the thread.
  void start(const SettingsSource& source, const FirstNode* first) {
    ++process_.running_count;
    try {
      thread_ = Thread([this, source, first] {
        int code = kNodeFailed;
        try {
          code = run(source, first);
        } catch (const std::exception& error) {  // the system has no more threads or descriptors
          on_error(error.what());
        }
        end(code);
      });
    } catch (const std::system_error& error) {
      on_error(std::string("cannot start a thread: ") + error.what());
      end(kNodeFailed);
    }
  }
  void wake() {
    const std::lock_guard lock(process_.mutex);
    if (loop_ != nullptr) loop_->wake();
  }

  [[nodiscard]] bool has_data() const { return has_data_; }
  [[nodiscard]] const std::string& directory() const { return directory_; }
  [[nodiscard]] Stage stage() const { return stage_; }
  // Each of these is written once, before the stage in its comment is reached.
  [[nodiscard]] const FirstNode& as_first_node() const { return as_first_node_; }  // started
  [[nodiscard]] const ReadyLine& ready_line() const { return ready_line_; }        // ready
  [[nodiscard]] int exit_code() const { return exit_code_; }                       // ended

  // --- NodeSupervisor

  void set_loop(Loop* loop) override {
    const std::lock_guard lock(process_.mutex);
    loop_ = loop;
  }
  [[nodiscard]] bool is_stopping() const override { return process_.is_stopping; }
  [[nodiscard]] bool is_last() const override { return process_.running_count == 1; }
  [[nodiscard]] bool has_all_nodes(const MetadataImage& image) const override {
    const std::lock_guard lock(process_.mutex);
    return std::ranges::all_of(image.brokers(), [&](const auto& each) { return process_.ids.contains(each.first); });
  }
  [[nodiscard]] std::optional<RegistryAddress> registry_elsewhere() const override { return registry_elsewhere_; }
  // The thread gets its name only now, because the job threads would have inherited it.
  void on_started(const Node& node, BrokerId id, const SecuritySetup* secure) override {
    sink_.set_id(id);
    name_this_thread("ottla-node-" + std::to_string(id.value()));
    as_first_node_.address = node.peer_address();
    as_first_node_.registry = node.registry_address();
    if (secure != nullptr) {
      as_first_node_.secrets = secure->secrets();
      as_first_node_.names = secure->given_names();
    }
    {
      const std::lock_guard lock(process_.mutex);
      process_.ids.insert(id);
    }
    reach(Stage::started);
  }
  void on_ready(const Node& node, const SecuritySetup* secure, const std::string& console_url) override {
    ready_line_.add(node, secure, console_url);
    reach(Stage::ready);
  }
  void on_caught_up() override { reach(Stage::caught_up); }
  void on_error(const std::string& text) override {
    const std::lock_guard lock(process_.mutex);
    process_.errors.push_back(sink_.name() + ": " + text);
  }

 private:
  int run(SettingsSource source, const FirstNode* first) {
    if (first != nullptr) {
      registry_elsewhere_ = first->registry;
      if (const auto prepared = prepare_to_join(*first, source); !prepared.ok()) {
        if (is_stopping()) return kNodeStopped;
        on_error(prepared.error());
        return kNodeFailed;
      }
    }
    return run_supervised_node(loaded_, source, process_.node_count, sink_, *this);
  }

  Result<void, std::string> prepare_to_join(const FirstNode& first, SettingsSource& source) {
    source = {.file = {}, .assignments = {}, .names = first.names};  // the user's token was for the first node
    std::string address = first.address;
    if (first.secrets.has_value() && !SecretsDirectory(directory_).has(secure_file::kNode)) {
      OTTLA_TRY(const Invitation invitation, wait_for_invitation(*first.secrets));
      source.token = invitation.token;
      address = invitation.address;
    }
    const auto set = loaded_.values.set(settings::kJoin.name, address, ConfigSource::static_broker);
    if (!set.ok()) return Failure(set.error().text);
    return {};
  }

  Result<Invitation, std::string> wait_for_invitation(const SecretsDirectory& secrets) const {
    PosixEntropy entropy;
    const Instant deadline = monotonic_now() + kInvitationWaitMax;
    while (true) {
      auto invitation = invite(secrets, entropy);
      if (invitation.ok()) return invitation;
      if (is_stopping() || monotonic_now() >= deadline)
        return Failure("cannot get an invitation: " + invitation.error());
      std::this_thread::sleep_for(kInvitationRetryDelay);
    }
  }

  void end(int exit_code) {
    exit_code_ = exit_code;
    --process_.running_count;
    reach(Stage::ended);
  }
  void reach(Stage stage) {
    stage_ = stage;
    process_.loop.wake();
  }

  Process& process_;
  LoadedSettings loaded_;
  const std::string directory_;
  NodeSink sink_;
  bool has_data_ = false;
  Loop* loop_ = nullptr;
  std::atomic<Stage> stage_ = Stage::starting;
  FirstNode as_first_node_;
  std::optional<RegistryAddress> registry_elsewhere_;
  ReadyLine ready_line_;
  int exit_code_ = kNodeStopped;
  Thread thread_;
};

// The main thread: it starts the nodes, waits for a signal or a failure, and stops them.
class NodeThreads {
 public:
  NodeThreads(const LoadedSettings& all, std::vector<SettingValues> divided)
      : all_(all),
        sink_(make_program_sink(all.values)),
        signals_(loop_),
        process_{.loop = loop_, .sink = *sink_, .node_count = divided.size()} {
    for (SettingValues& values : divided) {
      LoadedSettings own{.values = std::move(values), .errors = {}, .warnings = {}};
      if (nodes_.empty()) own.warnings = all.warnings;
      nodes_.emplace_back(process_, nodes_.size() + 1, std::move(own));
    }
  }

  int run(const SettingsSource& source, Instant begun) {
    if (would_bootstrap_again()) {
      return print_error(nodes_.front().directory() +
                             " has no data, but the other nodes do. It must not bootstrap a second cluster; use --join "
                             "with the address of a running node",
                         kNodeFailed);
    }
    if (start_all(source)) {
      ReadyLine line;
      for (const NodeThread& node : nodes_) line.add(node.ready_line());
      const size_t count = nodes_.size();
      line.print(std::to_string(count) + (count == 1 ? " node listens" : " nodes listen"), all_.values, begun);
      if (std::ranges::all_of(nodes_, [&](const NodeThread& node) { return wait_for(node, Stage::caught_up); }))
        notifier_.ready();
      loop_.run_until([&] { return must_stop(); });
    }
    notifier_.stopping();
    process_.is_stopping = true;
    loop_.run_until([&] {
      for (NodeThread& node : nodes_) node.wake();  // at the start, and whenever one has ended
      return process_.running_count == 0;
    });
    int code = kNodeStopped;
    for (const NodeThread& node : nodes_) code = std::max(code, node.exit_code());
    for (const std::string& error : process_.errors) print_error(error, code);
    return code;
  }

 private:
  using Stage = NodeThread::Stage;

  [[nodiscard]] bool would_bootstrap_again() const {
    return !nodes_.front().has_data() && std::ranges::any_of(nodes_, &NodeThread::has_data) &&
           join_addresses(all_.values).empty() && initial_voters(all_.values).empty();
  }

  [[nodiscard]] bool must_stop() const {
    return signals_.has_come() || std::ranges::any_of(nodes_, [](auto& node) { return node.stage() == Stage::ended; });
  }

  // False if the process has to stop instead.
  bool wait_for(const NodeThread& node, Stage stage) {
    loop_.run_until([&] { return must_stop() || node.stage() >= stage; });
    return !must_stop();
  }

  // The nodes start one after another, so that they get their ids and default ports in order. Those with data do not
  // wait until the first one is ready, because it may need their votes for that.
  bool start_all(const SettingsSource& source) {
    NodeThread& first = nodes_.front();
    first.start(source, nullptr);
    for (const bool has_data : {true, false}) {
      if (!wait_for(first, has_data ? Stage::started : Stage::ready)) return false;
      for (NodeThread& node : nodes_) {
        if (&node == &first || node.has_data() != has_data) continue;
        node.start(source, &first.as_first_node());
        if (!wait_for(node, Stage::started)) return false;
      }
    }
    return std::ranges::all_of(nodes_, [&](const NodeThread& node) { return wait_for(node, Stage::ready); });
  }

  const LoadedSettings& all_;
  const std::unique_ptr<LogSink> sink_;
  Loop loop_;
  StopSignals signals_;
  ServiceNotifier notifier_{loop_};
  Process process_;
  std::deque<NodeThread> nodes_;
};

}  // namespace

int run_node_threads(const SettingsSource& source, size_t node_count) {
  const Instant begun = monotonic_now();
  const LoadedSettings all = read_node_settings(source);
  for (const std::string& error : all.errors) print_error(error, kNodeConfigError);
  if (!all.errors.empty()) return kNodeConfigError;
  auto divided = divide_machine_settings(all.values, node_count);
  if (!divided.ok()) return print_error(divided.error().text, kNodeConfigError);
  set_up_process(node_count);
  auto checked = check_descriptor_limit(node_count, DescriptorBudget::share_min(node_count));
  if (checked.ok()) checked = check_node_directories(all.values, open_posix_disk, node_count);
  if (!checked.ok()) return print_error(checked.error().text, kNodeFailed);
  return NodeThreads(all, std::move(*divided)).run(source, begun);
}

}  // namespace ottla
