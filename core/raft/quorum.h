// The metadata log, and this node's part in the quorum that agrees on it. The files on disk are those of a Kafka
// controller, so that Kafka's tools can read them:
//
//   __cluster_metadata-0/
//     00000000000000000000.log ...                        the log; each epoch begins with a LeaderChange control record
//     00000000000000004711-0000000003.checkpoint          a snapshot: everything below offset 4711, in epoch 3
//     quorum-state                                         the epoch and the vote, as JSON
//
// Start (quorum_start.cc). The node recovers the log, and reads quorum-state, the newest good snapshot, and who votes.
//
// Elections (election.cc). A voter that hears of no leader asks the others whether they would vote for it, and then
// asks for their votes in a new epoch. Every vote is durable before it is told. A node that is the only voter needs
// nobody: it leads at once.
//
// Leading (leading.cc). The leader writes the epoch's LeaderChange, and leads once that is committed: a majority of the
// voters has it on disk. It steps down when it does not hear from a majority any more.
//
// Following (following.cc, snapshot_transfer.cc). A follower cuts off what differs from the leader's log, and then gets
// the leader's batches. If the leader has dropped what it lacks, it gets a snapshot first. Nodes that do not vote
// follow in the same way.
//
// rules.h has the rules for all this. With one voter, a durable record is committed.
//
// Turn. turn() does what can be done now, and tells the observer what has changed. completed() takes the results of
// jobs; those of the log's own jobs go to its directory. After a failed sync the log is `not_ready` for a while.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/log_sink.h"
#include "core/base/time.h"
#include "core/io/job.h"
#include "core/log/leadership_check.h"
#include "core/log/log_directory.h"
#include "core/log/read/records_reader.h"
#include "core/log/replicated_log.h"
#include "core/model/limits.h"
#include "core/raft/administration.h"
#include "core/raft/messages.h"
#include "core/raft/quorum_snapshots.h"
#include "core/raft/quorum_state.h"
#include "core/raft/voter_history.h"
#include "core/record/batch_builder.h"
#include "core/record/decompression_scratch.h"

namespace ottla {

// Kafka's fixed id for the metadata log, which is not a topic of the cluster.
inline constexpr TopicId kMetadataTopicId{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}};

struct QuorumOptions {
  BrokerId self = kNoBroker;
  Uuid directory;  // directory.id of the log's data directory
  // The voters that the settings name, which found a cluster together (founding.cc). Without this node among them it
  // founds none, and joins. Not given: the node is the whole quorum, and refuses a log that names other voters.
  std::optional<std::vector<BrokerId>> voters = std::nullopt;
  std::vector<BrokerId> peers;                  // nodes to ask for the leader, as long as the log names no voters
  bool ephemeral = false;                       // the directory is deleted with the process, so nothing waits for syncs
  int64_t segment_size_max = int64_t{1} << 30;  // metadata.log.segment.bytes
  Duration segment_age_max = Duration::from_s(int64_t{7} * 24 * 3600);  // metadata.log.segment.ms
  int64_t snapshot_after = int64_t{20} << 20;           // metadata.log.max.record.bytes.between.snapshots
  Duration snapshot_interval = Duration::from_s(3600);  // metadata.log.max.snapshot.interval.ms; 0: none
  bool may_vote = true;                                 // as process.roles says
  size_t append_size_max = 256 * limits::kKiB;          // of the batches in one message, unless one batch is larger
  size_t voters_wanted = 3;  // up to which the leader makes nodes voters as soon as they have caught up
  Duration election_timeout = Duration::from_ms(1500);  // after which a node does not count as there any more
};

class Quorum final : public ReplicatedLog, public LeadershipCheck {
 public:
  using Options = QuorumOptions;

  // Begins to start. The directory must have started, and must outlive this.
  Quorum(const Options& options, LogDirectory& directory, Jobs& jobs, LogSink& sink, Instant now, Timestamp wall);
  ~Quorum() override;

  void tick(Instant now, Timestamp wall);
  [[nodiscard]] Instant next_deadline() const;
  // Returns false if the job belongs to another owner. The broker offers every job here first, and then to the
  // directories.
  bool completed(JobId id, Job& result);
  // Returns true if it told the observer something. The observer may have appended then, so there may be more to tell.
  bool turn();

  // --- The other nodes
  void receive(BrokerId from, const QuorumMessage& message);
  // The node's process has ended: its connections did, and it takes no new ones.
  void on_peer_exited(BrokerId peer);
  // So many voters have ended that no majority is left, as far as this node knows.
  [[nodiscard]] bool has_lost_majority() const;
  // What has to be sent, in order. To be called after turn().
  std::vector<QuorumEnvelope> take_messages() { return std::exchange(outgoing_, {}); }

  // --- Voters
  // The nodes that this leader knows, in the order of their ids. Nodes without a vote are forgotten after a while.
  [[nodiscard]] std::vector<QuorumNode> nodes() const;
  VoterChange add_voter(const Voter& node);
  VoterChange remove_voter(const Voter& voter);
  [[nodiscard]] bool voters_committed() const { return committed_end_ >= history_.latest().end; }
  // Hands the leadership over to a follower that has the whole log. It is over when leader() is another node; if nobody
  // can take over, this one goes on after half a second.
  void resign();

  // Why it can never start or go on; empty if it can.
  [[nodiscard]] const std::string& failure() const { return trouble_; }
  [[nodiscard]] LeaderEpoch epoch() const { return epoch_; }  // that it takes part in; -1 before that
  [[nodiscard]] BrokerId leader() const;                      // kNoBroker if it knows none
  [[nodiscard]] const VoterSet& voters() const { return history_.latest().members.voters; }
  [[nodiscard]] bool is_voter() const { return voters().has(self()); }
  [[nodiscard]] const Log* log() const { return log_; }  // null before it was created

  // --- ReplicatedLog. append() answers not_ready for a while after a failed sync.
  LogResult<Appended> append(LeaderEpoch expected_epoch, Bytes batch) override;
  LogResult<std::optional<Records>> read(Offset offset, size_t size_max) override;
  [[nodiscard]] Offset log_start() const override;
  [[nodiscard]] Offset log_end() const override;
  [[nodiscard]] Offset durable_end() const override;
  [[nodiscard]] Offset committed_end() const override { return committed_end_; }
  [[nodiscard]] Offset stable_end() const override { return committed_end_; }
  [[nodiscard]] std::optional<LeaderEpoch> leading() const override;
  // Drops the log at most up to the end of the older one of the two snapshots.
  LogResult<> drop_prefix(Offset end) override;
  std::optional<Snapshot> take_snapshot() override { return snapshots_.take_found_snapshot(); }
  [[nodiscard]] bool wants_snapshot() const override;
  LogResult<> save_snapshot(Snapshot snapshot) override;
  void observe(Observer* observer) override;

  // --- LeadershipCheck
  uint64_t request_leadership_check() override;
  [[nodiscard]] uint64_t confirmed_leadership_check() const override;
  [[nodiscard]] FormerLeader former_leader() const override;
  [[nodiscard]] bool is_becoming_voter(BrokerId node) const override;

 private:
  // What the start waits for; it is over with `running`.
  enum class Step : uint8_t { log, files, voters, running, failed };
  // A node on trial asks whether it would get votes.
  enum class Role : uint8_t { follower, pre_vote, candidate, leader };
  // Why a vote, or a new epoch, is being saved.
  enum class Saving : uint8_t { campaign, vote, follow };

  // A node that follows this one, and how much it has.
  struct Follower {
    Voter node;
    uint64_t stream = 0;  // 0: none
    Offset sent_end{0};
    size_t sent_size = 0;  // since it last had everything
    Offset synced_end{0};
    Offset told_committed{0};
    uint64_t told_question = 0;
    uint64_t answered = 0;  // the newest question
    Instant heard{};
    Timestamp heard_at{};      // the same for people
    Timestamp caught_up_at{};  // for people, too
    bool may_vote = false;
    Offset goal{0};       // it has caught up when it has this: the log end at the last announcement, or when it asked
    Instant caught_up{};  // or began its stream
  };

  // A piece of a snapshot that is read for another node.
  struct SnapshotReading {
    JobId job;
    BrokerId to;
  };
  // A snapshot that comes from the leader.
  struct SnapshotGetting {
    SnapshotId id;
    BytesBuffer bytes;
  };

  static constexpr Duration kRetryDelay = Duration::from_s(1);
  static constexpr Duration kAnswerWait = Duration::from_ms(200);  // for an answer, before it asks again
  static constexpr Duration kLatenessMax = Duration::from_ms(200);
  static constexpr int kCallsPerSilence = 5;  // of a leader, in election_timeout
  static constexpr int32_t kEpochJump = 1000;

  // quorum_start.cc
  void go_on();
  void open_log();
  void read_files();
  void files_read(QuorumFilesRead& job);
  void read_voters();
  void fail(std::string why);
  void retry_later();

  // founding.cc
  static BootstrapState make_founding(const Options& options);
  void ask_whether_empty(BrokerId voter);
  void ask_who_is_empty();
  void hear(BrokerId from, const BootstrapRequest& question);
  void hear(BrokerId from, const BootstrapResponse& answer);

  // election.cc
  void elect();
  void ask_for_votes(bool pre_vote, LeaderEpoch epoch);
  void ask_for_vote(const Voter& voter, bool pre_vote, LeaderEpoch epoch);
  void campaign();
  void save_ballot(Saving why, LeaderEpoch epoch, const Voter& voted, BrokerId peer);
  void ballot_saved(const VoteSave& job);
  void ballot_is_saved();
  void step_down();
  [[nodiscard]] bool hears_leader() const;
  [[nodiscard]] Duration turn_to_ask() const;
  void hear(BrokerId from, const VoteRequest& asked);
  void hear(BrokerId from, const VoteResponse& vote);
  void hear(BrokerId from, const EpochFenced& outdated);
  void look_for_leader();
  void ask_who_leads();
  void ask_again(BrokerId node);
  void hear(BrokerId from, const FindLeaderRequest&);
  void hear(BrokerId from, const LeaderHint& hint);

  // leading.cc
  void lead();
  void begin_epoch();
  void push_to_all();
  void push(Follower& follower, bool is_due);
  void check_majority();
  [[nodiscard]] Leadership leadership() const;
  [[nodiscard]] Offset majority_end() const;
  [[nodiscard]] bool is_heard(const Follower& one) const { return now_ < one.heard + options_.election_timeout; }
  [[nodiscard]] bool is_there(const Follower& one) const { return one.stream != 0 && is_heard(one); }
  void note_heard(Follower& follower);
  Follower& follower_of(const Voter& node);
  void hear(BrokerId from, const StreamRequest& request);
  void hear(BrokerId from, const AppendEntriesResponse& progress);

  // voter_changes.cc
  void watch_followers();
  [[nodiscard]] bool is_candidate(const Follower& follower) const;
  [[nodiscard]] QuorumMembers planned_members(std::span<const Voter> candidates) const;
  [[nodiscard]] bool may_change_to(const VoterSet& next) const;
  void change_voters();
  bool write_members(QuorumMembers next);
  void hand_over();
  void hear(BrokerId from, const TimeoutNow& asked);

  // following.cc
  void follow(BrokerId leader, LeaderEpoch epoch);
  void ask_for_stream();
  void cut(Offset end);
  void go_on_after_cut();
  void heard_from_leader();
  void tell_progress();
  bool is_outdated(BrokerId from, LeaderEpoch epoch);
  void hear(BrokerId from, const BeginQuorumEpoch& announced);
  void hear(BrokerId from, const StreamResponse& response);
  void hear(BrokerId from, const AppendEntriesRequest& pushed);

  // snapshot_transfer.cc
  void hear(BrokerId from, const SnapshotRequest& request);
  bool snapshot_piece_read(JobId id, const Job& result);
  void get_snapshot(const SnapshotId& snapshot);
  void hear(BrokerId from, const SnapshotChunk& piece);
  void snapshot_stored(SnapshotStore& job);

  static TopicPartition make_metadata_partition();
  [[nodiscard]] const TopicPartition& metadata_partition() const { return metadata_partition_; }
  // The offset after the last of the batches. None if they are no sound batches.
  static std::optional<Offset> next_after(BytesView batches);
  [[nodiscard]] Offset readable_end() const;
  [[nodiscard]] Voter self() const { return {.id = options_.self, .directory = directory_id_}; }
  [[nodiscard]] PersistentState persistent_state() const;
  [[nodiscard]] LogPosition position() const;
  [[nodiscard]] bool is_alone() const { return voters().count() == 1 && voters().has(self()); }
  [[nodiscard]] bool takes_batches() const;
  [[nodiscard]] Log* ready_log() { return takes_batches() ? log_ : nullptr; }
  void note_voters(BytesView batches);
  void send(BrokerId to, QuorumMessage message) { outgoing_.push_back({.to = to, .message = std::move(message)}); }
  void forgive(Duration lateness);
  void commit();
  bool tell();

  const Options options_;
  // Kept, because it is needed in every turn, and its name is so long that making it would allocate.
  const TopicPartition metadata_partition_ = make_metadata_partition();
  Uuid directory_id_;
  LogDirectory& directory_;
  Jobs& jobs_;
  LogSink& sink_;
  Instant now_;
  Timestamp wall_;
  LogSettingsPtr settings_;

  Step step_ = Step::log;
  Log* log_ = nullptr;  // the directory keeps it as long as it lives
  std::string trouble_;
  std::optional<JobId> job_;  // the start's, or the one that saves a vote
  Instant retry_at_ = Instant::never();
  Instant load_after_;
  bool folder_is_new_ = false;  // this process created it
  Offset scanned_end_;          // the voters of the log below it are known
  VoterHistory history_;

  uint64_t founding_round_ = 1;
  Instant tell_at_;  // for whom it waits

  // The vote, as quorum-state has it. If it could not be saved, it may be there all the same: then it binds the node,
  // and is saved again before anything depends on it.
  LeaderEpoch voted_epoch_ = kNoLeaderEpoch;
  Voter voted_;
  bool vote_is_saved_ = true;
  struct {
    Saving why = Saving::campaign;
    LeaderEpoch epoch = kNoLeaderEpoch;
    Voter voted;
    BrokerId peer = kNoBroker;
  } saving_;

  Role role_ = Role::follower;
  LeaderEpoch epoch_ = kNoLeaderEpoch;
  LeaderEpoch latest_ = kNoLeaderEpoch;  // the highest epoch that it has heard of
  VoterSet granted_;
  Instant election_at_;  // when it asks for votes, or for the leader if it does not vote
  int elections_ = 0;    // without a leader since

  // While it leads.
  bool leads_ = false;  // the epoch's LeaderChange is committed
  Offset epoch_start_;  // of the epoch's LeaderChange, and its end; 0 if it is not written yet
  Offset epoch_begun_;
  std::vector<Follower> followers_;  // in the order of their ids
  uint64_t question_ = 0;            // the newest, see leadership_check.h
  bool asks_ = false;                // and it was not sent yet
  uint64_t streams_ = 0;
  Instant announce_at_;
  std::vector<SnapshotReading> reading_;
  std::vector<Voter> candidates_;  // memory for change_voters()
  Instant resigns_until_;
  Instant hand_over_at_;

  // While it follows.
  BrokerId leader_ = kNoBroker;
  BrokerId ended_ = kNoBroker;     // the leader before, if its process has ended
  BrokerId followed_ = kNoBroker;  // the last leader, also after this node has given it up
  Instant followed_heard_;         // in whatever role
  uint64_t stream_ = 0;
  Instant heard_;   // from the leader
  Instant ask_at_;  // when it asks for a stream again
  bool cutting_ = false;
  bool owes_progress_ = false;
  Offset told_log_end_;
  Offset told_synced_end_;
  Offset leader_committed_;
  uint64_t question_heard_ = 0;
  std::optional<SnapshotGetting> getting_;

  std::vector<BrokerId> gone_;  // nodes that have ended, and have said nothing since
  Offset committed_end_;
  BatchBuilder builder_;
  DecompressionScratch scratch_;
  std::vector<QuorumEnvelope> outgoing_;
  QuorumSnapshots snapshots_;
  BootstrapState founding_;

  RecordsReader reader_;    // for the observer
  RecordsReader forwards_;  // for followers, and for the start
  Observer* observer_ = nullptr;
  bool told_snapshot_ = false;
  std::optional<Offset> truncated_;
  Offset told_committed_;
  std::optional<LeaderEpoch> told_epoch_;
  bool told_failure_ = false;
};

}  // namespace ottla
