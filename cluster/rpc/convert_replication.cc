// What replicas of a partition say to each other (core/replica/replication_messages.h).
#include "cluster/rpc/convert_parts.h"

namespace ottla {
namespace {

using Verdict = ReplicationResponse::Verdict;
static_assert(static_cast<int>(Verdict::goes_on) == static_cast<int>(peer::CopyVerdict::GOES_ON));
static_assert(static_cast<int>(Verdict::later_start) == static_cast<int>(peer::CopyVerdict::LATER_START));

void write(const ReplicationStream& stream, peer::ReplicationStream::Builder to) {
  const auto& [topic, index, number] = stream;
  ottla::write(topic, to.initTopic());
  to.setPartition(index.value());
  to.setNumber(number.value());
}
ReplicationStream read_stream(peer::ReplicationStream::Reader from) {
  return {.topic = read_uuid(from.getTopic()),
          .index = PartitionIndex(from.getPartition()),
          .number = StreamNumber(from.getNumber())};
}

void write(const ReplicationRequest& said, peer::ReplicationMessage::Builder message) {
  const auto& [broker_epoch, partitions] = said;
  auto to = message.initRequest();
  to.setBrokerEpoch(broker_epoch);
  auto list = to.initPartitions(count_of(partitions));
  for (uint32_t i = 0; i < list.size(); ++i) {
    const auto& [stream, leader_epoch, partition_epoch, log_start, log_end, last_epoch] = partitions[i];
    write(stream, list[i].initStream());
    list[i].setLeaderEpoch(leader_epoch.value());
    list[i].setPartitionEpoch(partition_epoch);
    list[i].setLogStart(log_start.value());
    list[i].setLogEnd(log_end.value());
    list[i].setLastEpoch(last_epoch.value());
  }
}
ReplicationRequest::Partition read_requested(peer::CopyRequested::Reader from) {
  return {.stream = read_stream(from.getStream()),
          .leader_epoch = LeaderEpoch(from.getLeaderEpoch()),
          .partition_epoch = from.getPartitionEpoch(),
          .log_start = Offset(from.getLogStart()),
          .log_end = Offset(from.getLogEnd()),
          .last_epoch = LeaderEpoch(from.getLastEpoch())};
}

void write(const ReplicationResponse& said, peer::ReplicationMessage::Builder message) {
  const auto& [partitions] = said;
  auto list = message.initAnswer().initPartitions(count_of(partitions));
  for (uint32_t i = 0; i < list.size(); ++i) {
    const auto& [stream, verdict, there, log_start] = partitions[i];
    write(stream, list[i].initStream());
    list[i].setVerdict(static_cast<peer::CopyVerdict>(verdict));
    ottla::write(there, list[i].initThere());
    list[i].setLogStart(log_start.value());
  }
}
// A verdict of a later release makes the follower ask again.
ReplicationResponse::Partition read_answered(peer::CopyAnswered::Reader from) {
  const bool is_known = from.getVerdict() <= peer::CopyVerdict::LATER_START;
  return {.stream = read_stream(from.getStream()),
          .verdict = is_known ? static_cast<Verdict>(from.getVerdict()) : Verdict::not_yet,
          .there = read_epoch_end(from.getThere()),
          .log_start = Offset(from.getLogStart())};
}

// A message may refer to bytes that begin at a word.
bool can_be_lent(const Bytes& batches) {
  return batches.size() >= MessageMemory::kKeptMin &&
         reinterpret_cast<uintptr_t>(batches.data()) % alignof(capnp::word) == 0;
}

void write(const ReplicationBatches& said, peer::ReplicationMessage::Builder message, std::vector<Bytes>* lent) {
  const auto& [account, partitions] = said;
  auto to = message.initBatches();
  to.setCatchingUp(account == ReplicationWindow::catching_up);
  auto list = to.initPartitions(count_of(partitions));
  for (uint32_t i = 0; i < list.size(); ++i) {
    const auto& [stream, start, batches, high_watermark, log_start, question] = partitions[i];
    write(stream, list[i].initStream());
    list[i].setStart(start.value());
    if (lent != nullptr && can_be_lent(batches)) {
      list[i].adoptBatches(capnp::Orphanage::getForMessageContaining(message).referenceExternalData(data_of(batches)));
      lent->push_back(batches);
    } else {
      list[i].setBatches(data_of(batches));
    }
    list[i].setHighWatermark(high_watermark.value());
    list[i].setLogStart(log_start.value());
    list[i].setQuestion(question);
  }
}
ReplicationBatches::Partition read_copied(peer::CopiedPartition::Reader from, const MessageMemory& memory) {
  return {.stream = read_stream(from.getStream()),
          .start = Offset(from.getStart()),
          .batches = memory.keep({from.getBatches().begin(), from.getBatches().size()}),
          .high_watermark = Offset(from.getHighWatermark()),
          .log_start = Offset(from.getLogStart()),
          .question = from.getQuestion()};
}

void write(const ReplicationProgress& said, peer::ReplicationMessage::Builder message) {
  const auto& [partitions, taken] = said;
  auto to = message.initProgress();
  auto list = to.initPartitions(count_of(partitions));
  for (uint32_t i = 0; i < list.size(); ++i) {
    const auto& [stream, ends, question] = partitions[i];
    write(stream, list[i].initStream());
    list[i].setLogEnd(ends.log_end.value());
    list[i].setSyncedEnd(ends.synced_end.value());
    list[i].setQuestion(question);
  }
  to.setTakenInSync(taken[static_cast<size_t>(ReplicationWindow::in_sync)]);
  to.setTakenCatchingUp(taken[static_cast<size_t>(ReplicationWindow::catching_up)]);
}
ReplicationProgress::Partition read_ends(peer::CopyEnds::Reader from) {
  return {.stream = read_stream(from.getStream()),
          .ends = {.log_end = Offset(from.getLogEnd()), .synced_end = Offset(from.getSyncedEnd())},
          .question = from.getQuestion()};
}

}  // namespace

void write(const ReplicationMessage& said, peer::ReplicationMessage::Builder to, std::vector<Bytes>* lent) {
  if (const auto* batches = std::get_if<ReplicationBatches>(&said)) return write(*batches, to, lent);
  std::visit(
      [&](const auto& what) {
        if constexpr (!std::is_same_v<decltype(what), const ReplicationBatches&>) write(what, to);
      },
      said);
}

std::optional<ReplicationMessage> read_copy(peer::ReplicationMessage::Reader message, const MessageMemory& memory) {
  const auto read_all = [](auto list, auto read_one) { return read_list(list, limits::kPartitionsMax, read_one); };
  switch (message.which()) {
    case peer::ReplicationMessage::REQUEST: {
      const auto from = message.getRequest();
      return ReplicationRequest{.broker_epoch = from.getBrokerEpoch(),
                         .partitions = read_all(from.getPartitions(), read_requested)};
    }
    case peer::ReplicationMessage::ANSWER:
      return ReplicationResponse{.partitions = read_all(message.getAnswer().getPartitions(), read_answered)};
    case peer::ReplicationMessage::BATCHES: {
      const auto from = message.getBatches();
      return ReplicationBatches{.account = from.getCatchingUp() ? ReplicationWindow::catching_up : ReplicationWindow::in_sync,
                           .partitions = read_all(from.getPartitions(), [&](peer::CopiedPartition::Reader one) {
                             return read_copied(one, memory);
                           })};
    }
    case peer::ReplicationMessage::PROGRESS: {
      const auto from = message.getProgress();
      return ReplicationProgress{.partitions = read_all(from.getPartitions(), read_ends),
                          .taken = {from.getTakenInSync(), from.getTakenCatchingUp()}};
    }
  }
  return std::nullopt;
}

}  // namespace ottla
