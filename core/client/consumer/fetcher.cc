#include "core/client/consumer/fetcher.h"

#include <algorithm>

#include "core/protocol/wire/messages/01_fetch.h"
#include "core/protocol/wire/messages/02_list_offsets.h"

namespace ottla {

namespace {

constexpr Duration kResetTimeout = Duration::from_s(10);
constexpr Duration kPreferredReplicaLease = Duration::from_s(5);  // then it fetches from the leader again

// The broker has evicted the fetch session. The next fetch begins a new one, and no records are lost.
bool is_session_error(ErrorCode error) {
  return error == ErrorCode::fetch_session_id_not_found || error == ErrorCode::invalid_fetch_session_epoch ||
         error == ErrorCode::fetch_session_topic_id_error || error == ErrorCode::inconsistent_topic_id;
}

}  // namespace

BytesView whole_batches(BytesView bytes) {
  BytesView rest = bytes;
  while (!rest.empty()) {
    const auto batch = BatchView::first_of(rest);
    if (!batch.ok()) {
      const bool is_partial = batch.error().kind == BatchErrorKind::truncated && rest.size() < bytes.size();
      return is_partial ? bytes.first(bytes.size() - rest.size()) : bytes;
    }
    rest = rest.from(batch->size());
  }
  return bytes;
}

void Fetcher::assign(const TopicPartition& partition, std::optional<Offset> from, std::optional<Offset> end,
                     LeaderEpoch epoch) {
  OTTLA_ASSERT(from || options_.reset);
  metadata_.need_topic(partition.topic);
  drop_fetched(partition);
  FetchState& fetch_state = fetch_states_[partition];
  fetch_state = FetchState();
  if (from) fetch_state.position = {*from, epoch};
  fetch_state.end = end;
  fetch_state.needs_validation = epoch != kNoLeaderEpoch;
  fetch_state.generation = next_generation_++;
}

void Fetcher::remove(const TopicPartition& partition) {
  fetch_states_.erase(partition);
  drop_fetched(partition);
}

void Fetcher::drop_fetched(const TopicPartition& partition) {
  std::erase_if(buffer_, [&](const CompletedFetch& fetched) {
    const bool drops = fetched.partition == partition;
    if (drops) buffer_size_ -= fetched.records.size();
    return drops;
  });
}

std::optional<Offset> Fetcher::position(const TopicPartition& partition) const {
  const auto found = fetch_states_.find(partition);
  if (found == fetch_states_.end() || !found->second.position) return std::nullopt;
  return found->second.position->offset;
}

std::optional<Offset> Fetcher::end_offset(const TopicPartition& partition) const {
  const auto found = last_responses_.find(partition);
  return found == last_responses_.end() ? std::nullopt : std::optional(found->second.end);
}

bool Fetcher::was_recreated(const TopicPartition& partition, const TopicId& id) const {
  const auto found = last_responses_.find(partition);
  return found != last_responses_.end() && !found->second.topic_id.is_zero() && found->second.topic_id != id;
}

bool Fetcher::is_held(const TopicPartition& partition, Offset position) const {
  const auto found = held_from_.find(partition);
  return found != held_from_.end() && position >= found->second;
}

bool Fetcher::has_buffered() const {
  return std::ranges::any_of(buffer_,
                             [&](const auto& fetched) { return !is_held(fetched.partition, fetched.position); });
}

bool Fetcher::awaits_response() const {
  return pending_resets_ > 0 ||
         std::ranges::any_of(sessions_, [](const auto& session) { return session.second.in_flight; });
}

bool Fetcher::take(CompletedFetch& fetched) {
  const auto at = std::ranges::find_if(
      buffer_, [&](const auto& buffered) { return !is_held(buffered.partition, buffered.position); });
  if (at == buffer_.end()) return false;
  fetched = std::move(*at);
  buffer_.erase(at);
  buffer_size_ -= fetched.records.size();
  return true;
}

void Fetcher::put_back(CompletedFetch fetched) {
  buffer_size_ += fetched.records.size();
  buffer_.push_front(std::move(fetched));
}

void Fetcher::fail_partition(const TopicPartition& partition, FetchState& fetch_state, ErrorCode error) {
  ++failures_;
  fetch_state.has_failed = true;
  CompletedFetch& fetched = buffer_.emplace_back();
  fetched.partition = partition;
  fetched.error = error;
  fetched.position = position(partition).value_or(Offset(0));
}

void Fetcher::tick() {
  for (auto& [partition, fetch_state] : fetch_states_) {
    const ClientPartition* known = metadata_.find(partition);
    if (known == nullptr && !fetch_state.has_failed) {
      metadata_.need_partition(partition);
      const ErrorCode topic_error = metadata_.topic_error(partition.topic);
      if (topic_error != ErrorCode::none) fail_partition(partition, fetch_state, topic_error);
    }
    if (!fetch_state.position && !fetch_state.resetting && !fetch_state.has_failed &&
        fetch_state.not_before <= network_.now())
      reset_position(partition, fetch_state);
    if (known != nullptr) sessions_.try_emplace(source_of(fetch_state, *known));
  }
  // If held records fill the buffer, the other partitions still get one fetch at a time.
  if (buffer_size_ >= options_.buffer_size_max && has_buffered()) return;
  for (auto& [broker, session] : sessions_) {
    if (!session.in_flight && session.not_before <= network_.now() && network_.ready(broker)) fetch(broker, session);
  }
}

Instant Fetcher::next_deadline() const {
  Instant next = Instant::never();
  const Instant now = network_.now();
  for (const auto& [partition, fetch_state] : fetch_states_) {
    if (fetch_state.not_before > now) next = std::min(next, fetch_state.not_before);
    if (fetch_state.preferred_replica_until > now) next = std::min(next, fetch_state.preferred_replica_until);
  }
  for (const auto& [broker, session] : sessions_) {
    if (session.not_before > now) next = std::min(next, session.not_before);
  }
  return next;
}

BrokerId Fetcher::source_of(const FetchState& fetch_state, const ClientPartition& known) const {
  return fetch_state.preferred_replica != kNoBroker && network_.now() < fetch_state.preferred_replica_until
             ? fetch_state.preferred_replica
             : known.leader;
}

void Fetcher::reset_position(const TopicPartition& partition, FetchState& fetch_state) {
  fetch_state.resetting = true;
  ++pending_resets_;
  const auto done = [this, partition, generation = fetch_state.generation](const OffsetOutcome& outcome) {
    --pending_resets_;
    const auto found = fetch_states_.find(partition);
    if (found == fetch_states_.end() || found->second.generation != generation) return;
    found->second.resetting = false;
    if (outcome.error == ErrorCode::none) {
      found->second.position = {outcome.offset, outcome.epoch};
    } else {
      found->second.not_before = network_.now() + options_.retry_backoff;
    }
  };
  admin_.list_offset(partition, *options_.reset, kResetTimeout, done);
}

void Fetcher::fetch(BrokerId broker, Session& session) {
  const auto version = network_.version_for<wire::FetchRequest>(broker, 17);
  if (!version) return;
  constexpr wire::Version kRackIdMinVersion = 11;
  constexpr wire::Version kLastFetchedEpochMinVersion = 12;
  const bool sessions = options_.sessions && *version >= 7;
  if (!sessions) session.partitions.clear();
  RequestedPositions requested;
  std::map<TopicPartition, SessionPartition> wanted;
  bool waits = false;  // for records that are still to come
  bool needs_leader = false;
  bool has_new = false;
  for (auto& [partition, fetch_state] : fetch_states_) {
    const ClientPartition* known = metadata_.find(partition);
    if (known == nullptr || source_of(fetch_state, *known) != broker || !fetch_state.position || fetch_state.has_failed)
      continue;
    OffsetAndEpoch position = *fetch_state.position;
    const bool is_at_end = fetch_state.end && position.offset >= *fetch_state.end;
    if (fetch_state.not_before > network_.now() || (is_at_end && !fetch_state.needs_validation)) continue;
    if (buffer_size_ >= options_.buffer_size_max && is_held(partition, position.offset)) continue;
    const TopicId id = metadata_.find(partition.topic)->id;
    if (*version >= 13 && id.is_zero()) continue;
    waits |= !fetch_state.end;
    has_new |= !std::exchange(fetch_state.was_requested, true);
    // A follower cannot tell whether there is anything left before an end.
    needs_leader |= std::exchange(fetch_state.needs_leader, false) || fetch_state.end.has_value();
    requested[partition] = {position, fetch_state.generation};
    // A stale leader would call a later epoch out of range. The epochs of a deleted topic say nothing about a new one.
    if (position.epoch > known->leader_epoch || was_recreated(partition, id)) position.epoch = kNoLeaderEpoch;
    wanted[partition] = {position, known->leader_epoch, id};
  }
  if (wanted.empty()) return;

  std::vector<wire::FetchRequest::Partition> partitions;
  std::vector<wire::FetchRequest::Topic> topics;
  std::vector<int32_t> gone;
  std::vector<wire::FetchRequest::ForgottenTopic> forgotten;
  partitions.reserve(wanted.size());
  gone.reserve(session.partitions.size());
  const bool incremental = sessions && session.epoch > 0;
  for (const auto& [partition, now] : wanted) {
    const auto before = session.partitions.find(partition);
    if (incremental && before != session.partitions.end() && before->second == now) continue;
    if (topics.empty() || topics.back().topic.view() != partition.topic) {
      topics.emplace_back();
      topics.back().topic = std::string_view(partition.topic);
      topics.back().topic_id = now.topic_id;
      topics.back().partitions = std::span(partitions.data() + partitions.size(), 0);
    }
    wire::FetchRequest::Partition& part = partitions.emplace_back();
    part.partition = partition.partition.value();
    part.current_leader_epoch = now.leader_epoch.value();
    part.fetch_offset = now.position.offset.value();
    if (*version >= kLastFetchedEpochMinVersion) part.last_fetched_epoch = now.position.epoch.value();
    part.partition_max_bytes = options_.partition_bytes_max;
    ++topics.back().partitions.count;
  }
  for (const auto& [partition, before] : session.partitions) {
    const auto still = wanted.find(partition);
    // Sessions know topics by their ids. So a topic that was deleted and created again is another one.
    if (!incremental || (still != wanted.end() && still->second.topic_id == before.topic_id)) continue;
    wire::FetchRequest::ForgottenTopic& topic = forgotten.emplace_back();
    topic.topic = std::string_view(partition.topic);
    topic.topic_id = before.topic_id;
    gone.push_back(partition.partition.value());
    topic.partitions = std::span(&gone.back(), 1);
  }
  wire::FetchRequest request;
  if (has_new && options_.first_fetch_at_once) waits = false;
  request.max_wait_ms = waits ? static_cast<int32_t>(options_.wait_max.ms()) : 0;
  request.min_bytes = options_.bytes_min;
  request.max_bytes = options_.bytes_max;
  request.isolation_level = options_.read_committed ? 1 : 0;
  request.session_id = sessions ? session.id : 0;
  request.session_epoch = sessions ? session.epoch : -1;
  request.topics = topics;
  request.forgotten_topics_data = forgotten;
  if (*version >= kRackIdMinVersion && !needs_leader) request.rack_id = std::string_view(options_.rack);
  session.in_flight = network_.send(
      broker, request, *version,
      [this, broker, requested](const ClientResponse& raw_response) { on_response(broker, raw_response, requested); },
      Duration::from_ms(request.max_wait_ms));
  session.partitions = std::move(wanted);
}

void Fetcher::on_response(BrokerId broker, const ClientResponse& raw_response, const RequestedPositions& requested) {
  Session& session = sessions_[broker];
  session.in_flight = false;
  wire::Arena arena;
  wire::FetchResponse response;
  ErrorCode error = raw_response.error;
  if (error == ErrorCode::none) {
    error = raw_response.read(arena, response) ? error_from_wire(response.error_code) : ErrorCode::malformed;
  }
  if (error != ErrorCode::none) {
    ++failures_;
    session.id = session.epoch = 0;
    session.partitions.clear();
    if (!is_session_error(error)) session.not_before = network_.now() + options_.retry_backoff;
    if (needs_metadata_refresh(error)) metadata_.refresh();
    for (const auto& [partition, position] : requested) {
      const auto fetch_state = fetch_states_.find(partition);
      if (fetch_state != fetch_states_.end() && fetch_state->second.preferred_replica == broker)
        fetch_state->second.preferred_replica = kNoBroker;
    }
    return;
  }
  session.id = response.session_id;
  session.epoch = response.session_id == 0 ? 0 : session.epoch == INT32_MAX ? 1 : session.epoch + 1;
  bool is_empty = true;
  for (const auto& topic : response.responses) {
    for (const auto& data : topic.partitions) is_empty &= data.records.or_empty().view().empty();
  }
  for (const auto& topic : response.responses) {
    const std::string* name = raw_response.version >= 13 ? metadata_.name_of(topic.topic_id) : nullptr;
    if (raw_response.version >= 13 && name == nullptr) continue;
    for (const auto& data : topic.partitions) {
      CompletedFetch fetched;
      fetched.partition = {name != nullptr ? *name : std::string(topic.topic.view()),
                           PartitionIndex(data.partition_index)};
      fetched.error = error_from_wire(data.error_code);
      fetched.checks_crcs = options_.checks_crcs;
      fetched.source = broker;
      fetched.high_watermark = Offset(data.high_watermark);
      fetched.log_start = Offset(data.log_start_offset);
      if (fetched.error == ErrorCode::none && data.diverging_epoch.end_offset >= 0) {
        fetched.error = ErrorCode::offset_out_of_range;
        fetched.truncated_to = {Offset(data.diverging_epoch.end_offset), LeaderEpoch(data.diverging_epoch.epoch)};
      }
      for (const auto& transaction : data.aborted_transactions.or_empty()) {
        fetched.aborted.push_back({ProducerId(transaction.producer_id), Offset(transaction.first_offset)});
      }
      fetched.records = raw_response.frame.slice_of(whole_batches(data.records.or_empty().view()));
      const TopicPartition partition = fetched.partition;
      const auto fetch_state = fetch_states_.find(partition);
      if (fetch_state != fetch_states_.end() && data.preferred_read_replica >= 0) {
        fetch_state->second.preferred_replica = BrokerId(data.preferred_read_replica);
        fetch_state->second.preferred_replica_until = network_.now() + kPreferredReplicaLease;
        continue;
      }
      const bool is_preferred_replica =
          fetch_state != fetch_states_.end() && fetch_state->second.preferred_replica == broker;
      if (is_preferred_replica && fetched.error != ErrorCode::none) {
        fetch_state->second.preferred_replica = kNoBroker;  // the error may come from the follower's lag
        fetch_state->second.needs_leader = fetched.error == ErrorCode::offset_out_of_range;
        continue;
      }
      const int64_t end = options_.read_committed ? data.last_stable_offset : data.high_watermark;
      if (fetched.error == ErrorCode::none && end >= 0 && requested.contains(partition))
        last_responses_[partition] = {Offset(end), topic.topic_id};
      fetched.is_drained = is_empty && fetched.error == ErrorCode::none && !is_preferred_replica;
      if (requested.contains(partition) && may_be_loading(fetched, Offset(end))) {
        confirm_drained(std::move(fetched), requested.at(partition));
      } else {
        on_partition_data(partition, std::move(fetched), requested);
      }
    }
  }
}

// An empty response below the end means that compaction has removed the last batches. But it also means that the broker
// is still loading them from tiered storage, and a reader that took that for its end would skip them.
bool Fetcher::may_be_loading(const CompletedFetch& fetched, Offset readable_end) const {
  constexpr wire::Version kLocalStartMinVersion = 8;
  const auto found = fetch_states_.find(fetched.partition);
  if (!fetched.is_drained || found == fetch_states_.end()) return false;
  const FetchState& fetch_state = found->second;
  return fetch_state.position && fetch_state.end &&
         fetch_state.position->offset < std::min(readable_end, *fetch_state.end) &&
         network_.version_for<wire::ListOffsetsRequest>(fetched.source).value_or(0) >= kLocalStartMinVersion;
}

// The response counts only if the same leader has the position on its disk. The partition is not fetched meanwhile.
void Fetcher::confirm_drained(CompletedFetch fetched, RequestedPosition requested) {
  constexpr Timestamp kOffsetEarliestLocal = Timestamp::from_ms(-4);
  const TopicPartition partition = fetched.partition;
  FetchState& fetch_state = fetch_states_.at(partition);
  const ClientPartition* led = metadata_.find(partition);
  if (fetch_state.generation != requested.generation || led == nullptr || led->leader != fetched.source) return;
  fetch_state.not_before = Instant::never();
  ++pending_resets_;
  const auto done = [this, fetched = std::move(fetched), requested,
                     epoch = led->leader_epoch](const OffsetOutcome& local_start) {
    --pending_resets_;
    const auto found = fetch_states_.find(fetched.partition);
    if (found == fetch_states_.end() || found->second.generation != requested.generation) return;
    const bool is_known = local_start.error == ErrorCode::none;
    found->second.not_before = network_.now() + (is_known ? Duration() : options_.retry_backoff);
    const ClientPartition* known = metadata_.find(fetched.partition);
    if (is_known && local_start.offset <= requested.position.offset && known != nullptr &&
        known->leader == fetched.source && known->leader_epoch == epoch)
      on_partition_data(fetched.partition, CompletedFetch(fetched), {{fetched.partition, requested}});
  };
  admin_.list_offset(partition, kOffsetEarliestLocal, kResetTimeout, done);
}

void Fetcher::on_partition_data(const TopicPartition& partition, CompletedFetch&& fetched,
                                const RequestedPositions& requested) {
  const auto state_it = fetch_states_.find(partition);
  const auto requested_at = requested.find(partition);
  if (state_it == fetch_states_.end() || requested_at == requested.end()) return;
  FetchState& fetch_state = state_it->second;
  if (fetch_state.generation != requested_at->second.generation) return;  // the caller has assigned it again meanwhile
  // When the leader changes, both brokers may return the same offset.
  if (fetch_state.position != requested_at->second.position) return;
  fetched.position = fetch_state.position->offset;
  if (fetched.truncated_to && fetched.truncated_to->offset >= fetched.position) {
    // The leader does not know the epoch, which had no records or has lost them to compaction. An unclean leader
    // whose earlier epoch reaches past the position answers the same, and is not detected.
    fetch_state.position->epoch = fetched.truncated_to->epoch;
    return;
  }
  if (fetched.error == ErrorCode::none) {
    fetch_state.needs_validation = false;
    fetched.for_each_position([&](OffsetAndEpoch next) { fetch_state.position = next; });
    if (fetched.is_drained && fetch_state.end) fetch_state.position = OffsetAndEpoch{*fetch_state.end};
  } else {
    ++failures_;
    fetched.records = Bytes();
    if (fetched.error == ErrorCode::offset_out_of_range && options_.reset) {
      fetch_state.position = fetched.truncated_to;
    } else if (is_retriable(fetched.error)) {
      fetch_state.not_before = network_.now() + options_.retry_backoff;
      if (needs_metadata_refresh(fetched.error)) metadata_.refresh();
      return;
    } else {
      fetch_state.has_failed = true;
    }
  }
  buffer_size_ += fetched.records.size();
  buffer_.push_back(std::move(fetched));
}

Offset CompletedFetch::next() const {
  Offset next = position;
  for_each_position([&](OffsetAndEpoch after) { next = after.offset; });
  return next;
}

bool AbortedBatches::contain(const BatchView& batch) {
  const auto covers = [&](const FetchedAbortedTransaction& transaction) {
    return transaction.producer == batch.producer_id() && transaction.first <= batch.base_offset();
  };
  if (left_.empty() || !batch.attributes().transactional()) return false;
  if (batch.attributes().control()) {
    std::erase_if(left_, covers);  // the marker ends the transaction; the producer's next batch belongs to another one
    return false;
  }
  return std::any_of(left_.begin(), left_.end(), covers);
}

}  // namespace ottla
