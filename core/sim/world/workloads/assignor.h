// How members of the classic protocol assign partitions: the subscriptions and assignments that they exchange through
// the coordinator, in Kafka's format, and the group leader's assignor.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/model/ids.h"

namespace ottla::sim {

using PartitionSet = std::set<TopicPartition>;

struct MemberSubscription {
  std::vector<std::string> topics;
  PartitionSet owned;       // partitions that it has, and would like to keep
  int32_t generation = -1;  // the generation in which it got them
};
std::string encode(const MemberSubscription& subscription);
MemberSubscription decode_subscription(std::string_view bytes);

std::string encode(const PartitionSet& assignment);
PartitionSet decode_assignment(std::string_view bytes);

// Each member keeps its partitions, up to its share. Partitions without an owner go to the members with the fewest. A
// partition that a member has to revoke is assigned to nobody now, and to another member in the next generation.
// `partition_counts` is by topic.
std::map<std::string, PartitionSet> assign_partitions(const std::map<std::string, MemberSubscription>& members,
                                                      const std::map<std::string, int32_t>& partition_counts);

}  // namespace ottla::sim
