// The requests between transaction coordinators and partition leaders (core/broker/transactions/transaction_router.h).
#include "cluster/transport/rpc/convert_parts.h"
#include "core/foundation/model/limits/peers.h"

namespace ottla {

void write(const TransactionCheck& value, peer::TransactionCheck::Builder to) {
  const auto& [id, producer, adds, partitions] = value;
  to.setId(text_of(id));
  to.setProducerId(producer.producer.value());
  to.setProducerEpoch(producer.epoch.value());
  to.setAdds(adds);
  write_list(partitions, to.initPartitions(count_of(partitions)));
}
std::optional<TransactionCheck> read_check(peer::TransactionCheck::Reader from) {
  return TransactionCheck{.id = read_text(from.getId()),
                          .producer = {ProducerId(from.getProducerId()), ProducerEpoch(from.getProducerEpoch())},
                          .adds = from.getAdds(),
                          .partitions = read_list(from.getPartitions(), limits::kPeerPartitionsMax, read_partition)};
}

void write(const WriteMarkersRequest& value, peer::WriteMarkersRequest::Builder to) {
  const auto& [markers, leader_epochs] = value;
  const auto& [producer, commit, coordinator_epoch, transaction_version, partitions] = markers;
  to.setProducerId(producer.producer.value());
  to.setProducerEpoch(producer.epoch.value());
  to.setCommit(commit);
  to.setCoordinatorEpoch(coordinator_epoch.value());
  to.setTransactionVersion(transaction_version);
  auto led = to.initPartitions(count_of(partitions));
  for (uint32_t i = 0; i < led.size(); ++i) {
    write(partitions[i], led[i].initPartition());
    led[i].setLeaderEpoch(leader_epochs[i].value());
  }
}
std::optional<WriteMarkersRequest> read_markers(peer::WriteMarkersRequest::Reader from) {
  const auto read_topic_partition = [](peer::PartitionAndEpoch::Reader led) {
    return read_partition(led.getPartition());
  };
  const auto read_epoch = [](peer::PartitionAndEpoch::Reader led) { return LeaderEpoch(led.getLeaderEpoch()); };
  return WriteMarkersRequest{
      .markers = {.producer = {ProducerId(from.getProducerId()), ProducerEpoch(from.getProducerEpoch())},
                  .commit = from.getCommit(),
                  .coordinator_epoch = LeaderEpoch(from.getCoordinatorEpoch()),
                  .transaction_version = from.getTransactionVersion(),
                  .partitions = read_list(from.getPartitions(), limits::kPeerPartitionsMax, read_topic_partition)},
      .leader_epochs = read_list(from.getPartitions(), limits::kPeerPartitionsMax, read_epoch)};
}

void write(const TransactionCheckResult& value, peer::TransactionCheckResult::Builder to) {
  const auto& [errors, coordinator_epoch] = value;
  auto partitions = to.initPartitions(count_of(errors));
  for (uint32_t i = 0; i < partitions.size(); ++i) partitions[i].setError(static_cast<int16_t>(errors[i]));
  to.setCoordinatorEpoch(coordinator_epoch.value());
}
std::optional<TransactionCheckResult> read_check_result(peer::TransactionCheckResult::Reader from) {
  const auto read_error = [](peer::PartitionResult::Reader result) { return error_from_wire(result.getError()); };
  return TransactionCheckResult{.errors = read_list(from.getPartitions(), limits::kPeerPartitionsMax, read_error),
                                .coordinator_epoch = LeaderEpoch(from.getCoordinatorEpoch())};
}

}  // namespace ottla
