#include "core/broker/transactions/transaction_coordinators.h"

#include "core/broker/transactions/producer_ids.h"
#include "core/foundation/model/handles/transactions.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {
namespace {

TransactionSettings settings_of(const SettingValues& node) {
  const auto span = [&](const settings::IntegerSetting& handle) { return Duration::from_ms(node.get(handle)); };
  return {.timeout_max = span(settings::kTransactionMaxTimeoutMs),
          .id_retention = span(settings::kTransactionalIdExpirationMs),
          .id_check_interval = span(settings::kTransactionRemoveExpiredTransactionCleanupIntervalMs)};
}

}  // namespace

TransactionCoordinators::TransactionCoordinators(const Options& options, Instant now, Timestamp wall)
    : options_(options),
      context_({.settings = settings_of(*options.node),
                .image = MetadataImage::empty(),
                .markers = options.markers,
                .producer_ids = this,
                .sink = options.sink}),
      shards_({.self = options.self,
               .topic = kTransactionStateTopic,
               .factory = this,
               .replicas = options.replicas,
               .purgatory = options.purgatory,
               .sink = options.sink,
               .turn_work_max = options.turn_work_max,
               .memory = options.memory},
              now, wall) {}

std::unique_ptr<CoordinatorShard> TransactionCoordinators::make(Timeline& timeline, CoordinatorWriter& writer) {
  return std::make_unique<TransactionCoordinator>(context_, timeline, writer);
}

std::optional<ProducerId> TransactionCoordinators::take() {
  const auto id = options_.producer_ids->take();
  if (!id) options_.producer_ids->request_block();
  return id;
}

void TransactionCoordinators::reconfigure() { context_.settings = settings_of(*options_.node); }

void TransactionCoordinators::apply(const ImagePtr& image, const MetadataDelta& delta) {
  context_.image = image;
  shards_.apply(image, delta);
}

}  // namespace ottla
