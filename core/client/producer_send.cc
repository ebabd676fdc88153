// Sends batches to a broker, at most one of each lane in a request, and takes the answer apart.
#include <algorithm>

#include "core/client/producer.h"
#include "core/client/producer_lane.h"
#include "core/wire/messages/00_produce.h"

namespace ottla {

bool Producer::send_produce_request(BrokerId broker) {
  const auto version = network_.version_for<wire::ProduceRequest>(
      broker, transactions_ == nullptr ? wire::kVersionLast : transactions_->produce_version());
  if (!version) return false;
  struct Part {
    PartitionQueue* queue;
    Batch* batch;
    TopicId topic_id;
  };
  std::vector<Part> parts;  // in the order of lanes, so the partitions of a topic are together
  size_t size = 0;
  for (auto& [partition, queue] : queues_) {
    const ClientPartition* known = metadata_.find(partition);
    if (known == nullptr || known->leader != broker) continue;
    if (queue.in_flight_count > 0 && queue.sent_to != broker) continue;
    const TopicId id = metadata_.find(partition.topic)->id;
    if (*version >= 13 && id.is_zero()) continue;
    Batch* batch = next_to_send(queue);
    if (batch == nullptr) continue;
    if (!parts.empty() && size + batch->bytes.size() > options_.request_size_max) break;
    size += batch->bytes.size();
    parts.push_back({&queue, batch, id});
  }
  if (parts.empty()) return false;

  std::vector<wire::ProduceRequest::Partition> partitions(parts.size());
  std::vector<wire::ProduceRequest::Topic> topics;
  Sent sent;
  for (size_t first = 0; first < parts.size();) {
    size_t end = first;
    const std::string& name = parts[first].queue->partition.topic;
    for (; end < parts.size() && parts[end].queue->partition.topic == name; ++end) {
      partitions[end].index = parts[end].queue->partition.partition.value();
      partitions[end].records = wire::Records(parts[end].batch->bytes.view());
      sent.push_back({parts[end].queue, parts[end].batch->number, parts[end].topic_id});
    }
    topics.emplace_back();
    topics.back().name = std::string_view(name);
    topics.back().topic_id = parts[first].topic_id;
    topics.back().partition_data = std::span(partitions).subspan(first, end - first);
    first = end;
  }
  wire::ProduceRequest request;
  if (transactions_ != nullptr) request.transactional_id = std::string_view(transactions_->id());
  request.acks = options_.acks;
  request.timeout_ms = static_cast<int32_t>(options_.request_timeout.ms());
  request.topic_data = topics;
  const bool expects_response = options_.acks != 0;  // the broker does
  ClientNetwork::Handler handler;
  if (expects_response) handler = [this, sent](const ClientResponse& raw_response) { on_response(raw_response, sent); };
  if (!network_.send(broker, request, *version, std::move(handler))) return false;
  if (expects_response) ++pending_responses_;
  for (const Part& part : parts) {
    part.batch->sent = true;
    ++part.queue->in_flight_count;
    part.queue->sent_to = broker;
  }
  if (!expects_response) {
    for (const SentBatch& one : sent) on_response(*one.queue, one.number, ErrorCode::none, Offset(-1));
  }
  return true;
}

// Every batch of the request gets a result. If the answer lacks one, that is `malformed`.
void Producer::on_response(const ClientResponse& raw_response, const Sent& sent) {
  --pending_responses_;
  wire::Arena arena;
  wire::ProduceResponse response;
  const bool read = raw_response.read(arena, response);
  for (const auto& [queue, number, topic_id] : sent) {
    ErrorCode error = raw_response.error == ErrorCode::none ? ErrorCode::malformed : raw_response.error;
    Offset offset(-1);
    for (const auto& topic : response.responses) {
      if (!read) break;
      if (raw_response.version >= 13 ? topic.topic_id != topic_id : topic.name.view() != queue->partition.topic)
        continue;
      for (const auto& partition : topic.partition_responses) {
        if (partition.index != queue->partition.partition.value()) continue;
        error = error_from_wire(partition.error_code);
        offset = Offset(partition.base_offset);
      }
    }
    on_response(*queue, number, error, offset);
  }
}

}  // namespace ottla
