#include "core/sim/world/workloads/raw_transactional_producer.h"

#include "core/protocol/wire/messages/09_offset_fetch.h"
#include "core/protocol/wire/messages/10_find_coordinator.h"
#include "core/sim/world/workloads/group_requests.h"

namespace ottla::sim {
namespace {

constexpr size_t kZombieIdentitiesMax = 6;  // identities whose late requests are still tried

}  // namespace

RawTransactionalProducer::RawTransactionalProducer(World& world, Invariants& invariants,
                                                   TransactionInvariants& transactions, Options options)
    : world_(world),
      invariants_(invariants),
      transactions_(transactions),
      options_(std::move(options)),
      id_(transactional_id(options_.number)),
      prng_(world.prng().fork()),
      client_(world.add_client(id_)),
      zombie_(world.add_client(id_ + "-late")),
      task_(world, prng_.fork(), Duration::from_us(500), Duration::from_ms(8), [this] { act(); }) {
  if (options_.input) fetcher_ = &client_.client().add_fetcher({.wait_max = Duration::from_ms(20)});
  client_.on_turn = [this] { poll(); };
  start();
}

void RawTransactionalProducer::on_late_response(const wire::InitProducerIdResponse& response) {
  if (response.error_code == 0)
    of_crashed_process_ = {ProducerId(response.producer_id), ProducerEpoch(response.producer_epoch)};
}

// A transaction that timed out was aborted, and its producer fenced. Such a producer starts again. So does one that is
// fenced by the delayed InitProducerId of its crashed predecessor, which no coordinator can tell from that of a successor.
// Nothing else excuses a fatal error: an empty transaction, and the time between two of them, have no timeout.
void RawTransactionalProducer::on_fatal_error(const char* what, ErrorCode error) {
  const bool is_fenced = error == ErrorCode::invalid_producer_epoch || error == ErrorCode::producer_fenced;
  if (is_fenced && of_crashed_process_.producer == identity_.producer.producer &&
      of_crashed_process_.epoch > identity_.producer.epoch && invariants_.exempt(Exemption::fenced_by_predecessor)) {
    crash();
    start();
    return;
  }
  if (!options_.may_time_out || !transaction_ || !transaction_started_) {
    return invariants_.report_violation(id_ + " made no mistake, and its " + what + " got the fatal error " +
                                        std::string(error_name(error)));
  }
  transactions_.ended(*transaction_, false);
  transaction_.reset();
  crash();
  start();
}

void RawTransactionalProducer::start() {
  process_ = true;
  ready_ = false;
  find_coordinator(1, [this] {
    init_producer_id(std::nullopt,
                     [this] { options_.input ? find_coordinator(0, [this] { fetch_input_offset(); }) : ready(); });
  });
}

void RawTransactionalProducer::crash() {
  if (transaction_) transactions_.abandoned(*transaction_);
  transaction_.reset();
  batches_.clear();
  inputs_.clear();
  offset_to_commit_.reset();
  process_ = ready_ = writing_ = gave_up_ = false;
  ++process_count_;
}

void RawTransactionalProducer::crash_and_restart_later() {
  crash();
  process_ = true;
  const Duration most = prng_.chance(1, 4) ? Duration::from_s(4) : Duration::from_ms(20);
  world_.clock().after(Duration::from_us(prng_.between(1, most.us())), [this, process = process_count_] {
    if (process == process_count_) start();
  });
}

void RawTransactionalProducer::find_coordinator(int8_t type, Callback then) {
  send_request<wire::FindCoordinatorRequest, wire::FindCoordinatorResponse>(
      "FindCoordinator", {},
      [this, type](wire::FindCoordinatorRequest& request, wire::Arena&) {
        request.key = std::string_view(id_);
        request.key_type = type;
      },
      [](const wire::FindCoordinatorResponse& response) { return error_from_wire(response.error_code); }, 3,
      std::move(then));
}

// `known`: the producer goes on after an error, as the one that it is (KIP-360).
void RawTransactionalProducer::init_producer_id(std::optional<ProducerIdAndEpoch> known, Callback then) {
  send_request<wire::InitProducerIdRequest, wire::InitProducerIdResponse>(
      "InitProducerId", CoordinatorKey::of_transactions(id_),
      [this, known](wire::InitProducerIdRequest& request, wire::Arena&) {
        request.transactional_id = wire::String(std::string_view(id_));
        request.transaction_timeout_ms = static_cast<int32_t>(options_.timeout.ms());
        if (!known) return;
        request.producer_id = known->producer.value();
        request.producer_epoch = known->epoch.value();
      },
      [this](const wire::InitProducerIdResponse& response) {
        if (response.error_code != 0) return error_from_wire(response.error_code);
        adopt_identity({ProducerId(response.producer_id), ProducerEpoch(response.producer_epoch)});
        retire_last_identity();
        return ErrorCode::none;
      },
      4, std::move(then));
}

void RawTransactionalProducer::adopt_identity(const ProducerIdAndEpoch& producer) {
  if (identity_.producer.producer != kNoProducer) last_identity_ = std::move(identity_);
  identity_ = {.producer = producer};
}

// Called when the coordinator has accepted the current producer id and epoch. All markers of the last one are written
// then, so nothing that it sent may be accepted any more. Before, it may still get into its own last transaction.
void RawTransactionalProducer::retire_last_identity() {
  if (!last_identity_) return;
  zombie_identities_.push_back(*std::exchange(last_identity_, std::nullopt));
  if (zombie_identities_.size() > kZombieIdentitiesMax) zombie_identities_.pop_front();
}

void RawTransactionalProducer::fetch_input_offset() {
  send_request<wire::OffsetFetchRequest, wire::OffsetFetchResponse>(
      "OffsetFetch", CoordinatorKey::of_group(id_),
      [this](wire::OffsetFetchRequest& request, wire::Arena& arena) {
        build_offset_fetch(id_, *options_.input, request, arena);
      },
      [this](const wire::OffsetFetchResponse& response) {
        const auto [error, offset] = parse_offset_fetch(response);
        if (error == ErrorCode::none) input_ = std::max(offset, Offset(0));
        return error;
      },
      8,
      [this] {
        transactions_.offset_fetched(options_.number, input_);
        fetcher_->assign(*options_.input, input_);
        ready();
      });
}

void RawTransactionalProducer::ready() {
  ready_ = true;
  client_.wakeup();
}

void RawTransactionalProducer::poll() {
  CompletedFetch fetched;
  while (fetcher_ != nullptr && fetcher_->take(fetched)) {
    for (const auto& [offset, number] : invariants_.observe(fetched)) {
      // Records that were in flight when the producer went back to an earlier offset come a second time.
      if (offset == input_ + static_cast<int64_t>(inputs_.size())) inputs_.push_back(offset);
    }
  }
}

void RawTransactionalProducer::act() {
  if (prng_.chance(1, 20)) send_zombie_request();
  if (process_ && !quiescing_ && prng_.chance(1, 300)) crash_and_restart_later();
  if (ready_ && !transaction_ && !quiescing_) begin();
}

void RawTransactionalProducer::quiesce() {
  quiescing_ = true;
  if (process_ && options_.may_time_out && prng_.chance(1, 2)) crash();
}

// --- The work within a transaction

namespace {

constexpr uint32_t kBatchesMax = 5;
constexpr uint32_t kRecordsMax = 6;

}  // namespace

// One transaction of v2 in six is empty. Producers before v2 know that theirs is empty, and send nothing.
void RawTransactionalProducer::begin() {
  transaction_ = transactions_.begin(options_.number, input_);
  added_partitions_.clear();
  group_added_ = transaction_started_ = false;
  const bool is_empty = options_.v2 && prng_.chance(1, 6);
  if (is_empty) {
    ++empty_;
    return end(false);
  }
  const auto batch_count = 1 + prng_.below(kBatchesMax);
  size_t taken = 0;
  for (uint64_t i = 0; i < batch_count; ++i) {
    Batch& batch = batches_.emplace_back(Batch{prng_.pick(std::span(options_.output)), {}});
    const auto record_count = 1 + prng_.below(kRecordsMax);
    for (uint64_t record = 0; record < record_count; ++record) {
      const bool made = taken < inputs_.size() && prng_.chance(4, 5);
      batch.inputs.push_back(made ? std::optional(inputs_[taken++]) : std::nullopt);
    }
  }
  if (taken > 0) offset_to_commit_ = input_ + static_cast<int64_t>(taken);
  send_next();
}

void RawTransactionalProducer::send_next() {
  writing_ = false;
  if (offset_to_commit_ && (batches_.empty() || prng_.chance(1, 4)))
    return commit_offset(*std::exchange(offset_to_commit_, std::nullopt));
  if (batches_.empty()) return end(prng_.chance(3, 4));
  const Batch batch = std::move(batches_.front());
  batches_.pop_front();
  add_partition(batch.partition, [this, batch] { write(batch); });
}

void RawTransactionalProducer::add_partition(const TopicPartition& partition, Callback then) {
  if (options_.v2 || !added_partitions_.insert(partition).second) return then();
  transaction_started_ = true;
  TransactionRequestFields fields = request_fields();
  fields.partition = partition;
  send_request<wire::AddPartitionsToTxnRequest, wire::AddPartitionsToTxnResponse>(
      "AddPartitionsToTxn", std::move(fields), kAddPartitionsClientMaxVersion, std::move(then));
}

std::string RawTransactionalProducer::batch_of(const Identity& identity, const TopicPartition& partition, size_t count,
                                               uint32_t producer_number,
                                               const std::function<void(size_t, RecordNumber)>& written) {
  BatchBuilder builder;
  BytesBuffer out;
  const auto sequence = identity.sequences.find(partition);
  builder.start({.producer_id = identity.producer.producer,
                 .producer_epoch = identity.producer.epoch,
                 .base_sequence = sequence == identity.sequences.end() ? Sequence(0) : sequence->second,
                 .transactional = true},
                out);
  for (size_t i = 0; i < count; ++i) {
    RecordToAppend record;
    written(i, invariants_.write(producer_number, partition, record));
    builder.append(record);
  }
  return std::string(builder.finish().text());
}

void RawTransactionalProducer::write(const Batch& batch) {
  TransactionRequestFields fields = request_fields();
  fields.partition = batch.partition;
  const RecordNumber first = invariants_.written_count();
  const size_t count = batch.inputs.size();
  fields.batch = batch_of(identity_, batch.partition, count, options_.number, [&](size_t i, RecordNumber number) {
    transactions_.record_write(*transaction_, number, batch.inputs[i]);
  });
  Sequence& next = identity_.sequences.try_emplace(batch.partition, 0).first->second;
  next = sequence_after(next, static_cast<int32_t>(count));
  transaction_started_ = writing_ = true;
  send_request<wire::ProduceRequest, wire::ProduceResponse>(
      "Produce", std::move(fields), transaction_versions(options_.v2).produce,
      [this] { retire_last_identity(), send_next(); },
      [this, first, count](const wire::ProduceResponse& response) {
        const int64_t base = response.responses[0].partition_responses[0].base_offset;
        for (size_t i = 0; i < count; ++i) {
          const Offset offset(base < 0 ? base : base + static_cast<int64_t>(i));
          invariants_.delivered({.token = first + i, .error = ErrorCode::none, .offset = offset});
        }
      });
}

void RawTransactionalProducer::commit_offset(Offset input_end) {
  TransactionRequestFields fields = request_fields();
  transaction_started_ = true;
  if (!options_.v2 && !std::exchange(group_added_, true)) {
    return send_request<wire::AddOffsetsToTxnRequest, wire::AddOffsetsToTxnResponse>(
        "AddOffsetsToTxn", std::move(fields), kAddPartitionsClientMaxVersion,
        [this, input_end] { commit_offset(input_end); });
  }
  fields.partition = *options_.input;
  fields.offset = input_end;
  transactions_.record_pending_offset(*transaction_, input_end);
  writing_ = true;
  send_request<wire::TxnOffsetCommitRequest, wire::TxnOffsetCommitResponse>(
      "TxnOffsetCommit", std::move(fields), transaction_versions(options_.v2).commit_offsets,
      [this] { retire_last_identity(), send_next(); });
}

// The producer does not wait any longer for a response, and aborts. Nobody knows whether its last request was done, or
// still will be.
void RawTransactionalProducer::give_up() {
  writing_ = false;
  gave_up_ = true;
  batches_.clear();
  offset_to_commit_.reset();
  end(false);
}

void RawTransactionalProducer::end(bool commit) {
  TransactionRequestFields fields = request_fields();
  fields.commit = commit;
  if (commit) transactions_.request_commit(*transaction_);
  send_request<wire::EndTxnRequest, wire::EndTxnResponse>(
      "EndTxn", std::move(fields), transaction_versions(options_.v2).end, [this, commit] { ended(commit); },
      [this](const wire::EndTxnResponse& response) {
        if (!options_.v2) return;
        retire_last_identity();
        const ProducerId before = identity_.producer.producer;
        adopt_identity({ProducerId(response.producer_id), ProducerEpoch(response.producer_epoch)});
        if (identity_.producer.producer != before) ++new_ids_;
      });
}

void RawTransactionalProducer::ended(bool commit) {
  const Offset end = transactions_.input_end(*transaction_);
  transactions_.ended(*transaction_, commit);
  transaction_.reset();
  if (commit && options_.input) {
    inputs_.erase(inputs_.begin(), inputs_.begin() + (end - input_));
    input_ = end;
  }
  // Before v2 the epoch is still the same, and what was in flight could get into the next transaction. A new epoch
  // keeps it out. With v2 that is allowed, though nothing needs it.
  if (std::exchange(gave_up_, false) && (!options_.v2 || prng_.chance(1, 3))) {
    ready_ = false;
    return init_producer_id(identity_.producer, [this] { ready(); });
  }
  // Often the next transaction begins at once, while markers of this one are still written.
  if (!quiescing_ && prng_.chance(1, 2)) begin();
}

// --- Zombie requests of earlier producer ids and epochs. The broker must reject all of them

namespace {

constexpr uint32_t kZombieProducerBase = 1000;  // added to a producer's number for its zombie records

}  // namespace

template <class Request, class Response>
void RawTransactionalProducer::send_as_zombie(const char* what, TransactionRequestFields fields,
                                              wire::Version highest) {
  const std::string text = id_ + " as " + std::to_string(fields.producer.producer.value()) + " of epoch " +
                           std::to_string(fields.producer.epoch.value()) + " came too late with " + what;
  ClientTarget to = fields.target<Request>();
  zombie_.call<Request, Response>(
      Duration::from_s(10),
      [fields = std::move(fields)](Request& request, wire::Arena& arena) { fields.fill(request, arena); },
      [this, text](ErrorCode error, const Response& response) {
        if (error != ErrorCode::none) return;  // the request or its response was lost
        ++zombie_responses_;
        const ErrorCode refusal = error_of(response);
        if (is_retriable(refusal)) zombie_.client().admin().refresh_metadata();
        if (refusal == ErrorCode::none) invariants_.report_violation(text + ", and it was done");
      },
      highest, std::move(to));
}

void RawTransactionalProducer::send_zombie_request() {
  if (zombie_identities_.empty()) return;
  const Identity& identity = zombie_identities_[prng_.below(zombie_identities_.size())];
  const TransactionVersions versions = transaction_versions(options_.v2);
  TransactionRequestFields fields{.id = id_, .producer = identity.producer, .group = id_};
  fields.partition = prng_.pick(std::span(options_.output));
  switch (prng_.below(5)) {
    case 0:
      return send_as_zombie<wire::AddPartitionsToTxnRequest, wire::AddPartitionsToTxnResponse>(
          "AddPartitionsToTxn", std::move(fields), kAddPartitionsClientMaxVersion);
    case 1:
      if (!options_.input) return;
      fields.partition = *options_.input;
      fields.offset = Offset(prng_.between(0, 1'000'000));
      return send_as_zombie<wire::TxnOffsetCommitRequest, wire::TxnOffsetCommitResponse>(
          "TxnOffsetCommit", std::move(fields), versions.commit_offsets);
    case 2:
      fields.commit = prng_.chance(1, 2);
      return send_as_zombie<wire::EndTxnRequest, wire::EndTxnResponse>("EndTxn", std::move(fields), versions.end);
    default:
      fields.batch = batch_of(identity, fields.partition, 1 + prng_.below(3), kZombieProducerBase + options_.number,
                              [&](size_t, RecordNumber number) { transactions_.record_zombie_write(number); });
      return send_as_zombie<wire::ProduceRequest, wire::ProduceResponse>("Produce", std::move(fields),
                                                                         versions.produce);
  }
}

}  // namespace ottla::sim
