// Plans where replicas go when a broker is added or drained, or a topic gets another replication factor. It is a pure
// function, and the same input gives the same plan.
//
// What must move goes first: replicas leave drained brokers, and partitions get their number of replicas. A balance
// then improves, in this order:
//
//   spread    the replicas of a partition are on as many machines as possible, and then in as many racks
//   replicas  their numbers on all brokers are about equal, as far as the spread and the free disk space allow
//   leaders   so are the numbers of preferred leaders. That changes only the order of a partition's replicas
//
// Each step makes one of these strictly better and no earlier one worse, and a balance ends when no such step is left.
// So the plan for its result is empty. Load is no input, because it changes with the moves, and plans would oscillate.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "core/foundation/base/result.h"

namespace ottla::balance {

struct Broker {
  int32_t id = -1;
  std::string rack{};             // empty: it shares none
  std::string machine{};          // the same
  bool takes_replicas = true;     // it is up and not cordoned. Otherwise its replicas stay, unless it is drained
  bool is_drained = false;        // all its replicas must go
  int64_t free_size = INT64_MAX;  // of its disks. A plan does not count on what it frees: replicas are added first
};

struct Partition {
  std::vector<int32_t> replicas;  // ids of the brokers, each of them once; the first is the preferred leader
  size_t factor = 0;              // how many it is to have; 0: as many as now
  int64_t size = 0;
  std::vector<int32_t> lagging{};  // the replicas that are not in the ISR
  bool is_pinned = false;          // a balance leaves it alone
};

struct Move {
  size_t partition = 0;  // its index in the input
  std::vector<int32_t> replicas;
  friend bool operator==(const Move&, const Move&) = default;
};

// Why there is no plan.
struct Obstacle {
  enum class What : uint8_t { too_few_brokers, too_little_space };
  What what;
  size_t partition;
};

// A balance goes on only while two brokers' numbers differ by more than this share of the average.
inline constexpr int64_t kImbalancePercentMax = 5;

// The moves, in the order of the partitions. `brokers` has all that the partitions name.
Result<std::vector<Move>, Obstacle> plan(std::span<const Broker> brokers, std::span<const Partition> partitions,
                                         bool balances);
// The same for the controller, which nobody has asked: it changes no pinned partition, and leaves a replica on a drained
// broker if no other can take it.
std::vector<Move> plan_what_is_possible(std::span<const Broker> brokers, std::span<const Partition> partitions,
                                        bool balances);

}  // namespace ottla::balance
