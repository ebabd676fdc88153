// The metadata log, and this node's part in the Raft quorum that replicates it. The files on disk are those of a KRaft
// controller, so that Kafka's tools can read them:
//
//   __cluster_metadata-0/
//     00000000000000000000.log ...                        the log; each epoch begins with a LeaderChange control record
//     00000000000000004711-0000000003.checkpoint          a snapshot: everything below offset 4711, in epoch 3
//     quorum-state                                         the epoch and the vote, as JSON
//
// The node has one role at a time. The roles are those of KRaft, but the leader pushes its log, as in the Raft paper.
//
//   to            from                    when
//   Prospective   any but Leader          the election timeout expires at a voter
//   Candidate     Prospective             a majority has granted the pre-vote, and the node's own vote is saved
//                 Unattached              it skips the pre-vote: after TimeoutNow, as the only voter, or to bootstrap
//   Leader        Candidate               a majority has voted
//   Follower      any                     a leader of this epoch or a later one sends a message, and the epoch is saved
//   Unattached    any                     the node grants a vote, or has to save a new leader's epoch first
//                 Follower                its leader has timed out, exited, or asked for votes
//                 the other three         a later epoch is reported; a Leader also when it loses its majority
//
// Each role is a type in roles/, and its state is destroyed with it. State that outlives a role is in raft::Context or
// in Quorum. Only Quorum changes the role, and no role calls Quorum. So a role is never destroyed while one of its
// methods runs.
//
// Every vote is durable before it is sent. With one voter, a durable record is committed. rules.h has the safety rules.
//
// turn() does all work that is possible now, and notifies the observer of changes. completed() takes the results of the
// quorum's jobs, whereas the results of the log's own jobs go to its directory. After a failed sync the log is
// `not_ready` for a while.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/time.h"
#include "core/foundation/io/job.h"
#include "core/replication/raft/administration.h"
#include "core/replication/raft/bootstrap.h"
#include "core/replication/raft/context.h"
#include "core/replication/raft/messages.h"
#include "core/replication/raft/quorum_options.h"
#include "core/replication/raft/roles/candidate.h"
#include "core/replication/raft/roles/follower.h"
#include "core/replication/raft/roles/leader.h"
#include "core/replication/raft/startup.h"
#include "core/storage/log/leadership_check.h"
#include "core/storage/log/log_directory.h"
#include "core/storage/log/read/records_reader.h"
#include "core/storage/log/replicated_log.h"

namespace ottla {

class Quorum final : public ReplicatedLog, public LeadershipCheck {
 public:
  using Options = QuorumOptions;

  // The constructor begins the startup. The log directory must already have started, and must outlive the quorum.
  Quorum(const Options& options, LogDirectory& directory, Jobs& jobs, LogSink& sink, Instant now, Timestamp wall_time);
  ~Quorum() override;

  void tick(Instant now, Timestamp wall_time);
  [[nodiscard]] Instant next_deadline() const;
  // Returns false if the job belongs to another owner. The broker offers every job here first, and then to the
  // directories.
  bool completed(JobId id, Job& result);
  // Returns true if it has notified the observer. The observer may have appended then, so another turn is needed.
  bool turn();
  [[nodiscard]] int64_t turn_work() const { return context_.budget.spent(); }

  // --- The other nodes

  void receive(BrokerId from, const QuorumMessage& message);
  // Reports that a peer's process has exited: its connections have closed, and it accepts no new ones.
  void on_peer_exited(BrokerId peer);
  // Whether so many voters have exited that no majority is left, as far as this node knows.
  [[nodiscard]] bool has_lost_majority() const;
  // Returns the messages to send, in order. Call it after turn().
  std::vector<QuorumEnvelope> take_messages() { return std::exchange(context_.outbox, {}); }

  // --- Voters

  // Returns the nodes that this leader knows, sorted by id. Silent observers are forgotten after a while.
  [[nodiscard]] std::vector<QuorumNode> nodes() const;
  VoterChange add_voter(const Voter& node);
  VoterChange remove_voter(const Voter& voter);
  [[nodiscard]] bool voters_committed() const { return committed_end() >= context_.log.history().latest().end; }
  // Transfers the leadership to a follower that has the whole log. The transfer is complete when leader() returns
  // another node. If no follower can take over, this node resumes leading after half a second.
  void resign();

  // Whether other voters have synced records that this node has written and not synced.
  [[nodiscard]] bool has_synced_less() const;

  // Returns why the quorum has failed permanently, or an empty string if it has not.
  [[nodiscard]] const std::string& failure() const { return context_.failure; }
  // Returns the epoch in which this node takes part, or -1 if it has not joined one yet.
  [[nodiscard]] LeaderEpoch epoch() const { return context_.epoch(); }
  // Returns kNoBroker if this node knows no leader.
  [[nodiscard]] BrokerId leader() const;
  [[nodiscard]] const VoterSet& voters() const { return context_.voters(); }
  [[nodiscard]] const VoterSet& awaited_voters() const { return context_.log.history().latest().members.awaited; }
  [[nodiscard]] bool is_voter() const { return voters().has(context_.self); }
  // Whether this node was a voter with another directory id, and the change that makes it a voter again is not
  // committed yet.
  [[nodiscard]] bool awaits_vote() const {
    if (is_voter()) return !voters_committed();
    const VoterSet& replaced = context_.log.history().latest().members.replaced;
    const BrokerId id = context_.self.id;
    return context_.options.may_vote && (voters().find(id) != nullptr || replaced.find(id) != nullptr);
  }
  // Returns null until the log has been created.
  [[nodiscard]] const Log* log() const { return context_.log.local(); }

  // --- ReplicatedLog. append() fails with not_ready for a while after a failed sync.

  LogResult<Appended> append(LeaderEpoch expected_epoch, Bytes batch) override;
  LogResult<std::optional<Records>> read(Offset offset, size_t size_max) override;
  [[nodiscard]] Offset log_start() const override { return context_.log.start(); }
  [[nodiscard]] Offset log_end() const override { return context_.log.end(); }
  [[nodiscard]] Offset durable_end() const override { return context_.log.durable_end(); }
  [[nodiscard]] Offset committed_end() const override { return context_.log.high_watermark(); }
  [[nodiscard]] Offset last_stable_offset() const override { return context_.log.high_watermark(); }
  [[nodiscard]] std::optional<LeaderEpoch> leading() const override;
  // Deletes the start of the log up to `end`, but never beyond the end of the older of the two retained snapshots.
  LogResult<> drop_prefix(Offset end) override;
  std::optional<Snapshot> take_snapshot() override { return context_.log.snapshots().take_found_snapshot(); }
  [[nodiscard]] bool should_snapshot() const override;
  LogResult<> save_snapshot(Snapshot snapshot) override;
  void observe(Observer* observer) override;

  // --- LeadershipCheck

  uint64_t request_leadership_check() override;
  [[nodiscard]] uint64_t confirmed_leadership_check() const override;
  [[nodiscard]] FormerLeader former_leader() const override;
  [[nodiscard]] bool is_becoming_voter(BrokerId node) const override;

 private:
  // The role of a node that knows no leader and runs no election. It waits for the election timer.
  struct Unattached {};
  using Role = std::variant<Unattached, raft::Prospective, raft::Candidate, raft::Leader, raft::Follower>;

  // A write of quorum-state that is under way, and what the node does when it is durable.
  struct PendingVote {
    enum class Then : uint8_t { become_candidate, grant_vote, become_follower };
    Then then = Then::become_candidate;
    raft::Vote vote;
    // The candidate that gets the vote, or the leader that the node will follow.
    BrokerId peer = kNoBroker;
  };

  // The leader that this node followed last. It is remembered during the election that replaces it.
  struct LastLeader {
    BrokerId id = kNoBroker;
    // The time of the last message from the former leader, even if it no longer led when it sent that message.
    Instant last_contact;
    // The high watermark that the leader had reported when this node stopped following it. The leader's last message
    // and its exit may arrive in one turn, and those records are still committed.
    Offset high_watermark;
  };

  // A chunk of a snapshot that is being read for a follower. The job may outlive the leadership.
  struct ChunkRead {
    JobId job;
    BrokerId to;
  };

  // The events that were already reported to the log's observer.
  struct Notified {
    bool failure = false;
    bool snapshot = false;
    Offset committed_end;
    std::optional<LeaderEpoch> leadership;
    // A truncation that the observer has not been told about yet.
    std::optional<Offset> pending_truncation;
  };

  // Returns null if the node has another role. The pointer is valid until the next transition.
  template <class R>
  [[nodiscard]] R* as() {
    return std::get_if<R>(&role_);
  }
  template <class R>
  [[nodiscard]] const R* as() const {
    return std::get_if<R>(&role_);
  }
  [[nodiscard]] raft::VoteRound* vote_round();
  // These functions return the current role if a message with this epoch and sender is meant for it, and null
  // otherwise.
  [[nodiscard]] raft::Leader* as_leader_of(LeaderEpoch message_epoch);
  [[nodiscard]] raft::Follower* as_follower_of(BrokerId node, LeaderEpoch message_epoch);
  [[nodiscard]] bool is_established_leader() const;
  [[nodiscard]] bool has_live_leader() const;

  // --- Transitions
  template <class R, class... Arguments>
  R& transition_to(Arguments&&... arguments);
  void step_down();
  void forget_leader();
  [[nodiscard]] bool awaits_all_voters();
  void campaign();
  void become_candidate();
  void start_round(raft::VoteRound& round);
  void become_leader();
  void become_follower(BrokerId new_leader, LeaderEpoch new_epoch);
  void redirect_former_observers(BrokerId new_leader);
  void save_vote(const PendingVote& pending);
  void on_vote_saved(const std::optional<IoError>& error);

  // --- Progress
  void advance();
  void on_started();
  void finish_truncation();
  void poll_election();
  void find_leader();
  void update_high_watermark();
  void postpone_timeouts(Duration time);
  bool notify_observer();
  [[nodiscard]] Offset readable_end() const;

  // --- Messages
  void on_message(BrokerId from, const BootstrapRequest& request);
  void on_message(BrokerId from, const BootstrapResponse& response);
  void on_message(BrokerId from, const FindLeaderRequest& request);
  void on_message(BrokerId from, const LeaderHint& hint);
  void on_message(BrokerId from, const VoteRequest& request);
  void on_message(BrokerId from, const VoteResponse& response);
  void on_message(BrokerId from, const TimeoutNow& request);
  void on_message(BrokerId from, const BeginQuorumEpoch& request);
  void on_message(BrokerId from, const EpochFenced& response);
  void on_message(BrokerId from, const StreamRequest& request);
  void on_message(BrokerId from, const StreamResponse& response);
  void on_message(BrokerId from, const AppendEntriesRequest& request);
  void on_message(BrokerId from, const AppendEntriesResponse& response);
  void on_message(BrokerId from, const SnapshotRequest& request);
  void on_message(BrokerId from, const SnapshotChunk& chunk);
  void send_vote_response(BrokerId to, LeaderEpoch vote_epoch, bool pre_vote, bool granted);
  bool fence_if_stale(BrokerId from, LeaderEpoch leader_epoch);
  bool on_chunk_read(JobId id, const Job& result);
  void on_snapshot_stored(SnapshotStore& job);

  raft::Context context_;
  raft::Startup startup_;
  raft::Bootstrap bootstrap_;

  std::optional<PendingVote> pending_vote_;
  // The voters that granted their votes in the last round, for the LeaderChange record. A sole voter runs no round, and
  // leaves the set unchanged.
  VoterSet granting_voters_;
  LastLeader last_leader_;
  // The time until which the first election after a start waits for all voters (awaits_all_voters()).
  Instant first_election_at_ = Instant::never();
  raft::Leader::Counters leader_counters_;
  std::vector<ChunkRead> chunk_reads_;
  // The peers that have exited, and have sent nothing since.
  std::vector<BrokerId> exited_peers_;
  // These observers followed this node when it stepped down.
  std::vector<BrokerId> former_observers_;
  Role role_;

  Observer* observer_ = nullptr;
  RecordsReader observer_reader_;
  Notified notified_;
};

}  // namespace ottla
