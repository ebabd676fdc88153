#include "core/sim/world/workloads/share_consumer.h"

#include <algorithm>

namespace ottla::sim {
namespace {

constexpr RecordNumber kPoisonOneIn = 23;  // every consumer releases these records
constexpr Duration kShareRetryPause = Duration::from_ms(200);

bool is_session_error(ErrorCode error) {
  return error == ErrorCode::share_session_not_found || error == ErrorCode::invalid_share_session_epoch;
}

// Any other error makes Java's poll() throw.
bool is_share_fetch_error(ErrorCode error) {
  return error == ErrorCode::not_leader_or_follower || error == ErrorCode::unknown_topic_or_partition ||
         error == ErrorCode::unknown_topic_id || error == ErrorCode::kafka_storage_error;
}

}  // namespace

RawShareConsumer::RawShareConsumer(World& world, Invariants& invariants, ShareInvariants& shares, std::string group,
                                   const std::string& name, TopicPartition home)
    : clock_(world.clock()),
      invariants_(invariants),
      shares_(shares),
      group_(std::move(group)),
      name_(name),
      home_(std::move(home)),
      prng_(world.prng().fork()),
      client_(world.add_client(name)),
      channel_(network().open_channel()),
      task_(world, prng_.fork(), Duration::from_us(100), Duration::from_ms(20), [this] { act(); }) {
  client_.client().metadata().add_topic(home_.topic);
  client_.wakeup();
}

void RawShareConsumer::act() {
  if (call_) return call_->is_on_wire && !quiescing_ && prng_.chance(1, 100) ? crash() : void();
  const ClientMetadata& metadata = client_.client().metadata();
  const ClientPartition* home = metadata.find(home_);
  if (clock_.now() < not_before_ || home == nullptr || home->leader == kNoBroker) return;
  if (std::exchange(leader_, home->leader) != home->leader) epoch_ = 0;
  if (epoch_ > 0 && old_channel_) {
    network().close_channel(*std::exchange(old_channel_, std::nullopt));
    shares_.count("sessions moved to a new connection");
  } else if (epoch_ > 0 && !quiescing_ && prng_.chance(1, 30)) {
    old_channel_ = std::exchange(channel_, network().open_channel());
    epoch_ = 0;
  }
  begin_call(*metadata.find(home_.topic));
}

void RawShareConsumer::crash() {
  network().close_channel(std::exchange(channel_, network().open_channel()));
  not_before_ = clock_.now();
  client_.wakeup();
}

// --- Requests

void RawShareConsumer::begin_call(const ClientTopic& topic) {
  call_ = Call{.sent = clock_.now(), .epoch = epoch_};
  if (epoch_ == 0) {
    session_ = shares_.open_session();
    fetched_.clear();
    if (prng_.chance(1, 2)) held_.clear();
  }
  bool acknowledges = false;
  for (int32_t index = 0; index < std::ssize(topic.partitions); ++index) {
    if (topic.partitions[static_cast<size_t>(index)].leader != leader_) continue;
    call_->partitions[index] = epoch_ == 0 ? HeldRecords() : take_due(held_[index]);
    fetched_.insert(index);
    acknowledges |= !call_->partitions[index].empty();
  }
  if (epoch_ > 0 && !quiescing_ && !call_->renews && prng_.chance(1, 30)) call_->epoch = -1;
  if (acknowledges && prng_.chance(1, 3))
    return send<wire::ShareAcknowledgeRequest, wire::ShareAcknowledgeResponse>(topic.id);
  send<wire::ShareFetchRequest, wire::ShareFetchResponse>(topic.id);
}

// All are of one session, because one stale acknowledgement makes the broker refuse the others.
RawShareConsumer::HeldRecords RawShareConsumer::take_due(HeldRecords& held) {
  HeldRecords due;
  for (const auto& [offset, record] : held) {
    if (record.due > clock_.now() || (!due.empty() && due.begin()->second.session != record.session)) continue;
    due.emplace(offset, record);
    call_->renews |= record.ack == Ack::renew;
  }
  for (const auto& [offset, record] : due) held.erase(offset);
  return due;
}

template <class Request, class Response>
void RawShareConsumer::send(TopicId topic) {
  client_.call<Request, Response>(
      kShareRetryPause, [this, topic](Request& request, wire::Arena& arena) { fill(request, arena, topic); },
      [this](ErrorCode error, const Response& response) {
        if (error == ErrorCode::none) error = error_from_wire(response.error_code);
        advance_session(error);
        if (error == ErrorCode::none && !response.responses.empty()) read(response.responses[0]);
        end_call(error);
      },
      wire::kVersionLast, ClientNetwork::on_channel(leader_, channel_));
}

template <class Request>
void RawShareConsumer::fill(Request& request, wire::Arena& arena, TopicId topic) {
  call_->is_on_wire = true;
  if (call_->epoch == 0) connections_at_open_ = client_.connection_count();
  request.group_id = arena.copy(group_);
  request.member_id = arena.copy(name_ + "-" + std::to_string(incarnation_));
  request.share_session_epoch = call_->epoch;
  request.is_renew_ack = call_->renews;
  const auto partitions = arena.array<typename Request::Partition>(call_->partitions.size());
  size_t at = 0;
  for (const auto& [index, records] : call_->partitions)
    partitions[at++] = {index, batches_of<typename Request::AcknowledgementBatch>(records, arena)};
  request.topics = arena.single<typename Request::Topic>({topic, partitions});
  if constexpr (std::is_same_v<Request, wire::ShareFetchRequest>) fill_limits(request);
}

// A run of offsets has one type for all if it can, and otherwise one for each.
template <class Batch>
std::span<Batch> RawShareConsumer::batches_of(const HeldRecords& records, wire::Arena& arena) {
  const auto batches = arena.array<Batch>(records.size());
  size_t count = 0;
  for (auto at = records.begin(); at != records.end();) {
    const int64_t first = at->first.value();
    std::span<int8_t> types = arena.array<int8_t>(records.size());
    int64_t end = first;
    for (; at != records.end() && at->first.value() == end; ++at, ++end)
      types[static_cast<size_t>(end - first)] = static_cast<int8_t>(at->second.ack);
    types = types.first(static_cast<size_t>(end - first));
    batches[count++] = {first, end - 1, std::ranges::count(types, types[0]) == end - first ? types.first(1) : types};
  }
  return batches.first(count);
}

void RawShareConsumer::fill_limits(wire::ShareFetchRequest& request) {
  request.max_bytes = 0;
  if (call_->renews || call_->epoch == -1) return;
  const bool holds_records = std::ranges::any_of(held_, [](const auto& entry) { return !entry.second.empty(); });
  call_->records_max = 1 << prng_.below(7);
  call_->is_exact = prng_.chance(1, 2);
  request.max_wait_ms = prng_.chance(1, 8) ? 0 : static_cast<int32_t>(prng_.between(1, holds_records ? 300 : 800));
  request.min_bytes = 1;
  request.max_bytes = 1 << prng_.between(8, 20);
  request.max_records = call_->records_max;
  request.batch_size = static_cast<int32_t>(prng_.between(1, call_->records_max));
  request.share_acquire_mode = call_->is_exact ? 1 : 0;
}

// --- Responses

void RawShareConsumer::advance_session(ErrorCode error) {
  epoch_ = error == ErrorCode::none ? call_->epoch + 1 : 0;
  if (error == ErrorCode::none) return shares_.session_was_alive(session_, call_->sent);
  not_before_ = clock_.now() + kShareRetryPause / prng_.between(1, 20);
  if (is_local(error) || (is_session_error(error) && client_.connection_count() != connections_at_open_)) return;
  invariants_.report_violation(name_ + " has kept its connection and made no mistake, but got " +
                               std::string(error_name(error)));
}

void RawShareConsumer::read(const wire::ShareAcknowledgeResponse::Topic& topic) {
  for (const auto& partition : topic.partitions)
    settle(partition.partition_index, error_from_wire(partition.error_code));
}

void RawShareConsumer::read(const wire::ShareFetchResponse::Topic& topic) {
  const int16_t limit = shares_.rules().delivery_limit;
  int64_t count = 0;
  bool has_last_attempt = false;
  for (const auto& result : topic.partitions) {
    settle(result.partition_index, error_from_wire(result.acknowledge_error_code));
    for (const auto& range : result.acquired_records) {
      count += range.last_offset - range.first_offset + 1;
      has_last_attempt |= range.delivery_count == limit;
    }
    hold(result);
    const ErrorCode error = error_from_wire(result.error_code);
    if (error == ErrorCode::none) continue;
    if (!is_share_fetch_error(error)) invariants_.report_violation("a fetch got " + std::string(error_name(error)));
    shares_.fetch_failed(partition(result.partition_index), clock_.now());
    client_.client().metadata().refresh();
    not_before_ = clock_.now() + kShareRetryPause / prng_.between(1, 4);
    if (!call_->partitions.contains(result.partition_index)) epoch_ = 0;  // the next session is without it
  }
  if (count > call_->records_max && (call_->is_exact || call_->records_max == 0))
    invariants_.report_violation(name_ + " got more records than it had requested");
  if (count > call_->records_max) shares_.count("fetches rounded up to a batch");
  if (has_last_attempt && limit > 2 && count > 1)
    invariants_.report_violation(name_ + " got a last attempt together with other records");
}

void RawShareConsumer::hold(const wire::ShareFetchResponse::Partition& fetched) {
  const TopicPartition name = partition(fetched.partition_index);
  Invariants::Content content;
  invariants_.read({.partition = name, .records = Bytes::copy_of(fetched.records.view())}, content);
  Offset offset(0);
  for (const auto& range : fetched.acquired_records) {
    if (range.first_offset < offset.value()) invariants_.report_violation(name_ + " got ranges that do not ascend");
    for (offset = Offset(range.first_offset); offset.value() <= range.last_offset; offset = offset + 1) {
      Held& held = held_[fetched.partition_index][offset] = {std::nullopt, session_, Ack::gap, clock_.now()};
      const auto record = content.find(offset);
      if (record == content.end()) {
        shares_.count("gaps acquired");
        continue;
      }
      held.acquisition =
          shares_.acquired({name, offset, record->second, range.delivery_count, session_, {call_->sent, clock_.now()}});
      decide(held, record->second % kPoisonOneIn == 0);
    }
  }
}

void RawShareConsumer::decide(Held& held, bool is_poison) {
  held.ack = prng_.chance(1, 15) ? Ack::reject : Ack::accept;
  if (is_poison || prng_.chance(1, 8)) held.ack = Ack::release;
  if (quiescing_) return;
  if (prng_.chance(1, 30)) held.ack = Ack::renew;
  if (prng_.chance(1, held.ack == Ack::renew ? 2 : 30))
    held.due = clock_.now() + shares_.rules().lock / 100 * prng_.between(1, 150);
}

// Reports the outcome of a partition's acknowledgements. Some of those in doubt are sent again.
void RawShareConsumer::settle(int32_t index, ErrorCode error) {
  const auto found = call_->partitions.find(index);
  if (found == call_->partitions.end()) return;
  const bool is_refused = !call_->is_on_wire || is_session_error(error) || error == ErrorCode::invalid_record_state ||
                          error == ErrorCode::invalid_request;
  const Outcome failure = is_refused ? Outcome::refused : Outcome::unknown;
  const Outcome outcome = error == ErrorCode::none ? Outcome::confirmed : failure;
  const bool repeats = outcome == Outcome::unknown && prng_.chance(2, 3);
  for (auto& [offset, held] : std::exchange(found->second, {})) {
    if (!held.acquisition) continue;
    shares_.acknowledged(*held.acquisition, held.ack, {call_->sent, clock_.now()}, outcome);
    if (outcome == Outcome::confirmed && held.session != session_) shares_.count("acknowledgements without effect");
    const bool is_renewed = outcome == Outcome::confirmed && held.ack == Ack::renew;
    if (is_renewed) decide(held, false);
    if (is_renewed || repeats) held_[index].emplace(offset, held);
  }
}

void RawShareConsumer::end_call(ErrorCode error) {
  for (const auto& [index, records] : call_->partitions) {
    if (error == ErrorCode::none && !records.empty())
      invariants_.report_violation(name_ + " got no response to the acknowledgements of " + partition(index).text());
    settle(index, error);
  }
  // The request may still arrive. It would end or advance this member's next session, so that needs another member id.
  if (is_local(error) && call_->is_on_wire) ++incarnation_;
  // A fetch may also acquire records then.
  if (is_local(error) && call_->records_max > 0) {
    for (const int32_t index : fetched_) shares_.fetch_failed(partition(index), clock_.now() + Duration::from_s(1));
  }
  call_.reset();
}

}  // namespace ottla::sim
