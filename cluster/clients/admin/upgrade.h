// Rolling upgrades. The feature ottla.version gates what is new on disks, in the metadata and between nodes. Nodes may
// go back to an older version of Ottla until a level that only the newer one supports is finalized.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/admin/cluster.h"

namespace ottla::admin {

inline constexpr const char* kVersionFeature = "ottla.version";

struct FeatureLevels {
  int16_t first = 0;
  int16_t last = 0;

  [[nodiscard]] Json json() const { return JsonArray({first, last}); }
};

struct NodeFeatures {
  int32_t id = -1;
  std::string state;  // as in NodeInfo; "unreachable" also for a broker that is up and does not respond
  // By feature. Empty if the node has not responded. A node that is only a controller has no address for clients,
  // so it is not asked.
  std::optional<std::map<std::string, FeatureLevels>> supported{};

  // The supported levels of ottla.version, if the node responded. A node that does not know the feature supports only
  // level 0.
  [[nodiscard]] std::optional<FeatureLevels> levels() const;
};

struct UpgradeStatus {
  bool has_feature = false;                  // a node knows ottla.version, which Apache Kafka does not
  std::map<std::string, int16_t> finalized;  // by feature
  std::vector<NodeFeatures> nodes;

  [[nodiscard]] int16_t level() const;  // the finalized level of ottla.version
  // The highest level that all responding nodes support. It is never below level().
  [[nodiscard]] int16_t common_level() const;
  // Why `target` cannot be finalized; empty if it can. Without a target: why no level above level() can, although a
  // node supports one.
  [[nodiscard]] std::string obstacle(std::optional<int16_t> target) const;
  [[nodiscard]] Fields fields() const;
};

Future<UpgradeStatus> fetch_upgrade_status(Admin admin);
// The level that all nodes of this cluster could have now, if that is above the finalized one; otherwise 0. It never
// fails. If the Admin's node supports no higher level, it sends only one request.
Future<int16_t> find_finalizable_level(Admin admin, const ClusterDescription& cluster);

struct Finalization {
  int16_t previous_level = 0;
  int16_t level = 0;  // equals previous_level if it was already finalized
  bool is_dry_run = false;
  std::map<std::string, int16_t> features{};  // the other features that are raised, with their new levels

  [[nodiscard]] Fields fields() const {
    return {{"previousLevel", previous_level}, {"level", level}, {"dryRun", is_dry_run}, {"features", features}};
  }
};
// Finalizes `level`, or else the highest that all nodes support. It fails, and names the node, if one is down or
// too old. With `is_dry_run` the controller only checks the change. From level 1 on, it also raises share.version and
// streams.version to what all nodes support.
Future<Finalization> finalize_upgrade(Admin admin, std::optional<int16_t> level, bool is_dry_run);

}  // namespace ottla::admin
