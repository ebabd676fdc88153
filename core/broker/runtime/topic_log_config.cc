#include "core/broker/runtime/topic_log_config.h"

#include <algorithm>

#include "core/foundation/model/handles/topics.h"
#include "core/foundation/model/limits/metadata.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/protocol/record/compression.h"
#include "core/replication/replica/topic_settings.h"

namespace ottla {
namespace {

std::optional<int32_t> compression_level(const SettingValues& topic, CompressionType type) {
  switch (type) {
    case CompressionType::gzip: {
      const int64_t level = topic.get(settings::kCompressionGzipLevel);
      return level == -1 ? std::nullopt : std::optional(static_cast<int32_t>(level));
    }
    case CompressionType::lz4: return static_cast<int32_t>(topic.get(settings::kCompressionLz4Level));
    case CompressionType::zstd: return static_cast<int32_t>(topic.get(settings::kCompressionZstdLevel));
    default: return std::nullopt;
  }
}

SchemaRules read_schema_rules(const SettingValues& topic) {
  const auto strategy = [&](const settings::TextSetting& setting) {
    const std::string_view name = topic.get(setting);
    if (name.ends_with(".RecordNameStrategy")) return SubjectStrategy::record;
    return name.ends_with(".TopicNameStrategy") ? SubjectStrategy::topic : SubjectStrategy::topic_and_record;
  };
  SchemaRules rules{.decodes = topic.get(settings::kPayloadValidation)};
  if (topic.get(settings::kKeySchemaValidation)) rules.key = strategy(settings::kKeySubjectNameStrategy);
  if (topic.get(settings::kValueSchemaValidation) || rules.decodes) {
    rules.value = strategy(settings::kValueSubjectNameStrategy);
  }
  return rules;
}

}  // namespace

TopicLogConfig read_topic_log_config(const SettingValues& topic) {
  TopicLogConfig rules;
  rules.batch_size_max = std::min(static_cast<size_t>(topic.get(settings::kMaxMessageBytes)), limits::kBatchSizeMax);
  rules.record_size_max = static_cast<int32_t>(topic.get(settings::kMaxDecompressedMessageBytes));
  rules.timestamp_type = topic.get(settings::kMessageTimestampType) == "LogAppendTime" ? TimestampType::log_append_time
                                                                                       : TimestampType::create_time;
  rules.timestamp_before_max_ms = topic.get(settings::kMessageTimestampBeforeMaxMs);
  rules.timestamp_after_max_ms = topic.get(settings::kMessageTimestampAfterMaxMs);
  const CleanupPolicy cleanup = read_cleanup_policy(topic);
  rules.compacted = cleanup.compacts;
  rules.deletes = cleanup.deletes;
  rules.is_mirror = !topic.get(settings::kMirrorSource).empty();
  const std::string_view compression = topic.get(settings::kCompressionType);
  if (compression == "uncompressed") {
    rules.compression = CompressionType::none;
  } else if (compression != "producer") {
    rules.compression = find_compression(compression);
  }
  if (rules.compression.has_value()) rules.compression_level = compression_level(topic, *rules.compression);
  rules.schemas = read_schema_rules(topic);
  return rules;
}

const TopicConfigCache::Topic& TopicConfigCache::of(const MetadataImage& image, const TopicImage& topic) {
  if (const auto* known = topics_.find(topic.id); known != nullptr) return **known;
  if (topics_.size() >= limits::kCachedTopicConfigsMax) topics_.clear();
  const ConfigMap* configs = image.configs(ConfigResource::Type::topic, topic.name);
  std::shared_ptr<const Topic> made = configs == nullptr ? defaults_ : nullptr;
  if (made == nullptr) {
    SettingValues values = topic_values(configs, node_, profile_, sink_);
    const TopicLogConfig rules = read_topic_log_config(values);
    made = std::make_shared<const Topic>(Topic{.values = std::move(values), .rules = rules});
    if (configs == nullptr) defaults_ = made;
  }
  return **topics_.try_emplace(topic.id, std::move(made)).first;
}

void TopicConfigCache::changed(const MetadataDelta& delta) {
  for (const TopicChange& change : delta.topics()) {
    if (change.after == nullptr) topics_.erase(change.before->id);
  }
  for (const ConfigResource& resource : delta.configs()) {
    if (resource.type == ConfigResource::Type::broker) return invalidate_all();
    if (resource.type != ConfigResource::Type::topic) continue;
    if (const TopicImage* topic = delta.after()->find_topic(resource.name); topic != nullptr) topics_.erase(topic->id);
  }
}

}  // namespace ottla
