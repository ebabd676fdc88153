#include "core/sim/lab/recording/client_messages.h"

#include <algorithm>

#include "core/protocol/wire/messages/00_produce.h"
#include "core/protocol/wire/messages/01_fetch.h"
#include "core/protocol/wire/messages/02_list_offsets.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/08_offset_commit.h"
#include "core/protocol/wire/messages/09_offset_fetch.h"
#include "core/protocol/wire/messages/10_find_coordinator.h"
#include "core/protocol/wire/messages/26_end_txn.h"
#include "core/protocol/wire/messages/28_txn_offset_commit.h"
#include "core/protocol/wire/messages/68_consumer_group_heartbeat.h"
#include "core/protocol/wire/registry.h"

namespace ottla::sim {

namespace {

Layer layer_of_api(std::string_view name) {
  if (name == "Produce" || name == "InitProducerId") return Layer::produce;
  if (name == "Fetch" || name == "ListOffsets" || name == "OffsetForLeaderEpoch") return Layer::fetch;
  if (name.contains("Txn")) return Layer::transactions;
  const bool is_of_group = name.contains("Group") || name.starts_with("Offset") || name == "Heartbeat";
  return is_of_group || name == "FindCoordinator" ? Layer::groups : Layer::metadata;
}

// Adds what is particular to a message of one API to its summary.
class ClientMessageReader {
 public:
  ClientMessageReader(LabWorld& world, Recording& recording, MessageSummary& summary)
      : world_(world), recording_(recording), summary_(summary) {}

  void read(const wire::Message& message, BytesView body, wire::Version version) {
    wire::Arena arena;
    void* structure = arena.allocate(message.schema->size);
    message.schema->set_defaults(structure);
    if (!wire::decode(message, body, version, arena, structure).ok()) return;
    if (summary_.is_response) read_error(message, structure, version);
    dispatch<wire::ProduceRequest, wire::ProduceResponse, wire::FetchRequest, wire::FetchResponse,
             wire::ListOffsetsRequest, wire::ListOffsetsResponse, wire::MetadataResponse, wire::OffsetCommitRequest,
             wire::TxnOffsetCommitRequest, wire::OffsetFetchResponse, wire::FindCoordinatorRequest,
             wire::FindCoordinatorResponse, wire::EndTxnRequest, wire::ConsumerGroupHeartbeatRequest,
             wire::ConsumerGroupHeartbeatResponse>(message, structure);
  }

 private:
  template <class... Messages>
  void dispatch(const wire::Message& message, const void* structure) {
    ((&message == &wire::message_of<Messages>() ? read(*static_cast<const Messages*>(structure)) : void()), ...);
  }

  // The encoder finds the error codes of any message, at whatever depth they are.
  void read_error(const wire::Message& message, const void* structure, wire::Version version) {
    BytesBuffer bytes;
    std::vector<int16_t> codes;
    (void)wire::encode(message, structure, version, bytes, nullptr, &codes);
    if (codes.empty()) return;
    summary_.error = error_from_wire(codes.front());
    summary_.is_pulse = false;
  }

  // Lists the partition, and says `what` about it in a field.
  void add_partition(std::string_view topic, const TopicId& id, int32_t index, const std::string& what) {
    const std::string name = partition_name(world_, topic, id, index);
    if (name.empty()) return;
    if (!std::ranges::contains(summary_.partitions, name)) summary_.partitions.push_back(name);
    summary_.fields.add(name, what);
  }

  void add_records(const wire::Nullable<wire::Records>& batches) {
    for (const NumberedRecord& record : numbered_records(recording_, batches.or_empty().view())) {
      if (record.number != 0) summary_.records.push_back(record.number);
    }
  }

  void read(const wire::ProduceRequest& request) {
    summary_.fields.add("acks", request.acks == -1 ? "all" : std::to_string(request.acks));
    for (const auto& topic : request.topic_data) {
      for (const auto& partition : topic.partition_data) {
        const auto batch = BatchView::first_of(partition.records.or_empty().view());
        if (!batch.ok()) continue;
        std::string what = "a batch of " + std::to_string(batch->size()) + " bytes";
        if (batch->producer_id() != kNoProducer) what += ", sequence " + std::to_string(batch->base_sequence().value());
        add_partition(topic.name.view(), topic.topic_id, partition.index, what);
        add_records(partition.records);
      }
    }
  }

  void read(const wire::ProduceResponse& response) {
    for (const auto& topic : response.responses) {
      for (const auto& partition : topic.partition_responses) {
        const int32_t leader = partition.current_leader.leader_id;
        add_partition(topic.name.view(), topic.topic_id, partition.index,
                      partition.error_code == 0 ? "stored at offset " + std::to_string(partition.base_offset)
                      : leader >= 0             ? "the leader is " + node_text(BrokerId(leader))
                                                : "");
      }
    }
  }

  void read(const wire::FetchRequest& request) {
    summary_.is_pulse = true;
    for (const auto& topic : request.topics) {
      for (const auto& partition : topic.partitions) {
        add_partition(topic.topic.view(), topic.topic_id, partition.partition,
                      "from offset " + std::to_string(partition.fetch_offset));
      }
    }
    summary_.fields.add("fetch.min.bytes", std::to_string(request.min_bytes));
    summary_.fields.add("fetch.max.wait.ms", std::to_string(request.max_wait_ms));
    summary_.fields.add("client.rack", request.rack_id.view());
  }

  void read(const wire::FetchResponse& response) {
    for (const auto& topic : response.responses) {
      for (const auto& partition : topic.partitions) {
        const BrokerId preferred(partition.preferred_read_replica);
        if (partition.records.or_empty().empty() && preferred == kNoBroker && partition.error_code == 0) continue;
        summary_.is_pulse = false;
        if (preferred != kNoBroker) summary_.preferred_replica = preferred;
        add_partition(topic.topic.view(), topic.topic_id, partition.partition_index,
                      preferred != kNoBroker      ? "fetch from " + node_text(preferred)
                      : partition.error_code == 0 ? "high watermark " + std::to_string(partition.high_watermark)
                                                  : "");
        add_records(partition.records);
      }
    }
  }

  void read(const wire::ListOffsetsRequest& request) {
    for (const auto& topic : request.topics) {
      for (const auto& partition : topic.partitions) {
        const Timestamp time = Timestamp::from_ms(partition.timestamp);
        add_partition(topic.name.view(), {}, partition.partition_index,
                      time == kOffsetEarliest ? "earliest"
                      : time == kOffsetLatest ? "latest"
                                              : "by time");
      }
    }
  }

  void read(const wire::ListOffsetsResponse& response) {
    for (const auto& topic : response.topics) {
      for (const auto& partition : topic.partitions) {
        add_partition(topic.name.view(), {}, partition.partition_index,
                      partition.offset < 0 ? "" : "offset " + std::to_string(partition.offset));
      }
    }
  }

  void read(const wire::MetadataResponse& response) {
    for (const auto& topic : response.topics) {
      for (const auto& partition : topic.partitions) {
        add_partition(topic.name.or_empty().view(), topic.topic_id, partition.partition_index,
                      partition.leader_id < 0 ? "no leader" : "led by " + node_text(BrokerId(partition.leader_id)));
      }
    }
  }

  template <class Topics>
  void read_offsets(const Topics& topics) {
    for (const auto& topic : topics) {
      for (const auto& partition : topic.partitions) {
        const int64_t offset = partition.committed_offset;
        add_partition(topic.name.view(), topic.topic_id, partition.partition_index,
                      offset < 0 ? "nothing is committed" : "offset " + std::to_string(offset));
      }
    }
  }
  void read(const wire::OffsetCommitRequest& request) { read_offsets(request.topics); }
  void read(const wire::TxnOffsetCommitRequest& request) { read_offsets(request.topics); }
  void read(const wire::OffsetFetchResponse& response) {
    for (const auto& group : response.groups) read_offsets(group.topics);
  }

  void read(const wire::FindCoordinatorRequest& request) {
    if (request.key_type != 0) summary_.layer = Layer::transactions;
  }

  void read(const wire::FindCoordinatorResponse& response) {
    for (const auto& coordinator : response.coordinators) {
      if (coordinator.node_id >= 0) summary_.fields.add("coordinator", node_text(BrokerId(coordinator.node_id)));
    }
  }

  void read(const wire::EndTxnRequest& request) {
    summary_.fields.add("result", request.committed ? "commit" : "abort");
  }

  template <class Topics>
  void read_assignment(const char* field, const Topics& topics) {
    for (const auto& topic : topics) {
      for (const int32_t index : topic.partitions) add_partition({}, topic.topic_id, index, "");
    }
    summary_.fields.add(field, summary_.partitions.empty() ? "nothing" : comma_list(summary_.partitions));
    summary_.is_pulse = false;
  }

  void read(const wire::ConsumerGroupHeartbeatRequest& request) {
    summary_.is_pulse = request.member_epoch > 0;
    if (request.member_epoch <= 0) {
      summary_.fields.add("the member", request.member_epoch == 0 ? "joins" : "leaves");
    } else if (request.topic_partitions) {
      read_assignment("owns", *request.topic_partitions);
    }
  }

  void read(const wire::ConsumerGroupHeartbeatResponse& response) {
    if (response.assignment) read_assignment("assignment", response.assignment->topic_partitions);
  }

  LabWorld& world_;
  Recording& recording_;
  MessageSummary& summary_;
};

}  // namespace

MessageSummary summarize_request(LabWorld& world, Recording& recording, const wire::RequestHeader& header,
                                 BytesView body) {
  const wire::ApiInfo& api = *wire::find_api(header.api_key);
  MessageSummary summary{.kind = api.name, .layer = layer_of_api(api.name)};
  summary.is_pulse = summary.kind == "ApiVersions" || summary.kind == "Heartbeat";
  summary.is_minor = summary.kind == "InitProducerId" || summary.kind == "OffsetForLeaderEpoch";
  ClientMessageReader(world, recording, summary).read(api.request(), body, header.api_version);
  return summary;
}

MessageSummary summarize_response(LabWorld& world, Recording& recording, const wire::RequestHeader& header,
                                  const MessageSummary& request, BytesView body) {
  MessageSummary summary{.kind = request.kind,
                         .layer = request.layer,
                         .is_response = true,
                         .is_minor = request.is_minor,
                         .is_pulse = request.is_pulse,
                         .records = request.records};
  const wire::ApiInfo& api = *wire::find_api(header.api_key);
  ClientMessageReader(world, recording, summary).read(api.response(), body, header.api_version);
  return summary;
}

}  // namespace ottla::sim
