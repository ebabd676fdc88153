#include "core/broker/partitions/mirror_reports.h"

#include <algorithm>

#include "core/broker/runtime/metrics.h"
#include "core/broker/runtime/prometheus_page.h"
#include "core/foundation/model/handles/topics.h"
#include "core/foundation/model/limits/monitoring.h"
#include "core/metadata/delta.h"
#include "core/metadata/mirror_topics.h"
#include "core/protocol/wire/messages/1000_mirror_append.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {
namespace {

constexpr Duration kMirrorReportAgeMax = Duration::from_ms(wire::MirrorAppendRequest::kReportAgeMaxMs);

struct MirrorCounts {
  int64_t partitions = 0;
  int64_t lag = 0;
  int64_t stalled = 0;
};

void count_mirror(const BrokerState& broker, const MirrorReports& reports, ReplicaManager& replicas,
                  const TopicImage& topic, MirrorCounts& counts) {
  for (int32_t at = 0; at < std::ssize(topic.partitions); ++at) {
    const PartitionIndex index(at);
    if (topic.find(index)->leader != broker.self) continue;
    const MirrorReports::Report* report = reports.find(topic.id, index);
    const Replica* replica = replicas.table().peek({topic.id, index});
    ++counts.partitions;
    if (report == nullptr || !report->problem.empty() || broker.now - report->received > kMirrorReportAgeMax)
      ++counts.stalled;
    if (report != nullptr && replica != nullptr && replica->ready())
      counts.lag +=
          std::min(std::max<int64_t>(report->source_end - replica->high_watermark(), 0), INT64_MAX - counts.lag);
  }
}

}  // namespace

const MirrorReports::Report* MirrorReports::find(const TopicId& topic, PartitionIndex index) const {
  const auto found = reports_.find({topic, index});
  return found == reports_.end() ? nullptr : &found->second;
}

void MirrorReports::forget(const TopicId& topic) {
  reports_.erase(reports_.lower_bound({topic, PartitionIndex(0)}),
                 reports_.upper_bound({topic, PartitionIndex(INT32_MAX)}));
}

void MirrorReports::changed(const MetadataDelta& delta) {
  if (reports_.empty()) return;
  for (const TopicChange& change : delta.topics()) {
    if (change.after == nullptr) forget(change.before->id);
  }
  for (const ConfigResource& resource : delta.configs()) {
    const TopicImage* topic = delta.after()->find_topic(resource.name);
    if (topic != nullptr && mirror_source_of(*delta.after(), topic->name).empty()) forget(topic->id);
  }
}

void write_mirror_metrics(std::string& text, const BrokerState& broker, const MirrorReports& reports,
                          ReplicaManager& replicas) {
  std::map<std::string_view, MirrorCounts> topics;
  broker.image->for_each_configs([&](const ConfigResource& resource, const ConfigMap& configs) {
    if (resource.type != ConfigResource::Type::topic || !configs.contains(settings::kMirrorSource.name)) return;
    const TopicImage* topic = broker.image->find_topic(resource.name);
    if (topic == nullptr || mirror_source_of(*broker.image, topic->name).empty()) return;
    const bool has_own_series = topics.size() < limits::kTopicsWithMetricsMax;
    count_mirror(broker, reports, replicas, *topic,
                 topics[has_own_series ? std::string_view(topic->name) : Metrics::kOtherTopics]);
  });
  PrometheusPage page(text);
  const auto each = [&](std::string_view name, std::string_view help, int64_t MirrorCounts::* number) {
    page.describe(name, "gauge", help);
    for (const auto& [topic, counts] : topics) page.value(name, PrometheusPage::label("topic", topic), counts.*number);
  };
  each("ottla_mirror_partitions", "Partitions of a mirror topic that this node leads.", &MirrorCounts::partitions);
  each("ottla_mirror_lag_records",
       "How many offsets those partitions are behind their source, as of the copier's last report.",
       &MirrorCounts::lag);
  each("ottla_mirror_stalled_partitions",
       "Mirror partitions for which the copier has reported a problem, or nothing for 30 s.", &MirrorCounts::stalled);
}

}  // namespace ottla
