// The mirror topics of a cluster, and the progress of their copier. Only Ottla has them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/admin/admin.h"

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
  std::string bootstrap{};  // the source's bootstrap servers; empty for a restore
  int32_t partition_count = 0;
  // Only fetch_mirror_status() sets the members below.
  std::optional<int64_t> lag{};          // in offsets, as last reported; empty if a partition has no report
  std::optional<Duration> report_age{};  // the age of the oldest report
  int64_t open_transaction_count = 0;    // the number of partitions with an open transaction
  std::string problem{};                 // the problem of the first partition that has one

  // "mirroring", "restoring" or "promoting"; "stalled" if it has a problem, or its copier has stopped.
  [[nodiscard]] std::string state() const;
  [[nodiscard]] Fields fields() const;
};

// Sorted by name.
Future<std::vector<MirrorTopic>> fetch_mirror_topics(Admin admin);
// Like fetch_mirror_topics(), but adds the status from the leaders. If a leader does not respond, its topic's `problem`
// says so.
Future<std::vector<MirrorTopic>> fetch_mirror_status(Admin admin);

}  // namespace ottla::admin
