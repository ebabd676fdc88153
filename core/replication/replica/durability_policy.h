// A topic's durability policy: when a record is committed, and which replicas may be elected.
//
// All nodes must use the same policy. If two leaders had different values of min.insync.replicas, the controller
// could elect a replica that lacks acknowledged records. So the settings of nodes that topics fall back to are
// cluster-wide: the metadata log has one value for all brokers as soon as it knows a second one. Until then the node is
// alone, and its own file counts. A min.insync.replicas that the first node has not set stays unset for the cluster.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "core/foundation/model/settings_values.h"
#include "core/metadata/image.h"

namespace ottla {

// The names of the cluster-wide settings of nodes.
std::span<const std::string_view> cluster_wide_settings();
bool is_cluster_wide_setting(std::string_view node_setting);
// Whether the cluster has its settings, and has left min.insync.replicas unset. A node's own value does not count then.
bool leaves_min_isr_unset(const MetadataImage& image);

// min.insync.replicas of a topic or a node, or kUnsetMinIsr.
int32_t min_isr_of(const SettingValues& values);
// Describes a setting of a topic. An unset min.insync.replicas has the value that applies to its first partition.
SettingDescription describe_topic_setting(const SettingValues& values, const Setting& setting, const TopicImage& topic);

struct DurabilityPolicy {
  int64_t min_isr = 1;            // see min_isr_of()
  bool persisted = false;         // ottla.durability, or flush.messages=1
  bool unclean_election = false;  // unclean.leader.election.enable

  friend bool operator==(const DurabilityPolicy&, const DurabilityPolicy&) = default;
};

class DurabilityPolicies {
 public:
  // By the image, and by `node` where the image has no value.
  DurabilityPolicies(const MetadataImage& image, const SettingValues& node);

  // The policy of a topic that sets `configs`; null: nothing.
  [[nodiscard]] DurabilityPolicy of(const ConfigMap* configs) const;
  // Takes another value of a cluster-wide setting, which has been checked.
  void set(std::string_view node_setting, std::string_view value);
  void unset(std::string_view node_setting);

 private:
  [[nodiscard]] DurabilityPolicy read(const ConfigMap* configs) const;

  SettingValues cluster_wide_;
  DurabilityPolicy default_;  // of topics that set nothing
};

}  // namespace ottla
