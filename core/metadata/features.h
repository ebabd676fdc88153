// The features that this binary supports, with their levels. The image has the levels that the cluster has finalized. A
// feature is listed only when all of it is implemented.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/metadata/image.h"
#include "core/metadata/records.h"

namespace ottla {

// 1: groups may use the consumer protocol (KIP-848). Clusters made before this feature was listed have it at level 0
// and may use the protocol all the same, because their clients already do.
inline constexpr std::string_view kGroupVersion = "group.version";

// 1: records of transactions have tagged fields. 2: a producer gets a new epoch after every transaction (KIP-890).
inline constexpr std::string_view kTransactionVersion = "transaction.version";

// 1: the cluster is secure, for good. ACLs are enforced whatever a node's settings say, and the admin is the only
// super user. `ottla node --secure` sets it. Requests cannot, so it is not among the supported features.
inline constexpr std::string_view kSecure = "ottla.secure";

struct SupportedFeature {
  std::string_view name;
  int16_t first;
  int16_t last;
};

inline constexpr SupportedFeature kSupportedFeatures[] = {
    {kMetadataVersion, kMetadataVersionMin, kMetadataVersionLevel},
    {kGroupVersion, 0, 1},
    {kTransactionVersion, 0, 2},
};

}  // namespace ottla
