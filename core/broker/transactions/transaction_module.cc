#include "core/broker/transactions/transaction_module.h"

#include <algorithm>

#include "core/broker/groups/group_coordinators.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/runtime/prometheus_page.h"

namespace ottla {

TransactionModule::TransactionModule(BrokerRuntime& broker, PeerRequests& peers, PartitionModule& partitions,
                                     GroupCoordinators& groups)
    : broker_(broker),
      producer_ids(broker, *broker.purgatory),
      markers(broker, partitions.lookup, partitions.internal_appends, groups),
      router(broker.options.voters.has_value() ? std::make_unique<TransactionRouter>(broker, peers, &markers)
                                               : nullptr),
      coordinators(std::make_unique<TransactionCoordinators>(
          TransactionCoordinators::Options{
              .self = broker.self,
              .node = broker.settings,
              .producer_ids = &producer_ids,
              .replicas = &partitions.replicas,
              .purgatory = broker.purgatory.get(),
              .markers = router != nullptr ? static_cast<MarkerChannel*>(router.get()) : &markers,
              .sink = broker.sink,
              .turn_work_max = broker.options.turn_work_max,
              .memory = &groups.memory()},
          broker.now, broker.wall)),
      checks(broker, *coordinators, partitions.confirmations, *broker.purgatory, router.get()) {}

void TransactionModule::write_metrics(std::string& text) const {
  PrometheusPage page(text);
  size_t open_count = 0;
  Duration oldest;
  for (const TransactionCoordinators::Access& access : coordinators->all()) {
    if (access.coordinator == nullptr) continue;
    access.coordinator->for_each_open([&](const Transaction& transaction) {
      ++open_count;
      if (transaction.started_at != Timestamp::none()) oldest = std::max(oldest, broker_.wall - transaction.started_at);
    });
  }
  page.one("ottla_transactions_open", "gauge", "Transactions that this node coordinates, and that are not complete.",
           open_count);
  page.one("ottla_transaction_oldest_seconds", "gauge",
           "Age of the oldest incomplete transaction. Consumers with read_committed wait for it.", oldest);
}

}  // namespace ottla
