// Limits on groups and their members (core/coordinators/group).
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

// Names of groups, members, instances and protocols. Records store their lengths in 16 bits.
inline constexpr size_t kGroupStringSizeMax = 15 * kKiB;
// This is for one kind of group at one coordinator.
inline constexpr size_t kSessionTimeoutsPerTurnMax = 200;
// The latest new topics that a broker lists for its groups. A group that has missed more matches all topics again.
inline constexpr size_t kCreatedTopicsListedMax = 10'000;

// This counts the protocols of one member.
inline constexpr size_t kJoinProtocolsMax = 32;
// The memory of a classic group. Its record must fit into one batch, which keeps a working group smaller.
inline constexpr size_t kClassicGroupSizeMax = 16 * kMiB;
// Topics and partitions that are read from a classic member's subscription or assignment.
inline constexpr size_t kEmbeddedElementsMax = 100'000;

// This counts the topics of one member of a consumer group. The records of more would not fit into one batch.
inline constexpr size_t kMemberTopicsMax = 20'000;
// These are for all different subscriptions of a group together.
inline constexpr size_t kGroupTopicsMax = 100'000;
inline constexpr size_t kGroupPatternsMax = 100;

// The topology of a streams group. A topic counts each time that a subtopology names it.
inline constexpr size_t kSubtopologiesMax = 1000;
inline constexpr size_t kTopologyTopicsMax = 10'000;
// This counts the settings of all internal topics of a topology.
inline constexpr size_t kTopologyConfigsMax = 30'000;
// Kafka Streams uses small numbers as ids.
inline constexpr size_t kSubtopologyIdSizeMax = 36;
// Active tasks of a group. With such ids and two standbys each, a target assignment fits into one batch.
inline constexpr size_t kStreamsTasksMax = 20'000;
// This counts the tags of one member.
inline constexpr size_t kStreamsClientTagsMax = 100;

}  // namespace ottla::limits
