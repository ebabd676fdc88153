#include "core/coordinators/share/share_partition.h"

#include <algorithm>

#include "core/foundation/base/assert.h"

namespace ottla {
namespace {

void append_merged(std::vector<UnfinishedRange>& list, const SharePartition::Range& range) {
  if (!list.empty() && list.back().end == range.first && list.back().delivery_count == range.status.delivery_count &&
      list.back().dead_letter == range.status.cause) {
    list.back().end = range.end;
  } else {
    list.push_back({range.first, range.end, range.status.delivery_count, range.status.cause});
  }
}

// A power cut or an unclean election may have truncated the log. The new records at the old offsets are not finished.
Offset next_in_log(const ShareSnapshot& loaded, const SharePartition::LogBounds& log) {
  if (loaded.leader_epoch == kNoLeaderEpoch) return std::clamp(loaded.next, log.start, log.end);
  return std::min({loaded.next, log.epoch_end, log.end});
}

}  // namespace

SharePartition::SharePartition(const ShareSnapshot& loaded, LeaderEpoch leader_epoch, const LogBounds& log,
                               const DeliveryRules& rules)
    : leader_epoch_(leader_epoch),
      next_(next_in_log(loaded, log)),
      dead_count_(loaded.dead_count),
      dead_letter_problem_(loaded.dead_letter_problem) {
  for (const UnfinishedRange& range : loaded.unfinished) {
    if (range.first >= next_) break;
    const State state = range.dead_letter == DeadLetterCause::none ? State::available : State::dead;
    ranges_.push_back({range.first, std::min(range.end, next_), {state, range.delivery_count, range.dead_letter}});
    unfinished_count_ += ranges_.back().end - range.first;
  }
  if (loaded.leader_epoch != leader_epoch || loaded.next != next_) request_save();
  set_rules(rules);
}

void SharePartition::set_rules(const DeliveryRules& rules) {
  rules_ = rules;
  for (Range& range : ranges_) {
    if (range.status.state == State::available) make_available(range);
    if (range.status.state == State::dead && !rules_.has_dead_letters) finish(range);
  }
  coalesce();
}

// --- Ranges

size_t SharePartition::index_of(Offset offset) const {
  return static_cast<size_t>(std::ranges::upper_bound(ranges_, offset, {}, &Range::end) - ranges_.begin());
}

size_t SharePartition::split_at(Offset offset) {
  const size_t at = index_of(offset);
  if (at == ranges_.size() || ranges_[at].first >= offset) return at;
  const Range below{std::exchange(ranges_[at].first, offset), offset, ranges_[at].status};
  ranges_.insert(ranges_.begin() + static_cast<ptrdiff_t>(at), below);
  return at + 1;
}

std::span<SharePartition::Range> SharePartition::isolate(Offset first, Offset end) {
  const size_t from = split_at(first);
  const size_t to = split_at(end);
  return std::span(ranges_).subspan(from, to - from);
}

void SharePartition::coalesce() {
  size_t kept = 0;
  for (const Range& range : ranges_) {
    if (range.status.state == State::finished) continue;
    if (kept > 0 && ranges_[kept - 1].end == range.first && ranges_[kept - 1].status == range.status) {
      ranges_[kept - 1].end = range.end;
    } else {
      ranges_[kept++] = range;
    }
  }
  ranges_.resize(kept);
}

// --- Transitions

void SharePartition::release(Range& range, Ending ending, Instant now) {
  constexpr int kDoublingsMax = 62;
  count(ending == Ending::lock_expired ? ShareOutcome::expired : ShareOutcome::released, range.end - range.first);
  make_available(range);
  if (range.status.state == State::dead) range.status.ending = ending;
  const int doublings = std::min(range.status.delivery_count - 1, kDoublingsMax);
  const Duration wait = std::min(rules_.backoff * (int64_t{1} << doublings), rules_.backoff_max);
  if (range.status.state != State::available || wait == Duration()) return;
  range.status.state = State::backing_off;
  range.status.until = now + wait;
}

// A record without another attempt is given up instead.
void SharePartition::make_available(Range& range) {
  range.status = {State::available, range.status.delivery_count};
  if (range.status.delivery_count >= rules_.delivery_count_max) give_up(range, DeadLetterCause::exhausted);
}

void SharePartition::give_up(Range& range, DeadLetterCause cause) {
  count(cause == DeadLetterCause::rejected ? ShareOutcome::rejected : ShareOutcome::exhausted, range.end - range.first);
  range.status = {State::dead, range.status.delivery_count, cause};
  range.status.dead_since = request_save();
  if (!rules_.has_dead_letters) finish(range);
}

void SharePartition::finish(Range& range) {
  if (range.status.state == State::dead) dead_count_ += range.end - range.first;
  if (range.status.state == State::dead && !rules_.has_dead_letters)
    dropped_ = {dropped_.count + (range.end - range.first), range.end - 1};
  unfinished_count_ -= range.end - range.first;
  range.status.state = State::finished;
  request_save();
}

// --- Delivery

std::optional<Offset> SharePartition::first_available(Offset from) const {
  for (size_t at = index_of(from); at < ranges_.size(); ++at) {
    if (ranges_[at].status.state == State::available) return std::max(ranges_[at].first, from);
  }
  if (unfinished_count_ >= rules_.unfinished_max) return std::nullopt;
  return next_;
}

// With a limit of 2 every redelivery would be a last attempt.
bool SharePartition::is_last_attempt(const Range& range) const {
  return rules_.delivery_count_max > 2 && range.status.delivery_count + 1 >= rules_.delivery_count_max;
}

// Once half of the attempts have failed, each further one halves the records that are delivered together.
int SharePartition::halvings(const Range& range) const {
  constexpr int kHalvingsMax = 62;
  const int unreduced_count = std::max(2, (rules_.delivery_count_max + 1) / 2);
  return std::clamp(range.status.delivery_count - unreduced_count + 1, 0, kHalvingsMax);
}

SaveSequence SharePartition::acquire(ShareSessionId session, Offsets batch, Demand& demand,
                                     std::vector<UnfinishedRange>& acquired) {
  OTTLA_ASSERT(batch.first <= next_, batch.first, next_);
  SaveSequence save = 0;
  int64_t wanted = demand.is_exact || demand.count <= 0 ? demand.count : INT64_MAX;
  for (Offset from = batch.first; wanted > 0 && from < batch.end;) {
    const Offset first = first_available(from).value_or(batch.end);
    if (first >= batch.end) break;
    if (first == next_) {
      next_ += std::min({wanted, batch.end - first, rules_.unfinished_max - unfinished_count_});
      ranges_.push_back({first, next_, {}});
      unfinished_count_ += next_ - first;
    }
    const Range available = ranges_[index_of(first)];
    // A last attempt is alone in its response, so that a record which kills its consumer takes no others along.
    if (is_last_attempt(available)) {
      if (demand.has_records) break;
      wanted = demand.count = 1;
    } else if (halvings(available) > 0 && !demand.is_reduced) {
      if (demand.has_records) break;
      const int64_t together = std::max(batch.end - batch.first, std::min(available.end - first, demand.count));
      wanted = demand.count = std::min(wanted, std::max<int64_t>(1, together >> halvings(available)));
      demand.is_exact = demand.is_reduced = true;
    }
    from = first + std::min(wanted, std::min(available.end, batch.end) - first);
    Range& range = isolate(first, from).front();
    range.status.state = State::acquired;
    range.status.holder = session;
    ++range.status.delivery_count;
    append_merged(acquired, range);
    wanted -= from - first;
    demand.count -= from - first;
    demand.has_records = true;
    save = request_save();
  }
  return save;
}

void SharePartition::deliver(std::span<const UnfinishedRange> acquired, Instant now) {
  for (const UnfinishedRange& offsets : acquired) {
    count(ShareOutcome::delivered, offsets.end - offsets.first);
    for (Range& range : isolate(offsets.first, offsets.end)) {
      OTTLA_ASSERT(range.status.state == State::acquired, range.first);
      range.status.state = State::locked;
      range.status.until = now + rules_.lock_duration;
    }
  }
  coalesce();
}

void SharePartition::undo(std::span<const UnfinishedRange> acquired) {
  for (const UnfinishedRange& offsets : acquired) {
    for (Range& range : isolate(offsets.first, offsets.end)) {
      OTTLA_ASSERT(range.status.state == State::acquired, range.first);
      --range.status.delivery_count;
      make_available(range);
    }
  }
  request_save();
  coalesce();
}

SharePartition::Refusal SharePartition::check(ShareSessionId session, const Acknowledgement& acknowledgement) const {
  if (acknowledgement.verdict == Verdict::renew && !rules_.allows_renewal) {
    return {ErrorCode::invalid_record_state, "Locks cannot be renewed: share.renew.acknowledge.enable is false."};
  }
  Offset from = std::max(acknowledgement.first, start());
  for (size_t at = index_of(from); from < acknowledgement.end; from = ranges_[at++].end) {
    if (at == ranges_.size() || ranges_[at].first > from || ranges_[at].status.state != State::locked ||
        ranges_[at].status.holder != session) {
      return {ErrorCode::invalid_record_state, "The session does not hold the record. Its lock may have expired."};
    }
  }
  return {};
}

void SharePartition::apply(Range& range, Verdict verdict, Instant now) {
  switch (verdict) {
    case Verdict::gap:
    case Verdict::accept:
      count(verdict == Verdict::gap ? ShareOutcome::skipped : ShareOutcome::accepted, range.end - range.first);
      return finish(range);
    case Verdict::release: return release(range, Ending::other, now);
    case Verdict::unstarted:
      count(ShareOutcome::released, range.end - range.first);
      --range.status.delivery_count;
      return make_available(range);
    case Verdict::reject: return give_up(range, DeadLetterCause::rejected);
    case Verdict::renew:
      count(ShareOutcome::renewed, range.end - range.first);
      range.status.until = now + rules_.lock_duration;
      return;
  }
}

Result<SaveSequence, SharePartition::Refusal> SharePartition::acknowledge(
    ShareSessionId session, std::span<const Acknowledgement> acknowledgements, Instant now) {
  if (!acknowledgements.empty() && acknowledgements.back().end > next_) {
    return Failure(Refusal{ErrorCode::invalid_request, "An acknowledged offset was never delivered."});
  }
  for (const Acknowledgement& acknowledgement : acknowledgements) {
    if (const Refusal refusal = check(session, acknowledgement); refusal.error != ErrorCode::none)
      return Failure(refusal);
  }
  SaveSequence save = 0;
  for (const Acknowledgement& acknowledgement : acknowledgements) {
    for (Range& range : isolate(acknowledgement.first, acknowledgement.end)) apply(range, acknowledgement.verdict, now);
    // An acknowledgement without effect waits, too: what has finished its records may not be committed yet.
    if (acknowledgement.verdict != Verdict::renew) save = request_save();
  }
  coalesce();
  return save;
}

void SharePartition::end_session(ShareSessionId session, Instant now) {
  for (Range& range : ranges_) {
    if (range.status.state == State::locked && range.status.holder == session)
      release(range, Ending::session_ended, now);
  }
  coalesce();
}

void SharePartition::expire(Instant now) {
  if (now < next_deadline()) return;
  for (Range& range : ranges_) {
    if (range.status.until > now) continue;
    range.status.state == State::locked ? release(range, Ending::lock_expired, now) : make_available(range);
  }
  coalesce();
}

Instant SharePartition::next_deadline() const {
  Instant deadline = Instant::never();
  for (const Range& range : ranges_) deadline = std::min(deadline, range.status.until);
  return deadline;
}

int64_t SharePartition::skip(Offsets offsets, ShareOutcome why) {
  OTTLA_ASSERT(offsets.first <= next_, offsets.first, next_);
  if (offsets.end <= offsets.first) return 0;
  int64_t skipped = 0;
  if (offsets.first < next_) {
    for (Range& range : isolate(offsets.first, offsets.end)) {
      if (range.status.state != State::available && range.status.state != State::backing_off) continue;
      skipped += range.end - range.first;
      finish(range);
    }
    coalesce();
  }
  if (offsets.end > next_) {
    skipped += offsets.end - std::exchange(next_, offsets.end);
    request_save();
  }
  count(why, skipped);
  return skipped;
}

// --- Dead letters

std::vector<UnfinishedRange> SharePartition::due_dead_letters() const {
  std::vector<UnfinishedRange> due;
  for (const Range& range : ranges_) {
    if (range.status.state == State::dead && is_committed(range.status.dead_since)) append_merged(due, range);
  }
  return due;
}

void SharePartition::dead_letters_committed(std::span<const UnfinishedRange> written) {
  for (const UnfinishedRange& offsets : written) {
    count(ShareOutcome::dead_lettered, offsets.end - offsets.first);
    for (Range& range : isolate(offsets.first, offsets.end)) finish(range);
  }
  coalesce();
}

bool SharePartition::set_dead_letter_problem(std::string_view problem) {
  if (problem == dead_letter_problem_) return false;
  dead_letter_problem_ = problem;
  request_save();
  return true;
}

// A dead record can have a letter already, if the previous leader failed before it had saved that. Waiting for the
// record to finish would write the letter again, and that one would revive the record once more.
SharePartition::Revival SharePartition::revive(std::span<const Offset> offsets, bool are_letters_in_flight) {
  Revival revival;
  for (const Offset offset : offsets) {
    const size_t at = index_of(offset);
    const bool is_unfinished = at < ranges_.size() && ranges_[at].first <= offset;
    if (is_unfinished && ranges_[at].status.state == State::dead) {
      // The commit of the letters would finish the record again.
      if (are_letters_in_flight) {
        revival.obstacle = "its dead letter is still being written";
        break;
      }
      isolate(offset, offset + 1).front().status = {};
      ++revival.revived_count;
    } else if (!is_unfinished && offset < next_) {
      if (unfinished_count_ >= rules_.unfinished_max) {
        revival.obstacle = "its partition has as many unfinished jobs as share.partition.max.record.locks allows";
        break;
      }
      ranges_.insert(ranges_.begin() + static_cast<ptrdiff_t>(at), {offset, offset + 1, {}});
      ++unfinished_count_;
      dead_count_ = std::max<int64_t>(dead_count_ - 1, 0);
      ++revival.revived_count;
    }
    ++revival.handled_count;
  }
  coalesce();
  count(ShareOutcome::revived, revival.revived_count);
  // A revival without effect waits, too: an earlier one may not be committed yet, or this leader may be deposed.
  revival.save = request_save();
  return revival;
}

// --- State

ShareSnapshot SharePartition::snapshot() const {
  ShareSnapshot saved{.next = next_,
                      .leader_epoch = leader_epoch_,
                      .dead_count = dead_count_,
                      .dead_letter_problem = dead_letter_problem_};
  for (const Range& range : ranges_) append_merged(saved.unfinished, range);
  return saved;
}

bool SharePartition::is_held_by(ShareSessionId session) const {
  return std::ranges::any_of(ranges_, [&](const Range& range) { return range.status.holder == session; });
}

bool SharePartition::is_idle() const {
  return is_committed(requested_) &&
         std::ranges::all_of(ranges_, [](const Range& range) { return range.status.state == State::available; });
}

}  // namespace ottla
