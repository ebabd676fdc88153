// The modules of a broker, as a request handler reaches them. Only handlers and their helpers take this struct. A module
// names the lower ones that it needs in its constructor.
#pragma once

#include <memory>

#include "core/broker/connection/request_context.h"
#include "core/broker/runtime/broker_runtime.h"

namespace ottla {

class AppendQueue;
class ControlModule;
class GroupModule;
class HealthModule;
class PartitionModule;
class PeerRequests;
class RegistryModule;
class SecurityModule;
class ShareModule;
class TieringModule;
class TransactionModule;

struct Services : BrokerRuntime {
  Services(const BrokerOptions& given, BrokerId id, Instant at, Timestamp date);
  ~Services();

  // Opens the data directories, and creates the modules. The call blocks. After a failure there are no modules.
  Result<void, StartError> open();
  // Destroys the modules that hold requests, and the purgatory, so that the pool of requests can be destroyed next.
  // open() must have succeeded.
  void release_requests();

  // Returns the listener that received the request.
  [[nodiscard]] const BrokerListener& listener_of(const RequestContext& context) const {
    return (*listeners)[context.listener().value()];
  }

  // Each of these may use those above it.
  const std::unique_ptr<PeerRequests> peer_requests;
  std::unique_ptr<PartitionModule> partitions;
  std::unique_ptr<ControlModule> control;
  std::unique_ptr<SecurityModule> security;
  std::unique_ptr<GroupModule> groups;
  std::unique_ptr<TransactionModule> transactions;
  std::unique_ptr<ShareModule> shares;
  std::unique_ptr<RegistryModule> registry;
  std::unique_ptr<TieringModule> tiering;
  std::unique_ptr<HealthModule> health;
  std::unique_ptr<AppendQueue> append_queue;
};

}  // namespace ottla
