#include "core/replication/replica/partition_leader.h"

#include <algorithm>
#include <utility>

#include "core/foundation/base/assert.h"

namespace ottla {

namespace {

// The backoffs before a request is retried, and before a new one follows a rejected one.
constexpr Duration kRetryBackoff = Duration::from_ms(100);
constexpr Duration kRejectedBackoff = Duration::from_ms(200);

using Verdict = ReplicationResponse::Verdict;

// The offset after the last of the batches. None if there are none, or if one is malformed.
std::optional<Offset> end_of(BytesView batches) {
  std::optional<Offset> end;
  while (!batches.empty()) {
    const auto batch = BatchView::first_of(batches);
    if (!batch.ok()) return std::nullopt;
    end = batch->next_offset();
    batches = batches.from(batch->size());
  }
  return end;
}

// `batches` are well-formed.
bool are_intact(BytesView batches) {
  while (!batches.empty()) {
    const BatchView batch = BatchView::first_of(batches).value();
    if (!batch.crc_matches()) return false;
    batches = batches.from(batch.size());
  }
  return true;
}

}  // namespace

// --- The partition

std::vector<IsrUpdate> PartitionLeader::apply_image(const PartitionImage& image, int64_t min_isr) {
  OTTLA_ASSERT(image.leader == self_, image.leader, self_);
  OTTLA_ASSERT(image.leader_epoch >= leader_epoch_, image.leader_epoch, leader_epoch_);
  const bool is_new_epoch = image.leader_epoch != leader_epoch_;
  if (pending_isr_.has_value() && image.partition_epoch > pending_isr_->partition_epoch) clear_pending_isr();
  std::vector<IsrUpdate> updates;
  std::vector<Follower> followers;
  std::vector<KnownReplica> known;
  followers.reserve(image.replicas().size() - 1);
  known.reserve(image.replicas().size());
  known.push_back(known_.empty() ? KnownReplica() : known_.front());
  const auto is_in_sync = [&](BrokerId id) { return std::ranges::find(image.isr(), id) != image.isr().end(); };
  known.front().in_sync = is_in_sync(self_);
  for (const BrokerId id : image.replicas()) {
    if (id == self_) continue;
    Follower* before = find(id);
    KnownReplica replica = before == nullptr ? KnownReplica() : this->known(*before);
    if (is_new_epoch) replica.ends = ends_in_new_epoch(replica.ends);
    if (std::exchange(replica.in_sync, is_in_sync(id)) != is_in_sync(id) && before != nullptr)
      updates.push_back({id, replica.in_sync ? IsrUpdate::Cause::caught_up : before->removal_cause});
    followers.push_back(before == nullptr || is_new_epoch ? Follower{.id = id} : *before);
    if (!pending_isr_.has_value()) followers.back().removal_cause = IsrUpdate::Cause::controller;
    followers.back().in_isr_or_elr = replica.in_sync || std::ranges::find(image.elr(), id) != image.elr().end();
    followers.back().was_electable = followers.back().in_isr_or_elr || (before != nullptr && before->was_electable);
    known.push_back(replica);
  }
  followers_ = std::move(followers);
  known_ = std::move(known);
  if (is_new_epoch) {
    clear_pending_isr();
    begun_ = false;
    reader_ = {};
  }
  tail_.drop_below(isr_unsent_start());  // everything in a new epoch, which has no streams yet
  leader_epoch_ = image.leader_epoch;
  partition_epoch_ = image.partition_epoch;
  on_disk_ = image.on_disk;
  replica_count_ = image.replicas().size();
  adding_count_ = image.adding().size();
  min_isr_ = effective_min_isr(min_isr, replica_count_, adding_count_);
  check_invariants();
  return updates;
}

void PartitionLeader::begin_epoch(Offset start, const LocalState& local) {
  OTTLA_ASSERT(!begun_, leader_epoch_);
  begun_ = true;
  epoch_start_ = start;
  high_watermark_ = local.high_watermark;
  for (Follower& follower : followers_) measure_lag(follower, local);
}

Offset PartitionLeader::next_high_watermark(const LocalState& local) {
  // The high watermark does not fall within a leader epoch.
  OTTLA_ASSERT(!begun_ || local.high_watermark >= high_watermark_, local.high_watermark, high_watermark_);
  high_watermark_ = local.high_watermark;
  known_.front().ends = local.ends;
  for (Follower& follower : followers_) {
    if (!follower.lag.is_behind()) measure_lag(follower, local);
  }
  const Offset next = ottla::next_high_watermark(local.high_watermark, known_, min_isr_, local.persisted);
  OTTLA_ASSERT(next >= local.high_watermark, next, local.high_watermark);
  if (next == local.high_watermark) return next;
  // A record is committed only with min ISR, and when the whole maximal ISR has it.
  OTTLA_ASSERT(has_min_isr(), min_isr_);
  for (const KnownReplica& replica : known_) {
    const Offset end = local.persisted ? replica.ends.synced_end : replica.ends.log_end;
    OTTLA_ASSERT(end >= next || !(replica.in_sync || replica.in_pending_isr), end, next);
  }
  return next;
}

bool PartitionLeader::has_lagging_follower() const {
  for (size_t i = 0; i < followers_.size(); ++i) {
    if (followers_[i].lag.is_behind() && (known_[i + 1].in_sync || followers_[i].stream != StreamNumber())) return true;
  }
  return false;
}

// --- Streams

PartitionLeader::Follower* PartitionLeader::find(BrokerId follower) {
  const auto found = std::ranges::find(followers_, follower, &Follower::id);
  return found == followers_.end() ? nullptr : &*found;
}

ReplicationResponse::Partition PartitionLeader::open(BrokerId follower, int64_t broker_epoch,
                                                     const ReplicationRequest::Partition& request, const Log& log) {
  ReplicationResponse::Partition response{.stream = request.stream, .epoch_end = {}, .log_start = log.log_start()};
  Follower* state = find(follower);
  if (request.leader_epoch == kNoLeaderEpoch) close(follower);
  // A follower that knows a newer partition epoch may have left the ISR in it.
  const bool is_known = request.leader_epoch == leader_epoch_ && request.partition_epoch <= partition_epoch_;
  if (state == nullptr || !begun_ || !is_known) return response;
  // Another process may have got other files.
  const bool continues_copy = state->is_copy && state->broker_epoch == broker_epoch;
  *state = {.id = follower,
            .in_isr_or_elr = state->in_isr_or_elr,
            .broker_epoch = broker_epoch,
            .removed_tombstones_end = continues_copy ? state->removed_tombstones_end : Offset(0),
            .is_copy = continues_copy,
            .gap_end = state->gap_end,
            .queued_in = state->queued_in,
            .lag = state->lag,
            .removal_cause = state->removal_cause};
  // It may have lost its tail since its last report.
  known(*state).ends = {};
  // A replica that may lead has the committed records. If it ends at the log start, it only has to delete them, and
  // keeps their producers. A crash in a full truncation would lose those.
  const Offset start = may_lead(*state) && request.log_end == log.log_start() ? request.log_end : request.log_start;
  const bool is_empty = start == request.log_end;
  // An empty log has no epoch to compare. If its start comes from a deletion that this log forgot in a power loss,
  // other records may lie below it now. A replica that may lead shares this log's history, and its end must not fall.
  const Offset empty_end_max = may_lead(*state) ? log.log_end() : log.log_start();
  // A crash in a full truncation leaves only the last segments. As a leader, the follower would delete the first ones
  // everywhere. Without compaction, such a truncation drops only what this log has deleted.
  const bool lacks_start = log.settings().compacts && !may_lead(*state) && request.log_start > log.log_start();
  response.epoch_end = log.segments.epoch_end(request.last_epoch);
  // Whatever has emptied the follower's log, no stream begins at the log start without the earlier producers.
  if (request.lacks_producers && request.log_end <= log.log_start())
    response.producers = log.producers().encode_below(log.log_start());
  if (needs_full_truncation(start, request.log_end, log.log_start()) || lacks_start || !response.producers.empty() ||
      (is_empty && request.log_end > empty_end_max) ||
      (!is_empty && !state->in_isr_or_elr && request.log_end < log.log_end() &&
       misses_tombstones(*state, request.log_end, log))) {
    response.verdict = Verdict::needs_full_truncation;
  } else if (!is_empty &&
             (response.epoch_end.epoch != request.last_epoch || response.epoch_end.end_offset < request.log_end)) {
    response.verdict = Verdict::diverged;
  } else {
    response.verdict = Verdict::accepted;
    state->stream = request.stream.number;
    state->lag.on_stream_opened();
    state->log_start = request.log_start;
    state->sent_end = request.log_end;
    // Even a high watermark of 0 tells the follower that it lacks no records.
    if (log.log_end() == Offset(0)) state->sent_high_watermark = Offset(-1);
    state->removed_tombstones_end = log.compaction.removed_tombstones_end();
    has_new_copy_ |= is_empty && !state->is_copy && !may_lead(*state);
    state->is_copy |= is_empty;
    state->gap_end = Offset(0);
  }
  return response;
}

bool PartitionLeader::on_progress(BrokerId follower, const ReplicationProgress::Partition& progress,
                                  const LocalState& local) {
  Follower* state = find(follower);
  const StreamNumber stream = progress.stream.number;
  if (state == nullptr || state->stream != stream || stream == StreamNumber()) return false;
  known(*state).ends = progress.ends;
  state->confirmed_check = progress.leadership_check;
  measure_lag(*state, local);
  return true;
}

bool PartitionLeader::close(BrokerId follower) {
  Follower* state = find(follower);
  if (state == nullptr) return false;
  state->stream = {};
  state->compared_end.reset();
  dequeue(follower);
  state->lag.on_closed();
  tail_.drop_below(isr_unsent_start());
  return known(*state).in_sync && state->lag.is_behind();
}

void PartitionLeader::end_streams(std::vector<ReplicationEnvelope>& out) const {
  for (const Follower& follower : followers_) {
    if (follower.stream == StreamNumber()) continue;
    const ReplicationResponse::Partition end{
        .stream = {.topic = topic_, .index = index_, .number = follower.stream}, .epoch_end = {}, .log_start = {}};
    out.push_back({.to = follower.id, .message = ReplicationResponse{.partitions = {end}}});
  }
}

size_t PartitionLeader::catching_up_count() const {
  size_t count = 0;
  for (size_t i = 0; i < followers_.size(); ++i)
    count += followers_[i].stream != StreamNumber() && !known_[i + 1].in_sync && !known_[i + 1].in_pending_isr ? 1 : 0;
  return count;
}

bool PartitionLeader::can_serve(BrokerId follower, Offset offset) const {
  return std::ranges::any_of(followers_, [&](const Follower& state) {
    return state.id == follower && state.stream != StreamNumber() && state.log_start <= offset;
  });
}

uint64_t PartitionLeader::request_leadership_check() {
  if (std::ranges::none_of(followers_, [&](const Follower& follower) { return may_lead(follower); })) return 0;
  const bool is_sent =
      std::ranges::any_of(followers_, [&](const Follower& follower) { return follower.sent_check == check_; });
  if (is_sent) ++check_;
  return check_;
}

uint64_t PartitionLeader::confirmed_leadership_check() const {
  uint64_t least = check_;
  for (const Follower& follower : followers_) {
    if (may_lead(follower)) least = std::min(least, follower.confirmed_check);
  }
  return least;
}

void PartitionLeader::dequeue(BrokerId follower) {
  if (Follower* state = find(follower)) state->queued_in.reset();
}

PendingUpdate PartitionLeader::pending_update(const Follower& follower, const LocalState& local) const {
  if (follower.stream == StreamNumber()) return PendingUpdate::none;
  const bool is_check_due = may_lead(follower) && follower.sent_check < check_;
  if (is_check_due || follower.sent_end < local.ends.log_end || follower.sent_log_start < local.log_start)
    return PendingUpdate::records;
  return follower.sent_high_watermark < local.high_watermark ? PendingUpdate::high_watermark : PendingUpdate::none;
}

PartitionLeader::Chunk PartitionLeader::next_chunk(BrokerId follower, const LocalState& local, Log& log,
                                                   size_t size_max) {
  using What = Chunk::What;
  Chunk chunk;
  Follower* state = find(follower);
  if (state == nullptr) return chunk;
  const auto queued_in = std::exchange(state->queued_in, std::nullopt);
  if (pending_update(*state, local) == PendingUpdate::none) return chunk;
  const ReplicationStream stream{.topic = topic_, .index = index_, .number = state->stream};
  const auto end_stream = [&](Verdict why) {
    state->stream = {};
    chunk.what = What::stream_end;
    chunk.end = {.stream = stream, .verdict = why, .epoch_end = {}, .log_start = local.log_start};
    return chunk;
  };
  if (state->sent_end < local.log_start || misses_tombstones(*state, state->sent_end, log))
    return end_stream(Verdict::offset_out_of_range);
  // No deletion waits for a follower outside the ISR. So it has to store the log start before it joins.
  if (state->sent_log_start < local.log_start && state->sent_check == check_) {
    // Nobody waits for the other followers to confirm this check, so it is not due for them.
    for (Follower& other : followers_) other.sent_check += &other != state && other.sent_check == check_ ? 1 : 0;
    ++check_;
  }
  if (state->sent_log_start < local.log_start) state->log_start_check = check_;
  chunk.next = {.stream = stream,
                .start = state->sent_end,
                .batches = {},
                .high_watermark = local.high_watermark,
                .log_start = local.log_start,
                .leadership_check = check_,
                .retries_start = log.manifest().status.retries_start};
  if (auto kept = tail_.read(state->sent_end, size_max)) {
    OTTLA_ASSERT(kept->end <= local.ends.log_end, kept->end, local.ends.log_end);
    chunk.next.batches = std::move(kept->bytes);
    state->sent_end = kept->end;
  } else if (state->sent_end < local.ends.log_end) {
    auto read = reader_.read(log, state->sent_end, local.ends.log_end, size_max);
    if (!read.ok() && read.error() != LogError::not_ready) return end_stream(Verdict::not_ready);
    // The log's notice wakes the follower again, when the bytes were fetched from the disk or the log is ready.
    if (!read.ok() || !read->has_value()) return chunk;
    // After a failed sync the page cache may have lost the last batches. The log writes them again. Until then other
    // bytes may be read here.
    const std::optional<Offset> end = end_of((*read)->batches);
    if (!end.has_value()) return chunk;
    if (!are_intact((*read)->batches)) {
      // The job decides whether this is damage. If it cannot start, the follower's next request comes here again.
      (void)log.reader.start_cold_read(
          {.offset = state->sent_end, .end = *end, .size_max = std::ssize((*read)->batches)});
      return end_stream(Verdict::not_ready);
    }
    if (const std::optional<Offset> gap_end = find_inherited_gap(*state, (*read)->batches)) {
      state->gap_end = *gap_end;
      return end_stream(Verdict::offset_out_of_range);
    }
    chunk.next.batches = std::move((*read)->batches);
    state->sent_end = *end;
  }
  tail_.drop_below(isr_unsent_start());
  chunk.what = What::batches;
  if (state->sent_end < local.ends.log_end) state->queued_in = queued_in;
  state->sent_high_watermark = local.high_watermark;
  state->sent_log_start = local.log_start;
  state->sent_check = check_;
  return chunk;
}

// The log knows only what its own compaction has removed since it was loaded. What it has copied from an earlier leader
// may have been compacted there, and only the missing offsets show that. Any of them may have been a tombstone or a
// marker. A replica that may lead has all that was committed, so the gaps in front of it are those of a mirror's source.
std::optional<Offset> PartitionLeader::find_inherited_gap(const Follower& follower, BytesView batches) const {
  if (follower.is_copy || follower.in_isr_or_elr) return std::nullopt;
  for (Offset next = follower.sent_end; !batches.empty() && next < epoch_start_;) {
    const BatchView batch = BatchView::first_of(batches).value();
    if (batch.base_offset() > next || batch.record_count() <= batch.last_offset_delta()) return batch.next_offset();
    next = batch.next_offset();
    batches = batches.from(batch.size());
  }
  return std::nullopt;
}

void PartitionLeader::on_sent(BrokerId follower, ReplicationWindow window, uint64_t count) {
  Follower& state = *find(follower);
  state.lag.on_sent(state.sent_end, window, count);
}

void PartitionLeader::on_appended(std::span<const LeaderAppend> appends, std::span<const AppendedBatch> appended) {
  if (isr_unsent_start() <= appended.back().last_offset) tail_.add(appends, appended);
}

Offset PartitionLeader::isr_unsent_start() const {
  Offset least(INT64_MAX);
  for (size_t i = 0; i < followers_.size(); ++i) {
    const bool is_awaited = known_[i + 1].in_sync || known_[i + 1].in_pending_isr;
    if (is_awaited && followers_[i].stream != StreamNumber()) least = std::min(least, followers_[i].sent_end);
  }
  return least;
}

Offset PartitionLeader::unsent_start() const {
  Offset least(INT64_MAX);
  for (const Follower& follower : followers_) {
    if (follower.stream != StreamNumber()) least = std::min(least, follower.sent_end);
  }
  return least;
}

Offset PartitionLeader::uncopied_start() const {
  Offset least(INT64_MAX);
  for (const Follower& follower : followers_) {
    if (follower.is_copy && !may_lead(follower)) least = std::min(least, follower.sent_end);
  }
  return least;
}

// --- The ISR

void PartitionLeader::measure_lag(Follower& follower, const LocalState& local) {
  const ReplicaEnds& reported = known(follower).ends;
  follower.lag.measure(local.persisted ? reported.synced_end : reported.log_end, local.ends.log_end, local.now);
}

// Below min ISR, a replica in the ELR may have acknowledged records only in memory.
bool PartitionLeader::all_on_disk(const LocalState& local) const {
  if (!local.persisted || !has_min_isr()) return false;
  return std::ranges::all_of(known_, [&](const KnownReplica& replica) {
    const ReplicaEnds& ends = &replica == &known_.front() ? local.ends : replica.ends;
    return !replica.in_sync || may_join_isr(ends, local.high_watermark, epoch_start_, true);
  });
}

void PartitionLeader::maybe_alter_isr(const LocalState& local, const IsrTimeouts& timeouts, const SendWindows& windows,
                                      std::span<const AlterIsrRequest::Member> stopping) {
  if (!begun_) return;
  for (Follower& follower : followers_) {
    if (!follower.lag.is_behind()) continue;
    const auto link = windows.find(follower.id);
    follower.lag.watch_link(link == windows.end() ? nullptr : &link->second, follower.stream != StreamNumber(),
                            follower.sent_end < local.ends.log_end, local.now);
  }
  if (pending_isr_.has_value()) return;
  update_deferred_ = local.now < send_at_;
  if (update_deferred_) return;
  const auto is_eligible = [&](const Follower& follower) {
    return follower.stream != StreamNumber() &&
           std::ranges::count(stopping, AlterIsrRequest::Member{follower.id, follower.broker_epoch}) == 0;
  };
  // This runs after every append, and seldom finds anything to do.
  const auto is_settled = [&](const Follower& follower) {
    if (!known(follower).in_sync) return !is_eligible(follower);
    return local.now < follower.lag.leaves_at(timeouts);
  };
  if ((on_disk_ || !local.persisted) && std::ranges::all_of(followers_, is_settled)) return;
  std::vector<AlterIsrRequest::Member> members{{.id = self_}};
  bool changes = false;
  for (Follower& follower : followers_) {
    const KnownReplica& replica = known(follower);
    const bool lags = local.now >= follower.lag.leaves_at(timeouts);
    follower.removal_cause = !lags                                         ? IsrUpdate::Cause::controller
                             : local.now >= follower.lag.lags_at(timeouts) ? IsrUpdate::Cause::lags
                                                                           : IsrUpdate::Cause::stalled;
    const bool has_log_start =
        follower.sent_log_start >= local.log_start && follower.confirmed_check >= follower.log_start_check;
    const bool may_join = is_eligible(follower) && has_log_start && follower.lag.would_stay(timeouts, local.now) &&
                          may_join_isr(replica.ends, local.high_watermark, epoch_start_, local.persisted);
    const bool wanted = replica.in_sync ? !lags : may_join;
    changes |= wanted != replica.in_sync;
    if (wanted) members.push_back({.id = follower.id, .broker_epoch = replica.in_sync ? -1 : follower.broker_epoch});
  }
  const bool on_disk = !on_disk_ && members.size() >= min_isr_ && all_on_disk(local);
  if (!changes && !on_disk) return;
  for (const Follower& follower : followers_) {
    known(follower).in_pending_isr =
        std::ranges::find(members, follower.id, &AlterIsrRequest::Member::id) != members.end();
  }
  pending_isr_ = {.topic = topic_,
                  .index = index_,
                  .leader_epoch = leader_epoch_,
                  .partition_epoch = partition_epoch_,
                  .members = std::move(members),
                  .on_disk = on_disk};
  check_invariants();
}

Instant PartitionLeader::next_deadline(const IsrTimeouts& timeouts) const {
  if (!begun_ || in_flight_) return Instant::never();
  if (pending_isr_.has_value()) return send_at_;
  Instant next = update_deferred_ ? send_at_ : Instant::never();
  for (size_t i = 0; i < followers_.size(); ++i) {
    const FollowerLag& lag = followers_[i].lag;
    if (known_[i + 1].in_sync) next = std::min(next, lag.leaves_at(timeouts));
    if (!known_[i + 1].in_sync && followers_[i].stream != StreamNumber() && !lag.is_behind())
      next = std::min(next, send_at_);
  }
  return std::max(next, send_at_);
}

// A request in flight may still be applied, so this one waits for its result.
Instant PartitionLeader::resign(Instant now) {
  if (in_flight_) return Instant::never();
  if (pending_isr_.has_value()) return send_at_;
  if (std::ranges::none_of(followers_, &Follower::in_isr_or_elr)) return Instant::never();
  if (now < send_at_) return send_at_;
  pending_isr_ = {.topic = topic_,
                  .index = index_,
                  .leader_epoch = leader_epoch_,
                  .partition_epoch = partition_epoch_,
                  .members = {}};
  for (const Follower& follower : followers_) {
    if (known(follower).in_sync) pending_isr_->members.push_back({.id = follower.id});
  }
  check_invariants();
  return Instant::never();
}

void PartitionLeader::compare_log(BrokerId follower, int64_t broker_epoch, const ReplicationRequest::Partition& request,
                                  const Log& log) {
  Follower* state = find(follower);
  const bool is_full = request.leader_epoch == kNoLeaderEpoch;
  if (state == nullptr || (request.leader_epoch != leader_epoch_ && !is_full)) return;
  const bool has_more = extends_log({log.log_start(), log.log_end(), log.epochs().at(log.log_end() - 1)},
                                    {request.log_start, request.log_end, request.last_epoch});
  if (has_more && (is_full || !request.is_durable)) return;  // it repeats its request
  state->broker_epoch = broker_epoch;
  state->compared_end = has_more ? request.log_end : log.log_end();
}

bool PartitionLeader::seek_successor(const Log& log, Awaited awaited) {
  const auto is_awaited = [&](const Follower& follower) {
    if (awaited == Awaited::none) return false;
    return follower.in_isr_or_elr ||
           (!follower.compared_end.has_value() && (follower.was_electable || awaited == Awaited::all));
  };
  if (pending_isr_.has_value() || std::ranges::any_of(followers_, is_awaited)) return true;
  const Follower& longest = *std::ranges::max_element(followers_, {}, &Follower::compared_end);
  if (longest.compared_end <= log.log_end()) return false;
  known(longest).in_pending_isr = true;
  pending_isr_ = {.topic = topic_,
                  .index = index_,
                  .leader_epoch = leader_epoch_,
                  .partition_epoch = partition_epoch_,
                  .members = {{.id = self_}, {.id = longest.id, .broker_epoch = longest.broker_epoch}}};
  check_invariants();
  return true;
}

std::optional<AlterIsrRequest> PartitionLeader::take_request(Instant now) {
  if (!pending_isr_.has_value() || in_flight_ || now < send_at_) return std::nullopt;
  in_flight_ = true;
  check_invariants();
  return pending_isr_;
}

void PartitionLeader::on_alter_isr_result(int32_t partition_epoch, AlterIsrResult result, Instant now) {
  if (!pending_isr_.has_value() || pending_isr_->partition_epoch != partition_epoch) return;
  in_flight_ = false;
  send_at_ = now + kRetryBackoff;
  if (!may_clear_pending_isr(result)) return;
  clear_pending_isr();
  for (Follower& follower : followers_) follower.removal_cause = IsrUpdate::Cause::controller;
  send_at_ = now + kRejectedBackoff;
}

void PartitionLeader::clear_pending_isr() {
  pending_isr_.reset();
  in_flight_ = false;
  for (KnownReplica& replica : known_) replica.in_pending_isr = false;
}

// That the leader is in the ISR is not among them: the image is input here. The controller asserts it (set_isr()).
void PartitionLeader::check_invariants() const {
  OTTLA_ASSERT(known_.size() == followers_.size() + 1, known_.size(), followers_.size());
  OTTLA_ASSERT(min_isr_ >= 1);
  // At most one ISR change is pending. It belongs to this leader epoch, and no image has settled it.
  OTTLA_ASSERT(!in_flight_ || pending_isr_.has_value());
  if (pending_isr_.has_value()) {
    OTTLA_ASSERT(pending_isr_->leader_epoch == leader_epoch_, pending_isr_->leader_epoch, leader_epoch_);
    OTTLA_ASSERT(pending_isr_->partition_epoch >= partition_epoch_, pending_isr_->partition_epoch, partition_epoch_);
  }
  for (size_t i = 0; i < followers_.size(); ++i) {
    const Follower& follower = followers_[i];
    OTTLA_ASSERT(follower.id != self_, self_);
    OTTLA_ASSERT(!known_[i + 1].in_pending_isr || pending_isr_.has_value(), follower.id);
    OTTLA_ASSERT(!known_[i + 1].in_sync || follower.in_isr_or_elr, follower.id);
    OTTLA_ASSERT(follower.stream == StreamNumber() || begun_, follower.id);
  }
}

}  // namespace ottla
