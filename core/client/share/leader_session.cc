#include "core/client/share/leader_session.h"

#include <algorithm>
#include <utility>

#include "core/protocol/wire/messages/79_share_acknowledge.h"

namespace ottla {
namespace {

constexpr Duration kAcknowledgementLinger = Duration::from_ms(10);  // for a fetch that carries it
constexpr int32_t kCloseSessionEpoch = -1;
constexpr int8_t kRecordLimitMode = 1;

bool ranges_ascend(const wire::Array<wire::ShareFetchResponse::AcquiredRecords>& ranges) {
  int64_t last = -1;
  return std::all_of(ranges.begin(), ranges.end(), [&](const auto& range) {
    return std::exchange(last, range.last_offset) < range.first_offset && range.first_offset <= last &&
           last < INT64_MAX;
  });
}

template <class Batch>
std::span<Batch> acknowledgement_batches(const std::vector<HeldRecords::Acknowledgement>& all, wire::Arena& arena) {
  const auto batches = arena.array<Batch>(all.size());
  const auto types = arena.array<int8_t>(all.size());
  for (size_t i = 0; i < all.size(); ++i) {
    const bool is_unstarted = all[i].outcome == HeldRecords::Outcome::unstarted;
    types[i] = static_cast<int8_t>(is_unstarted ? HeldRecords::Outcome::release : all[i].outcome);
    batches[i] = {all[i].first.value(), all[i].end.value() - 1, types.subspan(i, 1), is_unstarted,
                  std::string_view(all[i].reason)};
  }
  return batches;
}

}  // namespace

// --- Requests

template <class Message>
void LeaderSession::add_topics(Message& request, wire::Arena& arena, bool fetches) {
  const auto topics = arena.array<typename Message::Topic>(partitions_.size());
  const auto parts = arena.array<typename Message::Partition>(partitions_.size());
  size_t topic_count = 0;
  size_t count = 0;
  for (auto& [name, partition] : partitions_) {
    if (partition.sent.empty() && !(fetches && partition.is_wanted && !partition.is_in_session)) continue;
    partition.is_in_session |= fetches;  // a fetch adds every partition that it names
    if (topic_count == 0 || topics[topic_count - 1].topic_id != partition.topic_id)
      topics[topic_count++] = {partition.topic_id, parts.subspan(count, 0)};
    parts[count++] = {name.partition.value(),
                      acknowledgement_batches<typename Message::AcknowledgementBatch>(partition.sent, arena)};
    ++topics[topic_count - 1].partitions.count;
  }
  request.topics = topics.first(topic_count);
}

template <class Response, class Message>
void LeaderSession::send(Request kind, Message& request, Duration wait) {
  request.group_id = std::string_view(options_.member.group);
  request.member_id = std::string_view(options_.member.id);
  request.share_session_epoch = kind == Request::close ? kCloseSessionEpoch : epoch_;
  const auto handler = [this](const ClientResponse& raw_response) { on_response<Response>(raw_response); };
  if (network_.version_for<Message>(leader_, kVersion) == kVersion &&
      network_.send(leader_, request, kVersion, handler, wait)) {
    in_flight_ = kind;
    return;
  }
  reset(ErrorCode::unsupported_version);
  back_off(ErrorCode::unsupported_version, {});
}

bool LeaderSession::can_fetch() { return not_before_ <= network_.now() && can_send(); }

void LeaderSession::fetch(const Partitions& wanted, int32_t count_max, Duration wait) {
  const bool was_recreated = std::ranges::any_of(wanted, [this](const auto& entry) {
    const auto at = partitions_.find(entry.first);
    return at != partitions_.end() && at->second.topic_id != entry.second;
  });
  if (was_recreated) reset(ErrorCode::unknown_topic_id);
  for (const auto& [name, topic_id] : wanted) partitions_.try_emplace(name, Partition{.topic_id = topic_id});
  if (flush_at_ != Instant::never()) wait = Duration();
  stage_acknowledgements();

  wire::Arena arena;
  std::vector<wire::ShareFetchRequest::ForgottenTopic> forgotten;
  for (auto& [name, partition] : partitions_) {
    partition.is_wanted = wanted.contains(name);
    if (partition.is_wanted || !partition.sent.empty() || !std::exchange(partition.is_in_session, false)) continue;
    forgotten.push_back({partition.topic_id, arena.single(name.partition.value())});
  }
  wire::ShareFetchRequest request;
  add_topics(request, arena, true);
  request.forgotten_topics_data = forgotten;
  request.max_wait_ms = static_cast<int32_t>(wait.ms());
  request.min_bytes = 1;
  request.max_bytes = options_.fetcher.bytes_max;
  request.max_records = request.batch_size = count_max;
  request.share_acquire_mode = kRecordLimitMode;
  send<wire::ShareFetchResponse>(Request::fetch, request, wait);
}

void LeaderSession::stage_acknowledgements() {
  for (auto& [name, partition] : partitions_) partition.sent = partition.held.take_acknowledgements();
  first_sent_ = std::exchange(first_unsent_, kNoSequence);
  flush_at_ = Instant::never();
}

void LeaderSession::stage_renewals() {
  for (auto& [name, partition] : partitions_) {
    for (const HeldRecords::Lock& lock : partition.held.locks())
      partition.sent.push_back({lock.first, lock.end, HeldRecords::Outcome::renew});
  }
  renew_at_ = network_.now() + lock_duration_ / 2;
}

// Renewals have a request to themselves. A group may forbid them, and the leader would refuse the rest with them.
void LeaderSession::send_acknowledge(Request kind) {
  kind == Request::renew ? stage_renewals() : stage_acknowledgements();
  wire::Arena arena;
  wire::ShareAcknowledgeRequest request;
  request.is_renew_ack = kind == Request::renew;
  add_topics(request, arena, false);
  send<wire::ShareAcknowledgeResponse>(kind, request, Duration());
}

void LeaderSession::flush(bool at_once) {
  const bool is_due = at_once ? flush_at_ != Instant::never() : flush_at_ <= network_.now();
  if (is_due && can_send()) send_acknowledge(Request::acknowledge);
}

bool LeaderSession::close() {
  // A fetch that only waits for records ends with its connection.
  if (is_fetching()) return first_sent_ == kNoSequence && first_unsent_ == kNoSequence && held_count() == 0;
  if (epoch_ != 0 && can_send()) {
    // The end of the session would release them, too. But only the response to a release tells which ones have died.
    for (auto& [name, partition] : partitions_)
      partition.held.acknowledge(Offset(0), Offset(INT64_MAX), HeldRecords::Outcome::release,
                                 "its worker closed without finishing it");
    send_acknowledge(Request::close);
  }
  return epoch_ == 0;
}

// --- Responses

template <class Response>
void LeaderSession::on_response(const ClientResponse& raw_response) {
  const Request kind = *std::exchange(in_flight_, std::nullopt);
  wire::Arena arena;
  Response response;
  ErrorCode error = raw_response.error == ErrorCode::none ? ErrorCode::malformed : raw_response.error;
  if (raw_response.read(arena, response)) error = error_from_wire(response.error_code);
  if (error != ErrorCode::none) {
    reset(error);
    return back_off(error, {});
  }
  epoch_ = kind == Request::close ? 0 : epoch_ == INT32_MAX ? 1 : epoch_ + 1;
  if (response.acquisition_lock_timeout_ms > 0)
    lock_duration_ = Duration::from_ms(response.acquisition_lock_timeout_ms);
  for (const auto& topic : response.responses) {
    for (const auto& data : topic.partitions) {
      Entry* entry = find(topic.topic_id, data.partition_index);
      if (entry == nullptr) continue;
      if (data.ottla_dropped_count > 0)
        report_dropped(*entry, data.ottla_dropped_count, Offset(data.ottla_dropped_last));
      if constexpr (std::is_same_v<Response, wire::ShareFetchResponse>) {
        on_acknowledged(*entry, error_from_wire(data.acknowledge_error_code), kind);
        on_fetched(*entry, data, raw_response.frame);
      } else {
        on_acknowledged(*entry, error_from_wire(data.error_code), kind);
      }
    }
  }
  for (Entry& entry : partitions_) lose_sent(entry, ErrorCode::malformed);  // the response has left them out
  first_sent_ = kNoSequence;
  if (kind == Request::close) partitions_.clear();
}

LeaderSession::Entry* LeaderSession::find(const TopicId& topic_id, int32_t index) {
  auto at = std::ranges::find_if(partitions_, [&](const Entry& entry) { return entry.second.topic_id == topic_id; });
  if (at != partitions_.end()) at = partitions_.find({at->first.topic, PartitionIndex(index)});
  return at == partitions_.end() ? nullptr : &*at;
}

void LeaderSession::on_acknowledged(Entry& entry, ErrorCode error, Request kind) {
  if (entry.second.sent.empty()) return;
  if (needs_metadata_refresh(error)) return lose_all(entry, error);
  if (error != ErrorCode::none) return lose_sent(entry, error);
  if (kind == Request::renew) entry.second.held.renew(network_.now() + lock_duration_);
  entry.second.sent.clear();
}

void LeaderSession::report_dropped(const Entry& entry, int64_t count, Offset last) {
  const auto& sent = entry.second.sent;
  const auto of_last = std::ranges::upper_bound(sent, last, {}, &HeldRecords::Acknowledgement::end);
  listener_.on_dropped({entry.first, count, last, of_last == sent.end() ? std::string() : of_last->reason});
}

void LeaderSession::on_fetched(Entry& entry, const wire::ShareFetchResponse::Partition& data, const Bytes& frame) {
  const auto& ranges = data.acquired_records;
  const ErrorCode error = ranges_ascend(ranges) ? error_from_wire(data.error_code) : ErrorCode::malformed;
  if (error == ErrorCode::not_leader_or_follower) lose_all(entry, error);
  if (error != ErrorCode::none) return back_off(error, entry.first.topic);
  if (ranges.empty()) return;
  const Instant now = network_.now();
  for (const auto& range : ranges)
    entry.second.held.add({Offset(range.first_offset), Offset(range.last_offset + 1), now, now + lock_duration_});
  renew_at_ = std::min(renew_at_, now + lock_duration_ / 2);
  CompletedFetch fetched;
  fetched.partition = entry.first;
  fetched.position = Offset(ranges[0].first_offset);
  fetched.records = frame.slice_of(whole_batches(data.records.view()));
  fetched.checks_crcs = options_.fetcher.checks_crcs;
  listener_.on_acquired({leader_, std::move(fetched), {ranges.begin(), ranges.end()}});
}

void LeaderSession::back_off(ErrorCode error, std::string_view topic) {
  not_before_ = network_.now() + options_.fetcher.retry_backoff;
  listener_.on_error(error, topic);
}

// --- Locks

int64_t LeaderSession::acknowledge(const TopicPartition& partition, Offset first, Offset end,
                                   HeldRecords::Outcome outcome, uint64_t sequence, std::string_view reason) {
  const auto at = partitions_.find(partition);
  const int64_t count = at == partitions_.end() ? 0 : at->second.held.acknowledge(first, end, outcome, reason);
  if (count == 0) return 0;
  first_unsent_ = std::min(first_unsent_, sequence);
  flush_at_ = std::min(flush_at_, network_.now() + kAcknowledgementLinger);
  return count;
}

bool LeaderSession::holds(const TopicPartition& partition, Offset offset) const {
  const auto at = partitions_.find(partition);
  return at != partitions_.end() && at->second.held.contains(offset);
}

int64_t LeaderSession::held_count() const {
  int64_t count = 0;
  for (const auto& [name, partition] : partitions_) count += partition.held.count();
  return count;
}

void LeaderSession::tick() {
  if (epoch_ != 0 && !is_connected()) reset(ErrorCode::transport);
  if (in_flight_) return;
  for (Entry& entry : partitions_) check_locks(entry);
  if (held_count() == 0) renew_at_ = Instant::never();
  if (renew_at_ <= network_.now() && can_send()) send_acknowledge(Request::renew);
}

// An expired lock is forgotten, because its acknowledgement would make the leader refuse the others of its request.
void LeaderSession::check_locks(Entry& entry) {
  HeldRecords& held = entry.second.held;
  for (size_t i = held.locks().size(); i-- > 0;) {
    const HeldRecords::Lock lock = held.locks()[i];
    if (lock.expires_at <= network_.now()) {
      listener_.on_lost({entry.first, lock.first, held.forget(lock.first, lock.end), ErrorCode::invalid_record_state,
                         "The lock has expired, because it could not be renewed."});
    } else if (lock.acquired_at + options_.hold_max <= network_.now()) {
      const int64_t count = acknowledge(entry.first, lock.first, lock.end, HeldRecords::Outcome::release, kNoSequence,
                                        "it took longer than max.poll.interval.ms");
      listener_.on_lost({entry.first, lock.first, count, ErrorCode::invalid_record_state,
                         "The record was not acknowledged within max.poll.interval.ms."});
    }
  }
}

Instant LeaderSession::next_deadline() const {
  Instant next = Instant::never();
  const auto consider = [&](Instant at) {
    if (at > network_.now()) next = std::min(next, at);  // what is overdue waits for the network
  };
  for (const Instant at : {flush_at_, renew_at_, not_before_}) consider(at);
  for (const auto& [name, partition] : partitions_) {
    for (const HeldRecords::Lock& lock : partition.held.locks())
      consider(std::min(lock.expires_at, lock.acquired_at + options_.hold_max));
  }
  return next;
}

// A lock whose renewal has failed lasts until it expires.
void LeaderSession::lose_sent(Entry& entry, ErrorCode error) {
  const auto sent = std::exchange(entry.second.sent, {});
  int64_t count = 0;
  for (const auto& acknowledgement : sent) {
    if (acknowledgement.outcome != HeldRecords::Outcome::renew && acknowledgement.outcome != HeldRecords::Outcome::gap)
      count += acknowledgement.end - acknowledgement.first;
  }
  if (count > 0) listener_.on_lost({entry.first, sent.front().first, count, error, error_info(error).description});
}

void LeaderSession::lose_all(Entry& entry, ErrorCode error) {
  lose_sent(entry, error);
  entry.second.held.acknowledge(Offset(0), Offset(INT64_MAX), HeldRecords::Outcome::release);
  entry.second.sent = entry.second.held.take_acknowledgements();
  lose_sent(entry, error);
}

void LeaderSession::reset(ErrorCode error) {
  for (Entry& entry : partitions_) lose_all(entry, error);
  partitions_.clear();
  epoch_ = 0;
  first_unsent_ = first_sent_ = kNoSequence;
  flush_at_ = renew_at_ = Instant::never();
}

}  // namespace ottla
