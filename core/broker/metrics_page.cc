#include "core/broker/metrics_page.h"

#include <charconv>
#include <concepts>
#include <functional>

#include "core/wire/registry.h"

namespace ottla {
namespace {

class PrometheusPage {
 public:
  explicit PrometheusPage(std::string& text) : text_(text) {}

  void describe(std::string_view name, std::string_view type, std::string_view help) {
    add({"# HELP ", name, " ", help, "\n# TYPE ", name, " ", type, "\n"});
  }
  template <std::integral T>
  void value(std::string_view name, std::string_view labels, T number) {
    add({name, labels.empty() ? "" : "{", labels, labels.empty() ? " " : "} "});
    add_number(number);
    text_ += '\n';
  }
  template <std::integral T>
  void one(std::string_view name, std::string_view type, std::string_view help, T number) {
    describe(name, type, help);
    value(name, "", number);
  }
  void seconds(std::string_view name, std::string_view labels, Duration time) {
    add({name, "{", labels, "} "});
    add_seconds(time.ns());
    text_ += '\n';
  }
  // The caller has described it.
  void histogram(std::string_view name, std::string_view labels, const Histogram& histogram) {
    const std::string_view comma = labels.empty() ? "" : ",";
    for (size_t at = 0; at <= Histogram::kBoundsUs.size(); ++at) {
      add({name, "_bucket{", labels, comma, "le=\""});
      at < Histogram::kBoundsUs.size() ? add_seconds(Histogram::kBoundsUs[at] * 1000) : add({"+Inf"});
      add({"\"} "});
      add_number(histogram.at_most(at));
      text_ += '\n';
    }
    const std::string_view open = labels.empty() ? "" : "{";
    const std::string_view close = labels.empty() ? " " : "} ";
    add({name, "_sum", open, labels, close});
    add_seconds(histogram.sum_ns());
    add({"\n", name, "_count", open, labels, close});
    add_number(histogram.count());
    text_ += '\n';
  }

 private:
  void add(std::initializer_list<std::string_view> parts) {
    for (const std::string_view part : parts) text_ += part;
  }
  void add_number(std::integral auto number) {
    char digits[24];
    text_.append(digits, std::to_chars(digits, digits + sizeof(digits), number).ptr);
  }
  void add_seconds(int64_t ns) {
    char digits[32];
    text_.append(digits, std::to_chars(digits, digits + sizeof(digits), static_cast<double>(ns) * 1e-9).ptr);
  }

  std::string& text_;
};

std::string label(std::string_view name, std::string_view value) {
  return std::string(name).append("=\"").append(value).append("\"");
}

void write_requests(PrometheusPage& page, const Metrics& metrics) {
  const auto each = [&](std::string_view name, std::string_view type, std::string_view help, auto write) {
    page.describe(name, type, help);
    for (const wire::ApiInfo& row : wire::apis()) {
      if (static_cast<size_t>(row.key) >= Metrics::kApiKeysMax || metrics.api(row.key).requests == 0) continue;
      write(name, label("api", row.name), metrics.api(row.key));
    }
  };
  each("ottla_requests_total", "counter", "Requests whose header was read.",
       [&](auto name, const auto& labels, const ApiMetrics& api) { page.value(name, labels, api.requests); });
  each("ottla_request_bytes_total", "counter", "Bytes of requests.",
       [&](auto name, const auto& labels, const ApiMetrics& api) { page.value(name, labels, api.request_bytes); });
  each("ottla_response_bytes_total", "counter", "Bytes of responses.",
       [&](auto name, const auto& labels, const ApiMetrics& api) { page.value(name, labels, api.response_bytes); });
  each("ottla_request_seconds", "histogram", "Time from a complete request to its response, waiting included.",
       [&](auto name, const auto& labels, const ApiMetrics& api) { page.histogram(name, labels, api.time); });
}

void write_connections(PrometheusPage& page, const Metrics& metrics) {
  page.one("ottla_connections", "gauge", "Connections of clients.", metrics.connections());
  page.one("ottla_connections_opened_total", "counter", "Connections that clients made.", metrics.connections_opened());
  page.one("ottla_connections_closed_idle_total", "counter", "Connections closed for being idle.",
           metrics.connections_closed_idle());
  page.one("ottla_frames_refused_total", "counter", "Connections closed because of malformed or unknown requests.",
           metrics.frames_refused());
}

void write_topics(PrometheusPage& page, const Metrics& metrics) {
  const auto each = [&](std::string_view name, std::string_view help, uint64_t TopicMetrics::*number) {
    page.describe(name, "counter", help);
    for (const auto& [topic, counts] : metrics.topics()) page.value(name, label("topic", topic), counts.*number);
  };
  each("ottla_topic_bytes_in_total", "Bytes of batches that producers wrote.", &TopicMetrics::bytes_in);
  each("ottla_topic_records_in_total", "Records that producers wrote.", &TopicMetrics::records_in);
  each("ottla_topic_bytes_out_total", "Bytes of batches that consumers read.", &TopicMetrics::bytes_out);
  each("ottla_topic_failed_produces_total", "Partitions of produce requests that got an error.",
       &TopicMetrics::failed_produces);
  each("ottla_topic_failed_fetches_total", "Partitions of fetch requests that got an error.",
       &TopicMetrics::failed_fetches);
}

void write_metadata(PrometheusPage& page, const MetadataImage& image) {
  page.one("ottla_metadata_end_offset", "gauge", "End offset of the metadata in use.",
           static_cast<uint64_t>(image.end().value()));
  page.one("ottla_topics", "gauge", "Topics of the cluster.", image.topic_count());
  page.one("ottla_partitions", "gauge", "Partitions of the cluster.", image.partition_count());
}

void write_logs(PrometheusPage& page, const MetadataImage& image, const ReplicaManager& replicas) {
  const auto each = [&](const std::function<void(const std::string& labels, const Log& log)>& visit) {
    image.for_each_topic([&](const TopicImage& topic) {
      for (size_t at = 0; at < topic.partitions.size(); ++at) {
        const Log* log = replicas.find_log(topic, PartitionIndex(static_cast<int32_t>(at)));
        if (log == nullptr) continue;
        visit(label("topic", topic.name) + "," + label("partition", std::to_string(at)), *log);
      }
      return true;
    });
  };
  uint64_t logs = 0;
  uint64_t offline = 0;
  each([&](const std::string&, const Log& log) {
    ++logs;
    if (log.state() == LogState::quarantined || log.state() == LogState::offline) ++offline;
  });
  page.one("ottla_logs", "gauge", "Partitions that have a log here.", logs);
  page.one("ottla_logs_offline", "gauge", "Logs that are damaged or whose disk failed.", offline);
  page.one("ottla_replicas_in_use", "gauge", "Partitions in use; the others cost next to nothing.",
           replicas.in_use_count());
  const auto known = [&](std::string_view name, std::string_view help, auto number) {
    page.describe(name, "gauge", help);
    each([&](const std::string& labels, const Log& log) {
      if (log.ends_known()) page.value(name, labels, static_cast<uint64_t>(number(log)));
    });
  };
  known("ottla_log_size_bytes", "Bytes of a log's segments.", [](const Log& log) { return log.size(); });
  known("ottla_log_start_offset", "First offset of a log.", [](const Log& log) { return log.log_start().value(); });
  known("ottla_log_end_offset", "End offset of a log.", [](const Log& log) { return log.log_end().value(); });
}

}  // namespace

void write_metrics_page(std::string& text, const Metrics& metrics, const MetadataImage* image,
                        const ReplicaManager* replicas) {
  PrometheusPage page(text);
  write_requests(page, metrics);
  write_connections(page, metrics);
  page.describe("ottla_sync_round_seconds", "histogram",
                "Time of a sync round, which makes everything written before it durable.");
  page.histogram("ottla_sync_round_seconds", "", metrics.sync_rounds());
  page.one("ottla_fetch_partition_reads_total", "counter", "Times that a fetch read a partition.",
           metrics.fetch_reads());
  write_topics(page, metrics);
  if (image != nullptr) write_metadata(page, *image);
  if (image != nullptr && replicas != nullptr) write_logs(page, *image, *replicas);
}

void write_quorum_metrics(std::string& text, const Quorum& quorum, Timestamp now) {
  PrometheusPage page(text);
  const bool leads = quorum.leading().has_value();
  page.one("ottla_quorum_leads", "gauge", "Whether this node is the controller. Exactly one should be.", leads ? 1 : 0);
  page.one("ottla_quorum_leader_id", "gauge", "The node that is the controller; -1 if this one knows none.",
           quorum.leader().value());
  page.one("ottla_quorum_epoch", "gauge", "The epoch, which grows with each election.", quorum.epoch().value());
  page.one("ottla_quorum_voters", "gauge", "Nodes that vote.", quorum.voters().count());
  page.one("ottla_quorum_log_end_offset", "gauge", "End of the metadata log on this node.", quorum.log_end().value());
  page.one("ottla_quorum_committed_offset", "gauge", "Up to where this node knows the log to be committed.",
           quorum.committed_end().value());
  if (!leads) return;
  const std::vector<QuorumNode> nodes = quorum.nodes();
  const auto each = [&](std::string_view name, std::string_view help, auto write) {
    page.describe(name, "gauge", help);
    for (const QuorumNode& node : nodes) {
      if (node.log_end < Offset(0)) continue;  // it has not contacted this leader
      write(name,
            label("node", std::to_string(node.node.id.value())) + (node.is_voter ? ",votes=\"yes\"" : ",votes=\"no\""),
            node);
    }
  };
  each("ottla_quorum_lag_records", "Records of the metadata log that a node lacks on its disk.",
       [&](auto name, const auto& labels, const QuorumNode& node) {
         page.value(name, labels, std::max<int64_t>(quorum.log_end() - node.log_end, 0));
       });
  each("ottla_quorum_last_contact_seconds", "Time since the controller last received a message from a node.",
       [&](auto name, const auto& labels, const QuorumNode& node) {
         page.seconds(name, labels, std::max(now - node.last_contact, Duration()));
       });
}

}  // namespace ottla
