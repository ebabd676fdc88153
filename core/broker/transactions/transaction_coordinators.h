// The coordinators of transactions on this broker: one for each partition of __transaction_state that it leads
// (core/broker/partitions/coordinator_shards.h). A coordinator that finds a decided transaction in its log while it
// loads finishes it by itself.
#pragma once

#include <string_view>
#include <vector>

#include "core/broker/partitions/coordinator_shards.h"
#include "core/coordinators/transaction/transaction_coordinator.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

class ProducerIdManager;

class TransactionCoordinators final : private CoordinatorShardFactory, private ProducerIdSource {
 public:
  struct Options {
    BrokerId self = kNoBroker;
    // Everything that the options point to must outlive the coordinators.
    const SettingValues* node = nullptr;
    ProducerIdManager* producer_ids = nullptr;
    ReplicaManager* replicas = nullptr;
    Purgatory* purgatory = nullptr;
    MarkerChannel* markers = nullptr;
    LogSink* sink = nullptr;
    int64_t turn_work_max = kTurnWorkDefault;
    CoordinatorMemory* memory = nullptr;
  };
  using Access = CoordinatorAccess<TransactionCoordinator>;

  TransactionCoordinators(const Options& options, Instant now, Timestamp wall);

  void apply(const ImagePtr& image, const MetadataDelta& delta);
  // Reads the node's settings again after they have changed.
  void reconfigure();
  void tick(Instant now, Timestamp wall, const NodeHealth& health = {}) {
    context_.is_clock_trusted = health.is_clock_trusted;
    shards_.tick(now, wall);
  }
  // The shards provide the operations that all kinds of coordinators share, such as turn() and stop().
  [[nodiscard]] CoordinatorShards& shards() { return shards_; }

  Access find(std::string_view transactional_id) { return shards_.find(transactional_id).as<TransactionCoordinator>(); }
  // Returns an entry for each non-empty partition that this broker leads. The entry has an error if its coordinator
  // cannot serve now.
  std::vector<Access> all() { return shards_.all_as<TransactionCoordinator>(); }

 private:
  std::unique_ptr<CoordinatorShard> make(Timeline& timeline, CoordinatorWriter& writer) override;
  std::optional<ProducerId> take() override;

  const Options options_;
  TransactionContext context_;
  CoordinatorShards shards_;
};

}  // namespace ottla
