#include "core/client/group_consumer.h"

#include <algorithm>
#include <utility>

namespace ottla {
namespace {

constexpr Duration kCommitTimeout = Duration::from_s(5);
constexpr Duration kCommitPause = Duration::from_ms(100);  // between commits of a caller that has nothing else to do

FetcherOptions for_groups(FetcherOptions options, bool follows) {
  options.reset.reset();       // reset() looks for another offset
  options.sessions = follows;  // without an end, nobody asks whether a partition has no more records
  return options;
}

// The group has gone on without the member, so others will read again what was not committed.
bool is_about_membership(ErrorCode error) {
  return error == ErrorCode::unknown_member_id || error == ErrorCode::illegal_generation ||
         error == ErrorCode::stale_member_epoch || error == ErrorCode::fenced_member_epoch ||
         error == ErrorCode::rebalance_in_progress;
}

}  // namespace

GroupConsumer::GroupConsumer(ClientNetwork& network, ClientMetadata& metadata, ClientAdmin& admin,
                             GroupConsumerOptions options)
    : options_(std::move(options)),
      network_(network),
      metadata_(&metadata),
      admin_(admin),
      member_(network, metadata, admin, options_.member),
      fetcher_(network, metadata, admin, for_groups(options_.fetcher, options_.follows)) {}

void GroupConsumer::tick() {
  if (!seen_) {  // time has only begun
    seen_ = network_.now();
    next_commit_ = network_.now() + options_.commit_interval;
  }
  member_.tick();
  fetcher_.tick();
  look_for_loss();
  check_topics();
  if (presence_ == Presence::in) follow_assignment();
  const bool is_due = options_.auto_commit && next_commit_ <= network_.now();
  if (!committing_ && (is_due || !wishes_.empty())) commit_next();
  look_for_caller();
}

Instant GroupConsumer::next_deadline() const {
  if (!seen_) return network_.now();
  Instant next = std::min(member_.next_deadline(), fetcher_.next_deadline());
  if (options_.auto_commit && !committing_) next = std::min(next, next_commit_);
  if (give_up_until_) next = std::min(next, *give_up_until_);
  if (presence_ == Presence::in && !chooses() && !is_awaited_)
    next = std::min(next, *seen_ + options_.poll_interval_max);
  return next;
}

bool GroupConsumer::awaits_response() const {
  return searches_ > 0 || member_.awaits_response() || fetcher_.awaits_response();
}

// A classic group gives no partitions of a topic that the member may not describe, and no error either.
void GroupConsumer::check_topics() {
  if (is_refused_ || presence_ != Presence::in) return;
  for (const std::string& topic : member_.topics()) {
    const ErrorCode error = metadata_->refusal(topic);
    if (error != ErrorCode::none)
      return fail(error, "cannot read topic " + topic + ": " + std::string(error_info(error).meaning));
  }
}

void GroupConsumer::resume_requests() {
  if (trouble_.code == ErrorCode::none) is_refused_ = false;
}

void GroupConsumer::fail(ErrorCode error, const std::string& what) {
  is_refused_ |= !is_retriable(error);
  const std::string& group = options_.member.group;
  if (trouble_.code == ErrorCode::none)
    trouble_ = {error, (group.empty() ? "this consumer" : "group " + group) + " " + what};
}

// --- The caller

bool GroupConsumer::take(Taken& taken) {
  seen_ = network_.now();
  is_taking_ = false;
  if (leaves_for_good_) return false;
  resume_requests();
  if (member_.refusal() != ErrorCode::none) {
    fail(member_.refusal(), "does not take this member: " + std::string(error_info(member_.refusal()).meaning));
    return false;
  }
  if (presence_ == Presence::commits_last) presence_ = Presence::in;
  if (presence_ == Presence::out) {
    member_.join();
    presence_ = Presence::in;
  }
  if (presence_ != Presence::in) return false;
  if (changes_.empty()) deal_with(std::exchange(heard_, {}));
  follow_assignment();
  if (has_changes() || give_up_until_ || commits_start_ || !member_.is_sure()) return false;
  while (fetcher_.take(taken.fetched)) {
    const TopicPartition& partition = taken.fetched.partition;
    const auto at = partitions_.find(partition);
    if (at == partitions_.end() || at->second.is_going) continue;
    Place& place = at->second;
    if (taken.fetched.error == ErrorCode::offset_out_of_range && (options_.reset.at || options_.reset.back)) {
      reset(partition, place);  // retention has deleted what the group had not read yet
      continue;
    }
    taken.end = place.end;
    taken.assignment_id = place.assignment_id;
    taken_ = {partition, place.assignment_id, taken.fetched.next(), taken.fetched.is_drained};
    is_taking_ = true;
    return true;
  }
  // Whoever waits until the group has caught up should not have to wait for the next regular commit.
  if (options_.auto_commit && !uncommitted().empty()) {
    next_commit_ = std::min(next_commit_, std::max(network_.now(), committed_at_ + kCommitPause));
  }
  return false;
}

void GroupConsumer::set_waiting(bool waits) {
  is_awaited_ = waits;
  if (seen_) seen_ = network_.now();
}

bool GroupConsumer::has_some() const {
  const bool has_records = fetcher_.has_some() && member_.is_sure() && !commits_start_;
  return has_records || has_changes() || trouble_.code != ErrorCode::none || member_.refusal() != ErrorCode::none ||
         leaves_for_good_ || (!options_.follows && has_read_all());
}

void GroupConsumer::take_back() {
  Place* place = find(taken_.partition, taken_.assignment_id);
  is_taking_ = false;
  if (place != nullptr) start_or_stop(taken_.partition, *place);
}

bool GroupConsumer::deliver(std::span<const int64_t> offsets, bool all) {
  Place* place = find(taken_.partition, taken_.assignment_id);
  if (!is_taking_ || place == nullptr) return is_taking_ = false;
  if (!member_.is_sure()) {
    take_back();  // the caller has slept since it took them
    return false;
  }
  is_taking_ = false;
  has_lost_work_ = false;  // from here on it is about these records
  handed_in_ = times_expelled_;
  if (!all) {
    place->hand.add(offsets, Offset(offsets.back()) + 1);
    take_back();
    return true;
  }
  place->hand.add(offsets, place->end ? std::min(taken_.next, *place->end) : taken_.next);
  place->is_read |= place->end && (taken_.next >= *place->end || taken_.is_drained);
  return true;
}

bool GroupConsumer::deliver_first(std::span<const int64_t> offsets, Fetched fetched) {
  fetched.position = taken_.next = Offset(offsets.back()) + 1;
  taken_.is_drained = false;
  if (!deliver(offsets)) return false;
  fetcher_.put_back(std::move(fetched));
  return true;
}

bool GroupConsumer::holds(const TopicPartition& partition, uint64_t assignment_id) const {
  const auto at = partitions_.find(partition);
  return at != partitions_.end() && at->second.assignment_id == assignment_id;
}

bool GroupConsumer::has_read_all() const {
  return presence_ == Presence::in && member_.has_assignment() && member_.assigned() == own() &&
         std::ranges::all_of(partitions_, [](const auto& one) { return one.second.is_read; });
}

void GroupConsumer::done(const TopicPartition& partition, Offset next) {
  seen_ = network_.now();
  const auto at = partitions_.find(partition);
  has_lost_work_ |= at == partitions_.end();
  if (at != partitions_.end()) at->second.hand.finish_below(next);
}

void GroupConsumer::ack(const TopicPartition& partition, Offset one) {
  seen_ = network_.now();
  if (const auto at = partitions_.find(partition); at != partitions_.end()) at->second.hand.finish(one);
}

std::function<ConsumerGroupMetadata()> GroupConsumer::who() const {
  const auto now = [this]() -> ConsumerGroupMetadata {
    const Membership& me = member_.membership();
    return {me.id, me.epoch, options_.member.instance};
  };
  return [this, now, was = now(), expelled = times_expelled_, here = std::weak_ptr<bool>(is_here_)] {
    return here.expired() || expelled != times_expelled_ || !member_.membership().is_in ? was : now();
  };
}

void GroupConsumer::mark_committed(const TopicPartition& partition, Offset next) {
  done(partition, next);
  const auto at = partitions_.find(partition);
  if (at != partitions_.end()) at->second.committed = std::max(at->second.committed, next);
}

void GroupConsumer::leave() {
  leaves_for_good_ = true;
  if (presence_ == Presence::in) presence_ = Presence::commits_last;
}

// A caller that stays away for too long holds up the whole group. So the member leaves, until the caller comes back.
void GroupConsumer::look_for_caller() {
  if (presence_ == Presence::in) {
    if (is_awaited_) seen_ = network_.now();
    if (chooses() || *seen_ + options_.poll_interval_max > network_.now())
      return;  // without a group it holds up nobody
    note_absence();
    presence_ = Presence::commits_last;
    if (options_.auto_commit && !committing_) commit_next();
  }
  if (presence_ == Presence::commits_last && !committing_) {
    expel();
    member_.leave();
    presence_ = Presence::leaves;
  }
  if (presence_ == Presence::leaves && member_.has_left()) presence_ = Presence::out;
}

void GroupConsumer::note_absence() {
  absence_ = PollTimeout{};
  const auto has_some = [](const auto& one) { return !one.second.hand.empty(); };
  auto at = partitions_.find(taken_.partition);  // it came last, so the caller is likely to be there
  if (at == partitions_.end() || !has_some(*at)) at = std::ranges::find_if(partitions_, has_some);
  if (at != partitions_.end()) absence_ = {at->first, at->second.hand.done()};
}

// --- Commits

// Whether everything that is done in these partitions is committed. If that fails for long, the next member reads some
// records again.
bool GroupConsumer::may_go(const MemberPartitions& lost) {
  const MemberOffsets left = uncommitted();
  const bool is_clean = std::ranges::none_of(lost, [&](const auto& one) { return left.contains(one); });
  const bool waits = !lost.empty() && options_.auto_commit && (committing_ || !is_clean);
  if (!waits || (give_up_until_ && *give_up_until_ <= network_.now())) {
    give_up_until_.reset();
    return true;
  }
  if (!give_up_until_) give_up_until_ = network_.now() + kCommitTimeout;
  if (!committing_ && !is_refused_) commit_next();
  return false;
}

MemberOffsets GroupConsumer::uncommitted() const {
  MemberOffsets offsets;
  for (const auto& [partition, place] : partitions_) {
    if (place.step != Step::reads) continue;
    const Offset done = place.hand.done();
    if (done > place.committed) offsets[partition] = done;
  }
  return offsets;
}

void GroupConsumer::commit(Duration timeout, std::function<void(ErrorCode)> done) {
  seen_ = network_.now();
  if (std::exchange(has_lost_work_, false)) return done(ErrorCode::unknown_member_id);
  wishes_.push_back({network_.now() + timeout, std::move(done)});
  if (!committing_) commit_next();
}

void GroupConsumer::commit_next() {
  committing_ = true;
  committed_at_ = network_.now();
  next_commit_ = committed_at_ + options_.commit_interval;
  fulfilled_ = std::exchange(wishes_, {});
  Duration timeout = kCommitTimeout;
  for (const Wish& wish : fulfilled_) timeout = std::max(timeout, wish.deadline - network_.now());
  MemberOffsets offsets = uncommitted();
  // A new group also commits where it begins. But a transaction may commit the first records as soon as the caller has
  // them, and this must not put the group back behind it. So the caller gets none while that is under way, and it is
  // not sent afterwards.
  const auto is_start = [&](const auto& one) {
    const Place& place = partitions_.at(one.first);
    return place.committed < Offset(0) && one.second == place.start;
  };
  if (fulfilled_.empty()) {
    std::erase_if(offsets, [&](const auto& one) { return is_start(one) && !partitions_.at(one.first).hand.empty(); });
  }
  commits_start_ = std::ranges::any_of(offsets, is_start);
  member_.offsets().commit(offsets, timeout, [this, offsets](ErrorCode error) { committed(offsets, error); });
}

void GroupConsumer::committed(const MemberOffsets& offsets, ErrorCode error) {
  committing_ = commits_start_ = false;
  if (error == ErrorCode::none) {
    for (const auto& [partition, offset] : offsets) {
      const auto at = partitions_.find(partition);
      if (at != partitions_.end()) at->second.committed = std::max(at->second.committed, offset);
    }
  } else if (fulfilled_.empty() && !is_retriable(error) && !is_about_membership(error)) {
    fail(error, "cannot commit its offsets: " + std::string(error_info(error).meaning));
  }
  for (auto& [partition, place] : partitions_) {
    if (!place.notes_start || place.step != Step::reads) continue;
    place.notes_start = place.committed < Offset(0);
    if (place.notes_start && !is_refused_) next_commit_ = std::min(next_commit_, network_.now() + kCommitPause);
    start_or_stop(partition, place);
  }
  for (const Wish& wish : std::exchange(fulfilled_, {})) wish.done(error);
}

}  // namespace ottla
