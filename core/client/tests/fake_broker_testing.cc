#include "core/client/tests/fake_broker_testing.h"

#include <algorithm>

#include "core/client/tests/fake_frames_testing.h"
#include "core/foundation/base/endian.h"
#include "core/protocol/record/record_iterator.h"
#include "core/protocol/wire/messages/00_produce.h"
#include "core/protocol/wire/messages/01_fetch.h"
#include "core/protocol/wire/messages/02_list_offsets.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/18_api_versions.h"
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/protocol/wire/messages/22_init_producer_id.h"

namespace ottla::client_testing {

void FakeBroker::create_topic(const std::string& name, size_t partition_count) {
  Topic& topic = topics_[name];
  topic.id.bytes[15] = next_topic_id_++;
  topic.partitions.assign(partition_count, {});
}

std::vector<std::string> FakeBroker::values(const std::string& topic, size_t index) {
  std::vector<std::string> values;
  DecompressionScratch scratch;
  for (const Bytes& bytes : partition(topic, index).batches) {
    RecordIterator records(BatchView::only(bytes).value(), scratch);
    RecordView record;
    while (records.next(record).value()) values.emplace_back(record.value()->text());
  }
  return values;
}

FakeBroker::Topic* FakeBroker::topic_of(const TopicId& id, std::string_view name) {
  for (auto& [topic_name, topic] : topics_) {
    if (id.is_zero() ? topic_name == name : topic.id == id) return &topic;
  }
  return nullptr;
}

bool FakeBroker::handle(BytesView frame, Bytes& response_frame) {
  wire::RequestHeader header;
  const BytesView body = wire::decode_request_header(frame, header).value();
  if (!group || std::ranges::count(group->apis(), header.api_key) == 0) {
    response_frame = this->handle(frame);
    return true;
  }
  std::vector<FakeGroup::Topic> topics;
  for (const auto& [name, topic] : topics_)
    topics.push_back({name, topic.id, static_cast<int32_t>(topic.partitions.size())});
  const auto result = group->handle(header, body, topics);
  response_frame = result.value_or(Bytes());
  return result.has_value();
}

Bytes FakeBroker::handle(BytesView frame) {
  ++requests;
  wire::RequestHeader header;
  const BytesView body = wire::decode_request_header(frame, header).value();
  switch (header.api_key) {
    case 0: return produce(header, body);
    case 1: return fetch(header, body);
    case 2: return list_offsets(header, body);
    case 3: return metadata(header, body);
    case 18: return versions(header);
    case 19: return create_topics(header, body);
    case 22: return init_producer_id(header);
    default: OTTLA_UNREACHABLE("a request that the fake does not know");
  }
}

Bytes FakeBroker::versions(const wire::RequestHeader& header) {
  std::vector<wire::ApiVersionsResponse::ApiVersion> rows;
  std::vector<int16_t> keys = {0, 1, 2, 3, 18, 19, 22};
  if (group) std::ranges::copy(group->apis(), std::back_inserter(keys));
  for (const int16_t key : keys) {
    const wire::Versions known = key == 18 ? wire::Versions{0, api_versions_last} : wire::find_api(key)->versions();
    wire::ApiVersionsResponse::ApiVersion row;
    row.api_key = key;
    row.min_version = known.first;
    row.max_version = known.last;
    rows.push_back(row);
  }
  wire::ApiVersionsResponse response;
  response.api_keys = rows;
  if (header.api_version <= api_versions_last) return frame_of(response, header);
  response.error_code = number(ErrorCode::unsupported_version);
  return frame_of(response, header, wire::Version(0));
}

Bytes FakeBroker::metadata(const wire::RequestHeader& header, BytesView body) {
  wire::Arena arena;
  const auto request = read_request<wire::MetadataRequest>(header, body, arena);
  wire::MetadataResponse response;
  const auto brokers = arena.array<wire::MetadataResponse::Broker>(nodes.size());
  for (size_t i = 0; i < nodes.size(); ++i) {
    brokers[i].node_id = nodes[i];
    brokers[i].host = wire::String(hosts[i % hosts.size()]);
    brokers[i].port = 9092;
  }
  response.brokers = brokers.first(nodes.size() - (is_last_node_fenced ? 1 : 0));
  response.controller_id = 7;
  response.cluster_id = "fake";
  std::vector<std::string_view> names;
  for (const auto& topic : request.topics.or_empty()) names.push_back(topic.name.or_empty());
  if (!request.topics) {
    for (const auto& [name, topic] : topics_) names.emplace_back(name);
  }
  const auto topics = arena.array<wire::MetadataResponse::Topic>(names.size());
  for (size_t i = 0; i < topics.size(); ++i) {
    topics[i].name = names[i];
    const Topic* topic = topic_of({}, topics[i].name.or_empty());
    if (topic == nullptr) {
      topics[i].error_code = number(ErrorCode::unknown_topic_or_partition);
      continue;
    }
    topics[i].topic_id = topic->id;
    const auto partitions = arena.array<wire::MetadataResponse::Partition>(topic->partitions.size());
    for (size_t p = 0; p < partitions.size(); ++p) {
      partitions[p].partition_index = static_cast<int32_t>(p);
      partitions[p].leader_id = leader;
      partitions[p].leader_epoch = topic->partitions[p].epoch.value();
    }
    topics[i].partitions = partitions;
  }
  response.topics = topics;
  return frame_of(response, header);
}

OffsetAndEpoch FakePartition::end_of(LeaderEpoch wanted) const {
  if (wanted == epoch) return {end, epoch};
  LeaderEpoch found = wanted;
  for (const Bytes& bytes : batches) {
    const BatchView batch = BatchView::only(bytes).value();
    if (batch.leader_epoch() > wanted) return {batch.base_offset(), found};
    found = batch.leader_epoch();
  }
  return {end, found};
}

ErrorCode FakeBroker::append(FakePartition& partition, BytesView records, Offset& offset) {
  if (records.size() > batch_size_max) return ErrorCode::message_too_large;
  const auto batch = BatchView::only(records);
  if (!batch.ok() || !batch.value().crc_matches()) return ErrorCode::corrupt_message;
  const BatchView& view = batch.value();
  if (view.has_producer()) {
    auto [at, fresh] = partition.producers.try_emplace(view.producer_id());
    auto& producer = at->second;
    for (const auto& [sequence, stored] : producer.last) {
      offset = stored;
      if (sequence == view.base_sequence()) return ErrorCode::none;
    }
    if (view.base_sequence() != producer.next) return ErrorCode::out_of_order_sequence_number;
    producer.next = sequence_after(view.base_sequence(), view.record_count());
    producer.last.emplace_back(view.base_sequence(), partition.end);
    if (producer.last.size() > 5) producer.last.pop_front();
  }
  BytesBuffer stored;
  stored.append(records);
  store_be(stored.data(), partition.end.value());
  store_be(stored.data() + batch_format::kLeaderEpoch, partition.epoch.value());
  offset = partition.end;
  partition.end = partition.end + view.record_count();
  partition.batches.push_back(stored.freeze());
  return ErrorCode::none;
}

Bytes FakeBroker::produce(const wire::RequestHeader& header, BytesView body) {
  wire::Arena arena;
  const auto request = read_request<wire::ProduceRequest>(header, body, arena);
  const auto topics = arena.array<wire::ProduceResponse::Topic>(request.topic_data.size());
  for (size_t t = 0; t < topics.size(); ++t) {
    const auto& requested = request.topic_data[t];
    topics[t].name = requested.name;
    topics[t].topic_id = requested.topic_id;
    Topic* topic = topic_of(requested.topic_id, requested.name);
    const auto partitions = arena.array<wire::ProduceResponse::Partition>(requested.partition_data.size());
    for (size_t p = 0; p < partitions.size(); ++p) {
      partitions[p].index = requested.partition_data[p].index;
      ErrorCode error = topic == nullptr ? ErrorCode::unknown_topic_id : injected_error(false);
      Offset offset(-1);
      if (error == ErrorCode::none) {
        const auto index = static_cast<size_t>(requested.partition_data[p].index);
        error = append(topic->partitions.at(index), requested.partition_data[p].records.or_empty().view(), offset);
        if (error == ErrorCode::none) error = injected_error(true);
      }
      partitions[p].error_code = number(error);
      partitions[p].base_offset = error == ErrorCode::none ? offset.value() : -1;
    }
    topics[t].partition_responses = partitions;
  }
  if (request.acks == 0) return {};
  wire::ProduceResponse response;
  response.responses = topics;
  return frame_of(response, header);
}

// Responds at once with what there is. Only the real broker waits for records.
Bytes FakeBroker::fetch(const wire::RequestHeader& header, BytesView body) {
  wire::Arena arena;
  const auto request = read_request<wire::FetchRequest>(header, body, arena);
  wire::FetchResponse response;
  if (request.session_epoch <= 0) {
    ++fetches_full;
    session_ = Session();
    session_.id = request.session_epoch == 0 ? static_cast<int32_t>(prng_.between(1, INT32_MAX)) : 0;
  } else {
    ++fetches_incremental;
    if (request.session_id != session_.id || request.session_epoch != session_.epoch + 1) {
      response.error_code = number(ErrorCode::fetch_session_id_not_found);
      return frame_of(response, header);
    }
    ++session_.epoch;
  }
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions)
      session_.wanted[{topic.topic_id, partition.partition}] = {Offset(partition.fetch_offset),
                                                                LeaderEpoch(partition.last_fetched_epoch)};
  }
  for (const auto& topic : request.forgotten_topics_data) {
    for (const int32_t partition : topic.partitions) session_.wanted.erase({topic.topic_id, partition});
  }
  response.session_id = session_.id;
  const auto topics = arena.array<wire::FetchResponse::Topic>(session_.wanted.size());
  size_t count = 0;
  std::vector<BytesBuffer> bytes(session_.wanted.size());
  for (const auto& [key, position] : session_.wanted) {
    const auto [offset, epoch] = position;
    const auto& [id, index] = key;
    const auto result = arena.array<wire::FetchResponse::Partition>(1);
    result[0].partition_index = index;
    if (Topic* topic = topic_of(id, "-"); topic == nullptr) {
      result[0].error_code = number(ErrorCode::unknown_topic_id);
    } else {
      const FakePartition& partition = topic->partitions.at(static_cast<size_t>(index));
      result[0].high_watermark = partition.end.value();
      result[0].log_start_offset = partition.start.value();
      const OffsetAndEpoch end = partition.end_of(epoch);
      const bool diverges = epoch != kNoLeaderEpoch && (end.epoch < epoch || end.offset < offset);
      if (diverges) result[0].diverging_epoch = {.epoch = end.epoch.value(), .end_offset = end.offset.value()};
      if ((offset > partition.end && !diverges) || offset < partition.start || epoch > partition.epoch)
        result[0].error_code = number(ErrorCode::offset_out_of_range);
      size_t given = 0;
      for (const Bytes& batch : partition.batches) {
        if (offset < partition.local_start && partition.is_bucket_slow) break;
        if (BatchView::only(batch).value().last_offset() < offset || given == 3 || diverges) continue;
        // Kafka cuts its response at the size limit, in the middle of a batch.
        bytes[count].append(given == 2 ? batch.view().first(batch.size() / 2) : batch.view());
        ++given;
      }
      result[0].records = wire::Records(bytes[count].view());
      if (given == 0 && !diverges && result[0].error_code == 0 && session_.epoch > 0) continue;
    }
    topics[count].topic_id = id;
    topics[count].partitions = result;
    ++count;
  }
  response.responses = topics.first(count);
  return frame_of(response, header);
}

Bytes FakeBroker::list_offsets(const wire::RequestHeader& header, BytesView body) {
  wire::Arena arena;
  const auto request = read_request<wire::ListOffsetsRequest>(header, body, arena);
  const auto& requested = request.topics[0].partitions[0];
  const FakePartition& partition =
      topic_of({}, request.topics[0].name)->partitions.at(static_cast<size_t>(requested.partition_index));
  wire::ListOffsetsResponse::Partition result;
  result.partition_index = requested.partition_index;
  result.offset = requested.timestamp == -2 ? partition.start.value() : partition.end.value();
  if (requested.timestamp == -4) result.offset = std::max(partition.start, partition.local_start).value();
  if (requested.timestamp == -1) result.leader_epoch = partition.epoch.value();
  if (requested.timestamp >= 0) {
    const auto at = std::ranges::find_if(partition.batches, [&](const Bytes& batch) {
      return BatchView::only(batch)->max_timestamp().ms() >= requested.timestamp;
    });
    result.offset = at == partition.batches.end() ? -1 : BatchView::only(*at)->base_offset().value();
  }
  wire::ListOffsetsResponse::Topic topic;
  topic.name = request.topics[0].name;
  topic.partitions = std::span(&result, 1);
  wire::ListOffsetsResponse response;
  response.topics = std::span(&topic, 1);
  return frame_of(response, header);
}

Bytes FakeBroker::create_topics(const wire::RequestHeader& header, BytesView body) {
  wire::Arena arena;
  const auto request = read_request<wire::CreateTopicsRequest>(header, body, arena);
  wire::CreateTopicsResponse::Topic result;
  result.name = request.topics[0].name;
  if (topic_of({}, result.name) != nullptr) {
    result.error_code = number(ErrorCode::topic_already_exists);
  } else {
    create_topic(std::string(result.name.view()), static_cast<size_t>(request.topics[0].num_partitions));
    result.topic_id = topic_of({}, result.name)->id;
    result.num_partitions = request.topics[0].num_partitions;
  }
  wire::CreateTopicsResponse response;
  response.topics = std::span(&result, 1);
  return frame_of(response, header);
}

Bytes FakeBroker::init_producer_id(const wire::RequestHeader& header) {
  wire::InitProducerIdResponse response;
  response.producer_id = next_producer_id_++;
  return frame_of(response, header);
}

FakeCluster::FakeCluster(uint64_t seed, Client::Options options)
    : prng_(seed), broker_(prng_.next()), client_(std::move(options)) {}

// Moves some bytes in both directions, or loses the connection.
void FakeCluster::move(ClientConnectionId id) {
  if (prng_.chance(loss_per_mille, 1000)) {
    ++losses;
    pipes_.erase(id);
    return client_.network().disconnected(id);
  }
  Pipe& pipe = pipes_.at(id);
  while (pipe.host != unresponsive_host && pipe.to_broker.size() >= 4 && prng_.chance(1, 2)) {
    const auto size = static_cast<size_t>(load_be<int32_t>(BytesView::of(pipe.to_broker).data()));
    if (pipe.to_broker.size() < 4 + size) break;
    Bytes response_frame;
    if (!broker_.handle(BytesView::of(pipe.to_broker).slice(4, size), response_frame)) break;
    pipe.to_client += response_frame.view().text();
    pipe.to_broker.erase(0, 4 + size);
  }
  if (pipe.to_client.empty()) return;
  const std::string part = pipe.to_client.substr(0, 1 + prng_.below(pipe.to_client.size()));
  pipe.to_client.erase(0, part.size());
  client_.network().received(id, BytesView::of(part));
}

void FakeCluster::step() {
  now_ = now_ + Duration::from_ms(1);
  client_.tick(now_);
  std::vector<ClientConnectionId> ids;
  for (const auto& [id, pipe] : pipes_) ids.push_back(id);
  for (const ClientConnectionId id : ids) move(id);
  client_.tick(now_);
  ClientEffects effects;
  client_.take_effects(effects);
  for (const auto& [id, endpoint] : effects.connect) {
    ++connects;
    if (accepts) pipes_[id].host = endpoint.host;
    accepts ? client_.network().connected(id) : client_.network().disconnected(id);
  }
  for (const auto& [id, bytes] : effects.outputs) {
    if (const auto pipe = pipes_.find(id); pipe != pipes_.end()) pipe->second.to_broker += bytes.view().text();
  }
  for (const auto& id : effects.close) pipes_.erase(id);
}

void FakeCluster::run(Duration duration) {
  for (const Instant end = now_ + duration; now_ < end;) step();
}

void FakeCluster::sleep(Duration duration) {
  now_ = now_ + duration;
  client_.tick(now_);
}

bool FakeCluster::run_until(const std::function<bool()>& done) {
  for (const Instant end = now_ + Duration::from_s(60); now_ < end && !done();) step();
  return done();
}

}  // namespace ottla::client_testing
