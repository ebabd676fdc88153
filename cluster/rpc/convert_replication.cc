// The messages between the replicas of a partition (core/replica/replication_messages.h).
#include "cluster/rpc/convert_parts.h"

namespace ottla {
namespace {

using Verdict = ReplicationResponse::Verdict;
static_assert(static_cast<int>(Verdict::accepted) == static_cast<int>(peer::ReplicationVerdict::ACCEPTED));
static_assert(static_cast<int>(Verdict::offset_out_of_range) ==
              static_cast<int>(peer::ReplicationVerdict::OFFSET_OUT_OF_RANGE));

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

void write(const ReplicationRequest& value, peer::ReplicationMessage::Builder message) {
  const auto& [broker_epoch, partitions] = value;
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
ReplicationRequest::Partition read_request_partition(peer::ReplicationRequestPartition::Reader from) {
  return {.stream = read_stream(from.getStream()),
          .leader_epoch = LeaderEpoch(from.getLeaderEpoch()),
          .partition_epoch = from.getPartitionEpoch(),
          .log_start = Offset(from.getLogStart()),
          .log_end = Offset(from.getLogEnd()),
          .last_epoch = LeaderEpoch(from.getLastEpoch())};
}

void write(const ReplicationResponse& value, peer::ReplicationMessage::Builder message) {
  const auto& [partitions] = value;
  auto list = message.initResponse().initPartitions(count_of(partitions));
  for (uint32_t i = 0; i < list.size(); ++i) {
    const auto& [stream, verdict, epoch_end, log_start] = partitions[i];
    write(stream, list[i].initStream());
    list[i].setVerdict(static_cast<peer::ReplicationVerdict>(verdict));
    ottla::write(epoch_end, list[i].initEpochEnd());
    list[i].setLogStart(log_start.value());
  }
}
// A verdict of a later release makes the follower retry.
ReplicationResponse::Partition read_response_partition(peer::ReplicationResponsePartition::Reader from) {
  const bool is_known = from.getVerdict() <= peer::ReplicationVerdict::OFFSET_OUT_OF_RANGE;
  return {.stream = read_stream(from.getStream()),
          .verdict = is_known ? static_cast<Verdict>(from.getVerdict()) : Verdict::not_ready,
          .epoch_end = read_epoch_end(from.getEpochEnd()),
          .log_start = Offset(from.getLogStart())};
}

// A message may refer to bytes that begin at a word.
bool is_zero_copy_eligible(const Bytes& batches) {
  return batches.size() >= MessageBuffers::kZeroCopySizeMin &&
         reinterpret_cast<uintptr_t>(batches.data()) % alignof(capnp::word) == 0;
}

void write(const ReplicationBatches& value, peer::ReplicationMessage::Builder message,
           std::vector<Bytes>* zero_copy_buffers) {
  const auto& [window, partitions] = value;
  auto to = message.initBatches();
  to.setCatchingUp(window == ReplicationWindow::catching_up);
  auto list = to.initPartitions(count_of(partitions));
  for (uint32_t i = 0; i < list.size(); ++i) {
    const auto& [stream, start, batches, high_watermark, log_start, leadership_check] = partitions[i];
    write(stream, list[i].initStream());
    list[i].setStart(start.value());
    if (zero_copy_buffers != nullptr && is_zero_copy_eligible(batches)) {
      list[i].adoptBatches(capnp::Orphanage::getForMessageContaining(message).referenceExternalData(data_of(batches)));
      zero_copy_buffers->push_back(batches);
    } else {
      list[i].setBatches(data_of(batches));
    }
    list[i].setHighWatermark(high_watermark.value());
    list[i].setLogStart(log_start.value());
    list[i].setLeadershipCheck(leadership_check);
  }
}
ReplicationBatches::Partition read_batches_partition(peer::ReplicationBatchesPartition::Reader from,
                                                     const MessageBuffers& memory) {
  return {.stream = read_stream(from.getStream()),
          .start = Offset(from.getStart()),
          .batches = memory.keep({from.getBatches().begin(), from.getBatches().size()}),
          .high_watermark = Offset(from.getHighWatermark()),
          .log_start = Offset(from.getLogStart()),
          .leadership_check = from.getLeadershipCheck()};
}

void write(const ReplicationProgress& value, peer::ReplicationMessage::Builder message) {
  const auto& [partitions, received] = value;
  auto to = message.initProgress();
  auto list = to.initPartitions(count_of(partitions));
  for (uint32_t i = 0; i < list.size(); ++i) {
    const auto& [stream, ends, leadership_check] = partitions[i];
    write(stream, list[i].initStream());
    list[i].setLogEnd(ends.log_end.value());
    list[i].setSyncedEnd(ends.synced_end.value());
    list[i].setLeadershipCheck(leadership_check);
  }
  to.setReceivedInSync(received[static_cast<size_t>(ReplicationWindow::in_sync)]);
  to.setReceivedCatchingUp(received[static_cast<size_t>(ReplicationWindow::catching_up)]);
}
ReplicationProgress::Partition read_progress_partition(peer::ReplicationProgressPartition::Reader from) {
  return {.stream = read_stream(from.getStream()),
          .ends = {.log_end = Offset(from.getLogEnd()), .synced_end = Offset(from.getSyncedEnd())},
          .leadership_check = from.getLeadershipCheck()};
}

}  // namespace

void write(const ReplicationMessage& value, peer::ReplicationMessage::Builder to,
           std::vector<Bytes>* zero_copy_buffers) {
  if (const auto* batches = std::get_if<ReplicationBatches>(&value)) return write(*batches, to, zero_copy_buffers);
  std::visit(
      [&](const auto& what) {
        if constexpr (!std::is_same_v<decltype(what), const ReplicationBatches&>) write(what, to);
      },
      value);
}

std::optional<ReplicationMessage> read_replication(peer::ReplicationMessage::Reader message,
                                                   const MessageBuffers& memory) {
  const auto read_all = [](auto list, auto read_one) { return read_list(list, limits::kPartitionsMax, read_one); };
  switch (message.which()) {
    case peer::ReplicationMessage::REQUEST: {
      const auto from = message.getRequest();
      return ReplicationRequest{.broker_epoch = from.getBrokerEpoch(),
                                .partitions = read_all(from.getPartitions(), read_request_partition)};
    }
    case peer::ReplicationMessage::RESPONSE:
      return ReplicationResponse{.partitions =
                                     read_all(message.getResponse().getPartitions(), read_response_partition)};
    case peer::ReplicationMessage::BATCHES: {
      const auto from = message.getBatches();
      return ReplicationBatches{
          .window = from.getCatchingUp() ? ReplicationWindow::catching_up : ReplicationWindow::in_sync,
          .partitions = read_all(from.getPartitions(), [&](peer::ReplicationBatchesPartition::Reader one) {
            return read_batches_partition(one, memory);
          })};
    }
    case peer::ReplicationMessage::PROGRESS: {
      const auto from = message.getProgress();
      return ReplicationProgress{.partitions = read_all(from.getPartitions(), read_progress_partition),
                                 .received = {from.getReceivedInSync(), from.getReceivedCatchingUp()}};
    }
  }
  return std::nullopt;
}

}  // namespace ottla
