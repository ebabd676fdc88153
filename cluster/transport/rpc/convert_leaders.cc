// The requests that a broker sends to a partition's leader (core/broker/partitions/leader_router.h).
#include "cluster/transport/rpc/convert_parts.h"
#include "core/foundation/model/limits/peers.h"

namespace ottla {
namespace {

capnp::Data::Reader snapshot_data(const std::string& snapshot) { return text_of(snapshot).asBytes(); }
std::string read_snapshot_data(capnp::Data::Reader from) { return {from.asChars().begin(), from.size()}; }

}  // namespace

void write(const ShareStateRequest& value, peer::Message::Builder to) {
  auto operations = to.initShareStateRequest(count_of(value.operations));
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const auto& [key, leader_epoch, token, sequence, snapshot] = value.operations[i];
    operations[i].setGroup(text_of(key.group));
    write(key.topic, operations[i].initTopic());
    operations[i].setPartition(key.partition.value());
    operations[i].setLeaderEpoch(leader_epoch.value());
    operations[i].setToken(token.value());
    operations[i].setSequence(sequence);
    operations[i].setSnapshot(snapshot_data(snapshot));
  }
}
std::optional<ShareStateRequest> read_share_request(capnp::List<peer::ShareOperation>::Reader from) {
  return ShareStateRequest{read_list(from, limits::kPeerPartitionsMax, [](peer::ShareOperation::Reader operation) {
    return ShareStateRequest::Operation{.key = {read_text(operation.getGroup()), read_uuid(operation.getTopic()),
                                                PartitionIndex(operation.getPartition())},
                                        .leader_epoch = LeaderEpoch(operation.getLeaderEpoch()),
                                        .token = ShareToken(operation.getToken()),
                                        .sequence = operation.getSequence(),
                                        .snapshot = read_snapshot_data(operation.getSnapshot())};
  })};
}

void write(const InternalProduceRequest& value, peer::Message::Builder to) {
  const auto& [topic, partition, batch] = value;
  auto request = to.initInternalProduceRequest();
  write(topic, request.initTopic());
  request.setPartition(partition.value());
  request.setBatch(data_of(batch));
}
std::optional<InternalProduceRequest> read_internal_produce(peer::InternalProduceRequest::Reader from) {
  return InternalProduceRequest{read_uuid(from.getTopic()), PartitionIndex(from.getPartition()),
                                read_data(from.getBatch())};
}

void write(const LeaderResponse& value, peer::Message::Builder to) {
  auto outcomes = to.initLeaderResponse(count_of(value.outcomes));
  for (uint32_t i = 0; i < outcomes.size(); ++i) {
    const auto& [error, token, snapshot] = value.outcomes[i];
    outcomes[i].setError(static_cast<int16_t>(error));
    outcomes[i].setToken(token.value());
    outcomes[i].setSnapshot(snapshot_data(snapshot));
  }
}
std::optional<LeaderResponse> read_leader_response(capnp::List<peer::LeaderOutcome>::Reader from) {
  return LeaderResponse{read_list(from, limits::kPeerPartitionsMax, [](peer::LeaderOutcome::Reader outcome) {
    return LeaderResponse::Outcome{error_from_wire(outcome.getError()), ShareToken(outcome.getToken()),
                                   read_snapshot_data(outcome.getSnapshot())};
  })};
}

}  // namespace ottla
