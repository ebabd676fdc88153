// The schema registry of a broker: core/coordinators/registry on the replicated topic __schemas. docs/internals/schema-registry.md
// explains the protocol.
//
//   a client's request -> RegistryRequests -> read:  RegistryView   -> RegistryRouter -> RegistryCoordinator
//                                          -> write: ----------------> RegistryRouter -> RegistryCoordinator
//
// Turn: apply() with each image, after ReplicaManager::apply(); tick(); inputs; turn() until it returns false;
// collect().
#pragma once

#include <string>

#include "core/broker/registry/registry_coordinator.h"
#include "core/broker/registry/registry_requests.h"
#include "core/broker/registry/registry_view.h"

namespace ottla {

class SchemaRegistry {
 public:
  // All arguments must outlive the registry. Its destructor calls no callback.
  SchemaRegistry(const AccessContext& access, HttpAuthenticator& authenticator, PeerRequests& peers,
                 ReplicaManager& replicas, Purgatory& purgatory, JobQueue& jobs, const SchemaParser& parser,
                 int64_t turn_work_max);

  RegistryRequests& requests() { return requests_; }
  [[nodiscard]] const RegistryRequests& requests() const { return requests_; }
  RegistryView& view() { return view_; }
  [[nodiscard]] const RegistryView& view() const { return view_; }
  SchemaJobs& jobs() { return jobs_; }
  // Of MemoryShare::schemas: the states and the parsed schemas. SchemaLookup has the rest.
  [[nodiscard]] size_t memory_size() const {
    return coordinator_.memory_size() + view_.memory_size() + environment_.cache.size();
  }
  // Of MemoryShare::http.
  [[nodiscard]] size_t requests_size() const { return requests_.memory_size() + coordinator_.requests_size(); }
  [[nodiscard]] bool leads() const { return leadership_.has_value() && leadership_->first == self_; }

  void apply(const MetadataDelta& delta);

  void tick();
  [[nodiscard]] Instant next_deadline() const;
  // `is_ready`: the broker has begun to serve clients. True if anything happened.
  bool turn(bool is_ready);
  void collect(Effects& effects);
  [[nodiscard]] int64_t turn_work() const;
  // Why the coordinator cannot follow its log any more; empty if it can.
  [[nodiscard]] std::string error() const { return coordinator_.error(); }
  // Refuses everything.
  void stop();

 private:
  const BrokerId self_;
  std::optional<std::pair<BrokerId, LeaderEpoch>> leadership_;  // nothing: there is no topic
  registry::Environment environment_;
  RegistryRouter router_;
  SchemaJobs jobs_;
  RegistryCoordinator coordinator_;
  RegistryView view_;
  RegistryRequests requests_;
};

}  // namespace ottla
