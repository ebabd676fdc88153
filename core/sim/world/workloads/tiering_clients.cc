#include "core/sim/world/workloads/tiering_clients.h"

#include "core/foundation/base/crc32c.h"
#include "core/protocol/wire/messages/01_fetch.h"
#include "core/protocol/wire/messages/1007_attach_remote_topic.h"
#include "core/protocol/wire/messages/1008_take_over_remote_topic.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"
#include "core/replication/replica/replica.h"

namespace ottla::sim {

// --- HistoryProbe

HistoryProbe::HistoryProbe(World& world, const ClusterMonitor& monitor, Invariants& invariants,
                           TieringInvariants& tiering, std::vector<TopicPartition> partitions,
                           std::vector<TopicPartition> searched)
    : world_(world),
      monitor_(monitor),
      invariants_(invariants),
      tiering_(tiering),
      partitions_(std::move(partitions)),
      searched_(std::move(searched)),
      prng_(world.prng().fork()),
      client_(world.add_client("history-probe")),
      task_(world, prng_.fork(), Duration::from_ms(1), Duration::from_ms(100), [this] { act(); }) {}

void HistoryProbe::act() {
  const History* history = tiering_.find(prng_.pick(std::span(partitions_)));
  if (is_in_flight_ || history == nullptr || !history->log->has_records()) return;
  std::ranges::contains(searched_, history->name) && prng_.chance(1, 3) ? search(*history) : fetch(*history);
}

Offset HistoryProbe::local_start(BrokerId node, const History& history) {
  SimMachine& machine = world_.machine_of(node);
  const TopicImage& topic = *monitor_.newest_image()->find_topic(history.name.topic);
  const Replica* replica = machine.ready() ? machine.broker().replica(topic, history.name.partition) : nullptr;
  if (replica == nullptr || !replica->ready()) return Offset(0);
  // A deposed leader that does not know this remote log has really deleted the records below its local start.
  const bool knows_folder = replica->remote() != nullptr && replica->remote()->folder == history.log->folder;
  return knows_folder || !replica->is_leader() ? replica->local_start() : Offset(0);
}

void HistoryProbe::fetch(const History& history) {
  using Request = wire::FetchRequest;
  constexpr wire::Version kLastWithNames = 12;
  const BrokerId node = prng_.pick(monitor_.find(history.name)->replicas());
  const Offset end = std::min(local_start(node, history), history.log->end());
  if (end <= history.log->start) return;
  const Offset offset(prng_.between(history.log->start.value(), end.value() - 1));
  const auto build = [&history, offset, size = 1 << prng_.between(0, 12)](Request& request, wire::Arena& arena) {
    const auto topics = arena.array<Request::Topic>(1);
    const auto partitions = arena.array<Request::Partition>(1);
    partitions[0].partition = history.name.partition.value();
    partitions[0].fetch_offset = offset.value();
    partitions[0].partition_max_bytes = size;
    topics[0].topic = std::string_view(history.name.topic);
    topics[0].partitions = partitions;
    request.topics = topics;
    request.min_bytes = 1;
    request.max_wait_ms = 100;
  };
  const auto check = [this, &history, node, offset, process = world_.machine_of(node).broker().incarnation()](
                         ErrorCode error, const wire::FetchResponse& response) {
    is_in_flight_ = false;
    // The offset may have been deleted meanwhile, or the replica may have been replaced by an empty one.
    if (error != ErrorCode::none || response.responses.empty() || history.log->is_tombstone() ||
        offset < history.log->start || offset >= local_start(node, history) ||
        process != world_.machine_of(node).broker().incarnation())
      return;
    const wire::FetchResponse::Partition& result = response.responses[0].partitions[0];
    const std::string where =
        history.name.text() + " at " + std::to_string(offset.value()) + ": " + SimTrace::name(node);
    if (error_from_wire(result.error_code) == ErrorCode::offset_out_of_range)
      return invariants_.report_violation(where + " makes a consumer skip records that are in the bucket");
    if (error_from_wire(result.error_code) == ErrorCode::kafka_storage_error)
      ++tiering_.counts()["remote reads failed"];
    const auto batch = BatchView::first_of(result.records.or_empty().view());
    if (!batch.ok()) return;
    ++tiering_.counts()["remote reads"];
    const auto& [base, crc] = *std::prev(history.batches.upper_bound(offset));
    if (batch->base_offset() != base || crc32c(batch->bytes()) != crc)
      invariants_.report_violation(where + " serves another batch than the bucket has");
  };
  is_in_flight_ = true;
  client_.call<Request, wire::FetchResponse>(Duration::from_s(2), build, check, kLastWithNames, node);
}

void HistoryProbe::search(const History& history) {
  const Offset some(prng_.between(history.log->start.value(), history.log->end().value() - 1));
  const Timestamp wanted = history.timestamps.at(some);
  const auto check = [this, &history, wanted](const OffsetOutcome& outcome) {
    is_in_flight_ = false;
    // A replaced leader may find nothing, because its high watermark is behind.
    if (outcome.error != ErrorCode::none || outcome.offset < Offset(0) || history.log->is_tombstone()) return;
    ++tiering_.counts()["searches in tiered partitions"];
    const auto first = std::find_if(history.timestamps.lower_bound(history.log->start), history.timestamps.end(),
                                    [&](const auto& record) { return record.second >= wanted; });
    if (first == history.timestamps.end() || outcome.offset < history.log->start || outcome.offset == first->first)
      return;
    invariants_.report_violation(history.name.text() + ": a search by time has found offset " +
                                 std::to_string(outcome.offset.value()) + " instead of " +
                                 std::to_string(first->first.value()));
  };
  is_in_flight_ = true;
  client_.client().admin().list_offset(history.name, wanted, Duration::from_s(2), check);
  client_.wakeup();
}

// --- TieringOperator

TieringOperator::TieringOperator(World& world, const ClusterMonitor& monitor, Invariants& invariants,
                                 TieringInvariants& tiering, const FaultPlan& plan, FaultCounts& counts,
                                 Options options)
    : monitor_(monitor),
      invariants_(invariants),
      tiering_(tiering),
      plan_(plan),
      counts_(counts),
      options_(std::move(options)),
      prng_(world.prng().fork()),
      client_(world.add_client("tiering")),
      fetcher_(client_.client().add_fetcher({})),
      task_(world, prng_.fork(), Duration::from_ms(10), Duration::from_ms(500), [this] { act(); }) {
  if (!plan.has(Fault::attached_copy)) options_.source.clear();
  client_.on_turn = [this] { read_copy(); };
}

template <class Request, class Response>
void TieringOperator::send(std::function<void(Request&, wire::Arena&)> build) {
  is_in_flight_ = true;
  client_.call<Request, Response>(Duration::from_s(10), std::move(build),
                                  [this](ErrorCode, const Response&) { is_in_flight_ = false; });
}

// It decides by the newest metadata, so it repeats a request that had no effect.
void TieringOperator::act() {
  if (is_in_flight_) return;
  const MetadataImage& image = *monitor_.newest_image();
  const bool has_copy = image.find_topic(kCopy) != nullptr;
  const bool begins_reading = has_copy && std::exchange(counts_[Fault::attached_copy], 1) == 0;
  const TopicPartition& some = prng_.pick(std::span(options_.partitions));
  for (const TopicPartition& partition : options_.partitions) {
    const TopicPartition copy{kCopy, partition.partition};
    const TieringInvariants::History* history = tiering_.find(partition);
    if (is_ending_) {
      fetcher_.remove(copy);
      if (!has_copy && image.is_tiered(*image.find_topic(partition.topic))) return set_tiered(partition.topic, false);
      continue;
    }
    if (begins_reading && partition.topic == options_.source) {
      fetcher_.assign(copy, Offset(0));
      client_.wakeup();
    }
    if (!begins_reading && history != nullptr && history->log->is_halted() &&
        history->log->state == RemoteLogState::owned && (is_quiescing_ || prng_.chance(1, 6)))
      return take_over(partition.topic);
  }
  if (is_ending_ && has_copy) {
    is_in_flight_ = true;
    client_.client().admin().delete_topic(kCopy, Duration::from_s(10), [this](const auto&) { is_in_flight_ = false; });
    return client_.wakeup();
  }
  if (!is_ending_ && !has_copy && !options_.source.empty()) return attach(*image.find_topic(options_.source));
  if (is_quiescing_) return;
  // A take-over may adopt an upload that was never committed. If the log has lost those records, it drops its later ones.
  if (plan_.has(Fault::foreign_take_over) && monitor_.find(some)->on_disk && prng_.chance(1, 6) &&
      tiering_.take_over_elsewhere(some, prng_))
    ++counts_[Fault::foreign_take_over];
  if (!plan_.has(Fault::tiering_switch)) return;
  const bool is_tiered = image.is_tiered(*image.find_topic(some.topic));
  if (is_tiered ? options_.may_turn_off && prng_.chance(1, 8) : prng_.chance(1, 2)) {
    ++counts_[Fault::tiering_switch];
    set_tiered(some.topic, !is_tiered);
  }
}

void TieringOperator::set_tiered(const std::string& topic, bool is_tiered) {
  using Request = wire::IncrementalAlterConfigsRequest;
  constexpr int8_t kTopicResource = 2;
  send<Request, wire::IncrementalAlterConfigsResponse>([topic, is_tiered](Request& request, wire::Arena& arena) {
    const auto config = arena.array<Request::Config>(1);
    config[0] = {.name = "remote.storage.enable", .value = arena.copy(is_tiered ? "true" : "false")};
    request.resources = arena.single<Request::Resource>({kTopicResource, arena.copy(topic), config});
  });
}

void TieringOperator::attach(const TopicImage& source) {
  using Request = wire::AttachRemoteTopicRequest;
  std::vector<Uuid> folders;
  for (int32_t index = 0; index < std::ssize(source.partitions); ++index) {
    const TieringInvariants::History* history = tiering_.find({source.name, PartitionIndex(index)});
    if (history == nullptr) return;
    folders.push_back(history->log->folder.id);
  }
  send<Request, wire::AttachRemoteTopicResponse>([id = source.id, folders](Request& request, wire::Arena& arena) {
    const auto ids = arena.array<Uuid>(folders.size());
    std::ranges::copy(folders, ids.begin());
    request.name = kCopy;
    request.source_topic_id = id;
    request.folder_ids = ids;
  });
}

void TieringOperator::take_over(const std::string& topic) {
  using Request = wire::TakeOverRemoteTopicRequest;
  send<Request, wire::TakeOverRemoteTopicResponse>(
      [topic](Request& request, wire::Arena& arena) { request.name = arena.copy(topic); });
}

// The copy must have the records of its source at the same offsets.
void TieringOperator::read_copy() {
  for (CompletedFetch fetched; fetcher_.take(fetched);) {
    fetched.partition.topic = options_.source;
    tiering_.counts()["records read from an attached copy"] += invariants_.observe(fetched).size();
  }
}

std::string TieringOperator::copy_lag() const {
  for (const TopicPartition& partition : options_.partitions) {
    if (partition.topic != options_.source) continue;
    const TopicPartition copy{kCopy, partition.partition};
    const Offset end = tiering_.find(partition)->log->end();
    if (fetcher_.position(copy) < end) return copy.text() + " is not read up to offset " + std::to_string(end.value());
  }
  return {};
}

}  // namespace ottla::sim
