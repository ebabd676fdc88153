// Holds the replicas that are in use on this broker. It knows nothing of the metadata: ImageApplier decides which
// replicas exist.
//
// When the link to another broker closes, the table notifies every replica, spread over several turns. A replica that
// is looked up earlier is notified at once, so that it never uses a stream of the closed link.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <tuple>
#include <vector>

#include "core/foundation/base/hash_map.h"
#include "core/foundation/base/turn_budget.h"
#include "core/replication/replica/replica.h"

namespace ottla {

struct TopicIdPartition {
  TopicId topic;
  PartitionIndex index;

  friend auto operator<=>(const TopicIdPartition&, const TopicIdPartition&) = default;
  [[nodiscard]] auto fields() const { return std::tie(topic, index); }
};

class ReplicaTable {
 public:
  explicit ReplicaTable(ReplicaContext& context) : context_(context) {}

  Replica& add(Log& log, const TopicId& topic);
  // Destroys the log's replica, if it has one. Requests that wait for the replica are woken, and find it gone.
  void destroy(LogNumber number);

  // These functions return null if the replica is not in use. The replica may lag behind the metadata image.
  Replica* find(LogNumber number);
  Replica* find(const TopicIdPartition& partition);
  // Unlike find(), this has no side effects.
  [[nodiscard]] const Replica* peek(const TopicIdPartition& partition) const;
  // The order is not stable, because the last replica takes the place of one that is destroyed.
  [[nodiscard]] std::span<const std::unique_ptr<Replica>> all() const { return replicas_; }

  // Records that a request has asked for the replica. Background work does not count as use.
  void mark_used(const Replica& replica) { slots_[replica.slot()].last_used = context_.now; }
  [[nodiscard]] std::optional<Instant> last_used(const Replica& replica) const {
    return slots_[replica.slot()].last_used;
  }

  void disconnect(BrokerId peer, TurnBudget& budget);
  void continue_disconnecting(TurnBudget& budget);
  [[nodiscard]] bool is_disconnecting() const { return to_disconnect_ > 0; }

 private:
  struct Slot {
    // The replica's index in replicas_.
    size_t position = 0;
    // The value of disconnect_count_ when the replica was last notified of closed links.
    uint64_t disconnects_seen = 0;
    std::optional<Instant> last_used{};
  };

  Replica* apply_disconnects(Replica* replica);

  ReplicaContext& context_;
  std::vector<std::unique_ptr<Replica>> replicas_;
  CounterMap<LogNumber, Replica*> by_number_;
  HashMap<TopicIdPartition, Replica*> by_partition_;
  // The slots are indexed by Replica::slot().
  std::vector<Slot> slots_;
  std::vector<size_t> free_slots_;
  // Maps each closed link to the value of disconnect_count_ when it closed.
  std::map<BrokerId, uint64_t> disconnects_;
  uint64_t disconnect_count_ = 0;
  // The replicas below this position may not have been notified of a closed link yet.
  size_t to_disconnect_ = 0;
};

}  // namespace ottla
