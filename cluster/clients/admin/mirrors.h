// The mirror topics of a cluster, and how far their copier has come. Only Ottla has them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/admin/admin.h"
#include "core/foundation/base/json_writer.h"

namespace ottla::admin {

// The value of ottla.mirror.source: "CLUSTER/TOPIC ID/MS", and a phase unless the topic is being mirrored.
struct MirrorToken {
  enum class Phase : uint8_t { mirroring, restoring, promoting };

  std::string source;  // "CLUSTER/TOPIC ID"
  Timestamp time;      // when the mirror began, or the moment that is restored
  Phase phase = Phase::mirroring;

  static std::optional<MirrorToken> parse(std::string_view text);
  [[nodiscard]] std::string text() const;
  [[nodiscard]] std::string_view cluster_id() const { return std::string_view(source).substr(0, source.rfind('/')); }
};

struct MirrorTopic {
  std::string name;
  std::string token{};
  std::string bootstrap{};  // of the source; empty for a restore
  int32_t partition_count = 0;
  // The rest is only in the result of fetch_mirror_status().
  std::optional<int64_t> lag{};          // in offsets, as of the reports; nothing if a partition has none
  std::optional<Duration> report_age{};  // of the oldest report
  int64_t open_transaction_count = 0;    // partitions that have one
  std::string problem{};                 // of the first partition that has one

  // "mirroring", "restoring" or "promoting"; "stalled" if it has a problem, or its copier has stopped.
  [[nodiscard]] std::string state() const;
};
void write(const MirrorTopic& topic, JsonWriter& json);

// In the order of their names.
Future<std::vector<MirrorTopic>> fetch_mirror_topics(Admin admin);
// The same with what their leaders know. A leader that does not respond is its topic's problem.
Future<std::vector<MirrorTopic>> fetch_mirror_status(Admin admin);

}  // namespace ottla::admin
