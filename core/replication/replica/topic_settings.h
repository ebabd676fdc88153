// The settings that a replica needs, parsed once and shared by all partitions of a topic. Topics that set nothing share
// one object.
#pragma once

#include <cstdint>
#include <memory>

#include "core/foundation/base/log_sink.h"
#include "core/foundation/model/settings_values.h"
#include "core/metadata/image.h"
#include "core/storage/log/log_settings.h"

namespace ottla {

struct TopicSettings {
  LogSettingsPtr log;
  // The value of min.insync.replicas, or kUnsetMinIsr.
  int32_t min_isr = 1;
};
using TopicSettingsPtr = std::shared_ptr<const TopicSettings>;

TopicSettingsPtr topic_settings(const SettingValues& topic, const SettingValues& node);

// Returns a topic's settings, with the node's as defaults. `configs` is null if the topic has none of its own. A
// setting that cannot be read is logged and left out, since the metadata log may hold settings that only another
// implementation knows.
SettingValues topic_values(const ConfigMap* configs, const SettingValues& node, SettingProfile profile, LogSink& sink);

}  // namespace ottla
