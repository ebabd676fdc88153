#include "core/broker/api/services.h"

#include <utility>

#include "core/broker/api/append_queue.h"
#include "core/broker/control/control_module.h"
#include "core/broker/groups/group_module.h"
#include "core/broker/health/health_module.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/registry/registry_module.h"
#include "core/broker/security/security_module.h"
#include "core/broker/shares/share_module.h"
#include "core/broker/tiering/tiering_module.h"
#include "core/broker/transactions/transaction_module.h"

namespace ottla {

Services::Services(const BrokerOptions& given, BrokerId id, Instant at, Timestamp date)
    : BrokerRuntime(given, id, at, date), peer_requests(std::make_unique<PeerRequests>(id, now)) {}

Services::~Services() { jobs->forget_running(); }

Result<void, StartError> Services::open() {
  auto opened = open_directories(*this);
  if (!opened.ok()) return Failure(opened.error());
  PeerRequests& peers = *peer_requests;
  partitions = std::make_unique<PartitionModule>(*this, peers, std::move(opened).value());
  control = std::make_unique<ControlModule>(*this, peers, *partitions);
  security = std::make_unique<SecurityModule>(*this, partitions->producer);
  groups = std::make_unique<GroupModule>(*this, *partitions);
  transactions = std::make_unique<TransactionModule>(*this, peers, *partitions, groups->coordinators);
  shares = std::make_unique<ShareModule>(*this, *partitions, groups->coordinators);
  registry = std::make_unique<RegistryModule>(*this, peers, partitions->replicas, *security);
  tiering = std::make_unique<TieringModule>(*this, *partitions);
  health = std::make_unique<HealthModule>(*this, peers, *partitions, *control, groups->coordinators,
                                          *transactions->coordinators, *tiering);
  append_queue = AppendQueue::make(*this);
  return {};
}

// The coordinators reject their pending operations when they are destroyed. The purgatory is gone by then, so the
// callbacks of those operations must not park or wake a request. They may still ask the health module.
void Services::release_requests() {
  append_queue.reset();
  shares.reset();
  purgatory.reset();
  peer_requests->drop_pending();
  registry.reset();
  transactions->coordinators.reset();
  groups.reset();
}

}  // namespace ottla
