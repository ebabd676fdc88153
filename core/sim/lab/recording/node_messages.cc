#include "core/sim/lab/recording/node_messages.h"

#include <algorithm>
#include <utility>

#include "core/protocol/record/record_iterator.h"
#include "core/protocol/wire/internal_records.h"
#include "core/protocol/wire/registry.h"

namespace ottla::sim {

namespace {

MessageSummary pulse_of(const char* kind, Layer layer, bool is_response = false) {
  return {.kind = kind, .layer = layer, .is_response = is_response, .is_pulse = true};
}

std::string digits_of(auto id) { return std::to_string(id.value()); }

}  // namespace

MessageSummary NodeMessages::summarize(BrokerId from, BrokerId to, const PeerMessage& message) {
  from_ = from;
  to_ = to;
  const auto& what = message.what;
  if (const auto* quorum = std::get_if<QuorumMessage>(&what)) return read(*quorum);
  if (const auto* replication = std::get_if<ReplicationMessage>(&what)) return read(*replication);
  if (const auto* response = std::get_if<ControllerResponse>(&what))
    return response_to(message.correlation_id, response->error);
  if (const auto* result = std::get_if<TransactionCheckResult>(&what))
    return response_to(message.correlation_id, result->errors.empty() ? ErrorCode::none : result->errors.front());

  // The rest is of no use to a learner, and a pulse that is a response is not even counted.
  MessageSummary summary = pulse_of("Other", Layer::metadata, true);
  if (const auto* request = std::get_if<ControllerRequest>(&what)) {
    summary = read(*request);
  } else if (std::holds_alternative<TransactionCheck>(what)) {
    summary = {.kind = "AddPartitionsToTxn", .layer = Layer::transactions, .is_minor = true};
  } else if (const auto* write = std::get_if<WriteMarkersRequest>(&what)) {
    summary = {.kind = "WriteTxnMarkers", .layer = Layer::transactions};
    summary.fields.add("result", write->markers.commit ? "commit" : "abort");
    for (const TopicPartition& partition : write->markers.partitions) {
      std::string name = partition_name(world_, partition.topic, {}, partition.partition.value());
      if (!name.empty()) summary.partitions.push_back(std::move(name));
    }
  }
  // A node that has started again repeats its correlation ids.
  requests_.erase({from, to, message.correlation_id});
  if (!summary.is_pulse) requests_[{from, to, message.correlation_id}] = summary;
  return summary;
}

MessageSummary NodeMessages::response_to(uint64_t correlation_id, ErrorCode error) {
  const auto request = requests_.extract({to_, from_, correlation_id});
  if (request.empty()) return pulse_of("Other", Layer::metadata, true);
  MessageSummary summary = std::move(request.mapped());
  summary.is_response = true;
  summary.error = error;
  summary.fields = {};
  return summary;
}

// --- The controller

MessageSummary NodeMessages::read(const ControllerRequest& request) {
  if (const auto* heartbeat = std::get_if<BrokerHeartbeat>(&request.what)) {
    MessageSummary summary{.kind = "BrokerHeartbeat", .layer = Layer::quorum, .is_pulse = !heartbeat->wants_shutdown};
    if (heartbeat->wants_shutdown) summary.fields.add("the node", "wants to shut down");
    return summary;
  }
  if (const auto* change = std::get_if<AlterPartition>(&request.what)) {
    MessageSummary summary{.kind = "AlterPartition", .layer = Layer::quorum};
    for (const AlterPartition::Partition& partition : change->partitions) {
      const std::string name = partition_name(world_, {}, partition.topic, partition.index.value());
      if (name.empty()) continue;
      std::vector<std::string> isr;
      for (const AlterPartition::Replica& replica : partition.isr) isr.push_back(digits_of(replica.id));
      summary.partitions.push_back(name);
      if (!isr.empty()) summary.fields.add(name, "new ISR: " + comma_list(isr));
    }
    summary.is_pulse = summary.partitions.empty();
    return summary;
  }
  if (const auto* forwarded = std::get_if<ForwardedRequest>(&request.what))
    return {.kind = wire::find_api(forwarded->api_key)->name, .layer = Layer::quorum, .is_minor = true};
  if (std::holds_alternative<RegisterBroker>(request.what))
    return {.kind = "BrokerRegistration", .layer = Layer::quorum};
  return {.kind = "AllocateProducerIds", .layer = Layer::quorum, .is_minor = true};
}

// --- The quorum

MessageSummary NodeMessages::read(const QuorumMessage& message) {
  if (const auto* request = std::get_if<AppendEntriesRequest>(&message)) return read(*request);
  if (const auto* response = std::get_if<AppendEntriesResponse>(&message)) return read(*response);
  MessageSummary summary{.kind = "", .layer = Layer::quorum};
  if (const auto* request = std::get_if<VoteRequest>(&message)) {
    summary.kind = request->pre_vote ? "PreVote" : "Vote";
    summary.fields.add("epoch", digits_of(request->candidacy.epoch));
  } else if (const auto* response = std::get_if<VoteResponse>(&message)) {
    summary.kind = response->pre_vote ? "PreVote" : "Vote";
    summary.is_response = true;
    summary.fields.add("epoch", digits_of(response->epoch)).add("vote", response->granted ? "granted" : "rejected");
  } else if (const auto* announcement = std::get_if<BeginQuorumEpoch>(&message)) {
    summary.kind = "BeginQuorumEpoch";
    summary.fields.add("epoch", digits_of(announcement->epoch));
  } else if (std::holds_alternative<TimeoutNow>(message)) {
    summary.kind = "TimeoutNow";
  } else {
    return pulse_of("Other", Layer::quorum, true);
  }
  return summary;
}

// The controller appends a NoOpRecord every second, which is no more news than a heartbeat.
MessageSummary NodeMessages::read(const AppendEntriesRequest& request) {
  std::vector<std::string> kinds;
  DecompressionScratch scratch;
  BytesView bytes = request.batches.view();
  for (auto batch = BatchView::first_of(bytes); batch.ok(); batch = BatchView::first_of(bytes)) {
    bytes = bytes.from(batch->size());
    if (batch->attributes().control()) continue;
    RecordIterator records(*batch, scratch);
    for (RecordView record; records.next(record).value_or(false);) {
      recording_.add_work(1);
      const auto envelope =
          wire::parse_record_envelope(wire::RecordFamily::metadata, record.value().value_or(BytesView()));
      if (!envelope.ok() || envelope->message == wire::find_record("NoOpRecord")) continue;
      if (!std::ranges::contains(kinds, envelope->message->name())) kinds.emplace_back(envelope->message->name());
      metadata_streams_[{from_, to_}].shown_end = batch->next_offset();
    }
  }
  MessageSummary summary{.kind = "AppendEntries", .layer = Layer::quorum, .is_pulse = kinds.empty()};
  if (!summary.is_pulse) summary.fields.add("epoch", digits_of(request.epoch)).add("metadata", comma_list(kinds));
  return summary;
}

// Only the response that has the records on disk counts for the majority.
MessageSummary NodeMessages::read(const AppendEntriesResponse& response) {
  MetadataStream& stream = metadata_streams_[{to_, from_}];
  const Offset before = std::exchange(stream.synced_end, response.synced_end);
  MessageSummary summary = pulse_of("AppendEntries", Layer::quorum, true);
  summary.is_pulse = response.synced_end <= before || stream.shown_end <= before;
  if (!summary.is_pulse) summary.fields.add("synced up to", digits_of(response.synced_end));
  return summary;
}

// --- Replication

std::string NodeMessages::name_of(const ReplicationStream& stream) const {
  return partition_name(world_, {}, stream.topic, stream.index.value());
}

MessageSummary NodeMessages::read(const ReplicationMessage& message) {
  MessageSummary summary = pulse_of("Other", Layer::replication, true);
  if (const auto* request = std::get_if<ReplicationRequest>(&message)) summary = read(*request);
  if (const auto* response = std::get_if<ReplicationResponse>(&message)) summary = read(*response);
  if (const auto* batches = std::get_if<ReplicationBatches>(&message)) summary = read(*batches);
  if (const auto* progress = std::get_if<ReplicationProgress>(&message)) summary = read(*progress);
  summary.is_pulse = summary.partitions.empty();
  return summary;
}

MessageSummary NodeMessages::read(const ReplicationRequest& request) {
  MessageSummary summary{.kind = "Follow", .layer = Layer::replication, .is_minor = true};
  for (const ReplicationRequest::Partition& partition : request.partitions) {
    const std::string name = name_of(partition.stream);
    if (name.empty()) continue;
    streams_[{to_, from_, name}] = {.unconfirmed = {}, .reported = {.log_end = partition.log_end, .synced_end = {}}};
    summary.partitions.push_back(name);
    summary.fields.add(name, "the log ends at " + digits_of(partition.log_end));
  }
  return summary;
}

MessageSummary NodeMessages::read(const ReplicationResponse& response) {
  using Verdict = ReplicationResponse::Verdict;
  MessageSummary summary{.kind = "Follow", .layer = Layer::replication, .is_response = true, .is_minor = true};
  for (const ReplicationResponse::Partition& partition : response.partitions) {
    const std::string name = name_of(partition.stream);
    if (name.empty()) continue;
    summary.partitions.push_back(name);
    summary.is_minor &= partition.verdict != Verdict::diverged;
    summary.fields.add(name, partition.verdict == Verdict::accepted    ? "accepted"
                             : partition.verdict == Verdict::not_ready ? "try again"
                             : partition.verdict == Verdict::diverged
                                 ? "the logs differ from offset " + digits_of(partition.epoch_end.end_offset)
                                 : "the leader no longer has the next records");
  }
  return summary;
}

MessageSummary NodeMessages::read(const ReplicationBatches& message) {
  const bool has_batches = std::ranges::any_of(message.partitions, [this](const auto& partition) {
    return !partition.batches.empty() && !name_of(partition.stream).empty();
  });
  MessageSummary summary{
      .kind = has_batches ? "Replicate" : "HighWatermark", .layer = Layer::replication, .is_minor = !has_batches};
  for (const ReplicationBatches::Partition& partition : message.partitions) {
    const std::string name = name_of(partition.stream);
    if (name.empty()) continue;
    Stream& stream = streams_[{from_, to_, name}];
    const bool has_advanced =
        std::exchange(stream.high_watermark, partition.high_watermark) != partition.high_watermark;
    if (partition.batches.empty() && !has_advanced) continue;
    for (const NumberedRecord& record : numbered_records(recording_, partition.batches.view())) {
      stream.unconfirmed.push_back(record);
      if (record.number != 0) summary.records.push_back(record.number);
    }
    if (std::ranges::contains(summary.partitions, name)) continue;
    summary.partitions.push_back(name);
    summary.fields.add(name, (partition.batches.empty() ? "" : "from offset " + digits_of(partition.start) + ", ") +
                                 "high watermark " + digits_of(partition.high_watermark));
  }
  return summary;
}

MessageSummary NodeMessages::read(const ReplicationProgress& progress) {
  MessageSummary summary{.kind = "Replicate", .layer = Layer::replication, .is_response = true};
  for (const ReplicationProgress::Partition& partition : progress.partitions) {
    const std::string name = name_of(partition.stream);
    if (name.empty()) continue;
    Stream& stream = streams_[{to_, from_, name}];
    if (std::exchange(stream.reported, partition.ends) == partition.ends) continue;
    summary.partitions.push_back(name);
    summary.fields.add(name, "the log ends at " + digits_of(partition.ends.log_end));
    for (; !stream.unconfirmed.empty() && stream.unconfirmed.front().offset < partition.ends.log_end;
         stream.unconfirmed.pop_front()) {
      if (stream.unconfirmed.front().number != 0) summary.records.push_back(stream.unconfirmed.front().number);
    }
  }
  summary.is_minor = summary.records.empty();
  return summary;
}

}  // namespace ottla::sim
