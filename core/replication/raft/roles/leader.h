// The role of the node that has won an epoch.
//
// The leader first appends the epoch's LeaderChange record. It is established when that record is committed, and only
// then takes other records. It pushes its log to each follower that has opened a stream, and sends BeginQuorumEpoch to
// the others. The high watermark is what a majority of the voters has on disk.
//
// The leader also changes the voters, with one batch for each change (rules.h has the conditions). It promotes
// observers that have caught up while there are fewer voters than wanted, and replaces the directory of a voter that
// came back with a new disk. Operators may add and remove voters (administration.h).
#pragma once

#include <span>
#include <vector>

#include "core/protocol/record/batch_builder.h"
#include "core/replication/raft/administration.h"
#include "core/replication/raft/bootstrap.h"
#include "core/replication/raft/context.h"

namespace ottla::raft {

class Leader {
 public:
  // These counters carry over from one leadership of this node to the next.
  struct Counters {
    uint64_t last_stream = 0;
    // The number of the newest leadership check (core/storage/log/leadership_check.h).
    uint64_t leadership_check = 0;
    bool is_check_unsent = false;
    // TimeoutNow is not sent again before this time.
    Instant next_timeout_now_at;
  };

  // `granted` has the voters that LeaderChange lists as granting. If the log is empty, `bootstrap` has the first
  // voters.
  Leader(Context& context, Counters& counters, const VoterSet& granted, const Bootstrap& bootstrap);

  // Appends the LeaderChange record. The log may refuse it, so call this again until has_begun() is true.
  void begin_epoch();
  [[nodiscard]] bool has_begun() const { return leader_change_end_ > Offset(0); }
  [[nodiscard]] Offset leader_change_end() const { return leader_change_end_; }
  [[nodiscard]] bool is_established() const { return is_established_; }

  // The high watermark that the followers' progress allows. The epoch must have begun.
  [[nodiscard]] Offset next_high_watermark() const;
  void on_high_watermark();
  // Sends batches and heartbeats, and changes the voters if it is time. Called in each turn.
  void poll();
  [[nodiscard]] Instant next_deadline() const {
    if (has_unsent_) return context_.now;
    return replicas_.empty() ? Instant::never() : heartbeat_at_;
  }

  // Implements Raft's CheckQuorum. Returns false if no majority has responded within the election timeout.
  [[nodiscard]] bool has_quorum() const;
  // Whether a voter has synced more of the log than this node.
  [[nodiscard]] bool has_synced_less() const;
  void postpone_timeouts(Duration time);
  // The newest leadership check that a majority has acknowledged.
  [[nodiscard]] uint64_t confirmed_check() const;

  // These messages must belong to the current epoch.
  void on_stream_request(BrokerId from, const StreamRequest& request);
  void on_append_entries_response(BrokerId from, const AppendEntriesResponse& response);

  void on_contact(BrokerId node);
  void on_peer_exited(BrokerId peer);

  // --- Voters. The methods of the same names in Quorum describe the contracts.

  [[nodiscard]] std::vector<QuorumNode> nodes() const;
  [[nodiscard]] bool is_becoming_voter(BrokerId node) const;
  VoterChange add_voter(const Voter& node);
  VoterChange remove_voter(const Voter& voter);

  // --- Leadership transfer

  void resign();
  // The log accepts no records while the leader resigns, so that another voter can catch up and win the election.
  [[nodiscard]] bool is_resigning() const { return context_.now < resigning_until_; }

 private:
  // What the leader knows of another voter or of an observer.
  struct ReplicaState {
    Voter node;
    bool may_vote = false;
    std::string machine{};
    // The number of the stream on which batches are pushed to the replica, or 0 while there is none.
    uint64_t stream = 0;
    Offset sent_end{0};
    // The bytes that were sent since the replica last acknowledged everything.
    size_t in_flight_size = 0;
    Offset synced_end{0};
    Offset sent_high_watermark{0};
    // The newest leadership checks that the replica was sent and has acknowledged.
    uint64_t sent_check = 0;
    uint64_t acknowledged_check = 0;
    Instant last_contact{};
    // The replica has caught up when it reaches this offset. It is the log end at the last heartbeat, or at the
    // replica's stream request.
    Offset catch_up_end{0};
    // The last time at which the replica caught up or opened a stream.
    Instant last_caught_up{};
    // The wall clock times are only reported by DescribeQuorum.
    Timestamp last_contact_wall_time{};
    Timestamp last_caught_up_wall_time{};
  };

  // Caches the batches that poll() read last, because most followers need the same ones.
  struct ReadBatches {
    Offset start;
    Offset end;
    Bytes batches;
  };

  [[nodiscard]] const VoterSet& voters() const { return context_.voters(); }
  [[nodiscard]] const QuorumMembers& members() const { return context_.log.history().latest().members; }
  [[nodiscard]] Leadership leadership() const;
  [[nodiscard]] bool is_responsive(const ReplicaState& replica) const;
  [[nodiscard]] bool is_streaming(const ReplicaState& replica) const;
  ReplicaState& replica_of(const Voter& node);
  void record_contact(ReplicaState& replica) const;
  LogResult<AppendedBatch> append_control_batch(Log& log, Bytes batch);
  void replicate(ReplicaState& replica, bool is_heartbeat_due);
  // Returns null if the batches cannot be read now. The result is valid until the next call.
  const ReadBatches* read_batches(Log& log, Offset start, Offset end);

  [[nodiscard]] bool is_promotable(const ReplicaState& replica) const;
  [[nodiscard]] std::string_view machine_of(BrokerId node) const;
  [[nodiscard]] VoterSet one_for_each_machine(std::span<const Voter> promotable) const;
  [[nodiscard]] QuorumMembers planned_members(std::span<const Voter> promotable) const;
  [[nodiscard]] bool may_change_to(const VoterSet& next) const;
  void promote_observers();
  bool append_members(QuorumMembers next);
  void transfer_leadership();

  Context& context_;
  Counters& counters_;
  const Bootstrap& bootstrap_;
  const LeaderEpoch epoch_;
  const VoterSet granted_;
  // The offset of the epoch's LeaderChange batch.
  Offset epoch_start_;
  // The end of the LeaderChange batch is 0 until that batch is appended.
  Offset leader_change_end_;
  bool is_established_ = false;
  // The replicas are sorted by id.
  std::vector<ReplicaState> replicas_;
  Instant heartbeat_at_;
  uint64_t heartbeat_count_ = 0;
  // True if the turn's budget ran out before all observers were sent their batches.
  bool has_unsent_ = false;
  std::vector<ReadBatches> read_;
  Instant resigning_until_;
  std::vector<Voter> promotable_;
  BatchBuilder builder_;
};

}  // namespace ottla::raft
