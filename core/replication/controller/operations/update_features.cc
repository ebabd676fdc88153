// UpdateFeatures: raises or lowers finalized levels, all of them or none.
#include <algorithm>
#include <set>

#include "core/foundation/model/handles/controller.h"
#include "core/metadata/features.h"
#include "core/metadata/snapshot.h"
#include "core/protocol/wire/records/metadata_settings.h"
#include "core/replication/controller/operations/operations.h"

namespace ottla::operations {

namespace {

using FeatureUpdate = wire::UpdateFeaturesRequest::FeatureUpdate;
enum : int8_t { kUpgrade = 1, kSafeDowngrade = 2, kUnsafeDowngrade = 3 };

ApiError refuse(const FeatureUpdate& requested, const std::string& why) {
  return {ErrorCode::invalid_update_version, "Feature " + std::string(requested.feature.view()) +
                                                 " cannot be set to level " +
                                                 std::to_string(requested.max_version_level) + ": " + why};
}

// Checks that the controller and all brokers support the level. Level 0 removes a feature.
ApiError check_support(const MetadataImage& image, const FeatureUpdate& requested) {
  const auto range_text = [](int16_t first, int16_t last) {
    return "levels " + std::to_string(first) + " to " + std::to_string(last) + ".";
  };
  const auto supported = supported_features();
  const auto known = std::ranges::find(supported, requested.feature.view(), &SupportedFeature::name);
  if (known == supported.end()) return refuse(requested, "the controller does not support this feature.");
  const bool removal = requested.max_version_level == 0 && requested.feature.view() != kMetadataVersion;
  const int16_t level = requested.max_version_level;
  if (removal) return {};
  if (level < known->first || level > known->last) {
    return refuse(requested, "the controller supports " + range_text(known->first, known->last));
  }
  for (const auto& [id, broker] : image.brokers()) {
    const std::string name = "broker " + std::to_string(id.value());
    const auto range = std::find_if(broker->features.begin(), broker->features.end(),
                                    [&](const FeatureRange& each) { return each.name == requested.feature.view(); });
    if (range == broker->features.end()) return refuse(requested, name + " does not support this feature.");
    if (level < range->first || level > range->last) {
      return refuse(requested, name + " supports " + range_text(range->first, range->last));
    }
  }
  return {};
}

ApiError update(Operation& operation, const FeatureUpdate& requested) {
  constexpr wire::Version kUpgradeTypeMinVersion = 1;
  int8_t type = requested.upgrade_type;
  if (operation.version < kUpgradeTypeMinVersion) type = requested.allow_downgrade ? kSafeDowngrade : kUpgrade;
  if (type < kUpgrade || type > kUnsafeDowngrade) return refuse(requested, "the upgrade type is unknown.");
  if (requested.max_version_level < 0) return refuse(requested, "levels cannot be negative.");
  if (ApiError error = check_support(operation.image, requested)) return error;
  const int16_t existing = operation.image.feature(requested.feature.view());
  if (requested.max_version_level < existing && requested.feature.view() == kOttlaVersion) {
    return refuse(requested, "level " + std::to_string(existing) + " is finalized, and the nodes may have used it.");
  }
  if (requested.max_version_level < existing && type == kUpgrade) {
    return refuse(requested, "that is lower than the current level, but the request is an upgrade.");
  }
  if (requested.max_version_level > existing && type != kUpgrade) {
    return refuse(requested, "that is higher than the current level, but the request is a downgrade.");
  }
  if (requested.max_version_level == existing) return {};
  add_feature_level(requested.feature.view(), requested.max_version_level, operation.records);
  return {};
}

ApiError update_all(Operation& operation, const wire::UpdateFeaturesRequest& request) {
  if (request.feature_updates.empty()) return {ErrorCode::invalid_request, "The request names no feature."};
  std::set<std::string_view> names;
  for (const FeatureUpdate& requested : request.feature_updates) {
    if (requested.feature.empty()) return {ErrorCode::invalid_request, "A feature needs a name."};
    if (!names.insert(requested.feature).second) {
      return {ErrorCode::invalid_request, "The request names " + std::string(requested.feature.view()) + " twice."};
    }
    if (ApiError error = update(operation, requested)) return error;
  }
  return {};
}

}  // namespace

wire::UpdateFeaturesResponse update_features(Operation& operation, const wire::UpdateFeaturesRequest& request) {
  wire::UpdateFeaturesResponse response;
  const ApiError error = update_all(operation, request);
  error.write_to(response, operation);
  if (error || request.validate_only) operation.records.truncate(0);
  constexpr wire::Version kTopLevelErrorMinVersion = 2;
  if (error || operation.version >= kTopLevelErrorMinVersion) return response;
  const auto results = operation.arena.array<wire::UpdateFeaturesResponse::Feature>(request.feature_updates.size());
  for (size_t index = 0; index < results.size(); ++index) {
    results[index].feature = request.feature_updates[index].feature;
    results[index].error_message = wire::null;
  }
  response.results = results;
  return response;
}

// A new cluster has all features at their highest levels, unless ottla.initial.version names a lower one.
// metadata.version is the first row of the table, because the other records are read at that level.
void bootstrap(Operation& operation) {
  const auto initial = operation.node.find(settings::kInitialVersion);
  for (const SupportedFeature& feature : supported_features()) {
    wire::FeatureLevelRecord record;
    record.name = feature.name;
    record.feature_level = feature.last;
    if (initial && feature.name == kOttlaVersion)
      record.feature_level = static_cast<int16_t>(std::min<int64_t>(*initial, feature.last));
    // Releases that have only level 0 do not know these.
    if (initial == 0 && (feature.name == kShareVersion || feature.name == kStreamsVersion)) continue;
    if (record.feature_level != 0) operation.records.add(record);
  }
}

}  // namespace ottla::operations
