#include "core/broker/registry/schema_registry.h"

#include <algorithm>

namespace ottla {

SchemaRegistry::SchemaRegistry(const AccessContext& access, HttpAuthenticator& authenticator, PeerRequests& peers,
                               ReplicaManager& replicas, Purgatory& purgatory, JobQueue& jobs,
                               const SchemaParser& parser, int64_t turn_work_max)
    : self_(access.broker.self),
      environment_(parser, access.broker.memory),
      router_(access.broker, peers, purgatory),
      jobs_(jobs, environment_.cache),
      coordinator_(access, peers, replicas, purgatory, environment_, router_, jobs_, turn_work_max),
      view_(access.broker, environment_, router_, turn_work_max),
      requests_(access, authenticator, router_, view_, jobs_, environment_.requests_size_max, turn_work_max) {}

void SchemaRegistry::apply(const MetadataDelta& delta) {
  coordinator_.apply(delta);
  const PartitionImage* partition = router_.partition();
  if (partition == nullptr || leadership_ == std::pair(partition->leader, partition->leader_epoch)) return;
  leadership_.emplace(partition->leader, partition->leader_epoch);
  view_.on_leader_changed();
  router_.on_leader_changed();
  requests_.on_leader_changed();
}

void SchemaRegistry::tick() {
  coordinator_.tick();
  view_.tick();
  requests_.tick();
}

Instant SchemaRegistry::next_deadline() const {
  return std::min({coordinator_.next_deadline(), view_.next_deadline(), requests_.next_deadline()});
}

bool SchemaRegistry::turn(bool is_ready) {
  bool moved = requests_.turn(is_ready);
  moved |= view_.turn(is_ready);
  return coordinator_.turn() || moved;
}

int64_t SchemaRegistry::turn_work() const {
  return coordinator_.turn_work() + view_.turn_work() + requests_.turn_work();
}

void SchemaRegistry::stop() {
  requests_.stop();
  view_.stop();
  coordinator_.stop();
  (void)view_.turn(false);
}

}  // namespace ottla
