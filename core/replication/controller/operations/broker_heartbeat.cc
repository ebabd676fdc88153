// Handles a broker's heartbeat: how far it has read the metadata log, and whether it wants to be fenced or to stop. A
// fenced broker is unfenced when it has read its own registration, because from then on it sees every leadership that
// it gets.
//
// A node that is about to become a voter stays fenced until it is one. A fenced broker joins no ISR, so full ISRs tell
// an operator that the metadata quorum, too, survives the loss of the next node.
#include <algorithm>

#include "core/metadata/snapshot.h"
#include "core/protocol/wire/records/metadata_nodes.h"
#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/partition_change.h"
#include "core/replication/controller/replica_placer.h"

namespace ottla::operations {

namespace {

wire::BrokerRegistrationChangeRecord change_of(const BrokerImage& broker) {
  wire::BrokerRegistrationChangeRecord change;
  change.broker_id = broker.id.value();
  change.broker_epoch = broker.epoch;
  return change;
}
constexpr int8_t kFence = 1;
constexpr int8_t kUnfence = -1;

bool may_unfence(const Operation& operation, const BrokerImage& broker) {
  if (broker.directories.empty()) return false;
  return operation.quorum == nullptr || !operation.quorum->is_becoming_voter(broker.id);
}

// Controlled shutdown has steps. Other brokers get the leaderships, learn of that from the log, and report their
// offsets in their heartbeats. Then the broker may stop, and is fenced at once. If it is alone, it keeps its
// partitions: no other broker could lead them, and its next start would have to give them back.
void shut_down(Operation& operation, const BrokerImage& broker, HeartbeatResult& result) {
  result.may_shut_down = broker.fenced;
  if (broker.fenced) return;
  if (!operation.progress.is_fencing) {
    const bool is_done = change_partitions(operation, {PartitionEvent::What::controlled_shutdown, {broker.id}});
    const bool has_changed = !operation.records.empty() || operation.progress.has_written;
    result.may_shut_down =
        is_done && !has_changed && operation.sessions.is_leadership_transferred(operation.image, broker.id);
  }
  result.may_shut_down |= operation.progress.is_fencing;
  const bool is_alone = std::ranges::none_of(operation.image.brokers(), [&](const auto& other) {
    return other.first != broker.id && is_active(operation.image, other.first);
  });
  if (!broker.shutting_down) {
    wire::BrokerRegistrationChangeRecord change = change_of(broker);
    change.in_controlled_shutdown = 1;
    operation.records.add(change);
  }
  if (result.may_shut_down && !is_alone) {
    if (!operation.progress.is_fencing) operation.progress = {.is_fencing = true};
    fence_broker(operation, broker.id);
    result.fenced = true;
  }
}

}  // namespace

void broker_heartbeat(Operation& operation, const BrokerHeartbeat& request, ControllerResponse& response) {
  const BrokerImage* broker = operation.image.find_broker(request.id);
  if (broker == nullptr) {
    response.error = ErrorCode::broker_id_not_registered;
    response.message = "The broker is not registered.";
    return;
  }
  if (broker->epoch != request.epoch) {
    response.error = ErrorCode::stale_broker_epoch;
    response.message =
        "Broker " + std::to_string(request.id.value()) + " has since registered at " + address_of(*broker) + ".";
    return;
  }
  HeartbeatResult result;
  result.caught_up = request.metadata_end.value() > broker->epoch;
  result.fenced = broker->fenced;
  if (request.wants_shutdown) {
    shut_down(operation, *broker, result);
    const bool is_last = result.may_shut_down && !operation.is_unfinished && !request.positions.empty();
    if (is_last && are_new_positions(operation.image, request.id, request.positions))
      add_positions({{request.id, request.positions}}, operation.records);
  } else if (request.wants_fence && !broker->fenced) {
    fence_broker(operation, request.id);
    result.fenced = true;
  } else if (!request.wants_fence && broker->fenced && result.caught_up && may_unfence(operation, *broker)) {
    wire::BrokerRegistrationChangeRecord change = change_of(*broker);
    change.fenced = kUnfence;
    operation.records.add(change);
    result.fenced = false;
  }
  const bool is_back =
      broker->fenced || operation.progress.is_continued || !operation.sessions.has_session(request.id, request.epoch);
  if (is_back && !result.fenced && !request.wants_shutdown) {
    (void)change_partitions(operation, {PartitionEvent::What::active, {request.id, broker->directories}});
  }
  response.what = result;
}

void fence_broker(Operation& operation, BrokerId id) {
  const BrokerImage* broker = operation.image.find_broker(id);
  if (broker == nullptr || broker->fenced) return;
  if (!change_partitions(operation, {PartitionEvent::What::unavailable, {id}})) return;
  wire::BrokerRegistrationChangeRecord change = change_of(*broker);
  change.fenced = kFence;
  operation.records.add(change);
}

}  // namespace ottla::operations
