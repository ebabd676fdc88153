#include "cluster/server/node/process_metrics.h"

#include <sys/resource.h>
#include <unistd.h>

#include <cstdio>
#include <memory>

#include "core/foundation/os/system.h"

namespace ottla {
namespace {

Duration duration_of(const timeval& time) { return Duration::from_s(time.tv_sec) + Duration::from_us(time.tv_usec); }

}  // namespace

void write_host_metrics(PrometheusPage& page, const HostStats& counts) {
  page.one("ottla_sockets", "gauge", "Open connections.", counts.connections);
  page.one("ottla_sockets_accepted_total", "counter", "Connections accepted.", counts.accepted);
  page.one("ottla_sockets_rejected_total", "counter",
           "Connections closed immediately, because there were too many from their address or on their listener.",
           counts.rejected);
  page.one("ottla_sockets_accept_failures_total", "counter",
           "Connections that had to wait for lack of file descriptors or memory.", counts.accept_failed);
  page.one("ottla_sockets_zero_copy_bytes_total", "counter",
           "Bytes that sendfile passed from segment files to clients, without a copy in the node's memory.",
           counts.zero_copy_size);
  page.one("ottla_sockets_copied_bytes_total", "counter",
           "Bytes sent to clients from the node's memory. With TLS, and on macOS, all bytes are.", counts.copied_size);
  page.one("ottla_turns_total", "counter", "Event loop iterations.", counts.turns);
  page.one("ottla_loop_busy_seconds_total", "counter", "Time for which the event loop has not been idle.",
           counts.loop_busy_time);
}

void write_network_thread_metrics(PrometheusPage& page, std::span<const NetworkThreadStats> threads) {
  page.one("ottla_network_threads", "gauge", "Network threads that the node has started.", threads.size());
  const auto by_thread = [&](const char* name, const char* type, const char* help, auto NetworkThreadStats::* number) {
    page.describe(name, type, help);
    for (size_t at = 0; at < threads.size(); ++at)
      page.value(name, PrometheusPage::label("thread", std::to_string(at + 1)), threads[at].*number);
  };
  by_thread("ottla_network_thread_connections", "gauge", "Connections that a network thread serves.",
            &NetworkThreadStats::connections);
  by_thread("ottla_network_thread_busy_seconds_total", "counter", "Time for which a network thread has not been idle.",
            &NetworkThreadStats::busy_time);
}

void write_http_metrics(PrometheusPage& page, const HttpServer::Counts& counts) {
  page.one("ottla_http_connections", "gauge", "Open connections on the schema registry's port.", counts.connections);
  page.one("ottla_http_requests_in_progress", "gauge",
           "Requests on the schema registry's port that are waiting for a response.", counts.calls);
  page.one("ottla_http_buffered_bytes", "gauge",
           "Size of the requests and unsent responses on the schema registry's port.", counts.buffered_size);
  page.one("ottla_http_requests_total", "counter", "Requests that were passed to the schema registry.",
           counts.requests);
  page.one("ottla_http_refused_total", "counter",
           "Requests that the port refused: malformed, too large, too slow, or with a foreign Host or Origin.",
           counts.refused);
  page.one("ottla_http_evicted_total", "counter", "Connections that were closed so that new ones could be accepted.",
           counts.evicted);
}

void write_console_metrics(PrometheusPage& page, const console::Console::Counts& counts) {
  page.one("ottla_console_sessions", "gauge", "Active web console sessions.", counts.sessions);
  page.one("ottla_console_requests_total", "counter", "Requests to the console's API.", counts.requests);
  page.one("ottla_console_changes_total", "counter", "Requests to the console's API that changed something.",
           counts.changes);
  page.one("ottla_console_failed_logins_total", "counter", "Logins to the console that were refused.",
           counts.failed_logins);
}

void write_link_metrics(PrometheusPage& page, const LinkStats& counts) {
  page.one("ottla_links", "gauge", "Open links to other nodes.", counts.open);
  page.one("ottla_links_opened_total", "counter", "Links opened by either node.", counts.opened);
  page.one("ottla_link_connects_failed_total", "counter",
           "Connection attempts to other nodes that failed or were rejected.", counts.connects_failed);
  page.one("ottla_link_connects_rejected_total", "counter",
           "Connection attempts from other nodes that this one rejected.", counts.connects_rejected);
  const auto by_kind = [&](const char* name, const char* help, uint64_t LinkStats::Traffic::* number) {
    page.describe(name, "counter", help);
    const auto line = [&](const char* labels, const LinkStats::Traffic& traffic) {
      page.value(name, labels, traffic.*number);
    };
    line("connection=\"control\",direction=\"out\"", counts.control_sent);
    line("connection=\"control\",direction=\"in\"", counts.control_received);
    line("connection=\"data\",direction=\"out\"", counts.data_sent);
    line("connection=\"data\",direction=\"in\"", counts.data_received);
  };
  by_kind("ottla_link_messages_total", "Messages between this node and others.", &LinkStats::Traffic::messages);
  by_kind("ottla_link_bytes_total", "Bytes of these messages.", &LinkStats::Traffic::bytes);
  const std::string round_trip = "ottla_link_round_trip_seconds";
  page.describe(
      round_trip, "summary",
      "Time until the other node acknowledged a message. An acknowledgement may be delayed by 5 ms for batching.");
  page.value(round_trip + "_sum", "", counts.ack_time);
  page.value(round_trip + "_count", "", counts.acks);
}

void write_certificate_metrics(PrometheusPage& page, std::span<const ListenerKeys> listeners) {
  constexpr std::string_view kName = "ottla_certificate_expiry_timestamp_seconds";
  page.describe(kName, "gauge", "When a TLS listener's certificate expires, in seconds since 1970.");
  for (const ListenerKeys& keys : listeners) {
    if (keys.tls != nullptr)
      page.value(kName, PrometheusPage::label("listener", keys.listener), keys.expires_at.ms() / 1000);
  }
}

void write_issuer_metrics(PrometheusPage& page, std::span<const std::unique_ptr<JwksFetcher>> issuers) {
  constexpr std::string_view kFetched = "ottla_jwks_fetched_timestamp_seconds";
  page.describe(kFetched, "gauge",
                "When a listener last fetched the keys of its token issuer, in seconds since 1970. 0: never.");
  for (const auto& issuer : issuers)
    page.value(kFetched, PrometheusPage::label("listener", issuer->listener()), issuer->fetched_at().ms() / 1000);
  constexpr std::string_view kFailures = "ottla_jwks_fetch_failures_total";
  page.describe(kFailures, "counter", "Failed requests for a token issuer's keys.");
  for (const auto& issuer : issuers)
    page.value(kFailures, PrometheusPage::label("listener", issuer->listener()), issuer->failure_count());
}

void write_rotation_metrics(PrometheusPage& page, RotationStage stage) {
  page.one("ottla_ca_rotation_stage", "gauge",
           "0: no CA rotation is in progress. 1 and 2: the node still trusts the old CA for nodes. 3: it waits for "
           "`ottla ca rotate --finish`. 4 and 5: it drops the old CA for clients.",
           static_cast<int>(stage));
}

void write_node_metrics(PrometheusPage& page, BrokerId id, const std::string& cluster_id, Readiness readiness,
                        Timestamp started) {
  page.describe("ottla_node_info", "gauge", "Always 1. Its labels say which node this is, and which release it runs.");
  page.value("ottla_node_info",
             PrometheusPage::label("node", std::to_string(id.value())) + "," +
                 PrometheusPage::label("cluster_id", cluster_id) + "," +
                 PrometheusPage::label("version", OTTLA_VERSION),
             1);
  page.one("ottla_node_ready", "gauge", "Whether /health/ready responds with 200.",
           readiness == Readiness::ready ? 1 : 0);
  page.one("process_start_time_seconds", "gauge", "When the node started, in seconds since 1970.", started.ms() / 1000);
}

void write_process_metrics(PrometheusPage& page) {
  rusage usage{};
  (void)::getrusage(RUSAGE_SELF, &usage);
  page.one("process_cpu_seconds_total", "counter", "Processor time used, in user and system mode.",
           duration_of(usage.ru_utime) + duration_of(usage.ru_stime));
  page.one("process_resident_memory_bytes", "gauge", "Resident memory.", os::resident_size());
  page.one("process_open_fds", "gauge", "Open file descriptors.", os::open_descriptor_count());
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    page.one("process_max_fds", "gauge", "Maximum number of open file descriptors.", limit.rlim_cur);
  }
}

}  // namespace ottla
