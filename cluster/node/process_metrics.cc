#include "cluster/node/process_metrics.h"

#include <dirent.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cstdio>
#include <memory>

namespace ottla {
namespace {

void add(std::string& page, const char* name, const char* type, const char* help, double value) {
  char text[512];
  (void)std::snprintf(text, sizeof(text), "# HELP %s %s\n# TYPE %s %s\n%s %.17g\n", name, help, name, type, name,
                      value);
  page += text;
}

constexpr const char* kRoundTrip = "ottla_link_round_trip_seconds";

double seconds(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) * 1e-6;
}

// From /proc/self/statm; 0 where that does not exist.
double resident_bytes() {
  const std::unique_ptr<FILE, int (*)(FILE*)> file(std::fopen("/proc/self/statm", "re"), std::fclose);
  long size = 0;
  long resident = 0;
  if (file == nullptr || std::fscanf(file.get(), "%ld %ld", &size, &resident) != 2) return 0;
  return static_cast<double>(resident) * static_cast<double>(::sysconf(_SC_PAGESIZE));
}

double open_descriptors() {
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(::opendir("/proc/self/fd"), ::closedir);
  if (directory == nullptr) return 0;
  int count = -3;  // ".", ".." and the directory itself
  while (::readdir(directory.get()) != nullptr) ++count;
  return count;
}

}  // namespace

void write_host_metrics(std::string& page, const HostStats& counts) {
  add(page, "ottla_sockets", "gauge", "Open connections.", static_cast<double>(counts.connections));
  add(page, "ottla_sockets_accepted_total", "counter", "Connections accepted.", static_cast<double>(counts.accepted));
  add(page, "ottla_sockets_rejected_total", "counter",
      "Connections closed at once, because there were too many from their address or at their listener.",
      static_cast<double>(counts.rejected));
  add(page, "ottla_sockets_accept_failures_total", "counter",
      "Connections that had to wait because descriptors or memory were missing.",
      static_cast<double>(counts.accept_failed));
  add(page, "ottla_turns_total", "counter", "Turns of the event loop.", static_cast<double>(counts.turns));
}

void write_http_metrics(std::string& page, const HttpServer::Counts& counts) {
  add(page, "ottla_http_connections", "gauge", "Open connections at the schema registry's port.",
      static_cast<double>(counts.connections));
  add(page, "ottla_http_requests_in_progress", "gauge", "Requests at that port that wait for their responses.",
      static_cast<double>(counts.calls));
  add(page, "ottla_http_buffered_bytes", "gauge", "Bodies of requests and unsent responses at that port.",
      static_cast<double>(counts.buffered_size));
  add(page, "ottla_http_requests_total", "counter", "Requests that were passed to the schema registry.",
      static_cast<double>(counts.requests));
  add(page, "ottla_http_refused_total", "counter",
      "Requests that the port refused: malformed, too large, too slow, or with a foreign Host or Origin.",
      static_cast<double>(counts.refused));
  add(page, "ottla_http_evicted_total", "counter", "Connections that were closed to make room for new ones.",
      static_cast<double>(counts.evicted));
}

void write_link_metrics(std::string& page, const LinkStats& counts) {
  add(page, "ottla_links", "gauge", "Open links to other nodes.", static_cast<double>(counts.open));
  add(page, "ottla_links_opened_total", "counter", "Links opened by either node.", static_cast<double>(counts.opened));
  add(page, "ottla_link_connects_failed_total", "counter",
      "Connection attempts to other nodes that failed or were rejected.", static_cast<double>(counts.connects_failed));
  add(page, "ottla_link_connects_rejected_total", "counter",
      "Connection attempts from other nodes that this one rejected.", static_cast<double>(counts.connects_rejected));
  const auto by_kind = [&](const char* name, const char* help, uint64_t LinkStats::Traffic::*number) {
    page += std::string("# HELP ") + name + " " + help + "\n# TYPE " + name + " counter\n";
    const auto line = [&](const char* labels, const LinkStats::Traffic& traffic) {
      page += std::string(name) + labels + std::to_string(traffic.*number) + "\n";
    };
    line("{connection=\"control\",direction=\"out\"} ", counts.control_sent);
    line("{connection=\"control\",direction=\"in\"} ", counts.control_received);
    line("{connection=\"data\",direction=\"out\"} ", counts.data_sent);
    line("{connection=\"data\",direction=\"in\"} ", counts.data_received);
  };
  by_kind("ottla_link_messages_total", "Messages between this node and others.", &LinkStats::Traffic::messages);
  by_kind("ottla_link_bytes_total", "Bytes of these messages.", &LinkStats::Traffic::bytes);
  char text[512];
  (void)std::snprintf(text, sizeof(text),
                      "# HELP %s Time until the other node acknowledged a message. An acknowledgement may wait 5 ms "
                      "for others.\n# TYPE %s summary\n"
                      "%s_sum %.9g\n%s_count %llu\n",
                      kRoundTrip, kRoundTrip, kRoundTrip, static_cast<double>(counts.ack_time.ns()) * 1e-9, kRoundTrip,
                      static_cast<unsigned long long>(counts.acks));
  page += text;
}

void write_process_metrics(std::string& page) {
  rusage usage{};
  (void)::getrusage(RUSAGE_SELF, &usage);
  add(page, "process_cpu_seconds_total", "counter", "Processor time used, in user and system mode.",
      seconds(usage.ru_utime) + seconds(usage.ru_stime));
  add(page, "process_resident_memory_bytes", "gauge", "Resident memory.", resident_bytes());
  add(page, "process_open_fds", "gauge", "Open file descriptors.", open_descriptors());
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    add(page, "process_max_fds", "gauge", "Maximum number of open file descriptors.",
        static_cast<double>(limit.rlim_cur));
  }
}

}  // namespace ottla
