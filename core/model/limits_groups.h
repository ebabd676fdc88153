// Bounds on what requests about groups and transactions expand to. No limit of limits.h is replaced.
#pragma once

#include "core/model/limits.h"

namespace ottla::limits {

inline constexpr size_t kJoinProtocolsMax = 32;  // of a member
// The memory of a classic group. Its record must fit into one batch, which keeps a working group smaller.
inline constexpr size_t kClassicGroupSizeMax = 16 * kMiB;
// Topics and partitions that are read from a classic member's subscription or assignment.
inline constexpr size_t kEmbeddedElementsMax = 100'000;
// A member of a consumer group. The records of more would not fit into one batch.
inline constexpr size_t kMemberTopicsMax = 20'000;
// Of all different subscriptions of a group together.
inline constexpr size_t kGroupTopicsMax = 100'000;
inline constexpr size_t kGroupPatternsMax = 100;
// Steps of regular expressions: in one heartbeat, after which the next one continues, and for one transactional id.
inline constexpr int64_t kPatternStepsMax = 2'000'000;
inline constexpr int64_t kListingPatternStepsMax = 100'000'000;  // for all ids of a ListTransactions
inline constexpr size_t kSessionTimeoutsPerTurnMax = 200;        // of one kind of group at one coordinator
inline constexpr size_t kOffsetFetchNamesMax = 50'000;           // groups and topics in a request
inline constexpr size_t kMarkersPerRequestMax = 1000;            // in WriteTxnMarkers, which nodes do not send

}  // namespace ottla::limits
