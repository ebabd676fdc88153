// The group coordinators on this broker, one for each partition of __consumer_offsets that it leads
// (core/broker/partitions/coordinator_shards.h). A request for a coordinator that is still loading waits in
// wait_until_loaded() (api/ready_wait.h).
#pragma once

#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "core/broker/partitions/coordinator_shards.h"
#include "core/coordinators/group/group_coordinator.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

class GroupCoordinators final : private CoordinatorShardFactory {
 public:
  struct Options {
    BrokerId self = kNoBroker;
    // Everything that the options point to must outlive the coordinators.
    const SettingValues* node = nullptr;
    ReplicaManager* replicas = nullptr;
    Purgatory* purgatory = nullptr;
    Entropy* entropy = nullptr;
    LogSink* sink = nullptr;
    int64_t turn_work_max = kTurnWorkDefault;
    size_t memory_size_max = SIZE_MAX;
    TurnBudget* request_budget = nullptr;
  };
  using Access = CoordinatorAccess<GroupCoordinator>;

  GroupCoordinators(const Options& options, Instant now, Timestamp wall);

  void apply(const ImagePtr& image, const MetadataDelta& delta);
  // Reads the node's settings again after they have changed.
  void reconfigure();
  void tick(Instant now, Timestamp wall, const NodeHealth& health = {}) {
    context_.is_clock_trusted = health.is_clock_trusted;
    shards_.tick(now, wall);
  }
  // The shards provide the operations that all kinds of coordinators share, such as turn() and stop().
  [[nodiscard]] CoordinatorShards& shards() { return shards_; }

  [[nodiscard]] bool serves(OptionalProtocol protocol) const { return context_.serves(protocol); }
  Access find(std::string_view group) { return shards_.find(group).as<GroupCoordinator>(); }
  // Returns an entry for each non-empty partition that this broker leads. The entry has an error if its coordinator
  // cannot serve now.
  std::vector<Access> all() { return shards_.all_as<GroupCoordinator>(); }
  // The group coordinators share this memory account with the transaction coordinators.
  [[nodiscard]] CoordinatorMemory& memory() { return memory_; }
  [[nodiscard]] size_t memory_size() const { return memory_.all.size(); }
  [[nodiscard]] uint64_t rebalance_count() const { return context_.rebalance_count; }

 private:
  std::unique_ptr<CoordinatorShard> make(Timeline& timeline, CoordinatorWriter& writer) override;

  const Options options_;
  CoordinatorMemory memory_;
  GroupContext context_;
  CoordinatorShards shards_;
};

}  // namespace ottla
