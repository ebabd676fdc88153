// ottla report: writes one archive for a bug report, without secrets and without records.
//
//   ottla report --data ottla-data --log node.log --metrics http://127.0.0.1:9404/metrics
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <memory>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/tar_archive.h"
#include "cluster/clients/admin/diagnosis.h"
#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/redaction.h"
#include "cluster/clients/admin/text.h"
#include "cluster/clients/admin/transactions.h"
#include "cluster/clients/admin/upgrade.h"
#include "cluster/clients/records/registry_transport.h"
#include "cluster/transport/http/client.h"
#include "core/foundation/model/data_directory.h"
#include "core/foundation/os/named_file.h"
#include "core/foundation/os/os_error.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::cli {
namespace {

constexpr size_t kReportSizeMax = size_t{128} << 20;  // before compression
constexpr size_t kReportPartSizeMax = size_t{16} << 20;
constexpr size_t kReportLogSizeMax = size_t{2} << 20;
constexpr size_t kReportGroupsMax = 200;   // that are described
constexpr size_t kReportTopicsMax = 2000;  // whose settings are fetched
constexpr Duration kReportClusterTimeMax = Duration::from_s(60);
constexpr Duration kReportMetricsTimeout = Duration::from_s(10);

struct ReportOptions : ConnectionOptions {
  std::string output;
  std::string data;
  std::vector<std::string> metrics;
  std::vector<std::string> logs;
};

class Report {
 public:
  // Calls `step`. If that fails, the report says so, and goes on.
  void attempt(const std::string& what, const std::function<void()>& step) {
    try {
      step();
    } catch (const std::runtime_error& error) {
      note(what + " is missing: " + error.what());
    }
  }
  void add(const std::string& name, const std::function<std::string()>& make) {
    attempt(name, [&] {
      std::string content = make();
      if (content.size() > kReportPartSizeMax)
        note(name + " is truncated at 16 MiB"), content.resize(kReportPartSizeMax);
      if (archive_.size() + content.size() > kReportSizeMax) throw CommandError("the report has reached 128 MiB");
      archive_.add("ottla-report/" + name, content);
    });
  }
  void note(const std::string& text) {
    const std::string line = admin::redact(text) + "\n";
    (void)std::fprintf(stderr, "ottla: %s", line.c_str());
    notes_ += line;
  }
  [[nodiscard]] Bytes finish() && {
    archive_.add("ottla-report/notes.txt", notes_.empty() ? "Nothing is missing.\n" : notes_);
    return std::move(archive_).compress();
  }

 private:
  TarArchive archive_{wall_now()};
  std::string notes_;
};

// ---- The cluster

class ClusterReport {
 public:
  ClusterReport(const ConnectionOptions& options, Report& report)
      : options_(options), report_(report), client_(options) {}

  void add_all() {
    admin::ClusterDescription cluster;
    admin::UpgradeStatus features;
    admin::GroupList groups;
    add_json("cluster.json", [&]() -> auto& { return cluster = call(admin::inspect_cluster); });
    add_json("quorum.json", [&] {
      if (!cluster.quorum)
        throw CommandError(cluster.hides_quorum ? "this user may not describe the quorum"
                                                : "no leader of the quorum responds");
      return *cluster.quorum;
    });
    add_json("features.json", [&]() -> auto& { return features = call(admin::fetch_upgrade_status); });
    const std::vector<admin::TopicSummary> topics = admin::summarize_topics(cluster.partitions);
    if (!cluster.brokers.empty()) {
      add_json("topics.json", [&]() -> auto& { return topics; });
      add_json("topic-settings.json", [&] { return fetch_topic_settings(topics); });
    }
    add_json("groups.json", [&]() -> auto& { return groups = call(admin::fetch_groups); });
    add_json("transactions.json", [&] { return call(admin::fetch_transactions); });
    for (const admin::NodeFeatures& node : features.nodes) add_node(node);
    if (!groups.groups.empty()) add_json("group-offsets.json", [&] { return describe_groups(groups.groups); });
  }

 private:
  // A cluster that responds slowly must not keep the report from being written.
  template <class T, class... Parameters>
  T call(admin::Future<T> (*operation)(admin::Admin, Parameters...), std::type_identity_t<Parameters>... arguments) {
    if (monotonic_now() > deadline_)
      throw CommandError("the cluster took more than a minute to provide the report's data");
    if (!client_ || client_->is_blocked()) client_.emplace(options_);
    return client_->call(operation, std::move(arguments)...);
  }
  template <class Fetch>
  void add_json(const std::string& name, Fetch fetch) {
    report_.add(name, [&] { return admin::to_json(fetch()) + "\n"; });
  }

  static std::vector<admin::SettingInfo> changed_without_secrets(std::vector<admin::SettingInfo> settings) {
    std::erase_if(settings, [](const admin::SettingInfo& setting) { return setting.is_default(); });
    for (admin::SettingInfo& setting : settings) admin::redact(setting);
    return settings;
  }

  std::vector<admin::SettingInfo> fetch_topic_settings(const std::vector<admin::TopicSummary>& topics) {
    std::vector<std::string> names;
    for (const auto& topic : std::span(topics).first(std::min(topics.size(), kReportTopicsMax)))
      names.push_back(topic.name);
    if (names.size() < topics.size())
      report_.note("topic-settings.json has only " + admin::count_text(names.size(), "topic"));
    return changed_without_secrets(call(admin::fetch_topic_settings, names, {}));
  }

  void add_node(const admin::NodeFeatures& node) {
    const std::string id = std::to_string(node.id);
    if (node.state != "up") return report_.note("node-" + id + " is missing: the node is " + node.state);
    if (!node.supported) return report_.note("node-" + id + " is missing: a controller has no address for clients");
    add_json("node-" + id + "/settings.json",
             [&] { return changed_without_secrets(call(admin::fetch_settings, {"node", id}, {})); });
    add_json("node-" + id + "/log-dirs.json", [&] { return call(admin::fetch_log_directories, node.id); });
  }

  std::vector<admin::GroupDescription> describe_groups(std::span<const admin::GroupListing> groups) {
    if (groups.size() > kReportGroupsMax) {
      groups = groups.first(kReportGroupsMax);
      report_.note("group-offsets.json has only " + admin::count_text(groups.size(), "group"));
    }
    std::vector<admin::GroupDescription> described;
    for (const admin::GroupListing& group : groups) {
      report_.attempt("group " + group.name, [&] { described.push_back(call(admin::fetch_group, group.name)); });
    }
    return described;
  }

  const ConnectionOptions& options_;
  Report& report_;
  std::optional<ClusterClient> client_;
  Instant deadline_ = monotonic_now() + kReportClusterTimeMax;
};

// ---- This machine

std::string utc_time_text(const char* format) {
  const std::time_t now = wall_now().ms() / 1000;
  std::tm parts{};
  char text[32];
  return {text, std::strftime(text, sizeof text, format, ::gmtime_r(&now, &parts))};
}

std::string describe_machine(const std::string& data) {
  utsname system{};
  ::uname(&system);
  std::string text = std::string("kernel: ") + system.sysname + " " + system.release + " " + system.machine +
                     "\ncores: " + std::to_string(::sysconf(_SC_NPROCESSORS_ONLN)) + "\n";
  const std::string disk = data.empty() ? "." : data;
  std::error_code error;
  if (const auto space = std::filesystem::space(disk, error); !error) {
    text += "disk for " + disk + ": " + std::to_string(space.available) + " of " + std::to_string(space.capacity) +
            " bytes are free\n";
  }
  for (const std::string_view path : {"/etc/os-release", "/proc/cpuinfo", "/proc/loadavg", "/proc/meminfo",
                                      "/proc/self/limits", "/sys/fs/cgroup/cpu.max", "/sys/fs/cgroup/memory.max"}) {
    const auto content = read_user_file(std::string(path), kReportLogSizeMax);
    // Only the first paragraph of a file is included, so only the first CPU is described.
    if (content.ok()) text.append("\n# ").append(path).append("\n").append(*content, 0, content->find("\n\n")) += '\n';
  }
  return text;
}

// Names and sizes. It opens no file, follows no link, and does not look into a secure node's secrets.
std::string list_data_directory(const std::string& data) {
  std::vector<std::string> lines;
  size_t size = 0;
  using Iterator = std::filesystem::recursive_directory_iterator;
  for (Iterator at(data, std::filesystem::directory_options::skip_permission_denied);
       at != Iterator() && size <= kReportPartSizeMax; ++at) {
    if (at->path().filename() == kSecretsDirectoryName) at.disable_recursion_pending();
    std::error_code error;  // a running node deletes files
    const uintmax_t file_size = at->file_size(error);
    lines.push_back(at->path().lexically_relative(data).string() + "\t" + (error ? "-" : std::to_string(file_size)) +
                    "\n");
    size += lines.back().size();
  }
  std::ranges::sort(lines);
  std::string text;
  for (const std::string& line : lines) text += line;
  return text;
}

void refuse_secrets_directory(const std::string& path) {
  std::error_code error;  // a pipe has no path, and a file that is missing is reported when it is opened
  for (const auto& part : std::filesystem::canonical(path, error)) {
    if (part == kSecretsDirectoryName) throw CommandError(path + " is one of a node's secrets");
  }
}

// The last whole lines of a file or a pipe. A file with zero bytes is refused, because a segment has them.
std::string read_log_tail(const std::string& path) {
  const FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.is_open()) throw CommandError(path + ": " + std::strerror(errno));
  std::string tail;
  std::string chunk(kReportLogSizeMax, '\0');
  bool is_cut = false;
  while (const ssize_t size = retry_interrupted([&] { return ::read(file.number(), chunk.data(), chunk.size()); })) {
    if (size < 0) throw CommandError(path + ": " + std::strerror(errno));
    if (chunk.find('\0') < static_cast<size_t>(size))
      throw CommandError(path + " is not text, and may contain records");
    tail.append(chunk, 0, size);
    if (tail.size() <= kReportLogSizeMax) continue;
    tail.erase(0, tail.size() - kReportLogSizeMax);
    // A large file is not read in full.
    if (!std::exchange(is_cut, true) && ::lseek(file.number(), -std::ssize(chunk), SEEK_END) >= 0) tail.clear();
  }
  // The name of a secret may have been in the part of the first line that is cut off.
  if (is_cut) tail.erase(0, std::min(tail.find('\n'), tail.size() - 1) + 1);
  if (!tail.empty() && tail.find(' ') == std::string::npos)
    throw CommandError(path + " is not a log, and may be a secret");
  return tail;
}

// Over TLS it trusts the CA of the client's settings, and logs in as their user.
void add_security(const ConnectionOptions& options, HttpClient::Options& http, HttpRequest& request) {
  const auto own = expect_ok(find_client_config(options.bootstrap, options.config).settings().registry());
  if (!own.cluster_encryption) return;
  http.tls = expect_ok(make_client_tls(*own.cluster_encryption));
  const ClientRegistryOptions login{.cluster_credentials = own.cluster_credentials,
                                    .cluster_encryption = own.cluster_encryption};
  if (const auto credentials = registry_credentials(login, http.url, true))
    request.headers.push_back({"Authorization", authorization_of({credentials->user, secret_of(*credentials)})});
}

std::string fetch_metrics_page(const ConnectionOptions& options, const std::string& address) {
  auto url = expect_ok(HttpUrl::parse(address));
  const std::string target = url.prefix.empty() ? "/metrics" : std::exchange(url.prefix, "");
  HttpClient::Options http{.url = url, .response_size_max = kReportSizeMax};
  HttpRequest request{.method = "GET", .target = target};
  if (url.is_tls) add_security(options, http, request);
  const auto response = expect_ok(HttpClient(std::move(http)).send(request, kReportMetricsTimeout));
  if (response.status != 200)
    throw CommandError(url.text() + target + " responded with " + std::to_string(response.status));
  return "# " + url.text() + target + "\n" + response.body;
}

Bytes make_report(const ReportOptions& options) {
  Report report;
  report.add("version.txt", [] {
    return "ottla " OTTLA_VERSION "\ncompiler: " __VERSION__ "\nwritten: " + utc_time_text("%FT%TZ") + "\n";
  });
  report.add("machine.txt", [&] { return describe_machine(options.data); });
  for (size_t i = 0; i < options.logs.size(); ++i) {
    report.add("log-" + std::to_string(i + 1) + ".txt", [&] {
      refuse_secrets_directory(options.logs[i]);
      return "# " + options.logs[i] + "\n" + admin::redact(read_log_tail(options.logs[i]));
    });
  }
  if (!options.data.empty()) {
    report.add("data.txt", [&] {
      refuse_secrets_directory(options.data);
      return list_data_directory(options.data);
    });
  }
  report.attempt("the cluster", [&] { ClusterReport(options, report).add_all(); });
  for (size_t i = 0; i < options.metrics.size(); ++i) {
    report.add("metrics-" + std::to_string(i + 1) + ".txt",
               [&] { return admin::redact(fetch_metrics_page(options, options.metrics[i])); });
  }
  return std::move(report).finish();
}

void write_report(const ReportOptions& options) {
  const std::string path =
      options.output.empty() ? "ottla-report-" + utc_time_text("%Y%m%d-%H%M%S") + ".tar.gz" : options.output;
  const auto failure = [&](int error) {
    return CommandError("cannot write " + path + ": " + std::strerror(error) + "; choose another file with --output");
  };
  if (::access(path.c_str(), F_OK) == 0) throw failure(EEXIST);  // before the cluster is asked
  const Bytes archive = make_report(options);
  const FileDescriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR));
  if (!file.is_open()) throw failure(errno);
  for (std::string_view rest = archive.view().text(); !rest.empty();) {
    const ssize_t size = retry_interrupted([&] { return ::write(file.number(), rest.data(), rest.size()); });
    if (size < 0) {
      const int error = errno;
      ::unlink(path.c_str());
      throw failure(error);
    }
    rest.remove_prefix(size);
  }
  print_message(options, "Wrote " + path + ".\nIt contains names and addresses. Review it before you share it.");
}

}  // namespace

void add_report_command(CLI::App& program) {
  CLI::App* command =
      program.add_subcommand("report", "Writes an archive for a bug report, with no secrets and no records.");
  auto options = std::make_shared<ReportOptions>();
  add_cluster_options(*command, *options);
  command
      ->add_option("--output", options->output,
                   "The .tar.gz file to create. By default its name is based on the current time.")
      ->type_name("FILE");
  command->add_option("--data", options->data, "A data directory whose file names and sizes to include.")
      ->type_name("DIR");
  command->add_option("--metrics", options->metrics, "A node's metrics page to include. May be repeated.")
      ->type_name("URL")
      ->allow_extra_args(false);
  command->add_option("--log", options->logs, "A log file whose tail to include. May be repeated.")
      ->type_name("FILE")
      ->allow_extra_args(false);
  command->callback([options] { write_report(*options); });
}

}  // namespace ottla::cli
