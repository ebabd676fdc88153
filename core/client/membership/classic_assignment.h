// The subscriptions and assignments that members of a classic group exchange through its coordinator, and the
// assignment that their leader computes. The assignors are in core/protocol/assignor. Kafka's own clients use the same ones,
// under the same names.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/client/membership/membership.h"

namespace ottla {

[[nodiscard]] std::string_view name_of(ClassicAssignor assignor);
[[nodiscard]] std::optional<ClassicAssignor> find_classic_assignor(std::string_view name);

struct MemberSubscription {
  std::string id;
  std::optional<std::string> instance{};
  std::vector<std::string> topics;  // ascending, each once
  MemberPartitions owned{};         // that it owns when it joins
  int32_t generation = -1;          // in which they were assigned
  std::optional<std::string> rack{};
};

[[nodiscard]] std::string write_subscription(const MemberSubscription& subscription);
// Nothing: the bytes cannot be read. Id and instance are not in them.
[[nodiscard]] std::optional<MemberSubscription> read_subscription(std::string_view bytes);

[[nodiscard]] std::string write_assignment(const MemberPartitions& partitions);
[[nodiscard]] std::optional<MemberPartitions> read_assignment(std::string_view bytes);

// The partitions of each member, in the order of `members`. `partition_counts` has every subscribed topic.
[[nodiscard]] std::vector<MemberPartitions> assign_partitions(ClassicAssignor assignor,
                                                              const std::vector<MemberSubscription>& members,
                                                              const std::map<std::string, int32_t>& partition_counts);

}  // namespace ottla
