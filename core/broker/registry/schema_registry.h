// A broker's schema registry, which runs core/coordinators/registry on the replicated topic __schemas.
// docs/internals/schema-registry.md explains the protocol.
//
//   a client's request -> RegistryRequests -> read:  RegistryView   -> RegistryRouter -> RegistryCoordinator
//                                          -> write: ----------------> RegistryRouter -> RegistryCoordinator
//
// In each turn, the broker calls apply() for each image after ReplicaManager::apply(), then tick(), then passes in the
// inputs, calls turn() until it returns false, and finally calls collect().
#pragma once

#include <string>

#include "core/broker/registry/registry_coordinator.h"
#include "core/broker/registry/registry_requests.h"
#include "core/broker/registry/registry_view.h"

namespace ottla {

class SchemaRegistry {
 public:
  // All arguments must outlive the registry. The registry's destructor calls no callback.
  SchemaRegistry(const AccessContext& access, HttpAuthenticator& authenticator, PeerRequests& peers,
                 ReplicaManager& replicas, Purgatory& purgatory, JobQueue& jobs, const SchemaParser& parser,
                 int64_t turn_work_max);

  RegistryRequests& requests() { return requests_; }
  [[nodiscard]] const RegistryRequests& requests() const { return requests_; }
  RegistryView& view() { return view_; }
  [[nodiscard]] const RegistryView& view() const { return view_; }
  SchemaJobs& jobs() { return jobs_; }
  // Returns the memory of the registry's states and parsed schemas. It counts against MemoryShare::schemas, together
  // with SchemaLookup's memory.
  [[nodiscard]] size_t memory_size() const {
    return coordinator_.memory_size() + view_.memory_size() + environment_.cache.size();
  }
  // Returns the memory of the waiting requests, which counts against MemoryShare::http.
  [[nodiscard]] size_t requests_size() const { return requests_.memory_size() + coordinator_.requests_size(); }
  [[nodiscard]] bool leads() const { return leadership_.has_value() && leadership_->first == self_; }

  void apply(const MetadataDelta& delta);

  void tick();
  [[nodiscard]] Instant next_deadline() const;
  // Returns true if anything happened. `is_ready` says that the broker has begun to serve clients.
  bool turn(bool is_ready);
  [[nodiscard]] int64_t turn_work() const;
  // Returns why the coordinator can no longer replay its log, or an empty string if it can.
  [[nodiscard]] std::string error() const { return coordinator_.error(); }
  // Refuses all waiting and future requests.
  void stop();

 private:
  const BrokerId self_;
  // The leader and the leader epoch of __schemas, or nothing if the topic does not exist.
  std::optional<std::pair<BrokerId, LeaderEpoch>> leadership_;
  registry::Environment environment_;
  RegistryRouter router_;
  SchemaJobs jobs_;
  RegistryCoordinator coordinator_;
  RegistryView view_;
  RegistryRequests requests_;
};

}  // namespace ottla
