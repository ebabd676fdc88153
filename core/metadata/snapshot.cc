#include "core/metadata/snapshot.h"

#include <algorithm>

#include "core/metadata/remote_logs.h"
#include "core/protocol/wire/records/metadata_log.h"
#include "core/protocol/wire/records/metadata_settings.h"

namespace ottla {

namespace {

// Broker ids as plain numbers, for records. Short lists need no allocation.
class BrokerIdList {
 public:
  explicit BrokerIdList(std::span<const BrokerId> brokers) : size_(brokers.size()) {
    if (size_ > few_.size()) many_.resize(size_);
    std::ranges::transform(brokers, many_.empty() ? few_.data() : many_.data(), [](BrokerId id) { return id.value(); });
  }
  [[nodiscard]] std::span<const int32_t> all() const { return {many_.empty() ? few_.data() : many_.data(), size_}; }

 private:
  size_t size_;
  std::array<int32_t, 8> few_{};
  std::vector<int32_t> many_;
};

void add_features(const MetadataImage& image, RecordList& records) {
  if (const int16_t level = image.feature(kMetadataVersion); level != 0)
    add_feature_level(kMetadataVersion, level, records);
  for (const auto& [name, level] : image.features()) {
    if (name != kMetadataVersion) add_feature_level(name, level, records);
  }
}

}  // namespace

void add_feature_level(std::string_view name, int16_t level, RecordList& records) {
  wire::FeatureLevelRecord record;
  record.name = name;
  record.feature_level = level;
  records.add(record);
}

void add_broker(const BrokerImage& broker, RecordList& records) {
  std::vector<wire::RegisterBrokerRecord::Endpoint> points(broker.listeners.size());
  for (size_t index = 0; index < points.size(); ++index) {
    const ListenerImage& listener = broker.listeners[index];
    points[index].name = std::string_view(listener.name);
    points[index].host = std::string_view(listener.host);
    points[index].port = listener.port;
    points[index].security_protocol = listener.security_protocol;
  }
  std::vector<wire::RegisterBrokerRecord::Feature> features(broker.features.size());
  for (size_t index = 0; index < features.size(); ++index) {
    features[index].name = std::string_view(broker.features[index].name);
    features[index].min_supported_version = broker.features[index].first;
    features[index].max_supported_version = broker.features[index].last;
  }
  wire::RegisterBrokerRecord record;
  record.broker_id = broker.id.value();
  record.incarnation_id = broker.incarnation;
  record.broker_epoch = broker.epoch;
  record.end_points = points;
  record.features = features;
  record.rack = wire::null;
  if (broker.rack) record.rack = std::string_view(*broker.rack);
  record.fenced = broker.fenced;
  record.in_controlled_shutdown = broker.shutting_down;
  record.log_dirs = broker.directories;
  record.ottla_full_log_dirs = broker.full;
  record.ottla_stalled_log_dirs = broker.stalled;
  record.ottla_restored_log_dirs = broker.restored;
  record.ottla_admitted = broker.admitted;
  record.ottla_machine = std::string_view(broker.machine);
  if (!broker.cordoned.empty()) record.cordoned_log_dirs = broker.cordoned;
  records.add(record);
}

void add_partition(const TopicId& topic, PartitionIndex index, const PartitionImage& partition, RecordList& records) {
  const BrokerIdList replicas(partition.replicas());
  const BrokerIdList isr(partition.isr());
  const BrokerIdList adding(partition.adding());
  const BrokerIdList removing(partition.removing());
  const BrokerIdList elr(partition.elr());
  const BrokerIdList last_known(partition.last_known_elr());
  wire::PartitionRecord record;
  record.partition_id = index.value();
  record.topic_id = topic;
  record.replicas = replicas.all();
  record.isr = isr.all();
  record.adding_replicas = adding.all();
  record.removing_replicas = removing.all();
  if (!elr.all().empty()) record.eligible_leader_replicas = elr.all();
  if (!last_known.all().empty()) record.last_known_elr = last_known.all();
  record.leader = partition.leader.value();
  record.leader_epoch = partition.leader_epoch.value();
  record.partition_epoch = partition.partition_epoch;
  record.directories = partition.directories();
  record.leader_recovery_state = partition.recovering ? 1 : 0;
  record.ottla_on_disk = partition.on_disk;
  record.ottla_is_pinned = partition.is_pinned;
  record.ottla_has_own_factor = partition.has_own_factor;
  record.ottla_last_unclean_epoch = partition.last_unclean_epoch.value();
  records.add(record);
}

void add_positions(const JournalPositions& positions, RecordList& records) {
  if (positions.empty()) return;
  std::vector<std::vector<wire::NoOpRecord::Position>> lists;
  std::vector<wire::NoOpRecord::Broker> brokers;
  lists.reserve(positions.size());
  for (const auto& [id, directories] : positions) {
    std::vector<wire::NoOpRecord::Position>& list = lists.emplace_back();
    for (const auto& [directory, position] : directories)
      list.push_back({directory, position.broker_epoch, static_cast<int64_t>(position.frame)});
    brokers.push_back({id.value(), list});
  }
  wire::NoOpRecord record;
  record.ottla_journal_positions = brokers;
  records.add(record);
}

SnapshotEncoder::SnapshotEncoder(const MetadataImage& image, Timestamp timestamp)
    : image_(image), timestamp_(timestamp) {
  OTTLA_ASSERT(!image.in_transaction());
  add_features(image, records_);
  for (const auto& [id, broker] : image.brokers()) add_broker(*broker, records_);
  add_positions(image.journal_positions(), records_);
}

// Returns true when the last topic was added.
bool SnapshotEncoder::add_topics(size_t record_count_max) {
  bool is_done = true;
  image_.for_each_topic(
      [&](const TopicImage& topic) {
        if (next_partition_ == 0) {
          wire::TopicRecord record;
          record.name = std::string_view(topic.name);
          record.topic_id = topic.id;
          record.ottla_default_replication_factor = topic.default_replication_factor;
          records_.add(record);
        }
        while (next_partition_ < topic.partitions.size()) {
          const PartitionIndex index(static_cast<int32_t>(next_partition_));
          add_partition(topic.id, index, topic.partitions[next_partition_++], records_);
          if (records_.size() < record_count_max) continue;
          next_topic_ = topic.name;
          return is_done = false;
        }
        next_partition_ = 0;
        return true;
      },
      next_topic_);
  return is_done;
}

void SnapshotEncoder::add_rest() {
  image_.for_each_configs([&](const ConfigResource& resource, const ConfigMap& values) {
    for (const auto& [name, value] : values) {
      wire::ConfigRecord record;
      record.resource_type = static_cast<int8_t>(resource.type);
      record.resource_name = std::string_view(resource.name);
      record.name = std::string_view(name);
      record.value = std::string_view(value);
      records_.add(record);
    }
  });
  if (image_.next_producer_id() > ProducerId(0)) {
    wire::ProducerIdsRecord record;
    record.broker_id = -1;
    record.next_producer_id = image_.next_producer_id().value();
    records_.add(record);
  }
  image_.for_each_remote_log([&](const RemoteLogPtr& log) {
    add_remote_log(*log, records_);
    return true;
  });
  image_.for_each_opaque_record([&](BytesView record) { records_.add_encoded(record); });
}

Bytes SnapshotEncoder::next_batch() {
  constexpr size_t kRecordsPerBatch = 1024;  // Kafka's number
  if (first_ == records_.size()) {
    records_.truncate(0);
    first_ = 0;
  }
  if (!has_all_ && first_ == 0 && add_topics(kRecordsPerBatch)) {
    add_rest();
    has_all_ = true;
  }
  if (records_.empty()) return {};
  const size_t first = std::exchange(first_, std::min(records_.size(), first_ + kRecordsPerBatch));
  const RecordList::BatchPosition place{next_offset_, image_.epoch(), timestamp_};
  next_offset_ += static_cast<int64_t>(first_ - first);
  return records_.batch(builder_, place, first, first_);
}

RecordList snapshot(const MetadataImage& image) {
  SnapshotEncoder encoder(image, Timestamp::none());
  encoder.add_topics(SIZE_MAX);
  encoder.add_rest();
  return std::move(encoder.records_);
}

Bytes snapshot_batches(const MetadataImage& image, Timestamp timestamp) {
  SnapshotEncoder encoder(image, timestamp);
  BytesBuffer out;
  for (Bytes batch = encoder.next_batch(); !batch.empty(); batch = encoder.next_batch()) out.append(batch);
  return out.freeze();
}

}  // namespace ottla
