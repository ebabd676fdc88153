// A topic's durability policy: when a record is committed, and which replicas may be elected.
//
// All nodes must use the same policy. If two leaders had different values of min.insync.replicas, the controller could
// elect a replica that lacks acknowledged records. So the node settings that serve as topic defaults are cluster-wide:
// once a second broker registers, the metadata log has one value for all. Until then the only node uses its own
// configuration file. A min.insync.replicas that the first node has not set stays unset for the cluster.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "core/foundation/model/settings_values.h"
#include "core/metadata/image.h"

namespace ottla {

// Returns the names of the node settings that are cluster-wide.
std::span<const std::string_view> cluster_wide_settings();
bool is_cluster_wide_setting(std::string_view node_setting);
// Whether the cluster-wide settings are in the metadata, and leave min.insync.replicas unset. A node's own value is
// then ignored.
bool leaves_min_isr_unset(const MetadataImage& image);

// Returns the min.insync.replicas of a topic or a node, or kUnsetMinIsr.
int32_t min_isr_of(const SettingValues& values);
// Describes a setting of a topic. An unset min.insync.replicas has the value that applies to its first partition.
SettingDescription describe_topic_setting(const SettingValues& values, const Setting& setting, const TopicImage& topic);

struct DurabilityPolicy {
  // The value of min.insync.replicas, or kUnsetMinIsr.
  int64_t min_isr = 1;
  // A topic is made persisted by ottla.durability, or by flush.messages=1.
  bool persisted = false;
  // The value of unclean.leader.election.enable.
  bool unclean_election = false;

  friend bool operator==(const DurabilityPolicy&, const DurabilityPolicy&) = default;
};

class DurabilityPolicies {
 public:
  // Takes the cluster-wide settings from the image, and from `node` where the image has no value.
  DurabilityPolicies(const MetadataImage& image, const SettingValues& node);

  // Returns the policy of a topic with these settings. `configs` is null if the topic has none of its own.
  [[nodiscard]] DurabilityPolicy of(const ConfigMap* configs) const;
  // Overrides a cluster-wide setting. The value must already be validated.
  void set(std::string_view node_setting, std::string_view value);
  void unset(std::string_view node_setting);

 private:
  [[nodiscard]] DurabilityPolicy read(const ConfigMap* configs) const;

  SettingValues cluster_wide_;
  // The policy of topics without settings of their own.
  DurabilityPolicy default_;
};

}  // namespace ottla
