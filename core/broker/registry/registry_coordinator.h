// Serves the schema registry requests of all nodes while this node leads __schemas. Writes are checked against the
// state of a coordinator shard (core/replication/state_machine). The nodes' views fetch the committed batches of the
// log.
//
// A leader behind a network partition may have been replaced without knowing it. So each request first waits until the
// followers have confirmed the leadership. Even a write needs that confirmation, because it may be answered without
// appending a record.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/broker/partitions/coordinator_shards.h"
#include "core/broker/registry/registry_access.h"
#include "core/broker/registry/registry_router.h"
#include "core/broker/registry/schema_jobs.h"
#include "core/broker/registry/user_shares.h"
#include "core/broker/runtime/broker_state.h"
#include "core/coordinators/registry/state.h"

namespace ottla {

class RegistryCoordinator final : private CoordinatorShardFactory {
 public:
  // All references outlive the coordinator.
  RegistryCoordinator(const AccessContext& access, PeerRequests& peers, ReplicaManager& replicas, Purgatory& purgatory,
                      registry::Environment& environment, RegistryRouter& router, SchemaJobs& jobs,
                      int64_t turn_work_max);
  ~RegistryCoordinator() override;

  void apply(const MetadataDelta& delta) { shards_.apply(broker_.image, delta); }
  void tick();
  [[nodiscard]] Instant next_deadline() const { return std::min(next_deadline_, shards_.next_deadline()); }
  // Advances the waiting requests, and returns true if anything happened.
  bool turn();
  [[nodiscard]] int64_t turn_work() const { return budget_.spent() + shards_.turn_work(); }
  [[nodiscard]] std::string error() const { return shards_.error(); }
  [[nodiscard]] size_t memory_size() const { return state_ == nullptr ? 0 : state_->counts().memory_size; }
  [[nodiscard]] size_t requests_size() const { return shares_.memory_size(); }

  // Refuses all waiting and future requests.
  void stop();

 private:
  class Shard;
  class WriteReply;
  struct Request;
  using RequestPtr = std::shared_ptr<Request>;

  void receive(const Requester& sender, RegistryRequest request);
  std::unique_ptr<CoordinatorShard> make(Timeline& timeline, CoordinatorWriter& writer) override;
  // advance() and fetch() return false if the request has to keep waiting.
  bool advance(const RequestPtr& request);
  bool fetch(Request& request, Replica& replica);
  void write(const RequestPtr& request, Shard& shard, const Replica& replica);
  // Charges a write's memory to its user. If there is no room, it refuses the write and returns false.
  bool hold(Request& request, size_t size);
  // Drops a request, and cancels its job. Records that the request has already written are kept.
  void abandon(const Requester& sender);
  void respond(Request& request, RegistryResponse response);

  const BrokerState& broker_;
  const AccessContext access_;
  PeerRequests& peers_;
  ReplicaManager& replicas_;
  registry::Environment& environment_;
  RegistryRouter& router_;
  SchemaJobs& jobs_;
  TurnBudget budget_;
  UserShares shares_;
  // Points to the shard's state, and is null while there is no shard.
  const registry::State* state_ = nullptr;
  CoordinatorShards shards_;
  // The requests are in arrival order.
  std::vector<RequestPtr> requests_;
  Instant next_deadline_ = Instant::never();
  bool is_stopped_ = false;
};

}  // namespace ottla
