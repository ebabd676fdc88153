// Plans where replicas go when a broker is added or drained, or a topic gets another replication factor. It is a pure
// function, and the same input gives the same plan.
//
// Required moves come first: replicas leave drained brokers, and each partition gets its replication factor. Balancing
// then improves these goals, in this order:
//
//   spread    the replicas of a partition are on as many machines as possible, and then in as many racks
//   replicas  all brokers have about the same number of replicas, as far as the spread and the free disk space allow
//   leaders   all brokers are the preferred leader about equally often. This only reorders a partition's replicas
//
// Each step makes one goal strictly better and no earlier goal worse, and balancing ends when no such step is left. So
// planning again for the result gives an empty plan. Load is not an input, because it changes with the moves, and plans
// would oscillate.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "core/foundation/base/result.h"

namespace ottla::balance {

struct Broker {
  int32_t id = -1;
  // An empty rack or machine means that the broker shares it with no other broker.
  std::string rack{};
  std::string machine{};
  // A broker takes new replicas if it is up and not cordoned. Otherwise it keeps those that it has, unless it is
  // drained.
  bool takes_replicas = true;
  // A drained broker must give up all its replicas.
  bool is_drained = false;
  // The free space on the broker's disks. A plan does not count on the space that it frees, because a move adds the new
  // replica first.
  int64_t free_size = INT64_MAX;
};

struct Partition {
  // The ids of the brokers with a replica, each listed once. The first is the preferred leader.
  std::vector<int32_t> replicas;
  // The target replication factor, or 0 to keep the current one.
  size_t factor = 0;
  int64_t size = 0;
  // The replicas that are not in the ISR.
  std::vector<int32_t> lagging{};
  // A partition is pinned if its replicas were chosen by hand. Balancing does not move it.
  bool is_pinned = false;
};

struct Move {
  // The index of the partition in the planner's input.
  size_t partition = 0;
  std::vector<int32_t> replicas;
  friend bool operator==(const Move&, const Move&) = default;
};

// The reason why the planner found no plan.
struct Obstacle {
  enum class What : uint8_t { too_few_brokers, too_little_space };
  What what;
  size_t partition;
};

// Balancing continues only while the counts of two brokers differ by more than this percentage of the average.
inline constexpr int64_t kImbalancePercentMax = 5;

// Returns the moves in the order of the partitions. `brokers` must include every broker that a partition names.
Result<std::vector<Move>, Obstacle> plan(std::span<const Broker> brokers, std::span<const Partition> partitions,
                                         bool balances);
// Like plan(), but for the controller's automatic moves, so it never fails. It changes no pinned partition, and leaves
// a replica on a drained broker if no other broker can take it.
std::vector<Move> plan_what_is_possible(std::span<const Broker> brokers, std::span<const Partition> partitions,
                                        bool balances);

}  // namespace ottla::balance
