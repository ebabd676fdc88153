#include "core/client/producer/producer.h"

#include <algorithm>
#include <limits>
#include <tuple>
#include <utility>

#include "core/client/network/denial.h"
#include "core/foundation/base/backoff.h"
#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/model/limits/produce.h"
#include "core/protocol/wire/messages/00_produce.h"
#include "core/protocol/wire/messages/22_init_producer_id.h"

namespace ottla {

struct Producer::Batch {
  uint64_t number = 0;
  BytesBuffer bytes;
  std::vector<uint64_t> tokens;
  size_t counted_size = 0;  // its part of buffered_size_
  Instant created;
  Sequence sequence = kNoSequence;
  int32_t retry_count = 0;
  Backoff backoff;
  bool sent = false;                  // it is in flight
  bool maybe_written = false;         // it has had a retriable error, so it is never sent with another sequence
  ErrorCode doubt = ErrorCode::none;  // the error of the latest attempt that can have reached a log
};

// The last error of a partition's Produce requests. It also explains why the batches behind the refused one fail.
struct LastProduceError {
  ErrorCode code = ErrorCode::none;
  std::string message{};  // the broker's
  Instant at{};

  // An error from before a batch began has nothing to do with it.
  [[nodiscard]] bool concerns(Instant batch_created) const { return code != ErrorCode::none && at >= batch_created; }
};

struct Producer::PartitionQueue {
  TopicPartition partition;
  BatchBuilder builder;
  Batch open;  // accumulates records; it is in use if it has tokens
  std::deque<Batch> batches;
  // What a waiting batch may grow to. The broker's limit is not known until it refuses one.
  size_t backlog_size_max = std::numeric_limits<size_t>::max();
  size_t in_flight_count = 0;  // the first ones of `batches`
  // The broker that has the in-flight batches. A new leader gets none before the old one has responded: a broker
  // remembers only five batches of a producer, and could not detect duplicates of earlier ones.
  BrokerId sent_to = kNoBroker;
  ProducerIdentity identity;  // the producer id of this partition's sequences
  Sequence next_sequence{0};
  // True once a batch with the current producer id has been acknowledged.
  bool first_batch_acked = false;
  // After a failure: to keep the order, nothing is sent before all in-flight batches have a response.
  bool muted = false;
  // The sequences have a gap. The partition gets a new producer id once nothing is in flight.
  bool needs_sequence_reset = false;
  bool flushing = false;
  bool is_busy = false;  // the last batch has filled before its linger time was over, so the next one may grow
  LastProduceError last_error;
  Instant not_before;
  // A broker that the metadata does not name as the leader has acknowledged the last batch. So the named one may be a
  // former leader that lacks this batch, and until then its sequence errors do not prove a loss.
  Instant doubts_leader_until;
};

namespace {

constexpr size_t kSpareMax = 8;  // batches kept for reuse
// A batch in flight expires this much later, because its outcome is in doubt without the response.
constexpr Duration kResponseGrace = Duration::from_s(2);

bool is_sequence_error(ErrorCode error) {
  return error == ErrorCode::out_of_order_sequence_number || error == ErrorCode::unknown_producer_id;
}

bool is_authorization_error(ErrorCode error) {
  return error == ErrorCode::topic_authorization_failed || error == ErrorCode::transactional_id_authorization_failed;
}

bool is_size_error(ErrorCode error) {
  return error == ErrorCode::message_too_large || error == ErrorCode::record_list_too_large;
}

// Whether a broker returns this error only before it appends the batch. Any other can follow an append: a request that
// waits for replicas ends with NOT_LEADER_OR_FOLLOWER, for example, and the next leader may have the batch.
bool precedes_append(ErrorCode error) {
  using enum ErrorCode;
  constexpr ErrorCode kRefusals[] = {not_enough_replicas,
                                     unknown_topic_id,
                                     invalid_topic_exception,
                                     invalid_required_acks,
                                     corrupt_message,
                                     invalid_record,
                                     invalid_timestamp,
                                     policy_violation,
                                     unsupported_compression_type,
                                     unsupported_for_message_format,
                                     invalid_producer_epoch,
                                     producer_fenced,
                                     invalid_producer_id_mapping,
                                     invalid_txn_state,
                                     concurrent_transactions,
                                     transaction_abortable};
  return std::ranges::contains(kRefusals, error) || is_size_error(error) || is_sequence_error(error) ||
         is_denial(error);
}

std::string_view bounded_message(const wire::Nullable<wire::String>& message) {
  return message.or_empty().view().substr(0, limits::kRecordErrorSizeMax);
}

std::string join_sentences(std::string first, std::string_view second) {
  if (!first.empty() && !second.empty()) first += first.ends_with('.') ? " " : ". ";
  return first.append(second);
}

std::string last_error_sentence(ErrorCode code, std::string_view message = {}) {
  if (code == ErrorCode::timed_out) return "The broker did not respond to the last attempt.";
  return std::string(is_local(code) ? "The last error was " : "The broker's last error was ") +
         std::string(error_name(code)) + ": " + std::string(message.empty() ? error_info(code).description : message);
}

// What has held up a batch that was created at that time; empty if nothing is known.
std::string delay_cause(const ClientMetadata& metadata, const TopicPartition& partition, const LastProduceError& last,
                        Instant created) {
  if (last.concerns(created)) return last_error_sentence(last.code, last.message);
  const ClientTopic* topic = metadata.find(partition.topic);
  if (topic != nullptr && topic->error != ErrorCode::none) return last_error_sentence(topic->error);
  const ClientPartition* known = metadata.find(partition);
  return known != nullptr && known->leader == kNoBroker ? last_error_sentence(ErrorCode::leader_not_available) : "";
}

// Whether the producer has ended the batch by itself, so that the error says nothing about the cause.
bool has_given_up(ErrorCode error) { return is_local(error) || error == ErrorCode::transaction_abortable; }

// The deliveries begin with those of the refused batch. The rest are of a transaction that has failed with it.
void add_record_reasons(std::span<Delivery> deliveries, const wire::ProduceResponse::Partition& response) {
  for (const auto& record : response.record_errors) {
    const auto index = static_cast<size_t>(record.batch_index);
    if (index < deliveries.size() && !record.batch_index_error_message.or_empty().empty())
      deliveries[index].reason = std::make_shared<const std::string>(bounded_message(record.batch_index_error_message));
  }
}

}  // namespace

Producer::Producer(ClientNetwork& network, ClientMetadata& metadata, ClientAdmin& admin, ProducerOptions options)
    : network_(network), metadata_(metadata), options_(std::move(options)) {
  OTTLA_ASSERT(!options_.idempotent || options_.acks == -1);
  OTTLA_ASSERT(!options_.transactions || options_.idempotent);
  options_.batches_in_flight_max =
      options_.requests_in_flight_max.value_or(options_.idempotent ? options_.batches_in_flight_max : 1);
  options_.retry_backoff_max = std::max(options_.retry_backoff_max, options_.retry_backoff);
  if (options_.acks == 0) options_.backlog_batch_size = 0;  // no response would say that a batch is too large
  if (options_.transactions) {
    transactions_ = std::make_unique<TransactionManager>(network, admin, *options_.transactions);
    options_.backlog_batch_size = 0;  // a batch above the broker's limit would abort the transaction
  }
}

Producer::~Producer() = default;

ErrorCode Producer::append(const TopicPartition& partition, const Run& run, uint64_t first_token) {
  const size_t size_max = run.size_max;
  if (size_max > kRunSizeMax) return ErrorCode::message_too_large;
  if (transactions_ != nullptr) {
    if (!in_transaction_ || pending_end_) return ErrorCode::invalid_state;
    const ErrorCode abortable_error = transactions_->abortable_error();
    if (is_authorization_error(abortable_error) || is_fatal(abortable_error)) return abortable_error;
    if (abortable_error != ErrorCode::none) return ErrorCode::transaction_abortable;
  }
  if (!has_buffer_space()) return ErrorCode::queue_full;
  if (recent_ == nullptr || recent_->partition != partition) {
    const auto [at, made] = queues_.try_emplace(partition);
    recent_ = &at->second;
    if (made) {
      recent_->partition = partition;
      metadata_.need_topic(partition.topic);
    }
  }
  PartitionQueue& queue = *recent_;
  if (!queue.open.tokens.empty() && queue.builder.uncompressed_size() + size_max > options_.batch_size) {
    const size_t larger = std::min({options_.backlog_batch_size, options_.request_size_max, queue.backlog_size_max});
    const bool may_grow = queue.is_busy || is_backlogged(queue) || (run.has_more && !queue.batches.empty());
    if (!may_grow || queue.builder.uncompressed_size() + size_max > larger) {
      close(queue);
      queue.is_busy = options_.grows_busy_batches;
    }
  }
  if (queue.open.tokens.empty()) {
    queue.builder.start({.compression = options_.compression, .compression_level = options_.compression_level},
                        queue.open.bytes);
    queue.open.created = network_.now();
    queue.open.number = next_number_++;
    wants_tick_ |= !is_backlogged(queue);
  }
  for (const RecordToAppend& record : run.records) {
    queue.builder.append(record);
    queue.open.tokens.push_back(first_token++);
  }
  queue.open.counted_size += size_max;
  buffered_size_ += size_max;
  return ErrorCode::none;
}

void Producer::close(PartitionQueue& queue) {
  wants_tick_ |= !is_backlogged(queue);  // otherwise the next response leads to a tick
  queue.builder.finish();
  queue.batches.push_back(std::move(queue.open));
  queue.open = Batch();
  if (spare_.empty()) return;
  queue.open = std::move(spare_.back());
  spare_.pop_back();
}

bool Producer::is_backlogged(const PartitionQueue& queue) const {
  return queue.batches.size() >= options_.batches_in_flight_max;
}

void Producer::flush() {
  wants_tick_ = true;
  for (auto& [partition, queue] : queues_) queue.flushing = !queue.open.tokens.empty();
}

void Producer::abort_batches(ErrorCode error) {
  for (auto& [partition, queue] : queues_) {
    if (!queue.open.tokens.empty()) close(queue);
    while (!queue.batches.empty()) complete_batch(queue, 0, error, Offset(-1));
    // An aborted transaction ends with a new epoch if anything of it was sent.
    queue.muted = queue.needs_sequence_reset = options_.idempotent && transactions_ == nullptr;
  }
}

bool Producer::has_batches(const TopicPartition& partition) const {
  const auto found = queues_.find(partition);
  return found != queues_.end() && !found->second.batches.empty();
}

std::string Producer::last_error_text(std::string_view topic) const {
  for (const auto& [partition, queue] : queues_) {
    if (queue.batches.empty() || (!topic.empty() && partition.topic != topic)) continue;
    std::string cause = delay_cause(metadata_, partition, queue.last_error, queue.batches.front().created);
    if (!cause.empty()) return cause;
  }
  return {};
}

std::vector<Producer::BatchStatus> Producer::batches() const {
  using State = BatchStatus::State;
  std::vector<BatchStatus> all;
  for (const auto& [partition, queue] : queues_) {
    const auto add = [&](const Batch& batch, State state, Instant waits_until) {
      all.push_back({.number = batch.number,
                     .partition = partition,
                     .tokens = batch.tokens,
                     .state = state,
                     .node = batch.sent ? queue.sent_to : kNoBroker,
                     .created = batch.created,
                     .waits_until = waits_until,
                     .retry_count = batch.retry_count,
                     .last_error = queue.last_error.concerns(batch.created) ? queue.last_error.code : ErrorCode::none});
    };
    const State unsent = queue.not_before > network_.now() ? State::backing_off : State::ready;
    for (const Batch& batch : queue.batches) add(batch, batch.sent ? State::in_flight : unsent, queue.not_before);
    if (!queue.open.tokens.empty()) add(queue.open, State::open, queue.open.created + options_.linger);
  }
  return all;
}

void Producer::tick() {
  wants_tick_ = false;
  if (transactions_ != nullptr) {
    transactions_->tick();
    // The coordinator has refused to add a partition, so its records would wait until delivery.timeout.ms.
    const ErrorCode error = transactions_->abortable_error();
    if (buffered_size_ > 0 && (is_authorization_error(error) || is_fatal(error))) abort_batches(error);
  }
  std::vector<BrokerId> brokers;
  bool needs_producer_id = false;
  for (auto& [partition, queue] : queues_) {
    // A batch that has grown beyond batch.size waits only for the earlier ones, unless more records are likely.
    const bool has_grown = !queue.open.tokens.empty() && queue.builder.uncompressed_size() > options_.batch_size;
    const bool is_full = has_grown && queue.batches.empty() && !queue.is_busy;
    if (!queue.open.tokens.empty() && !is_backlogged(queue) &&
        (queue.flushing || is_full || queue.open.created + options_.linger <= network_.now())) {
      close(queue);
      queue.flushing = false;
      queue.is_busy &= has_grown;
    }
    expire(queue);
    if (queue.in_flight_count == 0 && queue.needs_sequence_reset) reset_sequences(queue);
    if (queue.in_flight_count == 0) queue.muted = false;
    if (queue.batches.empty()) continue;
    needs_producer_id = true;
    const ClientPartition* known = metadata_.find(partition);
    if (known == nullptr) {
      metadata_.need_partition(partition);
    } else if (std::find(brokers.begin(), brokers.end(), known->leader) == brokers.end()) {
      brokers.push_back(known->leader);
    }
  }
  if (options_.idempotent && transactions_ == nullptr && identity_.id == kNoProducer && needs_producer_id)
    request_producer_id();
  for (const BrokerId broker : brokers) {
    if (!network_.ready(broker)) continue;
    while (send_produce_request(broker)) {
    }
  }
  end_if_possible();
}

Instant Producer::next_deadline() const {
  Instant next = Instant::never();
  const Instant now = network_.now();
  if (!producer_id_in_flight_ && producer_id_not_before_ > now) next = producer_id_not_before_;
  if (transactions_ != nullptr) next = std::min(next, transactions_->next_deadline());
  for (const auto& [partition, queue] : queues_) {
    if (!queue.open.tokens.empty() && !is_backlogged(queue))
      next = std::min(next, queue.flushing ? now : queue.open.created + options_.linger);
    if (queue.batches.empty()) continue;
    if (queue.not_before > now) next = std::min(next, queue.not_before);
    const Batch& oldest = queue.batches.front();
    next = std::min(next, oldest.created + options_.delivery_timeout + (oldest.sent ? kResponseGrace : Duration()));
  }
  return next;
}

void Producer::take_deliveries(std::vector<Delivery>& deliveries) {
  deliveries.clear();
  std::swap(deliveries, deliveries_);
}

void Producer::request_producer_id() {
  if (producer_id_in_flight_ || producer_id_not_before_ > network_.now()) return;
  const BrokerId broker = network_.any_ready_broker();
  const auto version = network_.version_for<wire::InitProducerIdRequest>(broker, 5);
  if (!version) return;
  wire::InitProducerIdRequest request;
  request.transactional_id = wire::null;
  request.transaction_timeout_ms = std::numeric_limits<int32_t>::max();
  producer_id_in_flight_ = network_.send(broker, request, *version, [this](const ClientResponse& raw_response) {
    producer_id_in_flight_ = false;
    --pending_responses_;
    wire::Arena arena;
    wire::InitProducerIdResponse response;
    if (raw_response.read(arena, response) && response.error_code == 0) {
      identity_ = {ProducerId(response.producer_id), ProducerEpoch(response.producer_epoch)};
    } else {
      producer_id_not_before_ = network_.now() + options_.retry_backoff;
      // This client is not authorized to write to any topic, and a retry does not change that.
      if (error_from_wire(response.error_code) == ErrorCode::cluster_authorization_failed)
        abort_batches(ErrorCode::cluster_authorization_failed);
    }
  });
  if (producer_id_in_flight_) ++pending_responses_;
}

// Writes the producer's id, its epoch and the sequence into the batch. That happens right before the batch is sent for
// the first time, because they may change until then; the checksum covers them.
void Producer::set_producer_state(PartitionQueue& queue, Batch& batch) const {
  namespace format = batch_format;
  batch.sequence = queue.next_sequence;
  queue.next_sequence = sequence_after(queue.next_sequence, static_cast<int32_t>(batch.tokens.size()));
  uint8_t* bytes = batch.bytes.data();
  const BytesView head = batch.bytes.view().first(format::kHeaderSize).from(format::kAttributes);
  const uint32_t head_before = crc32c(head);
  store_be(bytes + format::kProducerId, queue.identity.id.value());
  store_be(bytes + format::kProducerEpoch, queue.identity.epoch.value());
  store_be(bytes + format::kBaseSequence, batch.sequence.value());
  if (transactions_ != nullptr) bytes[format::kAttributes + 1] |= BatchAttributes::kTransactional;
  // The checksum is linear, so the change of the head is added to it without reading the records again.
  const uint32_t change = crc32c_combine(head_before ^ crc32c(head), 0, batch.bytes.size() - format::kHeaderSize);
  store_be(bytes + format::kCrc, load_be<uint32_t>(bytes + format::kCrc) ^ change);
}

Producer::Batch* Producer::next_to_send(PartitionQueue& queue) {
  if (queue.muted || queue.not_before > network_.now()) return nullptr;
  if (queue.in_flight_count >= std::min(queue.batches.size(), options_.batches_in_flight_max)) return nullptr;
  // A batch that may be stored already is sent again alone. If it failed once more while later ones were stored, the
  // broker would no longer remember it, and nobody could tell whether it was stored.
  if (queue.in_flight_count > 0 && queue.batches.front().maybe_written) return nullptr;
  // The in-flight batches are the first ones, unless the queue is muted.
  Batch& batch = queue.batches[queue.in_flight_count];
  if (!options_.idempotent) return &batch;
  if (queue.in_flight_count > 0 && options_.first_batch_alone && !queue.first_batch_acked) return nullptr;
  if (transactions_ != nullptr && !transactions_->ensure_partition_added(queue.partition)) return nullptr;
  if (queue.identity.id == kNoProducer) {
    if (identity().id == kNoProducer) return nullptr;
    queue.identity = identity();
    queue.next_sequence = Sequence(0);
    queue.first_batch_acked = false;
  }
  if (batch.sequence == kNoSequence) set_producer_state(queue, batch);
  return &batch;
}

void Producer::on_response(PartitionQueue& queue, uint64_t number, ErrorCode error, Offset offset) {
  const auto at = std::find_if(queue.batches.begin(), queue.batches.end(),
                               [number](const Batch& batch) { return batch.number == number; });
  if (at == queue.batches.end()) return;  // it has failed meanwhile
  const auto index = static_cast<size_t>(at - queue.batches.begin());
  at->sent = false;
  --queue.in_flight_count;
  if (error == ErrorCode::none || error == ErrorCode::duplicate_sequence_number) {
    queue.first_batch_acked = true;
    const ClientPartition* known = metadata_.find(queue.partition);
    const bool is_from_leader = known == nullptr || known->leader == queue.sent_to;
    queue.doubts_leader_until = is_from_leader ? Instant() : network_.now() + options_.request_timeout;
    return complete_batch(queue, index, ErrorCode::none, offset);
  }
  ++failures_;
  if (!precedes_append(error)) at->doubt = error;
  const bool doubts_leader = is_sequence_error(error) && network_.now() < queue.doubts_leader_until;
  if (needs_metadata_refresh(error) || doubts_leader) metadata_.refresh();
  // Batches after a failed one are out of sequence. They are retried after it has succeeded or failed for good.
  const bool too_early = is_sequence_error(error) && options_.idempotent && (index > 0 || queue.muted || doubts_leader);
  if ((is_retriable(error) && at->retry_count < options_.retries_max) || too_early) {
    queue.muted = true;
    queue.not_before = network_.now() + at->backoff.next(options_.retry_backoff, options_.retry_backoff_max);
    if (!too_early) ++at->retry_count;
    at->maybe_written |= !too_early;
    return;
  }
  if (transactions_ != nullptr) {
    complete_batch(queue, index, error, offset);
    return fail_transaction(error);
  }
  queue.muted = true;
  queue.needs_sequence_reset = options_.idempotent;
  if (is_size_error(error) && at->tokens.size() > 1) return split(queue, index);
  complete_batch(queue, index, error, offset);
}

// The batch is too large for the broker. It is split in halves, so that only records fail that are too large alone.
void Producer::split(PartitionQueue& queue, size_t index) {
  const Batch whole = std::move(queue.batches[index]);
  const auto batch = BatchView::first_of(whole.bytes.view());
  OTTLA_ASSERT(batch.ok());
  RecordIterator records(*batch, scratch_);
  const size_t count = whole.tokens.size();
  queue.backlog_size_max = whole.bytes.size() / 2;
  Batch halves[2];
  for (size_t half = 0, at = 0; half < 2; ++half) {
    Batch& made = halves[half];
    made.number = next_number_++;
    made.created = whole.created;
    made.doubt = whole.doubt;
    // The halves get new sequences, so the broker would not recognize records that it has stored.
    made.maybe_written = whole.doubt != ErrorCode::none;
    BatchBuilder builder;
    builder.start({.base_offset = Offset(static_cast<int64_t>(at)),
                   .compression = options_.compression,
                   .compression_level = options_.compression_level},
                  made.bytes);
    for (const size_t end = half == 0 ? count / 2 : count; at < end; ++at) {
      RecordView record;
      const auto more = records.next(record);
      OTTLA_ASSERT(more.ok() && *more);
      builder.append_copy(record);
      made.tokens.push_back(whole.tokens[at]);
    }
    builder.finish();
    store_be(made.bytes.data() + batch_format::kBaseOffset,
             int64_t{0});  // the copies keep their offsets relative to it
  }
  halves[0].counted_size = whole.counted_size / 2;
  halves[1].counted_size = whole.counted_size - halves[0].counted_size;
  const auto place = queue.batches.begin() + static_cast<std::ptrdiff_t>(index);
  *place = std::move(halves[0]);
  queue.batches.insert(place + 1, std::move(halves[1]));
}

void Producer::complete_batch(PartitionQueue& queue, size_t index, ErrorCode error, Offset offset) {
  const auto at = queue.batches.begin() + static_cast<std::ptrdiff_t>(index);
  if (at->sent) --queue.in_flight_count;
  const bool may_be_stored = error != ErrorCode::none && (at->sent || at->doubt != ErrorCode::none);
  std::shared_ptr<const std::string> reason;
  if (error != ErrorCode::none) {
    const LastProduceError& last = queue.last_error;
    const bool has_last = last.concerns(at->created);
    std::string text = has_given_up(error)              ? delay_cause(metadata_, queue.partition, last, at->created)
                       : has_last && last.code == error ? last.message
                                                        : "";
    if (text.empty()) {
      text = error == ErrorCode::timed_out ? "No broker acknowledged it within delivery.timeout.ms."
                                           : error_info(error).description;
    }
    if (at->sent)
      text = join_sentences(text, "An attempt was still in flight.");
    else if (at->doubt != ErrorCode::none && at->doubt != (has_given_up(error) && has_last ? last.code : error))
      text = join_sentences(
          text, "An attempt that ended with " + std::string(error_name(at->doubt)) + " may have stored the record.");
    const WantedAccess wanted{.operation = "write",
                              .topic = queue.partition.topic,
                              .transactional_id = transactions_ == nullptr ? std::string_view() : transactions_->id()};
    reason = std::make_shared<const std::string>(explain_denial(network_, error, std::move(text), wanted));
  }
  for (size_t i = 0; i < at->tokens.size(); ++i) {
    const bool known = error == ErrorCode::none && offset.value() >= 0;
    deliveries_.push_back({at->tokens[i], error, queue.partition.partition,
                           known ? offset + static_cast<int64_t>(i) : Offset(-1), reason, may_be_stored});
  }
  buffered_size_ -= at->counted_size;
  if (spare_.size() < kSpareMax) {
    Batch& spare = spare_.emplace_back();
    spare.bytes = std::move(at->bytes);
    spare.tokens = std::move(at->tokens);
    spare.bytes.clear();
    spare.tokens.clear();
  }
  queue.batches.erase(at);
}

// Called after a batch has failed for good, which leaves a gap in the sequences. The later batches get new sequences,
// of a new producer id. Batches that may be stored already fail, because they could be stored twice.
void Producer::reset_sequences(PartitionQueue& queue) {
  queue.needs_sequence_reset = false;
  if (identity_.id == queue.identity.id) identity_ = ProducerIdentity();
  queue.identity = ProducerIdentity();
  for (size_t index = 0; index < queue.batches.size();) {
    queue.batches[index].sequence = kNoSequence;
    if (queue.batches[index].maybe_written) {
      complete_batch(queue, index, ErrorCode::transport, Offset(-1));
    } else {
      ++index;
    }
  }
}

// Fails the batches whose delivery timeout has expired, and those for a topic with a non-retriable metadata error.
void Producer::expire(PartitionQueue& queue) {
  while (!queue.batches.empty()) {
    const Batch& oldest = queue.batches.front();
    const Duration timeout = options_.delivery_timeout + (oldest.sent ? kResponseGrace : Duration());
    const bool is_expired = oldest.created + timeout <= network_.now();
    if (oldest.sent && !is_expired) return;
    const ErrorCode error = is_expired ? ErrorCode::timed_out : metadata_.topic_error(queue.partition.topic);
    if (error == ErrorCode::none) return;
    if (oldest.sequence != kNoSequence) queue.muted = queue.needs_sequence_reset = true;
    complete_batch(queue, 0, error, Offset(-1));
    if (transactions_ != nullptr) fail_transaction(error);
  }
}

// --- Produce requests. Each has at most one batch of a partition.

bool Producer::send_produce_request(BrokerId broker) {
  if (options_.requests_in_flight_max && network_.in_flight_count(broker) >= *options_.requests_in_flight_max)
    return false;
  const auto version = network_.version_for<wire::ProduceRequest>(
      broker, transactions_ == nullptr ? wire::kVersionLast : transactions_->produce_version());
  if (!version) return false;
  struct Part {
    PartitionQueue* queue;
    Batch* batch;
    TopicId topic_id;
  };
  std::vector<Part> parts;  // in the order of queues_, so the partitions of a topic are together
  size_t size = 0;
  for (auto& [partition, queue] : queues_) {
    if (queue.batches.size() == queue.in_flight_count) continue;
    const ClientPartition* known = metadata_.find(partition);
    if (known == nullptr || known->leader != broker) continue;
    if (queue.in_flight_count > 0 && queue.sent_to != broker) continue;
    const TopicId id = metadata_.find(partition.topic)->id;
    if (*version >= 13 && id.is_zero()) continue;
    Batch* batch = next_to_send(queue);
    if (batch == nullptr) continue;
    if (!parts.empty() && size + batch->bytes.size() > options_.request_size_max) break;
    size += batch->bytes.size();
    parts.push_back({&queue, batch, id});
  }
  if (parts.empty()) return false;

  std::vector<wire::ProduceRequest::Partition> partitions(parts.size());
  std::vector<wire::ProduceRequest::Topic> topics;
  Sent sent;
  for (size_t first = 0; first < parts.size();) {
    size_t end = first;
    const std::string& name = parts[first].queue->partition.topic;
    for (; end < parts.size() && parts[end].queue->partition.topic == name; ++end) {
      partitions[end].index = parts[end].queue->partition.partition.value();
      partitions[end].records = wire::Records(parts[end].batch->bytes.view());
      sent.push_back({parts[end].queue, parts[end].batch->number, parts[end].topic_id});
    }
    topics.emplace_back();
    topics.back().name = std::string_view(name);
    topics.back().topic_id = parts[first].topic_id;
    topics.back().partition_data = std::span(partitions).subspan(first, end - first);
    first = end;
  }
  wire::ProduceRequest request;
  if (transactions_ != nullptr) request.transactional_id = std::string_view(transactions_->id());
  request.acks = options_.acks;
  request.timeout_ms = static_cast<int32_t>(options_.request_timeout.ms());
  request.topic_data = topics;
  const bool expects_response = options_.acks != 0;
  ClientNetwork::Handler handler;
  if (expects_response) handler = [this, sent](const ClientResponse& raw_response) { on_response(raw_response, sent); };
  if (!network_.send(broker, request, *version, std::move(handler))) return false;
  if (expects_response) ++pending_responses_;
  for (const Part& part : parts) {
    part.batch->sent = true;
    ++part.queue->in_flight_count;
    part.queue->sent_to = broker;
  }
  if (!expects_response) {
    for (const SentBatch& sent_batch : sent)
      on_response(*sent_batch.queue, sent_batch.number, ErrorCode::none, Offset(-1));
  }
  return true;
}

// Every batch of the request gets a result. If the response lacks one, that is `malformed`.
void Producer::on_response(const ClientResponse& raw_response, const Sent& sent) {
  --pending_responses_;
  wire::Arena arena;
  wire::ProduceResponse response;
  using Key = std::tuple<TopicId, std::string_view, int32_t>;  // a topic has its id or its name, by the version
  const auto key_of = [has_ids = raw_response.version >= 13](TopicId id, std::string_view name, int32_t index) {
    return has_ids ? Key(id, {}, index) : Key({}, name, index);
  };
  std::map<Key, const wire::ProduceResponse::Partition*> results;
  if (raw_response.read(arena, response)) {
    for (const auto& topic : response.responses) {
      for (const auto& partition : topic.partition_responses)
        results[key_of(topic.topic_id, topic.name.view(), partition.index)] = &partition;
    }
  }
  for (const auto& [queue, number, topic_id] : sent) {
    const auto at = results.find(key_of(topic_id, queue->partition.topic, queue->partition.partition.value()));
    const wire::ProduceResponse::Partition* found = at == results.end() ? nullptr : at->second;
    const ErrorCode missing = raw_response.error == ErrorCode::none ? ErrorCode::malformed : raw_response.error;
    const ErrorCode error = found == nullptr ? missing : error_from_wire(found->error_code);
    const Offset offset(found == nullptr ? -1 : found->base_offset);
    // A lost connection tells less than the broker's error before it, and a sequence error only follows from that one.
    LastProduceError& last = queue->last_error;
    const auto is_secondary = [](ErrorCode code) { return is_local(code) || is_sequence_error(code); };
    const bool has_cause =
        !queue->batches.empty() && last.concerns(queue->batches.front().created) && !is_secondary(last.code);
    if (!has_cause || !is_secondary(error)) {
      last.code = error == ErrorCode::duplicate_sequence_number ? ErrorCode::none : error;
      last.message = found == nullptr ? std::string_view() : bounded_message(found->error_message);
      last.at = network_.now();
    }
    const size_t first = deliveries_.size();
    on_response(*queue, number, error, offset);
    if (found != nullptr) add_record_reasons(std::span(deliveries_).subspan(first), *found);
  }
}

// --- Transactions

ErrorCode Producer::begin_transaction() {
  if (in_transaction_) return ErrorCode::invalid_state;
  if (fatal_error() != ErrorCode::none) return fatal_error();
  in_transaction_ = true;
  return ErrorCode::none;
}

void Producer::end_transaction(bool commit, TransactionOffsets offsets, Instant deadline,
                               TransactionManager::Done done) {
  if (!in_transaction_ || pending_end_) return done(ErrorCode::invalid_state);
  if (commit) {
    flush();
  } else {
    abort_batches(ErrorCode::transaction_abortable);
  }
  pending_end_ = PendingEndTxn{commit, std::move(offsets), deadline, std::move(done)};
  wants_tick_ = true;
}

// The records that are left could not be committed any more.
void Producer::fail_transaction(ErrorCode error) {
  transactions_->fail(error);
  abort_batches(ErrorCode::transaction_abortable);
}

void Producer::cancel_end_transaction(ErrorCode error) {
  if (pending_end_) std::exchange(pending_end_, std::nullopt)->done(error);
}

void Producer::end_if_possible() {
  if (!pending_end_ || !in_transaction_) return;
  const auto ended = [this](ErrorCode error) {
    if (!pending_end_) return;  // nobody waits any longer
    const bool is_over = error == ErrorCode::none || !pending_end_->commit;
    const auto done = std::move(pending_end_->done);
    pending_end_.reset();
    if (is_over) {
      in_transaction_ = false;
      // Where the epoch has changed, sequences begin at 0 again. Otherwise they continue.
      for (auto& [partition, queue] : queues_)
        queue.needs_sequence_reset |= queue.identity != transactions_->identity();
    }
    done(error);
  };
  if (pending_end_->commit && transactions_->abortable_error() != ErrorCode::none)
    return ended(transactions_->abortable_error());
  if (!idle() || transactions_->is_adding()) return;
  if (!pending_end_->commit && transactions_->abort_waits_for_in_flight() && pending_responses_ > 0) return;
  if (std::exchange(pending_end_->is_in_flight, true)) return;
  transactions_->end(pending_end_->commit, pending_end_->offsets, pending_end_->deadline, ended);
}

}  // namespace ottla
