#include "core/sim/world/workloads/transaction_requests.h"

#include "core/client/partitions_by_topic.h"

namespace ottla::sim {

void TransactionRequestFields::fill(wire::ProduceRequest& request, wire::Arena& arena) const {
  const auto topic = arena.array<wire::ProduceRequest::Topic>(1);
  const auto partitions = arena.array<wire::ProduceRequest::Partition>(1);
  partitions[0].index = partition.partition.value();
  partitions[0].records = wire::Records(BytesView::of(batch));
  topic[0].name = std::string_view(partition.topic);
  topic[0].partition_data = partitions;
  request.topic_data = topic;
  if (!id.empty()) request.transactional_id = wire::String(std::string_view(id));
  request.acks = -1;
  request.timeout_ms = 5000;
}

void TransactionRequestFields::fill(wire::AddPartitionsToTxnRequest& request, wire::Arena& arena) const {
  const auto topic = arena.array<wire::AddPartitionsToTxnRequest::Topic>(1);
  topic[0].name = std::string_view(partition.topic);
  topic[0].partitions = arena.single(partition.partition.value());
  request.v3_and_below_topics = topic;
  request.v3_and_below_transactional_id = std::string_view(id);
  request.v3_and_below_producer_id = producer.producer.value();
  request.v3_and_below_producer_epoch = producer.epoch.value();
}

void TransactionRequestFields::fill(wire::AddOffsetsToTxnRequest& request, wire::Arena&) const {
  request.transactional_id = std::string_view(id);
  request.producer_id = producer.producer.value();
  request.producer_epoch = producer.epoch.value();
  request.group_id = std::string_view(group);
}

void TransactionRequestFields::fill(wire::TxnOffsetCommitRequest& request, wire::Arena& arena) const {
  auto& entry = only_partition(request, arena, partition);
  entry.partition_index = partition.partition.value();
  entry.committed_offset = offset.value();
  request.transactional_id = std::string_view(id);
  request.group_id = std::string_view(group);
  request.producer_id = producer.producer.value();
  request.producer_epoch = producer.epoch.value();
}

void TransactionRequestFields::fill(wire::EndTxnRequest& request, wire::Arena&) const {
  request.transactional_id = std::string_view(id);
  request.producer_id = producer.producer.value();
  request.producer_epoch = producer.epoch.value();
  request.committed = commit;
}

namespace {

// The request was about one partition, so a response about another number of them is malformed.
template <class Topics, class Partitions, class Error>
ErrorCode only_error(const Topics& topics, Partitions partitions, Error error) {
  if (topics.size() != 1 || (topics[0].*partitions).size() != 1) return ErrorCode::malformed;
  return error_from_wire((topics[0].*partitions)[0].*error);
}

}  // namespace

ErrorCode error_of(const wire::ProduceResponse& response) {
  using M = wire::ProduceResponse;
  return only_error(response.responses, &M::Topic::partition_responses, &M::Partition::error_code);
}
ErrorCode error_of(const wire::AddPartitionsToTxnResponse& response) {
  using M = wire::AddPartitionsToTxnResponse;
  return only_error(response.results_by_topic_v3_and_below, &M::TopicResult::results_by_partition,
                    &M::PartitionResult::partition_error_code);
}
ErrorCode error_of(const wire::AddOffsetsToTxnResponse& response) { return error_from_wire(response.error_code); }
ErrorCode error_of(const wire::TxnOffsetCommitResponse& response) {
  using M = wire::TxnOffsetCommitResponse;
  return only_error(response.topics, &M::Topic::partitions, &M::Partition::error_code);
}
ErrorCode error_of(const wire::EndTxnResponse& response) { return error_from_wire(response.error_code); }

}  // namespace ottla::sim
