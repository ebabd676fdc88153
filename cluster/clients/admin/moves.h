// Moves replicas between nodes: plans of core/replication/balance, carried out as Kafka's partition reassignments.
//
// The cluster keeps the reassignments in its metadata. So a move that has started continues without this client, and
// survives the controller's failure. The new replicas of a partition join the ISR before the old ones are removed.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/clients/admin/cluster.h"

namespace ottla::admin {

struct MoveGoal {
  bool balances = false;
  std::set<int32_t> drained{};  // these nodes lose all their replicas, and are cordoned
  std::string topic{};          // requires either `factor` or `assignment`
  int16_t factor = 0;
  std::map<int32_t, std::vector<int32_t>> assignment{};  // the replicas, by partition
};

struct ReplicaMove {
  TopicPartition partition;
  std::vector<int32_t> from;
  std::vector<int32_t> to;
  int64_t size = 0;  // the partition's size, as far as it is known

  [[nodiscard]] std::vector<int32_t> added() const;
  [[nodiscard]] Fields fields() const { return partition_fields(partition) + Fields{{"from", from}, {"to", to}}; }
};

struct MovePlan {
  struct Node {
    std::string state = "up";  // or "down", or "cordoned"
    bool votes = false;
    size_t replicas_before = 0;
    size_t replicas_after = 0;
    size_t leaders_before = 0;  // counts preferred leaders
    size_t leaders_after = 0;
  };
  std::vector<ReplicaMove> moves;    // sorted by partition
  std::vector<ReplicaMove> running;  // moves that started earlier; the plan treats them as done
  std::map<int32_t, Node> nodes;
  std::set<int32_t> drained;
  bool is_by_hand = false;  // the goal had an assignment, which pins its partitions

  [[nodiscard]] std::vector<ReplicaMove> awaited() const;  // `moves` and `running`
  [[nodiscard]] int64_t size() const;                      // the bytes to copy
  [[nodiscard]] Fields fields() const;
};

// Changes nothing. Fails with the reason if the goal cannot be reached.
Future<MovePlan> plan_moves(Admin admin, MoveGoal goal);
// Cordons the drained nodes, and starts the moves.
Future<Done> start_moves(Admin admin, MovePlan plan);

struct MoveProgress {
  size_t left_count = 0;              // partitions
  int64_t left_size = 0;              // bytes
  std::set<int32_t> awaited_nodes{};  // nodes that are down and must receive replicas
};
// Reports the progress. Once no move is left, it also elects the preferred leaders where possible. Fails if someone has
// cancelled or changed one of the moves.
Future<MoveProgress> check_moves(Admin admin, std::vector<ReplicaMove> moves);
// Plans and starts the moves, and waits until they are complete. If the Admin's deadline comes first, the moves
// continue and the error says so.
Future<MovePlan> move_replicas(Admin admin, MoveGoal goal);

// The reassignments that are running, without their sizes.
Future<std::vector<ReplicaMove>> fetch_moves(Admin admin);
// Sets is_moving in its partitions, if the user may list reassignments.
Future<ClusterDescription> mark_moves(Admin admin, ClusterDescription cluster);
// Both return the cancelled moves, whose partitions go back to their previous replicas. cancel_moves() covers all
// topics if none is named. cancel_drain() also uncordons the nodes.
Future<std::vector<ReplicaMove>> cancel_moves(Admin admin, std::string topic);
Future<std::vector<ReplicaMove>> cancel_drain(Admin admin, std::set<int32_t> nodes);

// Turns the controller's automatic moves on or off. Moves that have started continue.
Future<Done> set_automatic_moves(Admin admin, bool is_on);

struct Election {
  TopicPartition partition;
  int32_t leader = -1;
  bool was_needed = false;

  [[nodiscard]] Fields fields() const {
    return partition_fields(partition) + Fields{{"leader", leader}, {"changed", was_needed}};
  }
};
// Makes the first replica of each partition of a topic its leader, or of one partition. Fails if one is not in the ISR.
Future<std::vector<Election>> elect_leaders(Admin admin, std::string topic, std::optional<int32_t> partition);

// Grows the topic to `count` partitions in total. It does nothing if the topic already has that many.
Future<Done> add_partitions(Admin admin, std::string topic, int32_t count, bool only_checks);

}  // namespace ottla::admin
