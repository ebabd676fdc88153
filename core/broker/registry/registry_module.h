// The module that serves the schema registry, and finds the schemas that produced records name.
//
// A broker has a registry only if its host has given it a schema parser. Requests wait until the broker has been ready,
// and are refused after stop(). Only the leader of __schemas decides writes, and every node serves reads from its own
// copy of that topic.
//
// A lookup refreshes that copy before it calls a schema unknown. Otherwise a producer that has just registered a schema
// at one node could have its records refused at another.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/broker/registry/schema_lookup.h"
#include "core/broker/registry/schema_registry.h"
#include "core/broker/runtime/broker_runtime.h"

namespace ottla {

class SecurityModule;

class RegistryModule {
  BrokerRuntime& broker_;
  // The pointer is null if the broker has no registry.
  const std::unique_ptr<SchemaRegistry> registry_;

 public:
  // The references must outlive this object.
  RegistryModule(BrokerRuntime& broker, PeerRequests& peers, ReplicaManager& replicas, SecurityModule& security);

  void tick() {
    if (registry_ != nullptr) registry_->tick();
  }
  bool turn() { return registry_ != nullptr && registry_->turn(broker_.has_been_ready); }
  [[nodiscard]] Instant next_deadline() const {
    return registry_ == nullptr ? Instant::never() : registry_->next_deadline();
  }
  void apply(const MetadataDelta& delta) {
    if (registry_ != nullptr) registry_->apply(delta);
  }
  // Returns false if the job belongs to another module.
  bool completed(Job& result) { return registry_ != nullptr && registry_->jobs().completed(result); }
  void collect(std::vector<std::pair<HttpCallId, HttpResponse>>& responses) {
    if (registry_ != nullptr) registry_->requests().collect(responses);
  }
  void stop() {
    if (registry_ != nullptr) registry_->stop();
  }
  [[nodiscard]] int64_t turn_work() const { return registry_ == nullptr ? 0 : registry_->turn_work(); }
  // Returns why the coordinator cannot follow its log any more, or an empty string.
  [[nodiscard]] std::string error() const { return registry_ == nullptr ? std::string() : registry_->error(); }
  void write_metrics(std::string& text) const;

  // The broker must have a registry.
  RegistryRequests& requests();
  // These are the module's parts of MemoryShare::schemas and of MemoryShare::http.
  [[nodiscard]] size_t schemas_size() const {
    return (registry_ == nullptr ? 0 : registry_->memory_size()) + lookup.memory_size();
  }
  [[nodiscard]] size_t requests_size() const { return registry_ == nullptr ? 0 : registry_->requests_size(); }

  SchemaLookup lookup;
};

}  // namespace ottla
