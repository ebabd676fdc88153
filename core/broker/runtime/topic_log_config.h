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

// How the subject of a key or a value is named: TOPIC-key or TOPIC-value, RECORD, or TOPIC-RECORD.
enum class SubjectStrategy : uint8_t { unchecked, topic, record, topic_and_record };

struct SchemaRules {
  SubjectStrategy key = SubjectStrategy::unchecked;
  SubjectStrategy value = SubjectStrategy::unchecked;
  bool decodes = false;  // the payloads are checked, too

  [[nodiscard]] bool is_on() const { return key != SubjectStrategy::unchecked || value != SubjectStrategy::unchecked; }
  [[nodiscard]] bool needs_parsed_schemas() const {
    return decodes || key > SubjectStrategy::topic || value > SubjectStrategy::topic;
  }
};

struct TopicLogConfig {
  size_t batch_size_max = 0;            // max.message.bytes
  int32_t record_size_max = INT32_MAX;  // max.decompressed.message.bytes
  TimestampType timestamp_type = TimestampType::create_time;
  int64_t timestamp_before_max_ms = 0;
  int64_t timestamp_after_max_ms = 0;
  bool compacted = false;  // records must have keys
  bool deletes = false;    // records may be deleted
  bool is_mirror = false;  // only a copier appends (core/metadata/mirror_topics.h)
  // compression.type and its level. Nothing: batches are stored as producers send them.
  std::optional<CompressionType> compression;
  std::optional<int32_t> compression_level;
  SchemaRules schemas;
};

TopicLogConfig read_topic_log_config(const SettingValues& topic);

class TopicConfigCache {
 public:
  TopicConfigCache(const SettingValues& node, SettingProfile profile, LogSink& sink)
      : node_(node), profile_(profile), sink_(sink) {}

  // The references are valid until the next call of any of these functions: the cache is bounded.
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
  std::shared_ptr<const Topic> defaults_;  // shared by all topics that set nothing
};

}  // namespace ottla
