#include "cluster/transport/rpc/convert.h"

#include <kj/debug.h>

#include <utility>

#include "cluster/transport/rpc/convert_parts.h"

namespace ottla {
namespace {

void write(const QuorumMessage& value, peer::Message::Builder to) { write(value, to.initQuorum()); }
void write(const ControllerRequest& value, peer::Message::Builder to) { write(value, to.initControllerRequest()); }
void write(const ControllerResponse& value, peer::Message::Builder to) { write(value, to.initControllerResponse()); }
void write(const TransactionCheck& value, peer::Message::Builder to) { write(value, to.initTransactionCheck()); }
void write(const WriteMarkersRequest& value, peer::Message::Builder to) { write(value, to.initWriteMarkersRequest()); }
void write(const TransactionCheckResult& value, peer::Message::Builder to) {
  write(value, to.initTransactionCheckResult());
}

void write(const ReplicationMessage& value, peer::Message::Builder to) { write(value, to.initReplication()); }
void write(const RegistryRequest& value, peer::Message::Builder to) { write(value, to.initRegistryRequest()); }
void write(const RegistryResponse& value, peer::Message::Builder to) { write(value, to.initRegistryResponse()); }

void write(const EndOffsetsRequest& value, peer::Message::Builder to) {
  auto partitions = to.initEndOffsetsRequest(count_of(value.partitions));
  for (uint32_t i = 0; i < partitions.size(); ++i) {
    write(value.partitions[i].topic, partitions[i].initTopic());
    partitions[i].setPartition(value.partitions[i].index.value());
  }
}
std::optional<EndOffsetsRequest> read_end_offsets(capnp::List<peer::PartitionId>::Reader from) {
  return EndOffsetsRequest{read_list(from, limits::kEndOffsetsPartitionsMax, [](peer::PartitionId::Reader partition) {
    return EndOffsetsRequest::Partition{read_uuid(partition.getTopic()), PartitionIndex(partition.getPartition())};
  })};
}

void write(const EndOffsetsResponse& value, peer::Message::Builder to) {
  auto response = to.initEndOffsetsResponse();
  auto ends = response.initEnds(count_of(value.ends));
  for (uint32_t i = 0; i < ends.size(); ++i) ends.set(i, value.ends[i].value());
  auto starts = response.initStarts(count_of(value.starts));
  for (uint32_t i = 0; i < starts.size(); ++i) starts.set(i, value.starts[i].value());
}
std::optional<EndOffsetsResponse> read_end_offsets(peer::Message::EndOffsetsResponse::Reader from) {
  const auto read_offset = [](int64_t offset) { return Offset(offset); };
  return EndOffsetsResponse{read_list(from.getEnds(), limits::kEndOffsetsPartitionsMax, read_offset),
                            read_list(from.getStarts(), limits::kEndOffsetsPartitionsMax, read_offset)};
}

void write(const FencingRequest& value, peer::Message::Builder to) { to.setFencingRequest(value.metadata_end.value()); }
void write(const FencingResponse& value, peer::Message::Builder to) { to.setFencingResponse(value.is_fenced); }

template <class T>
bool take(std::optional<T> read, PeerMessage& message) {
  if (!read.has_value()) return false;
  message.what = std::move(*read);
  return true;
}

bool read_kind(peer::Message::Reader from, PeerMessage& message) {
  switch (from.which()) {
    case peer::Message::QUORUM: return take(read_quorum(from.getQuorum()), message);
    case peer::Message::CONTROLLER_REQUEST: return take(read_request(from.getControllerRequest()), message);
    case peer::Message::CONTROLLER_RESPONSE: return take(read_response(from.getControllerResponse()), message);
    case peer::Message::TRANSACTION_CHECK: return take(read_check(from.getTransactionCheck()), message);
    case peer::Message::WRITE_MARKERS_REQUEST: return take(read_markers(from.getWriteMarkersRequest()), message);
    case peer::Message::TRANSACTION_CHECK_RESULT:
      return take(read_check_result(from.getTransactionCheckResult()), message);
    case peer::Message::REPLICATION: return take(read_replication(from.getReplication()), message);
    case peer::Message::REGISTRY_REQUEST: return take(read_registry_request(from.getRegistryRequest()), message);
    case peer::Message::REGISTRY_RESPONSE: return take(read_registry_response(from.getRegistryResponse()), message);
    case peer::Message::END_OFFSETS_REQUEST: return take(read_end_offsets(from.getEndOffsetsRequest()), message);
    case peer::Message::END_OFFSETS_RESPONSE: return take(read_end_offsets(from.getEndOffsetsResponse()), message);
    case peer::Message::SHARE_STATE_REQUEST: return take(read_share_request(from.getShareStateRequest()), message);
    case peer::Message::DEAD_LETTERS_REQUEST: return take(read_dead_letters(from.getDeadLettersRequest()), message);
    case peer::Message::SHARE_RESPONSE: return take(read_share_response(from.getShareResponse()), message);
    case peer::Message::FENCING_REQUEST:
      return take(std::optional(FencingRequest{Offset(from.getFencingRequest())}), message);
    case peer::Message::FENCING_RESPONSE:
      return take(std::optional(FencingResponse{from.getFencingResponse()}), message);
  }
  return false;
}

}  // namespace

void write(const PeerMessage& message, peer::Message::Builder to) {
  const auto& [correlation_id, timeout, quorum_epoch, what] = message;
  to.setCorrelationId(correlation_id);
  to.setTimeoutNs(timeout.ns());
  to.setQuorumEpoch(quorum_epoch.value());
  std::visit([&](const auto& kind) { write(kind, to); }, what);
}

void write(const PeerNode& node, peer::Node::Builder to) {
  const auto& [cluster, id, incarnation, first_version, last_version, features, address, recovery, founding] = node;
  to.setCluster(text_of(cluster));
  to.setId(id.value());
  write(incarnation, to.initIncarnation());
  to.setFirstVersion(first_version);
  to.setLastVersion(last_version);
  auto names = to.initFeatures(count_of(features));
  for (uint32_t i = 0; i < names.size(); ++i) names.set(i, text_of(features[i]));
  to.setAddress(text_of(address));
  to.setRecovery(recovery.value());
  write(founding, to.initFounding());
}

// Cap'n Proto checks a pointer when it is followed, and throws if it is wrong.
std::optional<PeerMessage> read(peer::Message::Reader from) {
  std::optional<PeerMessage> result;
  const auto failure = kj::runCatchingExceptions([&] {
    PeerMessage message;
    message.correlation_id = from.getCorrelationId();
    message.timeout = Duration::from_ns(from.getTimeoutNs());
    message.quorum_epoch = LeaderEpoch(from.getQuorumEpoch());
    if (read_kind(from, message)) result = std::move(message);
  });
  return failure == nullptr ? std::move(result) : std::nullopt;
}

std::optional<PeerNode> read(peer::Node::Reader from) {
  std::optional<PeerNode> result;
  const auto failure = kj::runCatchingExceptions([&] {
    result = PeerNode{.cluster = read_text(from.getCluster()),
                      .id = BrokerId(from.getId()),
                      .incarnation = read_uuid(from.getIncarnation()),
                      .first_version = from.getFirstVersion(),
                      .last_version = from.getLastVersion(),
                      .features = read_list(from.getFeatures(), limits::kSettingListMax, read_text),
                      .address = read_text(from.getAddress()),
                      .recovery = Offset(from.getRecovery()),
                      .founding = read_uuid(from.getFounding())};
  });
  return failure == nullptr ? std::move(result) : std::nullopt;
}

}  // namespace ottla
