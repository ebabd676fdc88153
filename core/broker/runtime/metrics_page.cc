#include "core/broker/runtime/metrics_page.h"

#include <algorithm>

#include "core/broker/runtime/prometheus_page.h"
#include "core/metadata/features.h"
#include "core/protocol/wire/registry.h"

namespace ottla {
namespace {

void write_requests(PrometheusPage& page, const Metrics& metrics) {
  const auto each = [&](std::string_view name, std::string_view type, std::string_view help, auto write) {
    page.describe(name, type, help);
    for (const wire::ApiInfo& row : wire::apis()) {
      if (metrics.api(row.key).requests == 0) continue;
      write(name, PrometheusPage::label("api", row.name), metrics.api(row.key));
    }
  };
  each("ottla_requests_total", "counter", "Requests whose header was read.",
       [&](auto name, const auto& labels, const ApiMetrics& api) { page.value(name, labels, api.requests); });
  each("ottla_request_bytes_total", "counter", "Bytes of requests.",
       [&](auto name, const auto& labels, const ApiMetrics& api) { page.value(name, labels, api.request_bytes); });
  each("ottla_response_bytes_total", "counter", "Bytes of responses.",
       [&](auto name, const auto& labels, const ApiMetrics& api) { page.value(name, labels, api.response_bytes); });
  each("ottla_request_seconds", "histogram", "Time from a complete request to its response, including any wait.",
       [&](auto name, const auto& labels, const ApiMetrics& api) { page.histogram(name, labels, api.time); });
  page.describe("ottla_request_errors_total", "counter",
                "Error codes in responses. Topic and partition errors are counted individually.");
  for (const auto& [key, count] : metrics.errors()) {
    const std::string labels = PrometheusPage::label("api", wire::find_api(key.first)->name) + "," +
                               PrometheusPage::label("error", error_name(error_from_wire(key.second)));
    page.value("ottla_request_errors_total", labels, count);
  }
  page.describe("ottla_fetch_service_seconds", "histogram",
                "Time spent on a fetch, excluding the wait for new records.");
  page.histogram("ottla_fetch_service_seconds", "", metrics.fetch_service());
}

void write_connections(PrometheusPage& page, const Metrics& metrics) {
  page.one("ottla_connections", "gauge", "Open client connections.", metrics.connections());
  page.one("ottla_connections_opened_total", "counter", "Client connections accepted.", metrics.connections_opened());
  page.one("ottla_connections_closed_idle_total", "counter", "Connections closed for being idle.",
           metrics.connections_closed_idle());
  page.one("ottla_connections_closed_expired_total", "counter",
           "Connections closed because their clients did not re-authenticate.", metrics.connections_closed_expired());
  page.one("ottla_reauthentications_total", "counter", "Successful re-authentications of open connections.",
           metrics.reauthentications());
  page.one("ottla_frames_refused_total", "counter", "Connections closed because of malformed or unknown requests.",
           metrics.frames_refused());
}

void write_topics(PrometheusPage& page, const Metrics& metrics) {
  const auto each = [&](std::string_view name, std::string_view help, uint64_t TopicMetrics::* number) {
    page.describe(name, "counter", help);
    for (const auto& [topic, counts] : metrics.topics())
      page.value(name, PrometheusPage::label("topic", topic), counts.*number);
  };
  each("ottla_topic_bytes_in_total", "Bytes of batches that producers wrote.", &TopicMetrics::bytes_in);
  each("ottla_topic_records_in_total", "Records that producers wrote.", &TopicMetrics::records_in);
  each("ottla_topic_bytes_out_total", "Bytes of batches that consumers read.", &TopicMetrics::bytes_out);
  each("ottla_topic_failed_produces_total", "Partitions in produce requests that got an error.",
       &TopicMetrics::failed_produces);
  each("ottla_topic_failed_fetches_total", "Partitions in fetch requests that got an error.",
       &TopicMetrics::failed_fetches);
}

void write_metadata(PrometheusPage& page, const MetadataImage& image) {
  page.one("ottla_metadata_end_offset", "gauge", "End offset of the metadata in use.",
           static_cast<uint64_t>(image.end().value()));
  page.one("ottla_topics", "gauge", "Topics in the cluster.", image.topic_count());
  page.one("ottla_partitions", "gauge", "Partitions in the cluster.", image.partition_count());
  const auto is_down = [](const auto& each) { return each.second->fenced && !each.second->directories.empty(); };
  const auto is_up = [](const auto& each) { return !each.second->fenced; };
  page.one("ottla_brokers_up", "gauge", "Brokers in the cluster that are serving clients.",
           std::ranges::count_if(image.brokers(), is_up));
  page.one("ottla_brokers_fenced", "gauge", "Brokers that are registered, but down or starting.",
           std::ranges::count_if(image.brokers(), is_down));
  page.one("ottla_version_finalized", "gauge", "The cluster's level of the feature ottla.version.",
           image.feature(kOttlaVersion));
  page.one("ottla_version_supported", "gauge", "The highest level of ottla.version that this node supports.",
           highest_ottla_version());
}

}  // namespace

void write_metrics_page(std::string& text, const Metrics& metrics, const MetadataImage* image) {
  PrometheusPage page(text);
  write_requests(page, metrics);
  write_connections(page, metrics);
  page.describe("ottla_sync_round_seconds", "histogram",
                "Duration of a sync round, which makes everything written before it durable.");
  page.histogram("ottla_sync_round_seconds", "", metrics.sync_rounds());
  page.one("ottla_fetch_partition_reads_total", "counter", "Times that a fetch read a partition.",
           metrics.fetch_reads());
  write_topics(page, metrics);
  if (image != nullptr) write_metadata(page, *image);
  page.describe("ottla_turn_duration_seconds", "histogram",
                "Duration of one turn of the event loop, during which all clients wait.");
  page.histogram("ottla_turn_duration_seconds", "", metrics.turns());
  page.one("ottla_turn_longest_seconds", "gauge",
           "The longest turn since startup, or since a scrape of /metrics?reset=turn.", metrics.longest_turn());
}

void write_load_metrics(std::string& text, const JobQueue& jobs, const LimitMonitor& monitor) {
  constexpr std::string_view kPriorities[kJobPriorityCount] = {"metadata", "sync", "request", "background"};
  PrometheusPage page(text);
  page.describe("ottla_jobs", "gauge", "Jobs that are running on a thread or waiting for one.");
  for (size_t at = 0; at < kJobPriorityCount; ++at) {
    page.value("ottla_jobs", PrometheusPage::label("priority", kPriorities[at]),
               jobs.count(static_cast<JobPriority>(at)));
  }
  page.describe("ottla_limit_reached_total", "counter", "Times that one of the node's fixed limits was reached.");
  for (size_t at = 0; at < kLimitCount; ++at) {
    page.value("ottla_limit_reached_total", PrometheusPage::label("limit", kLimitNames[at]),
               monitor.count(static_cast<Limit>(at)));
  }
}

}  // namespace ottla
