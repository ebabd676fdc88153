// The assignors of Kafka's group protocols, as pure functions: they decide which member reads which partition.
//
//   range, round_robin, sticky, cooperative_sticky   classic groups; the elected member (a client) calls them
//   coordinator_range, coordinator_uniform           the consumer protocol (KIP-848); the coordinator calls them
//
// A function takes the whole group and returns the whole assignment. It keeps no state and depends on no hash order, so
// the same group gives the same assignment on every machine, in whatever order its members stand. Every partition whose
// topic has subscribers goes to exactly one of them. Only cooperative_sticky holds some partitions back for a round.
//
// The assignments equal Kafka's. Where Kafka's assignment depends on the order of a Java hash map, ours is the one that
// Kafka gives when the map happens to be in ascending order. testdata/README.md lists these places, and the few where
// Kafka's assignment is wrong and ours differs on purpose.
//
// Assignors don't know the names or ids of topics. They know topics and members by their places in the caller's arrays.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "core/foundation/base/strong_id.h"
#include "core/foundation/model/ids.h"

namespace ottla::assignor {

using TopicIndex = StrongId<struct TopicIndexTag, uint32_t>;  // a place in Group::topics
using RackIndex = StrongId<struct RackIndexTag, int32_t>;     // the caller numbers the racks

inline constexpr RackIndex kNoRack{-1};
inline constexpr int32_t kNoGeneration = -1;

struct Partition {
  TopicIndex topic;
  PartitionIndex partition;

  friend auto operator<=>(const Partition&, const Partition&) = default;
};

// A topic that some member subscribes to. A topic that does not exist stands here too, without partitions, because it
// still matters for whether all members have the same subscription.
struct Topic {
  int32_t partition_count = 0;
  // For each partition, the racks of its replicas. Empty when racks are not known.
  std::span<const std::vector<RackIndex>> racks;
};

struct Member {
  std::string_view id;                          // unique in the group
  std::optional<std::string_view> instance_id;  // a static member has one
  RackIndex rack = kNoRack;                     // the protocol's empty rack is kNoRack
  std::span<const TopicIndex> topics;           // what it subscribes to, ascending, each once

  // The partitions that the member says it owns (classic protocol), or that it was last assigned (consumer protocol),
  // in any order. Repeated partitions and partitions that do not exist are ignored.
  std::span<const Partition> owned;
  // The generation in which it got them. When two members claim a partition, the later generation wins.
  int32_t generation = kNoGeneration;
};

// The caller keeps the arrays alive during the call.
struct Group {
  // In the order that breaks ties: by name for the classic protocol, by topic_id_less for the consumer protocol.
  std::span<const Topic> topics;
  std::span<const Member> members;  // in any order
};

// For each member of Group::members, in that order, its partitions in ascending order.
using Assignment = std::vector<std::vector<Partition>>;

// Kafka's order of topic ids, which compares each half as a signed number. It is not the order of the bytes.
bool topic_id_less(const TopicId& a, const TopicId& b);

// Cuts the partitions of each topic into ranges of equal length, one for each subscriber. If they do not divide evenly,
// the first subscribers get one more. Static members come first, by instance id, then the others by member id. So
// topics with equally many partitions and the same subscribers are co-partitioned.
//
// Where members have racks, and the replicas are not spread over all racks alike, partitions go first to members on the
// rack of one of their replicas, as far as equal lengths and co-partitioning allow.
Assignment range(const Group& group);

// Deals out all partitions of all topics one by one. The members take turns, in the same order as for range, and a
// member that does not subscribe to the topic is skipped.
Assignment round_robin(const Group& group);

// Balances first, and then moves as few partitions as possible. With equal subscriptions, the members' counts differ by
// at most one. With unequal subscriptions, no single move of a partition would make two members more even. The search
// ends at limits::kAssignorWorkMax steps: the assignment is then complete and valid, but may be less even than it could
// be.
//
// Racks matter in the same cases as for range. They count less than balance, and more than leaving partitions where
// they are.
Assignment sticky(const Group& group);

// Gives sticky's assignment in rounds. A partition that is to move goes to no member while its old owner still has it.
// The old owner sees that the partition is gone from its assignment, revokes it and rejoins, and the next rebalance
// assigns it. With equal subscriptions the second round assigns everything. With unequal ones, freed partitions may
// cause further moves.
Assignment cooperative_sticky(const Group& group);

// Like range(), but ignores racks, as Kafka's coordinator does.
Assignment coordinator_range(const Group& group);

// The coordinator's counterpart of sticky, which is cheaper. With equal subscriptions, counts differ by at most one,
// and a member keeps as much as its quota allows. With unequal ones, topics are balanced one after the other, in at
// most limits::kUniformRoundsMax rounds over all topics.
Assignment coordinator_uniform(const Group& group);

}  // namespace ottla::assignor
