#include "core/client/consumer/group_consumer.h"

#include <algorithm>
#include <utility>

#include "core/client/network/denial.h"
namespace ottla {
namespace {

constexpr Duration kCommitTimeout = Duration::from_s(5);
constexpr Duration kCommitBackoff = Duration::from_ms(100);  // between auto-commits of an idle consumer
constexpr size_t kRetainedSizeMax = size_t{8} << 20;
constexpr size_t kRetainedCountMax = 1024;

FetcherOptions group_fetcher_options(FetcherOptions options, bool is_unbounded) {
  options.reset.reset();            // the consumer applies auto.offset.reset itself
  options.sessions = is_unbounded;  // a bounded read needs empty partitions in the response too
  return options;
}

// The member was fenced, or its generation or its group is gone. So others will read again what was not committed.
bool is_membership_error(ErrorCode error) {
  return error == ErrorCode::unknown_member_id || error == ErrorCode::illegal_generation ||
         error == ErrorCode::stale_member_epoch || error == ErrorCode::fenced_member_epoch ||
         error == ErrorCode::rebalance_in_progress || error == ErrorCode::group_id_not_found;
}

}  // namespace

GroupConsumer::GroupConsumer(ClientNetwork& network, ClientMetadata& metadata, ClientAdmin& admin,
                             GroupConsumerOptions options)
    : options_(std::move(options)),
      network_(network),
      metadata_(&metadata),
      admin_(admin),
      member_(network, metadata, admin, options_.member),
      fetcher_(network, metadata, admin, group_fetcher_options(options_.fetcher, options_.is_unbounded)) {}

void GroupConsumer::tick() {
  if (!last_poll_) {  // the first tick
    last_poll_ = network_.now();
    next_commit_ = network_.now() + options_.commit_interval;
  }
  member_.tick();
  fetcher_.tick();
  check_lost();
  check_topics();
  if (member_state_ == MemberState::joined) reconcile_assignment();
  const bool is_due = options_.auto_commit && next_commit_ <= network_.now();
  if (!committing_ && (is_due || !queued_commits_.empty())) commit_next();
  check_poll_timeout();
}

Instant GroupConsumer::next_deadline() const {
  if (!last_poll_) return network_.now();
  Instant next = std::min(member_.next_deadline(), fetcher_.next_deadline());
  if (options_.auto_commit && !committing_) next = std::min(next, next_commit_);
  if (revoke_deadline_) next = std::min(next, *revoke_deadline_);
  if (member_state_ == MemberState::joined && !manual_assignment() && !is_caller_waiting_)
    next = std::min(next, *last_poll_ + options_.poll_interval_max);
  return next;
}

bool GroupConsumer::awaits_response() const {
  return pending_list_offsets_ > 0 || member_.awaits_response() || fetcher_.awaits_response();
}

// A classic group assigns no partitions of a topic that the member is not authorized to describe, and returns no error.
void GroupConsumer::check_topics() {
  if (has_fatal_error_ || member_state_ != MemberState::joined) return;
  for (const std::string& topic : member_.topics()) {
    const ErrorCode error = metadata_->topic_error(topic);
    if (error != ErrorCode::none)
      return fail(error,
                  explain_denial(network_, error,
                                 "cannot read topic " + topic + ": " + std::string(error_info(error).description),
                                 {"read", topic}));
  }
}

void GroupConsumer::resume_requests() {
  if (error_.code == ErrorCode::none) has_fatal_error_ = false;
}

void GroupConsumer::fail(ErrorCode error, const std::string& what) {
  has_fatal_error_ |= !is_retriable(error);
  const std::string& group = options_.member.group;
  if (error_.code != ErrorCode::none) return;
  const std::string_view topic = member_.topics().size() == 1 ? member_.topics().front() : std::string_view();
  error_ = {error, explain_denial(network_, error, (group.empty() ? "this consumer" : "group " + group) + " " + what,
                                  {"read", topic, group})};
}

// --- Polling and acknowledging

bool GroupConsumer::poll(PollResult& taken) {
  last_poll_ = network_.now();
  put_back_undelivered();
  if (is_closing_) return false;
  resume_requests();
  if (member_.fatal_error() != ErrorCode::none) {
    const ErrorCode error = member_.fatal_error();
    const bool needs_classic = error == ErrorCode::inconsistent_group_protocol && !options_.member.may_fall_back;
    fail(error, needs_classic ? "supports only the classic protocol; remove group.protocol and group.remote.assignor"
                              : "rejects this member: " + std::string(error_info(error).description));
    return false;
  }
  if (member_state_ == MemberState::committing_before_leave) member_state_ = MemberState::joined;
  if (member_state_ == MemberState::left) {
    member_.join();
    member_state_ = MemberState::joined;
  }
  if (member_state_ != MemberState::joined) return false;
  if (changes_.empty()) confirm_changes(std::exchange(unconfirmed_changes_, {}));
  reconcile_assignment();
  if (!may_deliver()) return false;
  while (fetcher_.take(taken.fetched)) {
    const TopicPartition& partition = taken.fetched.partition;
    const auto at = partitions_.find(partition);
    if (at == partitions_.end() || at->second.is_revoking) continue;
    TopicPartitionState& state = at->second;
    if (taken.fetched.error == ErrorCode::offset_out_of_range && (options_.reset.at || options_.reset.back)) {
      on_out_of_range(taken.fetched, state);
      continue;
    }
    taken.fetched.position = std::max(taken.fetched.position, state.unacked.next());  // a rewind may repeat a fetch
    retain(taken.fetched);
    state.epochs.forget_below(state.unacked.committable());
    state.epochs.add(taken.fetched);
    taken.end = state.end;
    taken.assignment_id = state.assignment_id;
    polled_ = {partition, &state, taken.fetched.next(), taken.fetched.is_drained};
    return true;
  }
  // The consumer has caught up. It commits soon, so that the group's lag reaches zero before the next auto-commit.
  if (options_.auto_commit && !uncommitted().empty()) {
    next_commit_ = std::min(next_commit_, std::max(network_.now(), committed_at_ + kCommitBackoff));
  }
  return false;
}

void GroupConsumer::set_waiting(bool waits) {
  is_caller_waiting_ = waits;
  if (last_poll_) last_poll_ = network_.now();
}

bool GroupConsumer::is_readable() const {
  const bool has_records = (fetcher_.has_buffered() && may_deliver()) || deliverable();
  const bool awaits_poll = has_fatal_error_ || member_state_ == MemberState::left ||
                           (member_state_ == MemberState::joined && !unconfirmed_changes_.empty());
  return has_records || awaits_poll || has_changes() || error_.code != ErrorCode::none ||
         member_.fatal_error() != ErrorCode::none || is_closing_;
}

bool GroupConsumer::may_deliver() const {
  return member_state_ == MemberState::joined && member_.fatal_error() == ErrorCode::none && !has_changes() &&
         unconfirmed_changes_.empty() && !revoke_deadline_ && !committing_start_ && member_.is_session_valid();
}

std::optional<Offset> GroupConsumer::deliverable() const {
  if (!has_undelivered() || !may_deliver()) return std::nullopt;
  return polled_.state->unacked.next();
}

bool GroupConsumer::deliver(std::span<const int64_t> offsets) {
  const std::optional<Offset> end = polled_.state != nullptr ? polled_.state->end : std::nullopt;
  if (!deliver_below(std::min(polled_.next, end.value_or(polled_.next)), offsets)) return false;
  polled_.is_delivered = true;
  polled_.state->reached_end |= end && (polled_.next >= *end || polled_.is_drained);
  return true;
}

bool GroupConsumer::deliver_below(Offset next, std::span<const int64_t> offsets) {
  if (!deliverable()) {
    fetch_again();
    return false;
  }
  TopicPartitionState& state = *polled_.state;
  last_poll_ = network_.now();
  lost_acked_offsets_ = false;  // only these records matter from here on
  times_fenced_at_delivery_ = times_fenced_;
  const bool has_current = std::exchange(state.advance_count, advance_count_) == advance_count_;
  state.current_from = has_current ? std::min(state.current_from, state.unacked.next()) : state.unacked.next();
  state.unacked.add(offsets, next);
  return true;
}

void GroupConsumer::put_back_undelivered() {
  if (!has_undelivered()) return;
  CompletedFetch rest = retained_.back();
  rest.position = std::exchange(polled_.state, nullptr)->unacked.next();
  fetcher_.put_back(std::move(rest));
}

void GroupConsumer::retain(const CompletedFetch& fetched) {
  while (!retained_.empty()) {
    const CompletedFetch& oldest = retained_.front();
    const bool is_full = retained_size_ > kRetainedSizeMax || retained_.size() >= kRetainedCountMax;
    if (!is_full && !partitions_.at(oldest.partition).unacked.empty()) break;
    retained_size_ -= oldest.records.size();
    retained_.pop_front();
  }
  retained_size_ += fetched.records.size();
  retained_.push_back(fetched);
}

// The fetcher no longer continues after the partition's earlier fetches.
void GroupConsumer::forget_fetches(const TopicPartition& partition) {
  if (polled_.partition == partition) polled_.state = nullptr;
  std::erase_if(retained_, [&](const CompletedFetch& fetched) {
    if (fetched.partition == partition) retained_size_ -= fetched.records.size();
    return fetched.partition == partition;
  });
}

void GroupConsumer::fetch_again() {
  if (has_undelivered()) update_fetcher(polled_.partition, *polled_.state);
}

bool GroupConsumer::holds(const TopicPartition& partition, uint64_t assignment_id) const {
  const auto at = partitions_.find(partition);
  return at != partitions_.end() && at->second.assignment_id == assignment_id;
}

bool GroupConsumer::reached_all_end_offsets() const {
  return member_state_ == MemberState::joined && member_.has_assignment() && member_.assigned() == owned_partitions() &&
         std::ranges::all_of(partitions_, [](const auto& entry) { return entry.second.reached_end; });
}

void GroupConsumer::store_offset(const TopicPartition& partition, Offset next) {
  last_poll_ = network_.now();
  const auto at = partitions_.find(partition);
  lost_acked_offsets_ |= at == partitions_.end();
  if (at != partitions_.end()) at->second.unacked.ack_below(next);
}

void GroupConsumer::ack(const TopicPartition& partition, Offset offset) {
  last_poll_ = network_.now();
  if (const auto at = partitions_.find(partition); at != partitions_.end()) at->second.unacked.ack(offset);
}

std::optional<Offset> GroupConsumer::first_current(const TopicPartitionState& state) const {
  return state.advance_count == advance_count_ ? state.unacked.first_from(state.current_from) : std::nullopt;
}

void GroupConsumer::advance() {
  ++advance_count_;
  has_lost_processed_ |= std::exchange(has_lost_current_, false);
}

bool GroupConsumer::is_assignment_valid() const {
  return times_fenced_at_delivery_ == times_fenced_ && !(has_lost_current_ && advance_count_ > 1);
}

bool GroupConsumer::has_current() const {
  return std::ranges::any_of(partitions_,
                             [this](const auto& entry) { return first_current(entry.second).has_value(); });
}

bool GroupConsumer::has_processed() const {
  return has_lost_processed_ || std::ranges::any_of(partitions_, [this](const auto& entry) {
           return !entry.second.unacked.empty() && first_current(entry.second) != entry.second.unacked.committable();
         });
}

void GroupConsumer::ack_processed() {
  last_poll_ = network_.now();
  lost_acked_offsets_ |= std::exchange(has_lost_processed_, false) && times_fenced_at_delivery_ != times_fenced_;
  for (auto& [partition, state] : partitions_) {
    state.unacked.ack_below(first_current(state).value_or(state.unacked.next()));
  }
}

void GroupConsumer::rewind(bool processed_too) {
  has_lost_current_ = false;
  has_lost_processed_ &= !processed_too;
  std::map<TopicPartition, Offset> rewound;  // within what is retained
  for (auto& [partition, state] : partitions_) {
    state.in_transaction.reset();
    const std::optional<Offset> first = processed_too ? state.unacked.first_from(Offset(0)) : first_current(state);
    if (!first) continue;
    state.reached_end = false;
    const auto oldest = std::ranges::find(retained_, partition, &CompletedFetch::partition);
    if (oldest == retained_.end() || oldest->position > *first) {
      seek(partition, *first);
      continue;
    }
    state.unacked.seek(*first);
    rewound[partition] = *first;
  }
  if (rewound.empty()) return;
  const CompletedFetch& last = retained_.back();
  const auto [partition, first] = *rewound.begin();
  if (rewound.size() == 1 && polled_.state != nullptr && partition == last.partition && first >= last.position) {
    polled_.is_delivered = false;  // the caller need not decode it again
    return;
  }
  put_back_undelivered();
  polled_.state = nullptr;
  for (auto fetched = retained_.rbegin(); fetched != retained_.rend(); ++fetched) {
    const auto at = rewound.find(fetched->partition);
    if (at != rewound.end() && (fetched->next() > at->second || fetched->is_drained)) fetcher_.put_back(*fetched);
  }
  for (const auto& [each, from] : rewound) forget_fetches(each);
}

std::optional<MemberOffsets> GroupConsumer::offsets_for_transaction() {
  if (has_lost_current_ || has_lost_processed_) return std::nullopt;
  MemberOffsets ends;
  for (auto& [partition, state] : partitions_) {
    if (state.unacked.empty()) continue;
    state.in_transaction = state.unacked.next();
    ends[partition] = state.epochs.at(state.unacked.next());
  }
  return ends;
}

void GroupConsumer::mark_committed() {
  for (auto& [partition, state] : partitions_) {
    if (const auto next = std::exchange(state.in_transaction, std::nullopt)) mark_committed(partition, *next);
  }
}

// The partition's next owner reads these records.
void GroupConsumer::drop_unacked(TopicPartitionState& state) {
  if (state.unacked.empty()) return;
  const std::optional<Offset> current = first_current(state);
  has_lost_current_ |= current.has_value();
  has_lost_processed_ |= current != state.unacked.committable();
  state.unacked.seek(state.unacked.committable());
}

std::function<ConsumerGroupMetadata()> GroupConsumer::group_metadata() const {
  const auto now = [this]() -> ConsumerGroupMetadata {
    const Membership& membership = member_.membership();
    return {membership.id, membership.epoch, options_.member.instance};
  };
  return [this, now, was = now(), fenced = times_fenced_, alive = std::weak_ptr<bool>(is_alive_)] {
    return alive.expired() || fenced != times_fenced_ || !member_.membership().is_joined ? was : now();
  };
}

OffsetAndEpoch GroupConsumer::with_epoch(const TopicPartition& partition, Offset next) const {
  const auto at = partitions_.find(partition);
  if (at == partitions_.end()) return {next};
  const TopicPartitionState& state = at->second;
  // The caller may still commit lost records. With their epoch, the next member finds the truncation too.
  const bool is_lost = next > state.unacked.next() && next <= state.truncated_from.offset;
  return is_lost ? OffsetAndEpoch{next, state.truncated_from.epoch} : state.epochs.at(next);
}

void GroupConsumer::mark_committed(const TopicPartition& partition, Offset next) {
  store_offset(partition, next);
  const auto at = partitions_.find(partition);
  if (at != partitions_.end()) at->second.committed = std::max(at->second.committed, next);
}

void GroupConsumer::leave() {
  is_closing_ = true;
  if (member_state_ == MemberState::joined) member_state_ = MemberState::committing_before_leave;
}

// A caller that exceeds max.poll.interval.ms blocks the whole group. So the member leaves, and rejoins at the next
// poll.
void GroupConsumer::check_poll_timeout() {
  if (member_state_ == MemberState::joined) {
    if (is_caller_waiting_) last_poll_ = network_.now();
    // Without a group it blocks nobody.
    if (manual_assignment() || *last_poll_ + options_.poll_interval_max > network_.now()) return;
    record_poll_timeout();
    member_state_ = MemberState::committing_before_leave;
    if (options_.auto_commit && !committing_) commit_next();
  }
  if (member_state_ == MemberState::committing_before_leave && !committing_) {
    lose_all_partitions();
    member_.leave();
    member_state_ = MemberState::leaving;
  }
  if (member_state_ == MemberState::leaving && member_.has_left()) member_state_ = MemberState::left;
}

void GroupConsumer::record_poll_timeout() {
  poll_timeout_ = PollTimeout{};
  const auto has_unacked = [](const auto& entry) { return !entry.second.unacked.empty(); };
  auto at = partitions_.find(polled_.partition);  // it was polled last, so the caller is probably stuck there
  if (at == partitions_.end() || !has_unacked(*at)) at = std::ranges::find_if(partitions_, has_unacked);
  if (at != partitions_.end())
    poll_timeout_ = {at->first, first_current(at->second).value_or(at->second.unacked.committable())};
}

// --- Commits

// Whether all acknowledged offsets of these partitions are committed. If commits keep failing, the partitions are
// revoked anyway, and their next owner reads some records again.
bool GroupConsumer::ready_to_revoke(const MemberPartitions& lost) {
  const MemberOffsets left = uncommitted();
  const bool is_clean = std::ranges::none_of(lost, [&](const auto& partition) { return left.contains(partition); });
  const bool waits = !lost.empty() && options_.auto_commit && (committing_ || !is_clean);
  if (!waits || (revoke_deadline_ && *revoke_deadline_ <= network_.now())) {
    revoke_deadline_.reset();
    return true;
  }
  if (!revoke_deadline_) revoke_deadline_ = network_.now() + kCommitTimeout;
  if (!committing_ && !has_fatal_error_) commit_next();
  return false;
}

MemberOffsets GroupConsumer::uncommitted() const {
  MemberOffsets offsets;
  for (const auto& [partition, state] : partitions_) {
    if (state.step != Step::fetching || state.in_transaction) continue;
    const Offset done = state.unacked.committable();
    if (done > state.committed) offsets[partition] = state.epochs.at(done);
  }
  return offsets;
}

void GroupConsumer::commit(Duration timeout, std::function<void(ErrorCode)> done) {
  last_poll_ = network_.now();
  if (std::exchange(lost_acked_offsets_, false)) return done(ErrorCode::unknown_member_id);
  queued_commits_.push_back({network_.now() + timeout, std::move(done)});
  if (!committing_) commit_next();
}

void GroupConsumer::commit_next() {
  committing_ = true;
  committed_at_ = network_.now();
  next_commit_ = committed_at_ + options_.commit_interval;
  in_flight_commits_ = std::exchange(queued_commits_, {});
  Duration timeout = kCommitTimeout;
  for (const CommitRequest& request : in_flight_commits_)
    timeout = std::max(timeout, request.deadline - network_.now());
  MemberOffsets offsets = uncommitted();
  // A new group also commits its initial position. But a transaction may commit the first records as soon as the caller
  // has them, and this commit must not rewind that. So no records are delivered while it is in flight, and it is not
  // sent after a delivery.
  const auto is_start = [&](const auto& entry) {
    const TopicPartitionState& state = partitions_.at(entry.first);
    return state.committed < Offset(0) && entry.second.offset == state.start;
  };
  if (in_flight_commits_.empty()) {
    std::erase_if(offsets,
                  [&](const auto& entry) { return is_start(entry) && !partitions_.at(entry.first).unacked.empty(); });
  }
  committing_start_ = std::ranges::any_of(offsets, is_start);
  member_.offsets().commit(offsets, timeout, [this, offsets](ErrorCode error) { committed(offsets, error); });
}

// The position may have moved back while the commit was in flight. Then the next commit rewinds the group.
void GroupConsumer::note_committed(const TopicPartition& partition, Offset next) {
  const auto at = partitions_.find(partition);
  if (at == partitions_.end()) return;
  TopicPartitionState& state = at->second;
  state.committed = next > state.unacked.committable() ? Offset(-1) : std::max(state.committed, next);
}

void GroupConsumer::committed(const MemberOffsets& offsets, ErrorCode error) {
  committing_ = committing_start_ = false;
  if (error == ErrorCode::none) {
    for (const auto& [partition, next] : offsets) note_committed(partition, next.offset);
  } else if (in_flight_commits_.empty() && !is_retriable(error) && !is_membership_error(error)) {
    fail(error, "cannot commit its offsets: " + std::string(error_info(error).description));
  }
  for (auto& [partition, state] : partitions_) {
    if (!state.must_commit_start || state.step != Step::fetching) continue;
    state.must_commit_start = state.committed < Offset(0);
    if (state.must_commit_start && !has_fatal_error_)
      next_commit_ = std::min(next_commit_, network_.now() + kCommitBackoff);
    update_fetcher(partition, state);
  }
  for (const CommitRequest& request : std::exchange(in_flight_commits_, {})) request.done(error);
}

// --- Assignment: taking and revoking partitions, and finding their initial positions

namespace {

constexpr Duration kLookupTimeout = Duration::from_s(30);

}  // namespace

MemberPartitions GroupConsumer::owned_partitions() const {
  MemberPartitions partitions;
  for (const auto& [partition, state] : partitions_) partitions.insert(partition);
  return partitions;
}

GroupConsumer::TopicPartitionState* GroupConsumer::find(const TopicPartition& partition, uint64_t assignment_id) {
  const auto at = partitions_.find(partition);
  return at == partitions_.end() || at->second.assignment_id != assignment_id ? nullptr : &at->second;
}

// The member has lost all its partitions. It gets a new assignment when it has rejoined.
void GroupConsumer::lose_all_partitions() {
  ++times_fenced_;
  unconfirmed_changes_.clear();
  for (auto& [partition, state] : partitions_) {
    drop_unacked(state);
    report_change(partition, Change::lost);
  }
  forget(owned_partitions());
}

// A member that was fenced cannot commit its offsets any more.
void GroupConsumer::check_lost() {
  if (std::exchange(times_lost_, member_.times_lost()) == member_.times_lost()) return;
  lost_acked_offsets_ |= !uncommitted().empty();
  lose_all_partitions();
}

void GroupConsumer::reconcile_assignment() {
  check_lost();
  MemberPartitions lost;
  for (auto& [partition, state] : partitions_) {
    const bool revokes = state.was_revoked || !member_.assigned().contains(partition);
    if (revokes != std::exchange(state.is_revoking, revokes)) update_fetcher(partition, state);
    if (revokes && reports_rebalances()) report_change(partition, Change::revoked);
    const bool is_released = reports_rebalances() ? state.is_released : state.unacked.empty();
    if (revokes && is_released) lost.insert(partition);
  }
  if (!ready_to_revoke(lost)) return;
  forget(lost);
  for (const TopicPartition& partition : member_.assigned()) {
    if (partitions_.contains(partition)) continue;
    partitions_[partition].assignment_id = next_assignment_id_++;
    report_change(partition, Change::assigned);
  }
  member_.set_owned(owned_partitions());
  fetch_committed_offsets();
}

void GroupConsumer::forget(const MemberPartitions& partitions) {
  for (const TopicPartition& partition : partitions) {
    stop_fetching(partition);
    partitions_.erase(partition);
  }
}

// Fetches the committed offsets of newly assigned partitions.
void GroupConsumer::fetch_committed_offsets() {
  if (has_fatal_error_) return;
  std::map<TopicPartition, uint64_t> requested;
  MemberPartitions partitions;
  for (auto& [partition, state] : partitions_) {
    if (state.step != Step::initializing) continue;
    state.step = Step::fetching_committed;
    requested[partition] = state.assignment_id;
    partitions.insert(partition);
  }
  if (requested.empty()) return;
  if (options_.member.group.empty()) {
    for (const TopicPartition& partition : partitions) reset(partition, partitions_.at(partition));
    return;
  }
  member_.offsets().fetch(partitions, kLookupTimeout, [this, requested](ErrorCode error, const MemberOffsets& offsets) {
    for (const auto& [partition, assignment_id] : requested) {
      TopicPartitionState* state = find(partition, assignment_id);
      if (state == nullptr) continue;
      const auto committed = offsets.find(partition);
      if (error != ErrorCode::none) {
        state->step = Step::initializing;
        fail(error, "cannot look up its offsets: " + std::string(error_info(error).description));
      } else if (committed == offsets.end()) {
        reset(partition, *state);
      } else {
        state->committed = committed->second.offset;
        begin(partition, *state, committed->second);
      }
    }
  });
}

void GroupConsumer::on_out_of_range(const CompletedFetch& fetched, TopicPartitionState& state) {
  // Without a truncation, retention has deleted what the group had not read yet.
  if (!fetched.truncated_to) return reset(fetched.partition, state);
  truncations_[fetched.partition] = {.from = fetched.position, .to = fetched.truncated_to->offset};
  state.truncated_from = state.epochs.at(fetched.position);
  state.assignment_id = next_assignment_id_++;
  read(fetched.partition, state, *fetched.truncated_to);
}

void GroupConsumer::reset(const TopicPartition& partition, TopicPartitionState& state) {
  stop_fetching(partition);
  state.unacked = UnackedRecords();
  state.committed = Offset(-1);
  const OffsetReset& reset = options_.reset;
  if (!reset.at && !reset.back) {
    state.step = Step::initializing;
    return fail(ErrorCode::offset_out_of_range,
                "has no offset for " + partition.text() + ", and auto.offset.reset is none");
  }
  // The latest offset moves, and so does "an hour ago". If this member died before its first commit, the next one would
  // skip the records that this one had not acknowledged.
  state.must_commit_start = options_.auto_commit && !manual_assignment() && (reset.back || reset.at == kOffsetLatest);
  begin_at(
      partition, state,
      reset.back ? Timestamp::from_ms(std::max<int64_t>(0, options_.wall_clock().ms() - reset.back->ms())) : *reset.at);
}

void GroupConsumer::begin_at(const TopicPartition& partition, TopicPartitionState& state, Timestamp at) {
  list_offset(partition, state, at, [this, partition](TopicPartitionState& found, OffsetAndEpoch from) {
    if (from.offset >= Offset(0)) return begin(partition, found, from);
    // Nothing was written since.
    list_offset(partition, found, kOffsetLatest,
                [this, partition](TopicPartitionState& now, OffsetAndEpoch end) { begin(partition, now, end); });
  });
}

void GroupConsumer::list_offset(const TopicPartition& partition, TopicPartitionState& state, Timestamp at,
                                std::function<void(TopicPartitionState&, OffsetAndEpoch)> found) {
  state.step = Step::listing_offsets;
  ++pending_list_offsets_;
  const auto on_response = [this, partition, assignment_id = state.assignment_id,
                            found = std::move(found)](const OffsetOutcome& outcome) {
    --pending_list_offsets_;
    TopicPartitionState* still = find(partition, assignment_id);
    if (still == nullptr) return;
    if (outcome.error == ErrorCode::none) return found(*still, {outcome.offset, outcome.epoch});
    still->step = Step::initializing;
    fail(outcome.error,
         "cannot look up an offset of " + partition.text() + ": " + std::string(error_info(outcome.error).description));
  };
  admin_.list_offset(partition, at, kLookupTimeout, on_response, true);
}

void GroupConsumer::begin(const TopicPartition& partition, TopicPartitionState& state, OffsetAndEpoch from) {
  if (options_.is_unbounded || state.end) return read(partition, state, from);
  list_offset(partition, state, kOffsetLatest, [this, partition, from](TopicPartitionState& found, OffsetAndEpoch end) {
    found.end = end.offset;
    // There is nothing to read, unless a later leader has truncated the log.
    const bool may_diverge = from.epoch != kNoLeaderEpoch && from.epoch < end.epoch;
    found.reached_end = from.offset >= end.offset && !may_diverge;
    read(partition, found, from);
  });
}

void GroupConsumer::read(const TopicPartition& partition, TopicPartitionState& state, OffsetAndEpoch from) {
  state.step = Step::fetching;
  state.unacked.seek(from.offset);
  state.epochs.seek(from);
  state.start = from.offset;
  if (from.offset < state.committed) state.committed = Offset(-1);  // so the next commit rewinds the group
  if (state.must_commit_start) next_commit_ = network_.now();
  update_fetcher(partition, state);
}

void GroupConsumer::update_fetcher(const TopicPartition& partition, const TopicPartitionState& state) {
  if (state.step != Step::fetching || state.is_revoking || state.is_paused || state.must_commit_start ||
      (state.reached_end && state.unacked.next() >= state.end)) {
    return stop_fetching(partition);
  }
  forget_fetches(partition);
  const OffsetAndEpoch position = state.epochs.at(state.unacked.next());
  fetcher_.assign(partition, position.offset, state.end, position.epoch);
}

void GroupConsumer::stop_fetching(const TopicPartition& partition) {
  fetcher_.remove(partition);
  forget_fetches(partition);
}

// --- Rebalance events

void GroupConsumer::report_change(const TopicPartition& partition, Change change) {
  TopicPartitionState& state = partitions_.at(partition);
  if (!reports_rebalances() || (state.was_revoked && change == Change::revoked)) return;
  if (change == Change::assigned) {
    state.step = Step::awaiting_callback;
    return changes_.push_back({partition, change});
  }
  std::optional<Change> unreported;
  const auto last = std::ranges::find(changes_.rbegin(), changes_.rend(), partition, &PartitionChange::partition);
  if (last != changes_.rend()) {
    unreported = last->change;
    changes_.erase(std::prev(last.base()));
  }
  const bool was_released = state.was_revoked && !unreported;
  state.was_revoked = true;
  if (unreported == Change::assigned) state.is_released = true;  // the caller never saw the assignment
  if (unreported != Change::assigned && !was_released) changes_.push_back({partition, change});
}

std::vector<GroupConsumer::PartitionChange> GroupConsumer::poll_rebalance() {
  last_poll_ = network_.now();
  unconfirmed_changes_.insert(unconfirmed_changes_.end(), changes_.begin(), changes_.end());
  return std::exchange(changes_, {});
}

void GroupConsumer::confirm_changes(const std::vector<PartitionChange>& changes) {
  for (const auto& [partition, change] : changes) {
    const auto at = partitions_.find(partition);
    if (at == partitions_.end()) continue;
    TopicPartitionState& state = at->second;
    if (change == Change::assigned && state.step == Step::awaiting_callback) state.step = Step::initializing;
    if (change != Change::revoked) continue;
    state.is_released = true;
    drop_unacked(state);
  }
}

// --- Manual assignment, seek and pause

// The client must have had its first tick().
void GroupConsumer::assign(MemberPartitions partitions) {
  for (auto& [partition, state] : partitions_) {
    if (!partitions.contains(partition)) drop_unacked(state);
  }
  member_.assign(std::move(partitions));
  reconcile_assignment();
}

// Drops the records that were fetched and not delivered yet.
GroupConsumer::TopicPartitionState* GroupConsumer::invalidate_fetches(const TopicPartition& partition) {
  const auto at = partitions_.find(partition);
  if (at == partitions_.end()) return nullptr;
  // The caller may seek in place of auto.offset.reset. A partition that still has no offset fails again.
  if (error_.code == ErrorCode::offset_out_of_range) {
    error_ = {};
    resume_requests();
  }
  at->second.assignment_id = next_assignment_id_++;
  stop_fetching(partition);
  return &at->second;
}

bool GroupConsumer::seek(const TopicPartition& partition, Offset to) {
  TopicPartitionState* state = invalidate_fetches(partition);
  if (state == nullptr) return false;
  // A caller that only returns to an unacknowledged record still depends on the records before it.
  const bool redelivers = to >= state->unacked.committable() && to < state->unacked.next();
  begin(partition, *state, redelivers ? state->epochs.at(to) : OffsetAndEpoch{to});
  return true;
}

bool GroupConsumer::seek(const TopicPartition& partition, Timestamp to) {
  TopicPartitionState* state = invalidate_fetches(partition);
  if (state != nullptr) begin_at(partition, *state, to);
  return state != nullptr;
}

bool GroupConsumer::pause(const TopicPartition& partition, bool pauses) {
  const auto at = partitions_.find(partition);
  if (at == partitions_.end()) return false;
  if (std::exchange(at->second.is_paused, pauses) == pauses) return true;
  if (at->second.step == Step::fetching) invalidate_fetches(partition);
  update_fetcher(partition, at->second);
  return true;
}

std::optional<Offset> GroupConsumer::position(const TopicPartition& partition) {
  const auto at = partitions_.find(partition);
  if (at == partitions_.end()) return std::nullopt;
  // The caller may need the position inside its rebalance callback.
  if (at->second.step == Step::awaiting_callback) at->second.step = Step::initializing;
  if (at->second.step == Step::initializing) {
    resume_requests();
    fetch_committed_offsets();
  }
  return at->second.step == Step::fetching ? std::optional(at->second.unacked.next()) : std::nullopt;
}

std::vector<GroupConsumer::Progress> GroupConsumer::progress() const {
  std::vector<Progress> all;
  for (const auto& [partition, state] : partitions_) {
    all.push_back({partition, state.step == Step::fetching ? std::optional(state.unacked.next()) : std::nullopt,
                   fetcher_.end_offset(partition)});
  }
  return all;
}

// --- Commits of explicit offsets

void GroupConsumer::commit(const TopicPartition& partition, Offset next, Duration timeout,
                           std::function<void(ErrorCode)> done) {
  last_poll_ = network_.now();
  const MemberOffsets offsets{{partition, with_epoch(partition, next)}};
  member_.offsets().commit(offsets, timeout, [this, partition, next, done = std::move(done)](ErrorCode error) {
    const auto at = partitions_.find(partition);
    if (error == ErrorCode::none && at != partitions_.end()) at->second.committed = next;
    done(error);
  });
}

}  // namespace ottla
