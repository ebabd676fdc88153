#include "cluster/transport/rpc/convert.h"

#include <kj/debug.h>

#include <utility>

#include "cluster/transport/rpc/convert_parts.h"
#include "core/foundation/model/limits/peers.h"
#include "core/foundation/model/limits/properties.h"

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

void write(const ConditionsRequest&, peer::Message::Builder to) { to.setConditionsRequest(); }

void write(const ConditionsResponse& value, peer::Message::Builder to) {
  auto conditions = to.initConditionsResponse(count_of(value.conditions));
  for (uint32_t i = 0; i < conditions.size(); ++i) {
    const auto& [code, severity, count, subjects, problem, remedy] = value.conditions[i];
    conditions[i].setCode(text_of(code));
    conditions[i].setSeverity(static_cast<uint8_t>(severity));
    conditions[i].setCount(count);
    auto names = conditions[i].initSubjects(count_of(subjects));
    for (uint32_t at = 0; at < names.size(); ++at) names.set(at, text_of(subjects[at]));
    conditions[i].setProblem(text_of(problem));
    conditions[i].setRemedy(text_of(remedy));
  }
}
std::optional<ConditionsResponse> read_conditions(capnp::List<peer::Condition>::Reader from) {
  // A later release may have more conditions, and name more subjects.
  constexpr size_t kListedMax = 256;
  return ConditionsResponse{read_list(from, kListedMax, [](peer::Condition::Reader condition) {
    return ConditionReport{read_text(condition.getCode()),
                           severity_from_wire(condition.getSeverity()),
                           condition.getCount(),
                           read_list(condition.getSubjects(), kListedMax, read_text),
                           read_text(condition.getProblem()),
                           read_text(condition.getRemedy())};
  })};
}

void write(const DigestRequest& value, peer::Message::Builder to) {
  const auto& [comparison, topic, index, leader_epoch, range, committed_end, difference] = value;
  auto request = to.initDigestRequest();
  request.setComparison(comparison);
  auto partition = request.initPartition();
  write(topic, partition.initTopic());
  partition.setPartition(index.value());
  request.setLeaderEpoch(leader_epoch.value());
  request.setCommittedEnd(committed_end.value());
  if (difference.has_value()) {
    auto found = request.initDifference();
    found.setReason(text_of(difference->reason));
    found.setOutlier(difference->outlier.value());
    found.setPartitionEpoch(difference->partition_epoch);
  }
  if (!range.has_value()) return;
  auto offsets = request.initRange();
  offsets.setStart(range->start.value());
  offsets.setEnd(range->end.value());
  offsets.setByKey(range->by_key);
}
std::optional<DigestRequest> read_digest_request(peer::DigestRequest::Reader from) {
  DigestRequest request{.comparison = from.getComparison(),
                        .topic = read_uuid(from.getPartition().getTopic()),
                        .index = PartitionIndex(from.getPartition().getPartition()),
                        .leader_epoch = LeaderEpoch(from.getLeaderEpoch()),
                        .committed_end = Offset(from.getCommittedEnd())};
  if (from.hasDifference()) {
    const auto found = from.getDifference();
    request.difference = {read_text(found.getReason()), BrokerId(found.getOutlier()), found.getPartitionEpoch()};
  }
  if (!from.hasRange()) return request;
  const auto range = from.getRange();
  if (range.getStart() < 0 || range.getEnd() < range.getStart()) return std::nullopt;
  request.range = {Offset(range.getStart()), Offset(range.getEnd()), range.getByKey()};
  return request;
}

void write(const DigestResponse& value, peer::Message::Builder to) {
  const auto& [status, reason, log_start, last_stable_offset, high_watermark, compacts, has_lost_records, digest] =
      value;
  auto response = to.initDigestResponse();
  response.setStatus(static_cast<peer::DigestResponse::Status>(status));
  response.setReason(text_of(reason));
  response.setLogStart(log_start.value());
  response.setLastStableOffset(last_stable_offset.value());
  response.setHighWatermark(high_watermark.value());
  response.setCompacts(compacts);
  response.setHasLostRecords(has_lost_records);
  response.setSums(kj::arrayPtr(digest.sums.data(), digest.sums.size()));
  response.setCompactedSlices(digest.compacted_slices);
}
std::optional<DigestResponse> read_digest_response(peer::DigestResponse::Reader from) {
  const auto sums = from.getSums();
  if (from.getStatus() > peer::DigestResponse::Status::REFUSED || sums.size() != DigestRange::kSliceCount ||
      from.getLogStart() < 0)
    return std::nullopt;
  DigestResponse response{.status = static_cast<DigestResponse::Status>(from.getStatus()),
                          .reason = read_text(from.getReason()),
                          .log_start = Offset(from.getLogStart()),
                          .last_stable_offset = Offset(from.getLastStableOffset()),
                          .high_watermark = Offset(from.getHighWatermark()),
                          .compacts = from.getCompacts(),
                          .has_lost_records = from.getHasLostRecords(),
                          .digest = {.sums = {}, .compacted_slices = from.getCompactedSlices()}};
  for (uint32_t i = 0; i < sums.size(); ++i) response.digest.sums[i] = sums[i];
  return response;
}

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
    case peer::Message::INTERNAL_PRODUCE_REQUEST:
      return take(read_internal_produce(from.getInternalProduceRequest()), message);
    case peer::Message::LEADER_RESPONSE: return take(read_leader_response(from.getLeaderResponse()), message);
    case peer::Message::FENCING_REQUEST:
      return take(std::optional(FencingRequest{Offset(from.getFencingRequest())}), message);
    case peer::Message::FENCING_RESPONSE:
      return take(std::optional(FencingResponse{from.getFencingResponse()}), message);
    case peer::Message::CONDITIONS_REQUEST: return take(std::optional(ConditionsRequest()), message);
    case peer::Message::CONDITIONS_RESPONSE: return take(read_conditions(from.getConditionsResponse()), message);
    case peer::Message::DIGEST_REQUEST: return take(read_digest_request(from.getDigestRequest()), message);
    case peer::Message::DIGEST_RESPONSE: return take(read_digest_response(from.getDigestResponse()), message);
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
