#include "core/replication/raft/quorum.h"

#include <algorithm>
#include <memory>
#include <type_traits>

#include "core/foundation/base/assert.h"
#include "core/protocol/record/batch_view.h"
#include "core/replication/raft/quorum_state.h"

namespace ottla {
namespace {

// A tick that comes later than this shows that the process was paused.
constexpr Duration kTickLatenessMax = Duration::from_ms(200);

}  // namespace

Quorum::Quorum(const Options& options, LogDirectory& directory, Jobs& jobs, LogSink& sink, Instant now,
               Timestamp wall_time)
    : context_(options, directory, jobs, sink, now, wall_time), startup_(context_), bootstrap_(context_) {
  advance();
}

Quorum::~Quorum() = default;

// --- Roles

raft::VoteRound* Quorum::vote_round() {
  if (auto* prospective = as<raft::Prospective>()) return prospective;
  return as<raft::Candidate>();
}

raft::Leader* Quorum::as_leader_of(LeaderEpoch message_epoch) {
  return message_epoch == epoch() ? as<raft::Leader>() : nullptr;
}

raft::Follower* Quorum::as_follower_of(BrokerId node, LeaderEpoch message_epoch) {
  return node == leader() && message_epoch == epoch() ? as<raft::Follower>() : nullptr;
}

BrokerId Quorum::leader() const {
  if (const auto* follower = as<raft::Follower>()) return follower->leader();
  return as<raft::Leader>() != nullptr ? context_.self.id : kNoBroker;
}

bool Quorum::is_established_leader() const {
  return as<raft::Leader>() != nullptr && as<raft::Leader>()->is_established();
}

bool Quorum::has_live_leader() const {
  if (const auto* follower = as<raft::Follower>()) return follower->has_live_leader();
  return as<raft::Leader>() != nullptr;
}

// --- Transitions

// The only place where a role ends. The arguments must not refer to the old role.
template <class R, class... Arguments>
R& Quorum::transition_to(Arguments&&... arguments) {
  if (const auto* follower = as<raft::Follower>()) last_leader_.high_watermark = follower->leader_high_watermark();
  if (as<raft::Leader>() != nullptr) {
    OTTLA_ASSERT((std::is_same_v<R, Unattached>));
    context_.sink.info("stepped down as the leader of the metadata quorum", {{"epoch", epoch().value()}});
    last_leader_.id = kNoBroker;
    for (const QuorumNode& each : nodes()) {
      if (!each.is_voter && each.node.id != context_.self.id) former_observers_.push_back(each.node.id);
    }
  }
  return role_.emplace<R>(std::forward<Arguments>(arguments)...);
}

// Leaves the current epoch. Nothing that its leader has reported counts any more.
void Quorum::step_down() {
  transition_to<Unattached>();
  last_leader_.high_watermark = Offset(0);
}

// A follower gives up its leader, and stays in the epoch.
void Quorum::forget_leader() {
  if (as<raft::Follower>() != nullptr) transition_to<Unattached>();
}

// A voter that was restored from an older copy and one that lags are a majority, and would elect a leader that lacks
// committed records. So the first election after a start gives the other voters a moment to come up and to win it.
bool Quorum::awaits_all_voters() {
  if (epoch() != kNoLeaderEpoch || granting_voters_.count() == voters().count()) return false;
  first_election_at_ = std::min(first_election_at_, context_.now + context_.options.first_election_wait);
  if (context_.now >= first_election_at_) return false;
  context_.election_timer.expire_by(first_election_at_);
  return true;
}

// Begins a new epoch with a vote for itself. If such a vote could not be saved, nothing was written in its epoch, and
// the node uses that epoch again.
void Quorum::campaign() {
  if (context_.log.ready() == nullptr) return;
  const raft::ElectionState& election = context_.election;
  const LeaderEpoch last = std::max(election.latest_epoch(), LeaderEpoch(0));
  if (election.vote().epoch.value() >= INT32_MAX - raft::kEpochSkip - 1 || last.value() == INT32_MAX) {
    return context_.fail("the epochs are used up");
  }
  const bool is_retry = !election.is_vote_durable() && election.vote() == raft::Vote{last, context_.self};
  save_vote({.then = PendingVote::Then::become_candidate,
             .vote = {.epoch = is_retry ? last : last + 1, .candidate = context_.self},
             .peer = context_.self.id});
}

void Quorum::become_candidate() {
  auto& candidate = transition_to<raft::Candidate>(context_);
  if (voters().count() <= 1) return become_leader();  // it is the only voter, or bootstraps the cluster
  start_round(candidate);
}

void Quorum::start_round(raft::VoteRound& round) {
  round.send_requests();
  granting_voters_ = round.granted();
}

void Quorum::become_leader() {
  OTTLA_ASSERT(as<raft::Candidate>() != nullptr && !pending_vote_.has_value());
  context_.election_timer.reset_backoff();
  transition_to<raft::Leader>(context_, leader_counters_, granting_voters_, bootstrap_).begin_epoch();
  redirect_former_observers(context_.self.id);
}

// A new leader knows only the voters. An observer would look for it only after its election timeout, and might be fenced
// by then.
void Quorum::redirect_former_observers(BrokerId new_leader) {
  for (const BrokerId observer : std::exchange(former_observers_, {})) {
    if (observer != new_leader) context_.send(observer, LeaderHint{.leader = new_leader});
  }
}

// The epoch is on the disk before the node takes part in it. Otherwise the node could follow the older leader again
// after a restart, and truncate what it has acknowledged to this one.
void Quorum::become_follower(BrokerId new_leader, LeaderEpoch new_epoch) {
  if (as<raft::Leader>() != nullptr || vote_round() != nullptr) step_down();
  if (auto* follower = as<raft::Follower>()) {
    follower->on_leader_contact();
  } else {
    context_.election_timer.reset(context_.now);
  }
  const raft::Vote& vote = context_.election.vote();
  if (new_epoch > vote.epoch || !context_.election.is_vote_durable()) {
    return save_vote({.then = PendingVote::Then::become_follower,
                      .vote = {.epoch = new_epoch, .candidate = new_epoch == vote.epoch ? vote.candidate : Voter()},
                      .peer = new_leader});
  }
  context_.election.enter(new_epoch);
  context_.election_timer.skip_slot_of(kNoBroker);
  context_.election_timer.reset_backoff();
  auto& follower = transition_to<raft::Follower>(context_, new_leader);
  last_leader_ = {.id = new_leader, .last_contact = context_.now, .high_watermark = Offset(0)};
  follower.request_stream();
  redirect_former_observers(new_leader);
}

void Quorum::save_vote(const PendingVote& pending) {
  OTTLA_ASSERT(!pending_vote_.has_value() && !context_.blocking_job.has_value());
  OTTLA_ASSERT(as<raft::Leader>() == nullptr);
  context_.election.assert_may_record(pending.vote);
  pending_vote_ = pending;
  // The only voter has won with its own vote.
  const bool is_leader_known = pending.then == PendingVote::Then::become_follower ||
                               (pending.then == PendingVote::Then::become_candidate && voters().count() <= 1);
  QuorumState state{.epoch = pending.vote.epoch,
                    .leader = is_leader_known ? pending.peer : kNoBroker,
                    .voted = pending.vote.candidate.id,
                    .voted_directory = pending.vote.candidate.directory,
                    .voters = {}};
  context_.blocking_job = context_.jobs.start(std::make_unique<VoteSave>(
      context_.directory.disk, context_.log.partition().text(), context_.is_log_directory_new, std::move(state)));
}

void Quorum::on_vote_saved(const std::optional<IoError>& error) {
  OTTLA_ASSERT(pending_vote_.has_value());
  const PendingVote saved = *std::exchange(pending_vote_, std::nullopt);
  context_.election.record(saved.vote, !error.has_value());
  if (error.has_value()) {
    context_.sink.warn("cannot save the vote for a new epoch", {{"error", describe(*error, kQuorumStateFile)}});
    return context_.retry_later();
  }
  context_.is_log_directory_new = false;
  context_.election.enter(saved.vote.epoch);
  switch (saved.then) {
    case PendingVote::Then::become_candidate: return become_candidate();
    case PendingVote::Then::become_follower: return become_follower(saved.peer, epoch());
    case PendingVote::Then::grant_vote:
      OTTLA_ASSERT(as<Unattached>() != nullptr);
      return context_.send(saved.peer,
                           VoteResponse{.epoch = epoch(), .pre_vote = false, .granted = true, .latest_epoch = epoch()});
  }
}

// --- Time and turns

void Quorum::tick(Instant now, Timestamp wall_time) {
  // If this node itself was paused, the others have not timed out: their messages wait to be read.
  const Instant due = std::max(next_deadline(), context_.now);
  if (due != Instant::never() && now > due + kTickLatenessMax) postpone_timeouts(now - due);
  context_.now = now;
  context_.wall_time = wall_time;
  context_.budget.renew();
  if (now >= context_.retry_at) context_.retry_at = Instant::never();
  // A partitioned leader would take records that are never committed, and its clients would wait for them.
  if (as<raft::Leader>() != nullptr && !as<raft::Leader>()->has_quorum()) {
    context_.sink.warn("lost contact with the majority of the metadata quorum", {{"epoch", epoch().value()}});
    step_down();
    context_.election_timer.expire_soon(now);
  }
  advance();
}

void Quorum::postpone_timeouts(Duration time) {
  last_leader_.last_contact = last_leader_.last_contact + time;
  context_.election_timer.postpone(time);
  if (auto* role = as<raft::Follower>()) role->postpone_timeouts(time);
  if (auto* role = as<raft::Leader>()) role->postpone_timeouts(time);
}

Instant Quorum::next_deadline() const {
  if (context_.phase == raft::Phase::failed) return Instant::never();
  if (context_.phase != raft::Phase::running) return context_.retry_at;
  // When a snapshot is due, the observer must be asked for one.
  Instant next = std::min(context_.retry_at, context_.log.snapshots().next_deadline(context_.now));
  if (const auto* role = as<raft::Leader>()) return std::min(next, role->next_deadline());
  // While the node waits for a job or for the log, it can do nothing else.
  const bool is_blocked = context_.blocking_job.has_value() || context_.retry_at != Instant::never() ||
                          context_.log.is_truncating() || context_.log.ready() == nullptr;
  if (is_blocked || context_.is_only_voter()) return next;
  if (const auto* role = as<raft::Follower>()) next = std::min(next, role->next_deadline());
  return std::min(next, context_.election_timer.deadline());
}

bool Quorum::completed(JobId id, Job& result) {
  if (context_.log.snapshots().completed(id, result, context_.now)) {
    if (const auto end = context_.log.snapshots().obsolete_log_end()) (void)drop_prefix(*end).ok();
    return true;
  }
  if (on_chunk_read(id, result)) return true;
  if (context_.blocking_job != id) {
    observer_reader_.job_ended(id);  // the directory gives the log its result before the next turn()
    context_.log.reader().job_ended(id);
    return false;
  }
  context_.blocking_job.reset();
  if (context_.phase == raft::Phase::reading_files) {
    startup_.on_files_read(finished<QuorumFilesRead>(result));
    advance();
  } else if (result.name() == SnapshotStore::kName) {
    on_snapshot_stored(finished<SnapshotStore>(result));
  } else {
    on_vote_saved(finished<VoteSave>(result).error());
  }
  return true;
}

bool Quorum::turn() {
  advance();
  update_high_watermark();
  if (context_.phase == raft::Phase::running) {
    if (auto* role = as<raft::Leader>()) role->poll();
    if (auto* role = as<raft::Follower>()) role->poll();
  }
  // The broker syncs at the end of each turn, but not before this log has a leader. So the log syncs itself until then.
  if (!is_established_leader() && context_.phase != raft::Phase::failed) {
    as<raft::Follower>() == nullptr ? context_.directory.sync() : context_.directory.sync_due();
  }
  return notify_observer();
}

// Does all steps of the start and of an election that are possible now.
void Quorum::advance() {
  const bool is_blocked = context_.blocking_job.has_value() || context_.retry_at != Instant::never();
  if (is_blocked || context_.phase == raft::Phase::failed) return;
  if (log() == nullptr) context_.log.attach(context_.directory.find(context_.log.partition()));
  if (log() != nullptr && (log()->state() == LogState::quarantined || log()->state() == LogState::offline)) {
    const std::string remedy = log()->state() == LogState::offline
                                   ? "Repair the disk, and start the node again"
                                   : "If other nodes have the metadata, move the folder " + log()->directory() +
                                         " away and start the node again. It then fetches them before it votes. "
                                         "Otherwise salvage it with `ottla quorum recover --data " +
                                         context_.options.data_directories + "`";
    return context_.fail("the metadata log has failed: " + log()->failure_reason() + ". " + remedy);
  }
  if (context_.phase != raft::Phase::running) {
    startup_.advance();
    if (context_.phase != raft::Phase::running) return;
    on_started();
  }
  if (context_.log.is_truncating() && context_.log.ready() != nullptr) finish_truncation();
  poll_election();
}

void Quorum::on_started() {
  OTTLA_ASSERT(as<Unattached>() != nullptr && epoch() == kNoLeaderEpoch, epoch());
  context_.election_timer.expire_soon(context_.now);
  bootstrap_.start();
  if (!voters().empty()) find_leader();  // also shows a node in an election that this one is up
  context_.log.snapshots().schedule_next(context_.now);
}

void Quorum::finish_truncation() {
  context_.log.finish_truncation();
  notified_.pending_truncation = std::min(log_end(), notified_.pending_truncation.value_or(log_end()));
  if (auto* follower = as<raft::Follower>()) follower->request_stream();
}

void Quorum::poll_election() {
  if (auto* role = as<raft::Leader>()) {
    if (!role->has_begun()) role->begin_epoch();
    return;
  }
  const bool may_campaign = log_end() >= context_.options.recovery;
  if (may_campaign && ((context_.log.empty() && bootstrap_.is_ready()) || context_.is_only_voter())) return campaign();
  if (context_.now < context_.election_timer.deadline()) return;
  if (context_.log.is_truncating() || context_.log.ready() == nullptr) return;
  forget_leader();
  if (may_campaign && can_start_election(context_.persistent_state(), voters())) {
    return start_round(transition_to<raft::Prospective>(context_));
  }
  // A leader contacts the voters. Observers have to contact it.
  context_.election_timer.poll_again(context_.now);
  find_leader();
  if (context_.log.empty()) bootstrap_.send_requests();
}

void Quorum::find_leader() {
  for (const Voter& voter : voters()) {
    if (voter.id != context_.self.id) context_.send(voter.id, FindLeaderRequest());
  }
  for (const BrokerId peer : context_.options.peers) {
    if (peer != context_.self.id && voters().find(peer) == nullptr) context_.send(peer, FindLeaderRequest());
  }
}

// With one voter a durable record is committed, even before that voter leads: no other log can win. But the change that
// made it the only voter must be durable, too.
void Quorum::update_high_watermark() {
  raft::MetadataLog& own = context_.log;
  if (own.ready() == nullptr || context_.phase != raft::Phase::running) return;
  OTTLA_ASSERT(own.durable_end() <= own.end(), own.durable_end(), own.end());
  auto* as_leader = as<raft::Leader>();
  const auto* as_follower = as<raft::Follower>();
  Offset next;
  if (context_.is_only_voter() && own.durable_end() >= own.history().latest().end) {
    next = own.durable_end();
  } else if (as_leader != nullptr && as_leader->has_begun()) {
    next = as_leader->next_high_watermark();
  } else {
    next = std::min(as_follower != nullptr ? as_follower->leader_high_watermark() : last_leader_.high_watermark,
                    own.end());
  }
  // A new leader may know less than this node does, and the durable end falls when a sync fails.
  if (next > own.high_watermark()) own.advance_high_watermark(next);
  if (!context_.is_only_voter()) own.store_high_watermark();
  if (as_leader != nullptr) as_leader->on_high_watermark();
}

// --- Messages

void Quorum::receive(BrokerId from, const QuorumMessage& message) {
  std::erase(exited_peers_, from);
  // It is back, and uses its own slot in elections. Two nodes with the same slot could split the vote for ever.
  if (from == context_.election_timer.skipped()) context_.election_timer.skip_slot_of(kNoBroker);
  if (from == last_leader_.id) last_leader_.last_contact = context_.now;
  if (context_.phase != raft::Phase::running || context_.blocking_job.has_value()) return;
  std::visit([&](const auto& alternative) { on_message(from, alternative); }, message);
}

void Quorum::on_peer_exited(BrokerId peer) {
  std::erase(exited_peers_, peer);
  exited_peers_.push_back(peer);
  if (auto* role = as<raft::Leader>()) role->on_peer_exited(peer);
  if (as<raft::Follower>() == nullptr || leader() != peer) return;
  forget_leader();
  context_.election_timer.skip_slot_of(peer);
  context_.election_timer.expire_soon(context_.now);
}

bool Quorum::has_lost_majority() const {
  if (exited_peers_.empty()) return false;  // every turn asks
  VoterSet running = voters();
  for (const BrokerId id : exited_peers_) running.remove(id);
  return !voters().empty() && !has_majority(voters(), running);
}

void Quorum::on_message(BrokerId from, const BootstrapRequest& request) { bootstrap_.on_request(from, request); }

void Quorum::on_message(BrokerId from, const BootstrapResponse& response) { bootstrap_.on_response(from, response); }

void Quorum::on_message(BrokerId from, const FindLeaderRequest&) {
  if (const auto* role = as<raft::Leader>()) {
    if (role->has_begun()) context_.send(from, BeginQuorumEpoch{.epoch = epoch()});
    return;
  }
  if (has_live_leader() && leader() != from) return context_.send(from, LeaderHint{.leader = leader()});
  // The sender may have just started, and have missed this node's request.
  if (context_.log.empty()) return bootstrap_.send_request(from);
  const Voter* voter = voters().find(from);
  if (voter != nullptr && vote_round() != nullptr) vote_round()->send_request(*voter);
}

void Quorum::on_message(BrokerId from, const LeaderHint& hint) {
  if (leader() == kNoBroker || leader() == from) context_.send(hint.leader, FindLeaderRequest());
}

// --- Messages of elections

void Quorum::on_message(BrokerId from, const VoteRequest& request) {
  const Candidacy& candidacy = request.candidacy;
  const auto respond = [&](bool granted) { send_vote_response(from, candidacy.epoch, request.pre_vote, granted); };
  if (leader() == from) forget_leader();  // a node that requests votes does not lead any more
  if (request.pre_vote) {
    // The sender may have been removed from the voters, and not know that yet. Then no leader contacts it.
    if (has_live_leader()) on_message(from, FindLeaderRequest());
    return respond(!has_live_leader() && grants_pre_vote(context_.persistent_state(), candidacy));
  }
  if (!grants_vote(context_.persistent_state(), candidacy)) return respond(false);
  const raft::Vote vote{.epoch = candidacy.epoch, .candidate = candidacy.candidate};
  if (context_.election.is_vote_durable() && context_.election.vote() == vote) return respond(true);
  step_down();
  context_.election_timer.reset(context_.now);
  save_vote({.then = PendingVote::Then::grant_vote, .vote = vote, .peer = from});
}

void Quorum::send_vote_response(BrokerId to, LeaderEpoch vote_epoch, bool pre_vote, bool granted) {
  const raft::ElectionState& election = context_.election;
  const bool is_saved = election.is_vote_durable() && election.vote().epoch == vote_epoch;
  OTTLA_ASSERT(!granted || pre_vote || is_saved, vote_epoch, election.vote().epoch);
  context_.send(
      to, VoteResponse{
              .epoch = vote_epoch, .pre_vote = pre_vote, .granted = granted, .latest_epoch = election.latest_epoch()});
}

void Quorum::on_message(BrokerId from, const VoteResponse& response) {
  context_.election.on_epoch_reported(response.latest_epoch);
  // This vote was not needed. The voter has dropped BeginQuorumEpoch if that came while it saved the vote.
  if (!response.pre_vote && as_leader_of(response.epoch) != nullptr) return on_message(from, FindLeaderRequest());
  raft::VoteRound* round = vote_round();
  if (round == nullptr) return;
  const bool has_won = round->on_response(from, response);
  granting_voters_ = round->granted();
  if (!has_won) return;
  if (as<raft::Prospective>() == nullptr) return become_leader();
  if (!awaits_all_voters()) campaign();
}

void Quorum::on_message(BrokerId from, const TimeoutNow& request) {
  if (as_follower_of(from, request.epoch) == nullptr || context_.log.is_truncating()) return;
  if (!can_start_election(context_.persistent_state(), voters())) return;
  forget_leader();  // nobody leads the next epoch yet
  campaign();
}

// True if the leader of this epoch has been replaced. It gets EpochFenced.
bool Quorum::fence_if_stale(BrokerId from, LeaderEpoch leader_epoch) {
  if (may_follow(context_.persistent_state(), {}, leader_epoch)) return false;
  context_.send(from, EpochFenced{.latest_epoch = context_.election.vote().epoch});
  return true;
}

void Quorum::on_message(BrokerId from, const BeginQuorumEpoch& request) {
  if (fence_if_stale(from, request.epoch)) return;
  raft::Follower* follower = as_follower_of(from, request.epoch);
  if (follower != nullptr && follower->awaits_response()) return follower->on_leader_contact();
  become_follower(from, request.epoch);
}

void Quorum::on_message(BrokerId, const EpochFenced& response) {
  context_.election.on_epoch_reported(response.latest_epoch);
  if (context_.election.reported_epoch() <= epoch()) return;
  if (as<raft::Leader>() == nullptr && vote_round() == nullptr) return;
  step_down();
  context_.election_timer.expire_soon(context_.now);
}

// --- Messages of replication

void Quorum::on_message(BrokerId from, const StreamRequest& request) {
  if (auto* role = as_leader_of(request.epoch)) role->on_stream_request(from, request);
}

void Quorum::on_message(BrokerId from, const StreamResponse& response) {
  if (auto* role = as_follower_of(from, response.epoch)) role->on_stream_response(response);
}

void Quorum::on_message(BrokerId from, const AppendEntriesRequest& request) {
  if (fence_if_stale(from, request.epoch)) return;
  if (auto* role = as_follower_of(from, request.epoch)) return role->on_append_entries(request);
  become_follower(from, request.epoch);
}

void Quorum::on_message(BrokerId from, const AppendEntriesResponse& response) {
  if (auto* role = as_leader_of(response.epoch)) role->on_append_entries_response(from, response);
}

// The follower requests one chunk after the other, so the leader keeps nothing between two of them.
void Quorum::on_message(BrokerId from, const SnapshotRequest& request) {
  raft::Leader* role = as_leader_of(request.epoch);
  if (role == nullptr || !request.snapshot.is_valid()) return;
  if (std::ranges::find(chunk_reads_, from, &ChunkRead::to) != chunk_reads_.end()) return;
  role->on_contact(from);
  const JobId job = context_.jobs.start(std::make_unique<SnapshotChunkRead>(
      context_.directory.disk, context_.log.partition().text(), request.snapshot, request.position));
  chunk_reads_.push_back({.job = job, .to = from});
}

// If the snapshot is gone, the follower gets no response, and requests a stream again. Then it learns of a newer one.
bool Quorum::on_chunk_read(JobId id, const Job& result) {
  const auto found = std::ranges::find(chunk_reads_, id, &ChunkRead::job);
  if (found == chunk_reads_.end()) return false;
  const BrokerId to = found->to;
  chunk_reads_.erase(found);
  const auto& job = finished<SnapshotChunkRead>(result);
  if (as<raft::Leader>() == nullptr || job.error().has_value()) return true;
  context_.send(to, SnapshotChunk{.epoch = epoch(),
                                  .snapshot = job.id(),
                                  .position = job.position(),
                                  .size = job.size(),
                                  .bytes = job.bytes()});
  return true;
}

void Quorum::on_message(BrokerId from, const SnapshotChunk& chunk) {
  if (auto* role = as_follower_of(from, chunk.epoch)) role->on_snapshot_chunk(chunk);
}

void Quorum::on_snapshot_stored(SnapshotStore& job) {
  OTTLA_ASSERT(as<raft::Follower>() != nullptr || as<Unattached>() != nullptr);
  if (job.error().has_value() || job.is_damaged()) {
    context_.sink.warn("cannot install a snapshot of the metadata",
                       {{"snapshot", snapshot_file_name(job.id())},
                        {"error", job.is_damaged() ? "it is damaged" : describe(*job.error(), "")}});
  } else if (context_.log.install(job)) {  // it fails while an earlier truncation is under way
    notified_.snapshot = false;
    return;
  }
  if (auto* follower = as<raft::Follower>()) follower->request_stream_later();
}

// --- Voters

std::vector<QuorumNode> Quorum::nodes() const {
  const auto* role = as<raft::Leader>();
  return role == nullptr ? std::vector<QuorumNode>() : role->nodes();
}

VoterChange Quorum::add_voter(const Voter& node) {
  auto* role = as<raft::Leader>();
  return role == nullptr ? VoterChange::not_leader : role->add_voter(node);
}

VoterChange Quorum::remove_voter(const Voter& voter) {
  auto* role = as<raft::Leader>();
  return role == nullptr ? VoterChange::not_leader : role->remove_voter(voter);
}

void Quorum::resign() {
  if (auto* role = as<raft::Leader>()) role->resign();
}

bool Quorum::has_synced_less() const {
  return committed_end() > durable_end() || (as<raft::Leader>() != nullptr && as<raft::Leader>()->has_synced_less());
}

// --- LeadershipCheck

uint64_t Quorum::request_leadership_check() {
  if (context_.is_only_voter()) return 0;
  if (!std::exchange(leader_counters_.is_check_unsent, true)) ++leader_counters_.leadership_check;
  return leader_counters_.leadership_check;
}

uint64_t Quorum::confirmed_leadership_check() const {
  const auto* role = as<raft::Leader>();
  return role == nullptr ? 0 : role->confirmed_check();
}

// An election that took much longer than usual had no majority for a while. Then this node may have been the one that
// was partitioned, and the time without contact says nothing about the former leader.
FormerLeader Quorum::former_leader() const {
  const Duration elapsed = context_.now - last_leader_.last_contact;
  return elapsed < context_.options.election_timeout * 2 ? FormerLeader{last_leader_.id, elapsed} : FormerLeader();
}

bool Quorum::is_becoming_voter(BrokerId node) const {
  const auto* role = as<raft::Leader>();
  return node != context_.self.id && (role == nullptr || role->is_becoming_voter(node));
}

// --- ReplicatedLog

std::optional<LeaderEpoch> Quorum::leading() const {
  return is_established_leader() && context_.phase == raft::Phase::running ? std::optional(epoch()) : std::nullopt;
}

LogResult<ReplicatedLog::Appended> Quorum::append(LeaderEpoch expected_epoch, Bytes batch) {
  if (leading() != expected_epoch) return Failure(LogError::epoch_too_old);
  OTTLA_ASSERT(log() != nullptr && as<raft::Leader>() != nullptr);
  if (as<raft::Leader>()->is_resigning()) return Failure(LogError::not_ready);
  const auto view = BatchView::only(batch);
  if (!view.ok()) return Failure(LogError::batch_malformed);
  const size_t size = batch.size();
  const TimestampType timestamp_type = view->attributes().timestamp_type();
  const Timestamp max_timestamp = view->max_timestamp();
  OTTLA_TRY(const AppendedBatch appended,
            context_.log.local()->appender.append_as_leader({.batch = std::move(batch),
                                                             .epoch = epoch(),
                                                             .origin = BatchOrigin::coordinator,
                                                             .timestamp_type = timestamp_type,
                                                             .max_timestamp = max_timestamp,
                                                             .now = context_.wall_time}));
  context_.log.snapshots().count(appended.first_offset, appended.last_offset + 1, size);
  return Appended{.first_offset = appended.first_offset, .last_offset = appended.last_offset};
}

// The observer gets what is committed and also on this node's own disk. A majority may have a record before this node
// has. If its sync fails then, the page cache holds other bytes until the log has written the record again.
Offset Quorum::readable_end() const { return std::min(committed_end(), durable_end()); }

LogResult<std::optional<ReplicatedLog::Records>> Quorum::read(Offset offset, size_t size_max) {
  if (log() == nullptr) return Failure(LogError::not_ready);
  OTTLA_TRY(auto records, observer_reader_.read(*context_.log.local(), offset, readable_end(), size_max));
  if (records.has_value() && !records->batches.empty()) {
    const std::optional<Offset> next = raft::next_offset_after(records->batches);
    if (!next.has_value()) return Failure(LogError::batch_malformed);
    context_.log.snapshots().count(offset, std::max(offset + 1, *next), records->batches.size());
  }
  return records;
}

bool Quorum::should_snapshot() const {
  return context_.phase == raft::Phase::running && context_.log.snapshots().is_due(context_.now);
}

LogResult<> Quorum::save_snapshot(Snapshot snapshot) {
  if (context_.phase != raft::Phase::running) return Failure(LogError::not_ready);
  if (snapshot.end > committed_end()) return Failure(LogError::offset_out_of_range);
  // The observer may not have seen the last batch, if that was a control batch of the quorum.
  snapshot.epoch = std::max(snapshot.epoch, log()->epochs().at(snapshot.end - 1));
  const QuorumMembers& members = context_.log.history().at(snapshot.end);
  return context_.log.snapshots().save(std::move(snapshot), members, context_.now, context_.wall_time);
}

LogResult<> Quorum::drop_prefix(Offset end) {
  const std::optional<Offset> obsolete_end = context_.log.snapshots().obsolete_log_end();
  if (!obsolete_end.has_value()) return {};
  Log* local = context_.log.local();
  if (local == nullptr) return Failure(LogError::not_ready);
  end = std::min(end, *obsolete_end);
  if (end <= local->log_start()) return {};
  OTTLA_TRY_DONE(local->segments.raise_log_start(end));
  local->segments.release_below_log_start(context_.now);
  return {};
}

void Quorum::observe(Observer* observer) {
  observer_ = observer;
  notified_ = {};
}

// The observer may append, read, save a snapshot, or stop observing from inside these calls. No method of a role is
// running then.
bool Quorum::notify_observer() {
  bool has_notified = false;
  const auto notify = [&](auto&& call) {
    if (observer_ == nullptr) return;
    has_notified = true;
    call(*observer_);
  };
  // This comes first: what the observer appended in that epoch may be gone, and another leader's records may be
  // committed in its place.
  if (notified_.leadership.has_value() && notified_.leadership != leading()) {
    notify([&](Observer& observer) { observer.leadership_lost(*std::exchange(notified_.leadership, std::nullopt)); });
  }
  if (context_.phase == raft::Phase::failed) {
    if (!std::exchange(notified_.failure, true))
      notify([&](Observer& observer) { observer.failed(LogError::offline); });
    return has_notified;
  }
  if (notified_.pending_truncation.has_value()) {
    notify([&](Observer& observer) { observer.truncated(*std::exchange(notified_.pending_truncation, std::nullopt)); });
  }
  if (context_.log.snapshots().found().has_value() && !std::exchange(notified_.snapshot, true)) {
    notify([&](Observer& observer) { observer.snapshot_needed(context_.log.snapshots().covered_end()); });
  }
  // While the log is truncated or rewritten, it cannot be read, and the observer would take it for broken. The observer
  // gets the rest afterwards.
  if (context_.log.ready() == nullptr) return has_notified;
  OTTLA_ASSERT(notified_.committed_end <= committed_end(), notified_.committed_end, committed_end());
  if (observer_ != nullptr && readable_end() > notified_.committed_end) {
    notified_.committed_end = readable_end();
    notify([&](Observer& observer) { observer.committed(notified_.committed_end); });
  }
  if (leading().has_value() && !notified_.leadership.has_value() && observer_ != nullptr) {
    const Offset start = as<raft::Leader>()->leader_change_end();
    OTTLA_ASSERT(start <= committed_end(), start, committed_end());
    notified_.leadership = epoch();
    notify([&](Observer& observer) { observer.leadership_gained(epoch(), start); });
  }
  for (const Offset offset : observer_reader_.take_readable()) {
    notify([&](Observer& observer) { observer.readable(offset); });
  }
  return has_notified;
}

}  // namespace ottla
