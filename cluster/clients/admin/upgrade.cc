#include "cluster/clients/admin/upgrade.h"

#include <algorithm>

#include "core/protocol/wire/messages/18_api_versions.h"
#include "core/protocol/wire/messages/57_update_features.h"

namespace ottla::admin {
namespace {

// What one node says: it is the only one of the status.
Future<UpgradeStatus> ask_for_features(Admin admin, ClientTarget to) {
  return admin.send<wire::ApiVersionsRequest, wire::ApiVersionsResponse>(
      {.to = std::move(to)},
      [](wire::ApiVersionsRequest& request, wire::Arena&) {
        request.client_software_name = "ottla";
        request.client_software_version = OTTLA_VERSION;
      },
      [](const wire::ApiVersionsResponse& response) {
        check_code(response.error_code, "");
        UpgradeStatus status;
        auto& supported = status.nodes.emplace_back().supported.emplace();
        for (const auto& feature : response.supported_features) {
          supported[std::string(feature.name.view())] = {feature.min_version, feature.max_version};
        }
        for (const auto& feature : response.finalized_features) {
          status.finalized[std::string(feature.name.view())] = feature.max_version_level;
        }
        status.has_feature = supported.contains(kVersionFeature);
        return status;
      });
}

// `first` is what the Admin's node has said, which may be the only one that can be reached.
Future<UpgradeStatus> ask_all_nodes(Admin admin, const UpgradeStatus& first, const std::vector<NodeInfo>& nodes,
                                    std::map<int32_t, ClientEndpoint> live) {
  const auto status = std::make_shared<UpgradeStatus>(UpgradeStatus{first.has_feature, first.finalized, {}});
  for (const NodeInfo& node : nodes) {
    status->nodes.push_back({node.id, node.broker && node.state == "up" ? "unreachable" : node.state});
  }
  return admin.find_reachable(std::move(live)).then([admin, status](const std::set<int32_t>& reachable) {
    std::vector<Future<Done>> asked;
    for (size_t i = 0; i < status->nodes.size(); ++i) {
      if (!reachable.contains(status->nodes[i].id)) continue;
      const auto keep = [status, i](UpgradeStatus said) {
        status->nodes[i].state = "up";
        status->nodes[i].supported = std::move(said.nodes[0].supported);
        status->has_feature |= said.has_feature;
        // A node's metadata may lag behind, and the level of ottla.version is never lowered.
        if (said.level() > status->level()) status->finalized = std::move(said.finalized);
        return Done();
      };
      asked.push_back(ask_for_features(admin.once(), BrokerId(status->nodes[i].id)).then(keep).ignore_errors());
    }
    return when_all(asked).then([status](const std::vector<Done>&) { return std::move(*status); });
  });
}

std::map<std::string, int16_t> features_to_raise(const UpgradeStatus& status) {
  std::map<std::string, int16_t> raised;
  for (const char* name : {"group.version", "share.version", "streams.version"}) {
    std::set<int16_t> highest_levels;
    for (const NodeFeatures& node : status.nodes) {
      if (node.supported)
        highest_levels.insert(node.supported->contains(name) ? node.supported->at(name).last : int16_t{0});
    }
    const int finalized = status.finalized.contains(name) ? status.finalized.at(name) : 0;
    if (!highest_levels.empty() && *highest_levels.begin() > finalized) raised[name] = *highest_levels.begin();
  }
  return raised;
}

Future<Finalization> update_level(Admin admin, Finalization change) {
  return admin.send<wire::UpdateFeaturesRequest, wire::UpdateFeaturesResponse>(
      {.is_change = !change.is_dry_run},
      [change](wire::UpdateFeaturesRequest& request, wire::Arena& arena) {
        const auto updates = arena.array<wire::UpdateFeaturesRequest::FeatureUpdate>(1 + change.features.size());
        auto next = updates.begin();
        *next++ = {.feature = kVersionFeature, .max_version_level = change.level};
        for (const auto& [name, level] : change.features)
          *next++ = {.feature = arena.copy(name), .max_version_level = level};
        request.feature_updates = updates;
        request.validate_only = change.is_dry_run;
      },
      [change](const wire::UpdateFeaturesResponse& response) {
        check_code(response.error_code, kVersionFeature, response.error_message);
        for (const auto& result : response.results)
          check_code(result.error_code, kVersionFeature, result.error_message);
        return change;
      });
}

}  // namespace

std::optional<FeatureLevels> NodeFeatures::levels() const {
  if (!supported) return std::nullopt;
  const auto found = supported->find(kVersionFeature);
  return found == supported->end() ? FeatureLevels() : found->second;
}

int16_t UpgradeStatus::level() const {
  const auto found = finalized.find(kVersionFeature);
  return found == finalized.end() ? int16_t{0} : found->second;
}

int16_t UpgradeStatus::common_level() const {
  std::optional<int16_t> lowest;
  for (const NodeFeatures& node : nodes) {
    if (const auto range = node.levels()) lowest = std::min(lowest.value_or(INT16_MAX), range->last);
  }
  return std::max(lowest.value_or(0), level());
}

std::string UpgradeStatus::obstacle(std::optional<int16_t> target) const {
  if (!has_feature) {
    return std::string("the cluster has no feature ") + kVersionFeature +
           ": its nodes run Apache Kafka, or an Ottla version without it";
  }
  if (target && *target < level()) {
    return "level " + std::to_string(level()) + " is finalized, and cannot be lowered to " + std::to_string(*target);
  }
  const int wanted = target ? *target : std::max<int>(common_level(), level() + 1);
  std::set<int32_t> down, unreachable, older, newer;
  for (const NodeFeatures& node : nodes) {
    if (const auto range = node.levels()) (range->last < wanted ? older : newer).insert(node.id);
    if (node.state != "up") (node.state == "down" ? down : unreachable).insert(node.id);
  }
  const bool is_at_highest_level = !target && newer.empty() && !older.empty();
  if (wanted == level() || is_at_highest_level) return "";
  const auto is = [](const std::set<int32_t>& ids) { return nodes_text(ids) + (ids.size() == 1 ? " is" : " are"); };
  if (newer.empty() && !older.empty()) {
    return "no node supports level " + std::to_string(wanted) + "; all support level " + std::to_string(common_level());
  }
  if (!older.empty()) return is(older) + " too old for level " + std::to_string(wanted) + ". Upgrade every node first";
  if (!down.empty()) return is(down) + " down. Every node must be running, or be removed with `ottla cluster remove`";
  if (!unreachable.empty())
    return is(unreachable) + " unreachable. Every node must be running and respond at its address";
  return "";
}

Future<UpgradeStatus> fetch_upgrade_status(Admin admin) {
  return ask_for_features(admin, {}).then([admin](const UpgradeStatus& first) {
    return fetch_nodes(admin).then([admin, first](const ClusterDescription& cluster) {
      return ask_all_nodes(admin, first, cluster.nodes(), cluster.endpoints_of_live_brokers());
    });
  });
}

Future<int16_t> find_finalizable_level(Admin admin, const ClusterDescription& cluster) {
  return ask_for_features(admin.once(), {})
      .then([admin, nodes = cluster.nodes(),
             live = cluster.endpoints_of_live_brokers()](const UpgradeStatus& first) -> Future<int16_t> {
        if (first.common_level() == first.level()) return int16_t{0};
        return ask_all_nodes(admin, first, nodes, live).then([](const UpgradeStatus& status) {
          const bool is_ready = status.common_level() > status.level() && status.obstacle(std::nullopt).empty();
          return is_ready ? status.common_level() : int16_t{0};
        });
      })
      .ignore_errors();
}

Future<Finalization> finalize_upgrade(Admin admin, std::optional<int16_t> level, bool is_dry_run) {
  return fetch_upgrade_status(admin).then([=](const UpgradeStatus& status) -> Future<Finalization> {
    if (const std::string why = status.obstacle(level); !why.empty())
      throw Error(ErrorCode::invalid_update_version, why);
    Finalization change{status.level(), level.value_or(status.common_level()), is_dry_run};
    if (change.level > 0) change.features = features_to_raise(status);
    if (change.level == change.previous_level && change.features.empty()) return change;
    return update_level(admin, change);
  });
}

Fields UpgradeStatus::fields() const {
  const JsonArray rows(nodes, [this](const NodeFeatures& node) {
    const std::optional<FeatureLevels> levels = has_feature ? node.levels() : std::nullopt;
    return Fields{{"id", node.id},
                  {"state", node.state},
                  {"minLevel", levels ? levels->first : Json()},
                  {"maxLevel", levels ? levels->last : Json()},
                  {"supportedFeatures", node.supported ? Json(*node.supported) : Fields()}};
  });
  return {{"level", null_if(!has_feature, level())}, {"finalizedFeatures", finalized}, {"nodes", rows}};
}

}  // namespace ottla::admin
