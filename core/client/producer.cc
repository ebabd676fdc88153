#include "core/client/producer.h"

#include <algorithm>
#include <limits>

#include "core/base/crc32c.h"
#include "core/base/endian.h"
#include "core/client/producer_lane.h"
#include "core/wire/messages/22_init_producer_id.h"

namespace ottla {

namespace {

constexpr size_t kSpareMax = 8;  // batches whose memory waits for the next ones

bool is_about_sequences(ErrorCode error) {
  return error == ErrorCode::out_of_order_sequence_number || error == ErrorCode::unknown_producer_id;
}

bool is_about_acls(ErrorCode error) {
  return error == ErrorCode::topic_authorization_failed || error == ErrorCode::transactional_id_authorization_failed;
}

}  // namespace

Producer::Producer(ClientNetwork& network, ClientMetadata& metadata, ClientAdmin& admin, ProducerOptions options)
    : network_(network), metadata_(metadata), options_(std::move(options)) {
  OTTLA_ASSERT(!options_.idempotent || options_.acks == -1);
  OTTLA_ASSERT(!options_.transactions || options_.idempotent);
  if (!options_.idempotent) options_.batches_in_flight_max = 1;
  if (options_.transactions) {
    transactions_ = std::make_unique<TransactionManager>(network, admin, *options_.transactions);
    options_.waiting_batch_size = 0;  // a batch above the broker's limit would cost the transaction
  }
}

Producer::~Producer() = default;

ErrorCode Producer::append(const TopicPartition& partition, const Run& run, uint64_t first_token) {
  const size_t size_max = run.size_max;
  if (size_max > limits::kBatchSizeMax / 2) return ErrorCode::message_too_large;
  if (transactions_ != nullptr) {
    if (!in_transaction_ || ending_) return ErrorCode::invalid_state;
    const ErrorCode failure = transactions_->failure();
    if (failure != ErrorCode::none) return is_about_acls(failure) ? failure : ErrorCode::transaction_abortable;
  }
  if (!has_room()) return ErrorCode::queue_full;
  if (recent_ == nullptr || recent_->partition != partition) {
    const auto [at, made] = lanes_.try_emplace(partition);
    recent_ = &at->second;
    if (made) {
      recent_->partition = partition;
      metadata_.want(partition.topic);
    }
  }
  Lane& lane = *recent_;
  if (!lane.open.tokens.empty() && lane.builder.plain_size() + size_max > options_.batch_size) {
    const size_t larger = std::min({options_.waiting_batch_size, options_.request_size_max, lane.waiting_size_max});
    const bool may_grow = is_behind(lane) || (run.is_of_many && !lane.outbox.empty());
    if (!may_grow || lane.builder.plain_size() + size_max > larger) close(lane);
  }
  if (lane.open.tokens.empty()) {
    lane.builder.start({.compression = options_.compression}, lane.open.bytes);
    lane.open.created = network_.now();
    lane.open.number = next_number_++;
    wants_tick_ |= !is_behind(lane);
  }
  for (const RecordToAppend& record : run.records) {
    lane.builder.append(record);
    lane.open.tokens.push_back(first_token++);
  }
  lane.open.counted_size += size_max;
  outbox_size_ += size_max;
  return ErrorCode::none;
}

void Producer::close(Lane& lane) {
  wants_tick_ |= !is_behind(lane);  // otherwise the next answer leads to a tick
  lane.builder.finish();
  lane.outbox.push_back(std::move(lane.open));
  lane.open = Batch();
  if (spare_.empty()) return;
  lane.open = std::move(spare_.back());
  spare_.pop_back();
}

bool Producer::is_behind(const Lane& lane) const { return lane.outbox.size() >= options_.batches_in_flight_max; }

void Producer::flush() {
  wants_tick_ = true;
  for (auto& [partition, lane] : lanes_) lane.flushing = !lane.open.tokens.empty();
}

void Producer::abandon(ErrorCode error) {
  for (auto& [partition, lane] : lanes_) {
    if (!lane.open.tokens.empty()) close(lane);
    while (!lane.outbox.empty()) finish(lane, 0, error, Offset(-1));
    // A transaction that is given up ends with a new epoch if anything of it was sent.
    lane.draining = lane.starting_over = options_.idempotent && transactions_ == nullptr;
  }
}

void Producer::tick() {
  wants_tick_ = false;
  if (transactions_ != nullptr) {
    transactions_->tick();
    // The coordinator has refused to add a partition, so its records would wait until delivery.timeout.ms.
    if (outbox_size_ > 0 && is_about_acls(transactions_->failure())) abandon(transactions_->failure());
  }
  std::vector<BrokerId> brokers;
  bool wants_identity = false;
  for (auto& [partition, lane] : lanes_) {
    if (!lane.open.tokens.empty() && !is_behind(lane) &&
        (lane.flushing || lane.open.created + options_.linger <= network_.now())) {
      close(lane);
      lane.flushing = false;
    }
    expire(lane);
    if (lane.sent_count == 0 && lane.starting_over) start_over(lane);
    if (lane.sent_count == 0) lane.draining = false;
    wants_identity |= !lane.outbox.empty();
    const ClientPartition* known = metadata_.find(partition);
    if (known == nullptr || lane.outbox.empty()) continue;
    if (std::find(brokers.begin(), brokers.end(), known->leader) == brokers.end()) brokers.push_back(known->leader);
  }
  if (options_.idempotent && transactions_ == nullptr && identity_.id == kNoProducer && wants_identity) ask_identity();
  for (const BrokerId broker : brokers) {
    if (!network_.ready(broker)) continue;
    while (send_some(broker)) {
    }
  }
  end_if_possible();
}

Instant Producer::next_deadline() const {
  Instant next = Instant::never();
  const Instant now = network_.now();
  if (!asking_identity_ && identity_not_before_ > now) next = identity_not_before_;
  if (transactions_ != nullptr) next = std::min(next, transactions_->next_deadline());
  for (const auto& [partition, lane] : lanes_) {
    if (!lane.open.tokens.empty() && !is_behind(lane))
      next = std::min(next, lane.flushing ? now : lane.open.created + options_.linger);
    if (lane.outbox.empty()) continue;
    if (lane.not_before > now) next = std::min(next, lane.not_before);
    for (const Batch& batch : lane.outbox) {
      if (!batch.sent) next = std::min(next, batch.created + options_.delivery_timeout);
    }
  }
  return next;
}

void Producer::take_deliveries(std::vector<Delivery>& deliveries) {
  deliveries.clear();
  std::swap(deliveries, deliveries_);
}

void Producer::ask_identity() {
  if (asking_identity_ || identity_not_before_ > network_.now()) return;
  const BrokerId broker = network_.any();
  const auto version = network_.version_for<wire::InitProducerIdRequest>(broker, 5);
  if (!version) return;
  wire::InitProducerIdRequest request;
  request.transactional_id = wire::null;
  request.transaction_timeout_ms = std::numeric_limits<int32_t>::max();
  asking_identity_ = network_.send(broker, request, *version, [this](const ClientResponse& answer) {
    asking_identity_ = false;
    --awaited_;
    wire::Arena arena;
    wire::InitProducerIdResponse response;
    if (answer.read(arena, response) && response.error_code == 0) {
      identity_ = {ProducerId(response.producer_id), ProducerEpoch(response.producer_epoch)};
    } else {
      identity_not_before_ = network_.now() + options_.pause;
      // This client may write no topic at all, and waiting does not change that.
      if (error_from_wire(response.error_code) == ErrorCode::cluster_authorization_failed)
        abandon(ErrorCode::cluster_authorization_failed);
    }
  });
  if (asking_identity_) ++awaited_;
}

// Writes the producer's id, its epoch and the sequence into the batch. That happens right before the batch is sent for
// the first time, because they may change until then; the checksum covers them.
void Producer::stamp(Lane& lane, Batch& batch) const {
  namespace format = batch_format;
  batch.sequence = lane.next_sequence;
  lane.next_sequence = sequence_after(lane.next_sequence, static_cast<int32_t>(batch.tokens.size()));
  uint8_t* bytes = batch.bytes.data();
  const BytesView head = batch.bytes.view().first(format::kHeaderSize).from(format::kAttributes);
  const uint32_t head_before = crc32c(head);
  store_be(bytes + format::kProducerId, lane.identity.id.value());
  store_be(bytes + format::kProducerEpoch, lane.identity.epoch.value());
  store_be(bytes + format::kBaseSequence, batch.sequence.value());
  if (transactions_ != nullptr) bytes[format::kAttributes + 1] |= BatchAttributes::kTransactional;
  // The checksum is linear, so the change of the head is added to it without reading the records again.
  const uint32_t change = crc32c_combine(head_before ^ crc32c(head), 0, batch.bytes.size() - format::kHeaderSize);
  store_be(bytes + format::kCrc, load_be<uint32_t>(bytes + format::kCrc) ^ change);
}

Producer::Batch* Producer::next_to_send(Lane& lane) {
  if (lane.draining || lane.not_before > network_.now()) return nullptr;
  if (lane.sent_count >= std::min(lane.outbox.size(), options_.batches_in_flight_max)) return nullptr;
  // A batch that may be stored already is sent again alone. If it failed once more while later ones were stored, the
  // broker would no longer remember it, and nobody could tell whether it was stored.
  if (lane.sent_count > 0 && lane.outbox.front().uncertain) return nullptr;
  Batch& batch = lane.outbox[lane.sent_count];  // the batches in flight are the first ones, unless the lane is draining
  if (!options_.idempotent) return &batch;
  if (lane.sent_count > 0 && options_.first_batch_alone && !lane.identity_is_known) return nullptr;
  if (transactions_ != nullptr && !transactions_->has(lane.partition)) return nullptr;
  if (lane.identity.id == kNoProducer) {
    if (identity().id == kNoProducer) return nullptr;
    lane.identity = identity();
    lane.next_sequence = Sequence(0);
    lane.identity_is_known = false;
  }
  if (batch.sequence == kNoSequence) stamp(lane, batch);
  return &batch;
}

void Producer::answered(Lane& lane, uint64_t number, ErrorCode error, Offset offset) {
  const auto at = std::find_if(lane.outbox.begin(), lane.outbox.end(),
                               [number](const Batch& batch) { return batch.number == number; });
  if (at == lane.outbox.end()) return;  // it was given up meanwhile
  const auto index = static_cast<size_t>(at - lane.outbox.begin());
  at->sent = false;
  --lane.sent_count;
  if (error == ErrorCode::none || error == ErrorCode::duplicate_sequence_number) {
    lane.identity_is_known = true;
    return finish(lane, index, ErrorCode::none, offset);
  }
  ++failures_;
  if (needs_metadata_refresh(error)) metadata_.refresh();
  // Batches behind a failed one arrive too early. They are sent again after it was stored or given up.
  const bool too_early = is_about_sequences(error) && options_.idempotent && (index > 0 || lane.draining);
  if ((is_retriable(error) && options_.retries) || too_early) {
    lane.draining = true;
    lane.not_before = network_.now() + options_.pause;
    at->uncertain |= !too_early;
    return;
  }
  if (transactions_ != nullptr) {
    finish(lane, index, error, offset);
    return fail_transaction(error);
  }
  lane.draining = lane.starting_over = options_.idempotent;
  if (error == ErrorCode::message_too_large && at->tokens.size() > 1) return split(lane, index);
  finish(lane, index, error, offset);
}

// The broker takes no batch of this size. In halves, at least those records get through that are not too large alone.
void Producer::split(Lane& lane, size_t index) {
  const Batch whole = std::move(lane.outbox[index]);
  const auto batch = BatchView::first_of(whole.bytes.view());
  OTTLA_ASSERT(batch.ok());
  RecordIterator records(*batch, scratch_);
  const size_t count = whole.tokens.size();
  lane.waiting_size_max = whole.bytes.size() / 2;
  Batch halves[2];
  for (size_t half = 0, at = 0; half < 2; ++half) {
    Batch& made = halves[half];
    made.number = next_number_++;
    made.created = whole.created;
    BatchBuilder builder;
    builder.start({.base_offset = Offset(static_cast<int64_t>(at)), .compression = options_.compression}, made.bytes);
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
  const auto place = lane.outbox.begin() + static_cast<std::ptrdiff_t>(index);
  *place = std::move(halves[0]);
  lane.outbox.insert(place + 1, std::move(halves[1]));
}

void Producer::finish(Lane& lane, size_t index, ErrorCode error, Offset offset) {
  const auto at = lane.outbox.begin() + static_cast<std::ptrdiff_t>(index);
  if (at->sent) --lane.sent_count;
  for (size_t i = 0; i < at->tokens.size(); ++i) {
    const bool known = error == ErrorCode::none && offset.value() >= 0;
    deliveries_.push_back(
        {at->tokens[i], error, lane.partition.partition, known ? offset + static_cast<int64_t>(i) : Offset(-1)});
  }
  outbox_size_ -= at->counted_size;
  if (spare_.size() < kSpareMax) {
    Batch& spare = spare_.emplace_back();
    spare.bytes = std::move(at->bytes);
    spare.tokens = std::move(at->tokens);
    spare.bytes.clear();
    spare.tokens.clear();
  }
  lane.outbox.erase(at);
}

// Called after a batch was given up, which leaves a gap in the sequences. The batches behind it get new sequences, of a
// new producer id that the broker has never seen. Batches that may be stored already are given up, because they could
// be stored twice.
void Producer::start_over(Lane& lane) {
  lane.starting_over = false;
  if (identity_.id == lane.identity.id) identity_ = ProducerIdentity();
  lane.identity = ProducerIdentity();
  for (size_t index = 0; index < lane.outbox.size();) {
    lane.outbox[index].sequence = kNoSequence;
    if (lane.outbox[index].uncertain) {
      finish(lane, index, ErrorCode::transport, Offset(-1));
    } else {
      ++index;
    }
  }
}

// Gives up the batches whose time is over, and those for a topic that the brokers refuse to describe.
void Producer::expire(Lane& lane) {
  while (!lane.outbox.empty() && !lane.outbox.front().sent) {
    const bool is_late = lane.outbox.front().created + options_.delivery_timeout <= network_.now();
    const ErrorCode error = is_late ? ErrorCode::timed_out : metadata_.refusal(lane.partition.topic);
    if (error == ErrorCode::none) return;
    if (lane.outbox.front().sequence != kNoSequence) lane.draining = lane.starting_over = true;
    finish(lane, 0, error, Offset(-1));
    if (transactions_ != nullptr) fail_transaction(error);
  }
}

}  // namespace ottla
