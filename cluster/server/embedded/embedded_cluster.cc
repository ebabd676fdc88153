#include "cluster/server/embedded/embedded_cluster.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <set>
#include <system_error>
#include <utility>

#include "cluster/server/embedded/ephemeral_directory.h"
#include "cluster/server/embedded/loop_thread.h"
#include "cluster/server/faults/control.h"
#include "cluster/server/node/config/data_directory.h"
#include "cluster/server/node/config/divide_settings.h"
#include "cluster/server/node/local/local_nodes.h"
#include "cluster/server/node/local/under_replicated.h"
#include "cluster/server/node/log_line.h"
#include "cluster/server/node/node_console.h"
#include "cluster/server/node/security/security_setup.h"
#include "cluster/transport/bucket/open_bucket.h"
#include "cluster/transport/net/job_threads.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/handles/tiering.h"
#include "core/foundation/model/limits/jobs.h"
#include "core/foundation/model/limits/local_clusters.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/model/settings_load.h"
#include "core/foundation/os/posix_disk.h"
#include "core/foundation/os/posix_entropy.h"

namespace ottla {
namespace {

constexpr size_t kJobThreads = limits::kUserJobsMax + 2;  // one each for syncs and metadata (job_scheduler.h)
// Longest time that close() waits for clients that do not read their responses. It is short, because these clients
// belong to the same program. Acknowledged records are synced in any case.
constexpr Duration kDrainMax = Duration::from_ms(50);

bool is_configured(const SettingValues& settings, std::string_view name) {
  return settings.source(name) == ConfigSource::static_broker;
}

using SettingPairs = decltype(ClusterOptions::settings);

// Sets the values that only this node has, which must have passed check_own_setting().
void set_own_settings(const SettingPairs& all, size_t number, SettingValues& node) {
  for (const auto& [name, value] : all) {
    const auto own = parse_own_setting_name(trim_whitespace(name));
    if (!own || own->number != number) continue;
    const auto set = set_static(node, own->name, trim_whitespace(value));
    OTTLA_ASSERT(set.ok(), name);
  }
}

// Returns a warning, like set_static().
Result<std::string, SettingError> check_own_setting(const OwnSettingName& own, std::string_view value,
                                                    size_t node_count) {
  const std::string prefix = "node " + std::to_string(own.number) + ": ";
  SettingValues trial(SettingScope::node, SettingProfile::embedded);
  auto warning = set_static(trial, own.name, value);
  if (!warning.ok()) return Failure(SettingError{warning.error().code, prefix + warning.error().text});
  OTTLA_TRY_DONE(check_may_differ(own.name));
  if (own.number >= 1 && own.number <= node_count) return warning;
  return Failure(SettingError{ErrorCode::bad_setting, prefix + std::string(own.name) +
                                                          ": there is no such node; expects a number from 1 to " +
                                                          std::to_string(node_count)});
}

Result<SettingValues, ClusterError> read_settings(const ClusterOptions& options, std::vector<std::string>& warnings) {
  if (options.node_count < 1 || options.node_count > int32_t{limits::kProcessNodesMax}) {
    return Failure(ClusterError{ErrorCode::bad_setting, "the number of nodes cannot be " +
                                                            std::to_string(options.node_count) + "; expects 1 to " +
                                                            std::to_string(limits::kProcessNodesMax)});
  }
  SettingValues settings(SettingScope::node, SettingProfile::embedded);
  std::vector<SettingError> errors;
  std::set<size_t> special_nodes;
  for (const auto& [name, value] : options.settings) {
    const auto own = parse_own_setting_name(trim_whitespace(name));
    if (own) special_nodes.insert(own->number);
    auto warning = own ? check_own_setting(*own, trim_whitespace(value), static_cast<size_t>(options.node_count))
                       : set_static(settings, trim_whitespace(name), trim_whitespace(value));
    if (!warning.ok()) {
      errors.push_back(warning.error());
    } else if (!warning->empty()) {
      warnings.push_back(std::move(*warning));
    }
  }
  if (errors.empty()) errors = check_node_settings(settings);
  for (const size_t number : special_nodes) {
    if (!errors.empty()) break;
    SettingValues node = settings;
    set_own_settings(options.settings, number, node);
    errors = check_node_settings(node);
    for (SettingError& error : errors) error.text = "node " + std::to_string(number) + ": " + error.text;
  }
  if (errors.empty()) {
    for (std::string& warning : find_ineffective_settings(settings)) warnings.push_back(std::move(warning));
    return settings;
  }
  // Reports all errors at once, with the code of the first.
  std::string text;
  for (const SettingError& error : errors) text += (text.empty() ? "" : "; ") + error.text;
  return Failure(ClusterError{errors.front().code, text});
}

IoResult<std::unique_ptr<Disk>> open_without_syncs(const std::string& directory) {
  OTTLA_TRY(std::unique_ptr<Disk> disk, PosixDisk::open_or_create(directory, PosixDisk::SyncMode::disabled));
  return disk;
}

// A node never creates this directory, because a missing one may be a file system that is not mounted. Tests and
// notebooks expect it to be created like their data directory.
Result<void, ClusterError> create_bucket_directory(const SettingValues& settings) {
  const auto url = BucketUrl::parse(settings.get(settings::kRemoteUrl));
  if (!url.ok() || url->directory.empty()) return {};
  const auto made = PosixDisk::open_or_create(url->directory);
  if (made.ok()) return {};
  return Failure(ClusterError{ErrorCode::bad_setting, "ottla.remote.url: " + describe(made.error(), url->directory)});
}

std::string absolute(std::string_view path) {
  std::error_code ignored;  // without a working directory the path stays relative
  const auto found = std::filesystem::absolute(path, ignored);
  return ignored ? std::string(path) : found.string();
}

}  // namespace

// Members are in the order of their use: each may use those above it, and is destroyed before them. The nodes live
// on the loop's thread.
struct EmbeddedCluster::Components {
  Components(SettingValues values, size_t count, LogSink& log)
      : settings(std::move(values)), node_count(count), sink(log) {}

  std::optional<EphemeralDirectory> directory;
  SettingValues settings;
  SettingPairs given_settings;
  size_t node_count;
  LogSink& sink;
  PosixEntropy entropy;
  std::optional<SecuritySetup> secure;
  std::optional<JobThreads> jobs;
  std::unique_ptr<LoopThread> thread;
  std::optional<faults::Control> faults;
  std::unique_ptr<LocalNodes> nodes;
  std::optional<console::Options> console_options;
  std::unique_ptr<console::Console> console;
  bool has_own_process = false;
  std::vector<std::unique_ptr<LocalName>> console_names;

  Result<void, ClusterError> choose_directory();
  Result<void, ClusterError> make_secure();
  Result<void, ClusterError> start_nodes(const std::function<void(const Node&)>& on_added);
  Result<void, ClusterError> open_console(Loop& loop, const console::Simulate& simulate);
  Result<void, ClusterError> stop_nodes();
  Result<void, ClusterError> close();
};

Result<void, ClusterError> EmbeddedCluster::Components::choose_directory() {
  if (is_configured(settings, settings::kLogDirs.name) || is_configured(settings, "log.dir")) return {};
  auto made = EphemeralDirectory::make();
  if (!made.ok()) return Failure(ClusterError{code_of(made.error().cause), made.error().text});
  directory.emplace(std::move(*made));
  // With several nodes, each creates its own subdirectory.
  const std::string data = directory->path() + (node_count == 1 ? "/" + node_directory_name(1) : "");
  const auto set = settings.set(settings::kLogDirs.name, data, ConfigSource::static_broker);
  // A comma in TMPDIR would split the path into two directories.
  SettingList list(data);
  if (!set.ok() || list.next() != data) {
    return Failure(ClusterError{ErrorCode::invalid_argument,
                                "TMPDIR: " + directory->path() + " has a comma, so it cannot be used for log.dirs"});
  }
  return {};
}

Result<void, ClusterError> EmbeddedCluster::Components::make_secure() {
  auto files = SecuritySetup::configure(settings, {});
  if (!files.ok()) return Failure(ClusterError{ErrorCode::bad_setting, files.error()});
  const auto locked = lock_data_directory(first_directory(settings));
  if (!locked.ok()) return Failure(ClusterError{locked.error().code, locked.error().text});
  const auto made = secure.emplace(std::move(*files)).make(entropy);
  if (made.ok()) return {};
  secure->undo();
  return Failure(ClusterError{ErrorCode::kafka_storage_error, made.error()});
}

Result<void, ClusterError> EmbeddedCluster::Components::start_nodes(const std::function<void(const Node&)>& on_added) {
  std::optional<ClusterError> failure;
  thread->run_until([&](Loop& loop) {
    if (nodes == nullptr) {
      NodeOptions options;
      options.settings = &settings;
      options.sink = &sink;
      options.entropy = &entropy;
      options.threads = &*jobs;
      options.is_embedded = true;
      options.set_own_settings = [this](size_t number, SettingValues& node) {
        set_own_settings(given_settings, number, node);
      };
      if (directory) {
        options.ephemeral = true;
        options.open_disk = open_without_syncs;
      }
      if (secure) secure->apply_to(options);
      auto started = faults.emplace(loop, on_added).start_nodes(options, node_count);
      if (!started.ok()) {
        if (secure) secure->undo();
        failure.emplace(ClusterError{started.error().code, started.error().text});
        return true;
      }
      nodes = std::move(*started);
      console_options = console_options_for(nodes->nodes(), settings);
    }
    if (const auto failed = nodes->failed()) failure.emplace(ClusterError{failed->code, failed->text});
    if (failure || !nodes->ready()) return failure.has_value();
    const auto finished = SecuritySetup::finish(secure ? &*secure : nullptr, *nodes->node(1));
    if (!finished.ok()) failure.emplace(ClusterError{ErrorCode::bad_setting, finished.error()});
    return true;
  });
  if (failure) return Failure(std::move(*failure));
  return {};
}

// It has no TLS, because a frame could not ask about the certificate. So it stays on loopback.
Result<void, ClusterError> EmbeddedCluster::Components::open_console(Loop& loop, const console::Simulate& simulate) {
  const auto configured = settings.find(settings::kConsoleListener);
  if (configured == "off" || !console_options) {
    return Failure(ClusterError{ErrorCode::invalid_state,
                                configured == "off"
                                    ? "the cluster has no console: ottla.console.listener is off"
                                    : "the cluster has no console: its first listener needs client certificates"});
  }
  console::Options options = *console_options;
  options.port = configured ? read_endpoint(*configured)->port : uint16_t{0};
  if (configured) options.host = read_endpoint(*configured)->host;
  if (!is_loopback(options.host))
    return Failure(ClusterError{ErrorCode::bad_setting,
                                "ottla.console.listener: an embedded cluster requires a loopback address"});
  options.link = has_own_process ? console::Options::Link::open : console::Options::Link::framed;
  options.simulate = simulate;
  auto opened = console::Console::open(loop, *jobs, sink, std::move(options));
  if (!opened.ok()) return Failure(ClusterError{opened.error().code, "the console: " + opened.error().text});
  console = std::move(*opened);
  console->offer(*faults);
  audit_console(*console, *nodes);
  if (has_own_process) console_names = publish_console(loop, sink, nodes->nodes(), console->url());
  return {};
}

Result<void, ClusterError> EmbeddedCluster::Components::stop_nodes() {
  std::optional<ClusterError> failure;
  bool is_stopping = false;
  thread->run_until([&](Loop&) {
    if (faults) faults->close();
    console_names.clear();
    console.reset();
    if (nodes == nullptr) {
      faults.reset();
      return true;
    }
    if (const auto failed = nodes->failed()) failure.emplace(ClusterError{failed->code, failed->text});
    // Nodes in a temporary directory need not stop cleanly, and one that has failed cannot.
    if (!directory && !failure) {
      if (!is_stopping) nodes->stop(kDrainMax);
      is_stopping = true;
      if (!nodes->stopped()) return false;
    }
    nodes.reset();
    faults.reset();
    return true;
  });
  if (failure) return Failure(std::move(*failure));
  return {};
}

Result<void, ClusterError> EmbeddedCluster::Components::close() {
  Result<void, ClusterError> outcome;
  if (thread) outcome = stop_nodes();
  thread.reset();
  jobs.reset();
  if (!directory) return outcome;
  const auto removed = directory->remove();
  if (outcome.ok() && !removed.ok())
    outcome = Failure(ClusterError{code_of(removed.error().cause), removed.error().text});
  return outcome;
}

Result<std::unique_ptr<EmbeddedCluster>, ClusterError> EmbeddedCluster::open(const ClusterOptions& options) {
  std::vector<std::string> warnings;
  OTTLA_TRY(SettingValues settings, read_settings(options, warnings));
  std::unique_ptr<EmbeddedCluster> cluster(new EmbeddedCluster(std::move(settings), options));
  cluster->components_->has_own_process = options.has_own_process;
  cluster->components_->given_settings = options.settings;
  for (const std::string& warning : warnings) {
    cluster->sink_.warn("a setting has no effect", {{"text", warning}});
  }
  OTTLA_TRY_DONE(cluster->start());
  return cluster;
}

Result<void, ClusterError> EmbeddedCluster::start() {
  OTTLA_TRY_DONE(components_->choose_directory());
  OTTLA_TRY_DONE(create_bucket_directory(components_->settings));
  if (SecuritySetup::is_enabled(components_->settings)) OTTLA_TRY_DONE(components_->make_secure());
  SettingList directories = components_->settings.get(settings::kLogDirs);
  data_directory_ = absolute(directories.next().value_or(""));
  try {
    components_->jobs.emplace(kJobThreads);
  } catch (const std::system_error& error) {
    return Failure(ClusterError{ErrorCode::out_of_resources, std::string("cannot start a thread: ") + error.what()});
  }
  auto thread = LoopThread::start();
  if (!thread.ok()) return Failure(ClusterError{ErrorCode::out_of_resources, thread.error()});
  components_->thread = std::move(*thread);
  const auto on_added = [this](const Node& node) { add_bootstrap_server(node.bootstrap()); };
  OTTLA_TRY_DONE(components_->start_nodes(on_added));
  for (const Node* node : components_->nodes->nodes()) on_added(*node);
  return {};
}

void EmbeddedCluster::add_bootstrap_server(const std::string& address) {
  const std::lock_guard lock(servers_mutex_);
  bootstrap_servers_.push_back(bootstrap_servers_.empty() ? address : bootstrap_servers_.back() + "," + address);
}

const std::string& EmbeddedCluster::bootstrap_servers() const {
  const std::lock_guard lock(servers_mutex_);
  return bootstrap_servers_.back();
}

EmbeddedCluster::EmbeddedCluster(SettingValues settings, const ClusterOptions& options)
    : sink_(options.log, log_level(settings.get(settings::kLogLevel))),
      components_(std::make_unique<Components>(std::move(settings), static_cast<size_t>(options.node_count), sink_)) {}

EmbeddedCluster::~EmbeddedCluster() {
  if (components_ == nullptr) return;
  const auto closed = components_->close();
  if (!closed.ok()) sink_.error("could not close cleanly", {{"text", closed.error().text}});
}

Result<std::string, ClusterError> EmbeddedCluster::fault(std::string_view operation, std::string_view arguments,
                                                         Duration timeout) {
  const auto object = parse_json(arguments);
  if (!object.ok())
    return Failure(ClusterError{ErrorCode::invalid_argument, std::string(operation) + ": " + object.error()});
  const std::shared_lock lock(mutex_);
  if (components_ == nullptr) return Failure(ClusterError{ErrorCode::closed, "the cluster was closed"});
  try {
    return components_->faults->run(operation, *object, timeout);
  } catch (const admin::Error& error) {
    return Failure(ClusterError{error.code, error.what()});
  }
}

// --- Ports that open at their first use

Result<const char*, ClusterError> EmbeddedCluster::console_url(const console::Simulate& simulate) {
  if (!console_url_.empty()) return console_url_.c_str();
  Result<void, ClusterError> outcome;
  components_->thread->call([&](Loop& loop) {
    outcome = components_->open_console(loop, simulate);
    if (outcome.ok()) console_url_ = components_->console->url();
  });
  OTTLA_TRY_DONE(outcome);
  return console_url_.c_str();
}

Result<const char*, ClusterError> EmbeddedCluster::schema_registry_url() {
  if (!schema_registry_url_.empty()) return schema_registry_url_.c_str();
  Result<std::string, StartError> url = std::string();
  components_->thread->call([&](Loop&) { url = components_->nodes->open_registry(); });
  if (!url.ok()) return Failure(ClusterError{url.error().code, url.error().text});
  if (url->empty()) {
    return Failure(ClusterError{ErrorCode::invalid_state,
                                "the cluster has no schema registry: ottla.schema.registry.listener is off"});
  }
  schema_registry_url_ = std::move(*url);
  return schema_registry_url_.c_str();
}

std::string EmbeddedCluster::under_replicated_partition() {
  std::string missing;
  components_->thread->call([&](Loop&) { missing = find_under_replicated_partition(*components_->nodes); });
  return missing;
}

Result<void, ClusterError> EmbeddedCluster::close() {
  components_->thread->call([this](Loop&) { components_->faults->close(); });
  std::unique_lock lock(mutex_);
  const std::unique_ptr<Components> components = std::move(components_);
  lock.unlock();
  return components->close();
}

}  // namespace ottla
