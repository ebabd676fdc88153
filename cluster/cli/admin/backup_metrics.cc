#include "cluster/cli/admin/backup_metrics.h"

#include "cluster/cli/commands/commands.h"
#include "cluster/server/node/node_program.h"
#include "cluster/transport/http/port.h"
#include "core/broker/runtime/prometheus_page.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::cli {

BackupMetrics::BackupMetrics(const std::string& address, Duration interval)
    : interval_(interval), last_success_(wall_now()) {
  constexpr size_t kConnectionsMax = 64;
  const auto endpoint = read_endpoint(address);
  if (!endpoint || endpoint->port == 0)
    throw CommandError("--metrics " + address +
                       ": expects host:port, such as 127.0.0.1:9405, or :9405 for all addresses");
  auto listening = expect_ok(listen_at(std::string(endpoint->host), endpoint->port, {}), "--metrics: ");
  thread_ = Thread([this, listener = std::make_shared<FileDescriptor>(std::move(listening))] {
    const std::unique_ptr<LogSink> sink = make_program_sink(SettingValues(SettingScope::node, SettingProfile::node));
    JobThreads threads(1);
    Loop loop;
    std::optional<HttpPort> port;
    const auto serve = [&](HttpCallId call, const HttpRequest&, const ClientAddress&) {
      port->server.respond(call, {.content_type = "text/plain; version=0.0.4; charset=utf-8", .body = page()});
    };
    port.emplace(
        loop, threads, *sink,
        HttpServer::Options{.routes = {{"/metrics", serve, plain_error, true}}, .connections_max = kConnectionsMax},
        std::move(*listener));
    const auto set_loop = [this](Loop* running) {
      const std::lock_guard lock(mutex_);
      loop_ = running;
    };
    set_loop(&loop);
    if (!is_stopping_) loop.run_until([this] { return is_stopping_.load(); });
    set_loop(nullptr);
  });
}

BackupMetrics::~BackupMetrics() {
  const std::lock_guard lock(mutex_);
  is_stopping_ = true;
  if (loop_ != nullptr) loop_->wake();
}

void BackupMetrics::count(const mirror::Manifest* manifest) {
  const std::lock_guard lock(mutex_);
  if (manifest == nullptr) return void(++failure_count_);
  ++success_count_;
  last_success_ = manifest->begun;
  size_ += manifest->added_size;
  problem_count_ = manifest->problems.size();
}

std::string BackupMetrics::page() {
  const std::lock_guard lock(mutex_);
  std::string text;
  PrometheusPage page(text);
  page.one("ottla_backup_age_seconds", "gauge",
           "Time since the newest backup began, or since startup if there is no backup yet.",
           std::max(wall_now() - last_success_, Duration()));
  page.one("ottla_backup_interval_seconds", "gauge", "The target maximum age of the newest backup.", interval_);
  page.one("ottla_backup_problems", "gauge",
           "Items, such as partitions, that the newest backup could not copy. The log gives the reasons.",
           problem_count_);
  page.one("ottla_backups_total", "counter", "Backups that were written.", success_count_);
  page.one("ottla_backup_failures_total", "counter", "Backup attempts that failed to write a backup.", failure_count_);
  page.one("ottla_backup_bytes_total", "counter", "Bytes of batches that were added to the archive.", size_);
  return text;
}

}  // namespace ottla::cli
