// The settings of a topic that handlers need often, parsed once and kept until they change.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "core/foundation/base/hash_map.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/model/settings_values.h"
#include "core/metadata/delta.h"
#include "core/metadata/image.h"
#include "core/protocol/record/batch_format.h"

namespace ottla {

// The strategy names the schema subject of a key or a value: TOPIC-key or TOPIC-value, RECORD, or TOPIC-RECORD.
enum class SubjectStrategy : uint8_t { unchecked, topic, record, topic_and_record };

struct SchemaRules {
  SubjectStrategy key = SubjectStrategy::unchecked;
  SubjectStrategy value = SubjectStrategy::unchecked;
  // If this is set, payloads are also decoded and checked against their schemas.
  bool decodes = false;

  [[nodiscard]] bool is_on() const { return key != SubjectStrategy::unchecked || value != SubjectStrategy::unchecked; }
  [[nodiscard]] bool needs_parsed_schemas() const {
    return decodes || key > SubjectStrategy::topic || value > SubjectStrategy::topic;
  }
};

struct TopicLogConfig {
  // This limit comes from max.message.bytes.
  size_t batch_size_max = 0;
  // This limit comes from max.decompressed.message.bytes.
  int32_t record_size_max = INT32_MAX;
  TimestampType timestamp_type = TimestampType::create_time;
  int64_t timestamp_before_max_ms = 0;
  int64_t timestamp_after_max_ms = 0;
  // The records of a compacted topic must have keys.
  bool compacted = false;
  // This is true if cleanup.policy includes "delete".
  bool deletes = false;
  // Only a copier may append to a mirror topic (core/metadata/mirror_topics.h).
  bool is_mirror = false;
  // The codec comes from compression.type. If it is nullopt, batches are stored as producers send them.
  std::optional<CompressionType> compression;
  std::optional<int32_t> compression_level;
  SchemaRules schemas;
};

TopicLogConfig read_topic_log_config(const SettingValues& topic);

class TopicConfigCache {
 public:
  TopicConfigCache(const SettingValues& node, SettingProfile profile, LogSink& sink)
      : node_(node), profile_(profile), sink_(sink) {}

  // The cache is bounded, so a returned reference is valid only until the next call of any member function.
  const SettingValues& values(const MetadataImage& image, const TopicImage& topic) { return of(image, topic).values; }
  const TopicLogConfig& rules(const MetadataImage& image, const TopicImage& topic) { return of(image, topic).rules; }

  void changed(const MetadataDelta& delta);
  void invalidate_all() {
    topics_.clear();
    defaults_.reset();
  }

 private:
  struct Topic {
    SettingValues values;
    TopicLogConfig rules;
  };
  const Topic& of(const MetadataImage& image, const TopicImage& topic);

  const SettingValues& node_;
  SettingProfile profile_;
  LogSink& sink_;
  HashMap<TopicId, std::shared_ptr<const Topic>> topics_;
  // All topics without settings of their own share this entry.
  std::shared_ptr<const Topic> defaults_;
};

}  // namespace ottla
