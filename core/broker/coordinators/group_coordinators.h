// The coordinators of groups on this broker: one for each partition of __consumer_offsets that it leads
// (core/broker/coordinators/coordinator_shards.h). A request for one that is still loading waits (wait_for_groups() in
// api/group_requests.h).
#pragma once

#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "core/broker/coordinators/coordinator_shards.h"
#include "core/coordinators/group/group_coordinator.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

class GroupCoordinators final : private CoordinatorShardFactory {
 public:
  struct Options {
    BrokerId self = kNoBroker;
    const SettingValues* node = nullptr;  // this and the following outlive the coordinators
    ReplicaManager* replicas = nullptr;
    Purgatory* purgatory = nullptr;
    Entropy* entropy = nullptr;
    LogSink* sink = nullptr;
    int64_t turn_work_max = kTurnWorkDefault;
    size_t memory_size_max = SIZE_MAX;
    TurnBudget* request_budget = nullptr;
  };
  // The coordinator of a group, or the error for its request.
  struct Access {
    ErrorCode error = ErrorCode::none;
    GroupCoordinator* coordinator = nullptr;
    bool loading = false;
    LogNumber log{0};  // the log of the coordinator's partition; 0: there is no coordinator
    PartitionIndex partition{0};
  };

  GroupCoordinators(const Options& options, Instant now, Timestamp wall);

  void apply(const ImagePtr& image, const MetadataDelta& delta);
  // The node's settings have changed.
  void reconfigure();
  void tick(Instant now, Timestamp wall, const NodeHealth& health = {}) {
    context_.is_clock_trusted = health.is_clock_trusted;
    shards_.tick(now, wall);
  }
  [[nodiscard]] Instant next_deadline() const { return shards_.next_deadline(); }
  bool turn() { return shards_.turn(); }
  std::string catch_up(uint64_t round) { return shards_.catch_up(round); }
  [[nodiscard]] int64_t turn_work() const { return shards_.turn_work(); }

  [[nodiscard]] bool serves(OptionalProtocol protocol) const { return context_.serves(protocol); }
  Access find(std::string_view group) { return access(shards_.find(group)); }
  void end_transaction(PartitionIndex partition, const TransactionEnd& end, int16_t transaction_version,
                       ReplyPtr reply) {
    shards_.end_transaction(partition, end, transaction_version, std::move(reply));
  }
  // One for each partition that this broker leads; those that cannot serve now have an error.
  std::vector<Access> all();
  void wake_after_load(DelayedId waiting) { shards_.wake_after_load(waiting); }
  // The coordinators of transactions share it.
  [[nodiscard]] CoordinatorMemory& memory() { return memory_; }
  [[nodiscard]] size_t memory_size() const { return memory_.all.size(); }
  [[nodiscard]] uint64_t rebalance_count() const { return context_.rebalance_count; }
  [[nodiscard]] std::string error() const { return shards_.error(); }

  // Refuses requests that wait for other members. Requests that wait for a commit are still answered.
  void stop_waiting() { shards_.stop_waiting(); }
  // Refuses everything.
  void stop() { shards_.stop(); }

 private:
  static Access access(const CoordinatorShards::Access& found);
  std::unique_ptr<CoordinatorShard> make(Timeline& timeline, CoordinatorWriter& writer) override;

  const Options options_;
  CoordinatorMemory memory_;
  GroupContext context_;
  CoordinatorShards shards_;
};

}  // namespace ottla
