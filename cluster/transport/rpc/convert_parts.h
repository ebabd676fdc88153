// What the parts of convert.cc share. Each part translates one kind of message in a file of its own.
#pragma once

#include <kj/debug.h>

#include <optional>
#include <string>
#include <vector>

#include "cluster/transport/rpc/convert.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/model/limits/metadata.h"

namespace ottla {

// --- The parts

void write(const QuorumMessage& value, peer::QuorumMessage::Builder to);
void write(const ControllerRequest& value, peer::ControllerRequest::Builder to);
void write(const ControllerResponse& value, peer::ControllerResponse::Builder to);
void write(const TransactionCheck& value, peer::TransactionCheck::Builder to);
void write(const WriteMarkersRequest& value, peer::WriteMarkersRequest::Builder to);
void write(const TransactionCheckResult& value, peer::TransactionCheckResult::Builder to);
void write(const ReplicationMessage& value, peer::ReplicationMessage::Builder to);
void write(const RegistryRequest& value, peer::RegistryRequest::Builder request);
void write(const RegistryResponse& value, peer::RegistryResponse::Builder response);
void write(const ShareStateRequest& value, peer::Message::Builder to);
void write(const InternalProduceRequest& value, peer::Message::Builder to);
void write(const LeaderResponse& value, peer::Message::Builder to);

// Nothing if the kind of message is unknown. They throw what Cap'n Proto throws.
std::optional<QuorumMessage> read_quorum(peer::QuorumMessage::Reader message);
std::optional<ControllerRequest> read_request(peer::ControllerRequest::Reader request);
std::optional<ControllerResponse> read_response(peer::ControllerResponse::Reader from);
std::optional<TransactionCheck> read_check(peer::TransactionCheck::Reader from);
std::optional<WriteMarkersRequest> read_markers(peer::WriteMarkersRequest::Reader from);
std::optional<TransactionCheckResult> read_check_result(peer::TransactionCheckResult::Reader from);
std::optional<ReplicationMessage> read_replication(peer::ReplicationMessage::Reader message);
std::optional<RegistryRequest> read_registry_request(peer::RegistryRequest::Reader request);
std::optional<RegistryResponse> read_registry_response(peer::RegistryResponse::Reader response);
std::optional<ShareStateRequest> read_share_request(capnp::List<peer::ShareOperation>::Reader from);
std::optional<InternalProduceRequest> read_internal_produce(peer::InternalProduceRequest::Reader from);
std::optional<LeaderResponse> read_leader_response(capnp::List<peer::LeaderOutcome>::Reader from);

// --- Values

inline capnp::Text::Reader text_of(const std::string& text) { return {text.data(), text.size()}; }
inline capnp::Data::Reader data_of(const Bytes& bytes) { return {bytes.data(), bytes.size()}; }
inline std::string read_text(capnp::Text::Reader from) { return {from.begin(), from.size()}; }
inline Bytes read_data(capnp::Data::Reader from) { return Bytes::copy_of({from.begin(), from.size()}); }

inline void write(const Uuid& id, peer::Uuid::Builder to) {
  to.setHigh(load_be<uint64_t>(id.bytes.data()));
  to.setLow(load_be<uint64_t>(id.bytes.data() + 8));
}
inline Uuid read_uuid(peer::Uuid::Reader from) {
  Uuid id;
  store_be(id.bytes.data(), from.getHigh());
  store_be(id.bytes.data() + 8, from.getLow());
  return id;
}

inline void write(const Voter& voter, peer::Voter::Builder to) {
  const auto& [id, directory] = voter;
  to.setId(id.value());
  write(directory, to.initDirectory());
}
inline Voter read_voter(peer::Voter::Reader from) {
  return {.id = BrokerId(from.getId()), .directory = read_uuid(from.getDirectory())};
}

inline void write(const LogPosition& position, peer::LogPosition::Builder to) {
  const auto& [epoch, end] = position;
  to.setEpoch(epoch.value());
  to.setEnd(end.value());
}
inline LogPosition read_position(peer::LogPosition::Reader from) {
  return {.epoch = LeaderEpoch(from.getEpoch()), .end = Offset(from.getEnd())};
}

inline void write(const EpochEnd& position, peer::LogPosition::Builder to) {
  const auto& [epoch, end] = position;
  to.setEpoch(epoch.value());
  to.setEnd(end.value());
}
inline EpochEnd read_epoch_end(peer::LogPosition::Reader from) {
  return {.epoch = LeaderEpoch(from.getEpoch()), .end_offset = Offset(from.getEnd())};
}

inline void write(const SnapshotId& snapshot, peer::SnapshotId::Builder to) {
  const auto& [end, epoch] = snapshot;
  to.setEnd(end.value());
  to.setEpoch(epoch.value());
}
inline SnapshotId read_snapshot(peer::SnapshotId::Reader from) {
  return {.end = Offset(from.getEnd()), .epoch = LeaderEpoch(from.getEpoch())};
}

inline void write(const ListenerImage& listener, peer::Listener::Builder to) {
  const auto& [name, host, port, security_protocol] = listener;
  to.setName(text_of(name));
  to.setHost(text_of(host));
  to.setPort(port);
  to.setSecurityProtocol(security_protocol);
}
inline ListenerImage read_broker_listener(peer::Listener::Reader from) {
  return {.name = read_text(from.getName()),
          .host = read_text(from.getHost()),
          .port = from.getPort(),
          .security_protocol = from.getSecurityProtocol()};
}

inline void write(const FeatureRange& feature, peer::FeatureRange::Builder to) {
  const auto& [name, first, last] = feature;
  to.setName(text_of(name));
  to.setFirst(first);
  to.setLast(last);
}
inline FeatureRange read_feature(peer::FeatureRange::Reader from) {
  return {.name = read_text(from.getName()), .first = from.getFirst(), .last = from.getLast()};
}

inline void write(const AlterPartition::Replica& replica, peer::Replica::Builder to) {
  const auto& [id, epoch] = replica;
  to.setId(id.value());
  to.setEpoch(epoch);
}
inline AlterPartition::Replica read_replica(peer::Replica::Reader from) {
  return {.id = BrokerId(from.getId()), .epoch = from.getEpoch()};
}

inline void write(const TopicPartition& partition, peer::TopicPartition::Builder to) {
  const auto& [topic, index] = partition;
  to.setTopic(text_of(topic));
  to.setPartition(index.value());
}
inline TopicPartition read_partition(peer::TopicPartition::Reader from) {
  return {read_text(from.getTopic()), PartitionIndex(from.getPartition())};
}

// --- Lists

template <class List>
uint32_t count_of(const List& list) {
  return static_cast<uint32_t>(list.size());
}

template <class T, class Builder>
inline void write_list(const std::vector<T>& values, Builder to) {
  for (uint32_t i = 0; i < to.size(); ++i) write(values[i], to[i]);
}
inline void write_ids(const std::vector<BrokerId>& ids, capnp::List<int32_t>::Builder to) {
  for (uint32_t i = 0; i < to.size(); ++i) to.set(i, ids[i].value());
}

// Ends the reading of a message that no correct node sends.
[[noreturn]] inline void reject_long_list() {
  kj::throwFatalException(KJ_EXCEPTION(FAILED, "a list in a peer's message is too long"));
}

template <class List, class Read>
auto read_list(const List& from, size_t count_max, Read read_one) {
  std::vector<decltype(read_one(from[0]))> values;
  if (from.size() > count_max) reject_long_list();
  values.reserve(from.size());
  for (const auto& element : from) values.push_back(read_one(element));
  return values;
}
inline BrokerId read_id(int32_t id) { return BrokerId(id); }

inline void write(const AlterPartition::Partition& partition, peer::IsrChange::Builder to) {
  const auto& [topic, index, leader_epoch, partition_epoch, isr, on_disk, failure, directory] = partition;
  write(topic, to.initTopic());
  to.setPartition(index.value());
  to.setLeaderEpoch(leader_epoch.value());
  to.setPartitionEpoch(partition_epoch);
  write_list(isr, to.initIsr(count_of(isr)));
  to.setOnDisk(on_disk);
  to.setFailure(static_cast<uint8_t>(failure));
  write(directory, to.initDirectory());
}
inline AlterPartition::Partition read_isr_change(peer::IsrChange::Reader from) {
  return {.topic = read_uuid(from.getTopic()),
          .index = PartitionIndex(from.getPartition()),
          .leader_epoch = LeaderEpoch(from.getLeaderEpoch()),
          .partition_epoch = from.getPartitionEpoch(),
          .isr = read_list(from.getIsr(), limits::kReplicasMax, read_replica),
          .on_disk = from.getOnDisk(),
          .failure = std::min(static_cast<ReplicaFailure>(from.getFailure()), ReplicaFailure::ahead),
          .directory = read_uuid(from.getDirectory())};
}

inline void write(const DirectoryPosition& value, peer::DirectoryPosition::Builder to) {
  const auto& [broker_epoch, frame] = value.position;
  write(value.directory, to.initDirectory());
  to.setBrokerEpoch(broker_epoch);
  to.setFrame(frame);
}
inline DirectoryPosition read_directory_position(peer::DirectoryPosition::Reader from) {
  return {read_uuid(from.getDirectory()), {from.getBrokerEpoch(), from.getFrame()}};
}

inline void write(const ReplicaLogInfo& replica, peer::ReplicaLogInfo::Builder to) {
  const auto& [topic, index, leader_epoch, last_epoch, log_end] = replica;
  write(topic, to.initTopic());
  to.setPartition(index.value());
  to.setLeaderEpoch(leader_epoch.value());
  write(LogPosition{.epoch = last_epoch, .end = log_end}, to.initLog());
}
inline ReplicaLogInfo read_log_info(peer::ReplicaLogInfo::Reader from) {
  const LogPosition log = read_position(from.getLog());
  return {.topic = read_uuid(from.getTopic()),
          .index = PartitionIndex(from.getPartition()),
          .leader_epoch = LeaderEpoch(from.getLeaderEpoch()),
          .last_epoch = log.epoch,
          .log_end = log.end};
}

}  // namespace ottla
