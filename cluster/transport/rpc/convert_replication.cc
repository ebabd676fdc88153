// The messages between the replicas of a partition (core/replication/replica/replication_messages.h).
#include <capnp/serialize.h>

#include "cluster/transport/rpc/convert_parts.h"
#include "core/foundation/model/limits/replicas.h"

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
    const auto& [stream, leader_epoch, partition_epoch, log_start, log_end, last_epoch, is_durable, lacks_producers] =
        partitions[i];
    write(stream, list[i].initStream());
    list[i].setLeaderEpoch(leader_epoch.value());
    list[i].setPartitionEpoch(partition_epoch);
    list[i].setLogStart(log_start.value());
    list[i].setLogEnd(log_end.value());
    list[i].setLastEpoch(last_epoch.value());
    list[i].setIsDurable(is_durable);
    list[i].setLacksProducers(lacks_producers);
  }
}
ReplicationRequest::Partition read_request_partition(peer::ReplicationRequestPartition::Reader from) {
  return {.stream = read_stream(from.getStream()),
          .leader_epoch = LeaderEpoch(from.getLeaderEpoch()),
          .partition_epoch = from.getPartitionEpoch(),
          .log_start = Offset(from.getLogStart()),
          .log_end = Offset(from.getLogEnd()),
          .last_epoch = LeaderEpoch(from.getLastEpoch()),
          .is_durable = from.getIsDurable(),
          .lacks_producers = from.getLacksProducers()};
}

void write(const ReplicationResponse& value, peer::ReplicationMessage::Builder message) {
  const auto& [partitions] = value;
  auto list = message.initResponse().initPartitions(count_of(partitions));
  for (uint32_t i = 0; i < list.size(); ++i) {
    // NOLINTNEXTLINE(clang-analyzer-core.CallAndMessage): it loses the binding `partitions` in the second iteration
    const auto& [stream, verdict, epoch_end, log_start, high_watermark, producers] = partitions[i];
    write(stream, list[i].initStream());
    list[i].setVerdict(static_cast<peer::ReplicationVerdict>(verdict));
    ottla::write(epoch_end, list[i].initEpochEnd());
    list[i].setHighWatermark(high_watermark.value());
    list[i].setLogStart(log_start.value());
    if (!producers.empty()) list[i].setProducers(data_of(producers));
  }
}
// A verdict of a later release makes the follower retry.
ReplicationResponse::Partition read_response_partition(peer::ReplicationResponsePartition::Reader from) {
  const bool is_known = from.getVerdict() <= peer::ReplicationVerdict::OFFSET_OUT_OF_RANGE;
  return {.stream = read_stream(from.getStream()),
          .verdict = is_known ? static_cast<Verdict>(from.getVerdict()) : Verdict::not_ready,
          .epoch_end = read_epoch_end(from.getEpochEnd()),
          .log_start = Offset(from.getLogStart()),
          .high_watermark = Offset(from.getHighWatermark()),
          .producers = read_data(from.getProducers())};
}

void write(const ReplicationBatches& value, peer::ReplicationMessage::Builder message) {
  const auto& [window, partitions] = value;
  auto to = message.initBatches();
  to.setCatchingUp(window == ReplicationWindow::catching_up);
  auto list = to.initPartitions(count_of(partitions));
  for (uint32_t i = 0; i < list.size(); ++i) {
    const auto& [stream, start, batches, high_watermark, log_start, leadership_check, retries_start] = partitions[i];
    write(stream, list[i].initStream());
    list[i].setStart(start.value());
    list[i].setHighWatermark(high_watermark.value());
    list[i].setLogStart(log_start.value());
    list[i].setLeadershipCheck(leadership_check);
    list[i].setRetriesStart(retries_start.value());
  }
}
ReplicationBatches::Partition read_batches_partition(peer::ReplicationBatchesPartition::Reader from) {
  return {.stream = read_stream(from.getStream()),
          .start = Offset(from.getStart()),
          .batches = {},
          .high_watermark = Offset(from.getHighWatermark()),
          .log_start = Offset(from.getLogStart()),
          .leadership_check = from.getLeadershipCheck(),
          .retries_start = Offset(from.getRetriesStart())};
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

void write(const RepairMessage& value, peer::ReplicationMessage::Builder message) {
  const auto& [topic, index, start, end, is_response, batches, is_complete] = value;
  auto to = message.initRepair();
  ottla::write(topic, to.initTopic());
  to.setPartition(index.value());
  to.setStart(start.value());
  to.setEnd(end.value());
  to.setIsResponse(is_response);
  to.setIsComplete(is_complete);
  to.setBatches(data_of(batches));
}

}  // namespace

void write(const ReplicationMessage& value, peer::ReplicationMessage::Builder to) {
  std::visit([&](const auto& what) { write(what, to); }, value);
}

void write(const PeerMessage& message, peer::OneWayMessage::Builder to, std::vector<Bytes>& batches) {
  write(message, to.initMessage());
  const auto* data = std::get_if<ReplicationBatches>(&std::get<ReplicationMessage>(message.what));
  if (data == nullptr) return;
  auto sizes = to.initBatchesSizes(count_of(data->partitions));
  for (uint32_t i = 0; i < sizes.size(); ++i) {
    sizes.set(i, count_of(data->partitions[i].batches));
    batches.push_back(data->partitions[i].batches);
  }
}

std::optional<PeerMessage> read_one_way(const Bytes& bytes) {
  const kj::ArrayPtr<const capnp::word> words(reinterpret_cast<const capnp::word*>(bytes.data()),
                                              bytes.size() / sizeof(capnp::word));
  std::optional<PeerMessage> result;
  const auto failure = kj::runCatchingExceptions([&] {
    capnp::ReaderOptions options;
    options.traversalLimitInWords = 4 * words.size();
    capnp::FlatArrayMessageReader reader(words, options);
    const auto from = reader.getRoot<peer::OneWayMessage>();
    result = read(from.getMessage());
    KJ_REQUIRE(result.has_value() && channel_of(*result) == PeerChannel::replication);
    size_t position = static_cast<size_t>(reader.getEnd() - words.begin()) * sizeof(capnp::word);
    if (auto* data = std::get_if<ReplicationBatches>(&std::get<ReplicationMessage>(result->what))) {
      const auto sizes = from.getBatchesSizes();
      KJ_REQUIRE(sizes.size() == data->partitions.size());
      for (uint32_t i = 0; i < sizes.size(); ++i) {
        const size_t size = sizes[i];
        KJ_REQUIRE(size <= bytes.size() - position);
        data->partitions[i].batches = bytes.slice(position, size);
        position += size;
      }
    }
    KJ_REQUIRE(bytes.size() - position < sizeof(capnp::word));
  });
  if (failure != nullptr) result.reset();
  return result;
}

std::optional<ReplicationMessage> read_replication(peer::ReplicationMessage::Reader message) {
  const auto read_all = [](auto list, auto read_one) {
    return read_list(list, limits::kReplicationPartitionsMax, read_one);
  };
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
          .partitions = read_all(from.getPartitions(), read_batches_partition)};
    }
    case peer::ReplicationMessage::PROGRESS: {
      const auto from = message.getProgress();
      return ReplicationProgress{.partitions = read_all(from.getPartitions(), read_progress_partition),
                                 .received = {from.getReceivedInSync(), from.getReceivedCatchingUp()}};
    }
    case peer::ReplicationMessage::REPAIR: {
      const auto from = message.getRepair();
      return RepairMessage{.topic = read_uuid(from.getTopic()),
                           .index = PartitionIndex(from.getPartition()),
                           .start = Offset(from.getStart()),
                           .end = Offset(from.getEnd()),
                           .is_response = from.getIsResponse(),
                           .batches = read_data(from.getBatches()),
                           .is_complete = from.getIsComplete()};
    }
  }
  return std::nullopt;
}

}  // namespace ottla
