// The coordinators of transactions on this broker: one for each partition of __transaction_state that it leads
// (core/broker/coordinators/coordinator_shards.h). A coordinator that finds a decided transaction in its log while it
// loads finishes it by itself.
#pragma once

#include <string_view>
#include <vector>

#include "core/broker/coordinators/coordinator_shards.h"
#include "core/coordinators/transaction/transaction_coordinator.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

class ProducerIdManager;

class TransactionCoordinators final : private CoordinatorShardFactory, private ProducerIdSource {
 public:
  struct Options {
    BrokerId self = kNoBroker;
    const SettingValues* node = nullptr;  // this and the following outlive the coordinators
    ProducerIdManager* producer_ids = nullptr;
    ReplicaManager* replicas = nullptr;
    Purgatory* purgatory = nullptr;
    MarkerChannel* markers = nullptr;
    LogSink* sink = nullptr;
    int64_t turn_work_max = kTurnWorkDefault;
    CoordinatorMemory* memory = nullptr;
  };
  // The coordinator of a transactional id, or the error for its request.
  struct Access {
    ErrorCode error = ErrorCode::none;
    TransactionCoordinator* coordinator = nullptr;
    bool loading = false;
    LogNumber log{0};  // the log of the coordinator's partition
  };

  TransactionCoordinators(const Options& options, Instant now, Timestamp wall);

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

  Access find(std::string_view transactional_id) { return access(shards_.find(transactional_id)); }
  // One for each partition that this broker leads; those that cannot serve now have an error.
  std::vector<Access> all();
  void wake_after_load(DelayedId waiting) { shards_.wake_after_load(waiting); }
  [[nodiscard]] std::string error() const { return shards_.error(); }
  void stop() { shards_.stop(); }

 private:
  static Access access(const CoordinatorShards::Access& found);
  std::unique_ptr<CoordinatorShard> make(Timeline& timeline, CoordinatorWriter& writer) override;
  std::optional<ProducerId> take() override;

  const Options options_;
  TransactionContext context_;
  CoordinatorShards shards_;
};

}  // namespace ottla
