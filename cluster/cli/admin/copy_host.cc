#include "cluster/cli/admin/copy_host.h"

#include <unistd.h>
#include <csignal>
#include <thread>

#include <cstdio>

#include "cluster/cli/admin/registry_requests.h"
#include "cluster/cli/admin/schema_import.h"
#include "cluster/cli/record_client.h"
#include "cluster/clients/admin/offset_spec.h"
#include "core/foundation/base/printable.h"
#include "core/foundation/model/limits/mirrors.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/os/os_error.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::cli {
namespace {

template <class Work>
auto with_hint(Work work) {
  try {
    return work();
  } catch (const CommandError& error) {
    throw CommandError(std::string(error.what()) + ". Use --no-schemas to skip the schemas");
  }
}

// Empty if it has no subjects.
std::string export_as_text(RegistryClient& registry) {
  if (!expect_ok(registry.may_have_schemas(registry_deadline()))) return "";
  const JsonValue exported = export_schemas(registry);
  return exported.find("subjects")->members().empty() ? "" : exported.dump();
}

// Another copier may import at the same time, and take a subject out of the mode IMPORT too early.
std::vector<std::string> import_from_text(const std::string& text, RegistryClient& registry, bool only_adds) {
  const auto exported = parse_json(text, {.value_count_max = limits::kArchiveJsonValuesMax});
  if (!exported.ok()) throw CommandError("the exported schemas are not JSON: " + exported.error());
  ImportReport report = import_schemas(*exported, registry, {.only_adds = only_adds, .renumbers = true});
  for (int attempt = 0; attempt < 2 && report.refused_count > 0; ++attempt)
    report = import_schemas(*exported, registry, {.only_adds = only_adds, .renumbers = true});
  end_import_modes(*exported, registry);
  if (report.refused_count > 0) throw CommandError(mirror::names_text(report.warnings));
  return report.renumbered;
}

std::optional<int32_t> raise_id_floor(RegistryClient& registry, int32_t floor) {
  const std::string path = "/ottla/id-floor";
  if (floor == 0 ? !expect_ok(registry.may_have_schemas(registry_deadline()))
                 : expect_ok(registry.url(registry_deadline())).empty())
    return 0;
  if (expect_ok(registry.request("GET", path, "", registry_deadline())).status / 100 == 4) return std::nullopt;
  const std::string body = floor == 0 ? "" : R"({"floor":)" + std::to_string(floor) + "}";
  return integer_member(call_registry(registry, floor == 0 ? "GET" : "PUT", path, body), "floor");
}

void set_registry_url(ClientSettings& settings, const std::string& option, const std::string& url) {
  if (url.empty()) return;
  if (url.find('@') != std::string::npos)
    throw CommandError(option +
                       ": other users of this machine could see a password given here. Put basic.auth.user.info in the "
                       "cluster's configuration file");
  expect_ok(settings.set("schema.registry.url", url), option + ": ");
}

}  // namespace

mirror::CopyOptions CopyCommandOptions::copy_options() const {
  return {{topics, excluded}, throttle, replication_factor, with_acls, with_quotas};
}

void add_copy_options(CLI::App& command, CopyCommandOptions& options, bool creates_topics) {
  add_cluster_options(command, options);
  command.add_option(kRegistryOption, options.registry, "That cluster's schema registry, if it is not built in.")
      ->type_name("URL");
  command
      .add_option("--topics", options.topics,
                  "A regular expression that matches whole topic names, such as 'orders.*'. May be repeated. Defaults "
                  "to all topics.")
      ->type_name("PATTERN")
      ->allow_extra_args(false);
  command.add_option("--exclude", options.excluded, "Like --topics, but for the topics to leave out.")
      ->type_name("PATTERN")
      ->allow_extra_args(false);
  command.add_option("--throttle", options.throttle, "The maximum bytes per second, such as 50MB.")
      ->transform(CLI::AsSizeValue(true).description(""))
      ->check(CLI::Range(int64_t{1}, INT64_MAX).description(""))
      ->type_name("SIZE");
  if (creates_topics) {
    command
        .add_option("--replication-factor", options.replication_factor,
                    "The replication factor of the topics it creates. Defaults to the cluster's.")
        ->check(CLI::Range(1, INT16_MAX));
  }
  command.add_flag("--acls", options.with_acls,
                   creates_topics
                       ? "Also copy all ACLs."
                       : "Fail if the ACLs cannot be read. A backup always includes them if they can be read.");
  command.add_flag("--quotas", options.with_quotas,
                   creates_topics ? "Also copy all quotas." : "Fail if the quotas cannot be read.");
  command.add_flag("--as-child", options.is_child)->group("");
  command.add_flag("--no-schemas", options.without_schemas, "Skip the schema registry.");
}

CLI::Option* add_duration_option(CLI::App& command, const std::string& name, std::optional<Duration>& duration,
                                 const std::string& help) {
  const auto read = [name, &duration](const std::string& text) {
    duration = admin::parse_duration(text);
    if (!duration || *duration == Duration())
      throw CLI::ValidationError(name, "expects a time such as 30s, 5m, 12h or 30d, not " + text);
  };
  return command.add_option_function<std::string>(name, read, help)->type_name("TIME");
}

std::string size_text(int64_t size) {
  constexpr const char* kUnits[] = {"kB", "MB", "GB", "TB"};
  double number = static_cast<double>(size) / 1000;
  size_t unit = 0;
  for (; number >= 1000 && unit + 1 < std::size(kUnits); ++unit) number /= 1000;
  char text[40];
  (void)std::snprintf(text, sizeof(text), "%.1f %s", number, kUnits[unit]);
  return text;
}

std::string duration_text(Duration duration) {
  const int64_t seconds = duration.ms() / 1000;
  if (seconds < 120) return std::to_string(seconds) + " s";
  return seconds < 7200 ? std::to_string(seconds / 60) + " min" : std::to_string(seconds / 3600) + " h";
}

std::string aborted_text(const std::map<std::string, int64_t>& counts) {
  std::vector<std::string> topics;
  int64_t sum = 0;
  for (const auto& [topic, count] : counts) topics.push_back(topic), sum += count;
  return sum == 0 ? "" : admin::count_text(sum, "open transaction") + " in " + mirror::names_text(topics);
}

void print_json_object(const admin::Fields& fields) {
  print_json(fields);
  (void)std::fflush(stdout);
}

void run_copy_command(const CopyCommandOptions& options, const std::function<void()>& command) {
  if (!options.is_child) return command();
  (void)is_interrupted();  // from now on it listens
  std::thread([] {
    char byte = 0;
    (void)retry_interrupted([&] { return ::read(STDIN_FILENO, &byte, 1); });
    (void)::kill(::getpid(), SIGTERM);
  }).detach();
  const auto print_code = [](ErrorCode code) { print_json_object({{"errorCode", static_cast<int>(code)}}); };
  try {
    command();
  } catch (const admin::Error& error) {
    print_code(error.code);
    throw;
  } catch (const CommandError&) {
    print_code(ErrorCode::invalid_state);
    throw;
  }
}

void report_start(const CopyCommandOptions& options) {
  if (options.is_child) print_json_object({{"started", true}});
}

CopyHost::CopyHost(bool runs_until_stopped)
    : ProcessHost(is_interrupted), is_terminal_(::isatty(STDERR_FILENO) != 0), runs_until_stopped_(runs_until_stopped) {
  (void)is_interrupted();  // from now on it listens
  os::set_up_heap(1);
}

CopyHost::~CopyHost() {
  clear_line();
  (void)std::fflush(stdout);
  for (const std::string& text : warnings_) print_line("ottla: " + text);
}

void CopyHost::warn(const std::string& text) {
  if (runs_until_stopped_) return print_line("ottla: " + text);
  if (warnings_.empty() || warnings_.back() != text) warnings_.push_back(text);
}

mirror::Cluster CopyHost::connect(const CopyCommandOptions& options) {
  return connect(find_client_config(options.bootstrap, options.config), "--bootstrap-server", options.registry,
                 kRegistryOption, !options.without_schemas);
}

// The shared client explains why a cluster cannot be reached, and finds its registry.
mirror::Cluster CopyHost::connect(const ClientConfig& config, const char* option, const std::string& registry_url,
                                  const char* registry_option, bool with_schemas) {
  (void)read_addresses(config.bootstrap, option);
  ClientSettings settings = config.settings();
  expect_ok(settings.set("bootstrap.servers", config.bootstrap));
  set_registry_url(settings, registry_option, registry_url);
  expect_ok(settings.check(), config.file + ": ");
  const std::shared_ptr<SharedClient> shared = connect_to_cluster(settings, option);
  Client::Options options = settings.client();
  options.metadata.create_topics = false;
  options.network.connection.frame_size_max = limits::kBatchSizeMax + limits::kCopierFetchesSizeMax;
  mirror::Cluster cluster{&add_client(std::move(options)), config.bootstrap};
  if (!with_schemas) return cluster;
  const auto registry = expect_ok(RegistryClient::open(settings, shared, {.is_cancelled = cancellation()}));
  cluster.export_schemas = [registry] { return with_hint([&] { return export_as_text(*registry); }); };
  cluster.import_schemas = [registry](const std::string& text, bool only_adds) {
    return with_hint([&] { return import_from_text(text, *registry, only_adds); });
  };
  cluster.raise_id_floor = [registry](int32_t floor) {
    return with_hint([&] { return raise_id_floor(*registry, floor); });
  };
  cluster.has_named_registry = !settings.registry().value().urls.empty();
  return cluster;
}

void CopyHost::clear_line() {
  // The stream would escape these characters (output.h).
  if (std::exchange(has_open_line_, false)) (void)!::write(STDERR_FILENO, "\r\x1b[K", 4);
}

void CopyHost::print_line(const std::string& text) {
  clear_line();
  (void)std::fprintf(stderr, "%s\n", printable(text).c_str());
}

// A terminal has one line that changes. A log gets a line every ten seconds, as long as the copy is behind.
void CopyHost::show(const mirror::Progress& progress) {
  constexpr Duration kWindow = Duration::from_s(10);
  const Instant time = now();
  if (samples_.empty()) printed_at_ = time;
  if (!samples_.empty() && time - samples_.back().first < Duration::from_ms(500)) return;
  samples_.emplace_back(time, progress);
  while (time - samples_.front().first > kWindow) samples_.pop_front();
  if (samples_.size() < 2) return;
  const auto& [since, earlier] = samples_.front();
  const double seconds = static_cast<double>((time - since).ms()) / 1000;
  const auto per_second = [seconds](int64_t count) { return static_cast<double>(count) / seconds; };
  const bool is_behind = static_cast<double>(progress.left) > per_second(progress.done - earlier.done);
  if (!is_terminal_ && (!is_behind || time - printed_at_ < kWindow)) return;
  printed_at_ = time;
  std::string line = size_text(progress.size) + " at " +
                     size_text(static_cast<int64_t>(per_second(progress.size - earlier.size))) + "/s; ";
  line += progress.left == 0 ? "up to date" : admin::count_text(progress.left, "offset") + " left";
  // What the source adds counts against the progress.
  const int64_t gained =
      std::min(earlier.left == 0 ? INT64_MAX : earlier.left - progress.left, progress.done - earlier.done);
  if (is_behind && gained > 0)
    line += ", about " + duration_text(Duration::from_s(static_cast<int64_t>(
                             std::min(static_cast<double>(progress.left) / per_second(gained), 1e9))));
  if (!is_terminal_) return print_line(line);
  clear_line();
  (void)std::fputs(line.c_str(), stderr);
  has_open_line_ = std::fflush(stderr) == 0;
}

}  // namespace ottla::cli
