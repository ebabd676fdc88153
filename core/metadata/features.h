// The features that this binary supports, with their levels. The image has the levels that the cluster has finalized. A
// feature is listed only when all of it is implemented.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <vector>

#include "core/metadata/image.h"
#include "core/metadata/records.h"

namespace ottla {

// 1: groups may use the consumer protocol (KIP-848).
inline constexpr std::string_view kGroupVersion = "group.version";

// 1: records of transactions have tagged fields. 2: a producer gets a new epoch after every transaction (KIP-890).
inline constexpr std::string_view kTransactionVersion = "transaction.version";

// 1: share groups (KIP-932). 2: their dead-letter topics (KIP-1191).
inline constexpr std::string_view kShareVersion = "share.version";
namespace share_version {
inline constexpr int16_t kShareGroups = 1;
inline constexpr int16_t kDeadLetters = 2;
}  // namespace share_version

// 1: streams groups (KIP-1071).
inline constexpr std::string_view kStreamsVersion = "streams.version";

// 1: the cluster is secure, for good. ACLs are enforced whatever a node's settings say, and the admin is the only
// super user. `ottla node --secure` sets it. Requests cannot, so it is not among the supported features.
inline constexpr std::string_view kSecure = "ottla.secure";

// Gates what an earlier release of Ottla could not read: records of the metadata log, files, and messages between nodes.
// A node writes or sends such a thing only if its image has the level. Only an operator raises the level of a cluster,
// and nobody lowers it. docs/internals/compatibility.md says how to add one.
inline constexpr std::string_view kOttlaVersion = "ottla.version";
namespace ottla_version {
inline constexpr int16_t kEndOffsets = 1;  // the message EndOffsetsRequest
// Reports of failed replicas and of full and failed disks, RepairMessage, and pinned partitions.
inline constexpr int16_t kRepair = 1;
// ottla.recovery in meta.properties and on links. A recovery finalizes this level itself, since no controller can.
inline constexpr int16_t kQuorumRecovery = 1;
// Journal positions, stalled directories, reports of a leader that lacks committed records, and FencingRequest.
inline constexpr int16_t kGrayFailures = 1;
inline constexpr int16_t kCaRotation = 1;  // the requests of `ottla ca`, and files with two CAs
// ConditionsRequest, DigestRequest, and the file ottla.differences.
inline constexpr int16_t kSelfChecks = 2;
// The topic setting remote.storage.enable, RemoteLogRecord, and the requests that change one.
inline constexpr int16_t kTieredStorage = 3;
}  // namespace ottla_version
int16_t highest_ottla_version();

struct SupportedFeature {
  std::string_view name;
  int16_t first;
  int16_t last;
};

inline std::array<SupportedFeature, 6> supported_features() {
  return {{{kMetadataVersion, kMetadataVersionMin, kMetadataVersionLevel},
           {kGroupVersion, 0, 1},
           {kTransactionVersion, 0, 2},
           {kOttlaVersion, 0, highest_ottla_version()},
           {kShareVersion, 0, share_version::kDeadLetters},
           {kStreamsVersion, 0, 1}}};
}

// What a node names in its registration: these, and kSecure.
inline std::vector<FeatureRange> registered_features() {
  std::vector<FeatureRange> all;
  for (const SupportedFeature& feature : supported_features())
    all.push_back({std::string(feature.name), feature.first, feature.last});
  all.push_back({std::string(kSecure), 0, 1});
  return all;
}

}  // namespace ottla
