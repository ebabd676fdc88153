// Puts replicas whose logs have failed back into service.
//
//   a follower     reports its failure to the controller, which takes it out of the ISR in a new leader epoch. If it is
//                  damaged, it then sets its folder aside, and copies the partition again. The folder is deleted when
//                  the replica is back in the ISR
//   a leader       resigns if another replica can be elected (partition_leader.h), and becomes a follower
//   the last one   in the ISR and the ELR is never dropped. It finds its gaps, asks all other replicas for their
//                  batches, and repairs its log (core/storage/log/salvage.h). The others answer from their logs and
//                  from the folders that they have set aside. So a record is lost only if it is damaged on all replicas
//
// The last replica waits until all others have answered, and a partition's only replica stays quarantined: an operator
// may have a disk or a backup. A leader whose recovery has truncated its log waits for a replica that has more
// (Replica::awaits_successor()). With unclean.leader.election.enable the replica continues in all three cases with the
// records that are left.
//
// This class also handles a follower whose leader lacks records that may have been acknowledged (judge_truncation()).
// The follower either asks the controller for another leader, or copies the records into a folder and writes a loss
// report before it truncates them. A new leader whose log contradicts the bucket is treated likewise (Replica::bucket_verdict()).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/model/settings_values.h"
#include "core/replication/replica/partition_logs.h"
#include "core/storage/log/salvage.h"
#include "core/storage/log/tail_copy.h"

namespace ottla {

enum class DamageState : uint8_t { damaged, copying, repaired, lost, ahead };
std::string_view text(DamageState state);

struct DamageReport {
  std::string partition;
  DamageState state = DamageState::damaged;
  std::string reason;
};

class ReplicaRepair {
 public:
  // The arguments outlive this object.
  ReplicaRepair(ReplicaContext& context, ReplicaTable& table, PartitionLogs& logs, const SettingValues& node,
                Jobs& jobs, LogSink& sink);

  void on_log_notice(const Replica& replica);
  // A replica that is back in the ISR no longer needs the damaged folder that it has set aside.
  void on_image_applied(const Replica& replica, const PartitionImage& image, bool was_in_isr);
  void on_report_result(LogNumber log);
  void on_removed(const TopicId& topic, const TopicPartition& partition);
  void on_image() { next_step_ = std::min(next_step_, context_.now); }
  void tick(const MetadataImage& image);
  // Returns the partitions whose replicas tick() has destroyed to replace their logs. The caller creates them again.
  std::vector<TopicIdPartition> take_destroyed() { return std::exchange(destroyed_, {}); }
  [[nodiscard]] Instant next_deadline() const {
    if (!context_.diverged.empty()) return context_.now;
    return failed_.empty() && truncated_.empty() && diverged_.empty() ? Instant::never() : next_step_;
  }
  void receive(BrokerId from, const RepairMessage& message, const MetadataImage& image);
  void drain_messages(std::vector<ReplicationEnvelope>& out);
  bool completed(JobId id, Job& result);

  // Treats a ready replica as damaged, so that it is copied from the others. Its folder is kept.
  void recopy(Replica& replica);

  // Whether there is a report that this partition's replica has lost records.
  [[nodiscard]] bool has_loss_report(const TopicPartition& partition) const;
  // Lists the damage that was found since the start, and the losses whose report files still exist.
  std::vector<DamageReport> reports(size_t directory);
  [[nodiscard]] uint64_t damaged_count() const { return damaged_count_; }
  [[nodiscard]] uint64_t repaired_count() const { return repaired_count_; }
  // Returns how often a follower has refused to truncate committed records.
  [[nodiscard]] uint64_t refused_count() const { return refused_count_; }

 private:
  struct Failed {
    // The leader epoch in which the failure was found.
    LeaderEpoch epoch;
    Instant next_try{};
    // True while a report to the controller is in flight.
    bool is_reporting = false;
  };
  // A log that may lack committed records.
  struct Truncated {
    // The time at which this leader began to wait for a replica with more records to take over.
    Instant waits_since = Instant::never();
    bool is_late = false;
  };
  // A follower whose truncation is blocked.
  struct Diverged {
    LeaderEpoch epoch;
    Instant since{};
    Instant next_try{};
    bool has_refused = false;
    bool is_reporting = false;
  };
  struct Copying {
    JobId job;
    LogNumber log;
    LeaderEpoch epoch;
    Offset start;
  };
  struct Found {
    size_t directory = 0;
    DamageState state = DamageState::damaged;
    std::string reason;
    // True if the log's files are repaired, but the log has not been loaded since.
    bool is_mended = false;
    // True if the log's folder could not be set aside.
    bool is_stuck = false;
    // The offset and the epoch of the last record in the damaged folder that is known to be committed.
    Offset committed_last{-1};
    LeaderEpoch committed_epoch = kNoLeaderEpoch;
  };
  struct Loss {
    size_t directory = 0;
    std::string file;
    DamageReport report;
  };
  // The repair of the last replica in a partition's ISR and ELR. Only one such repair runs at a time.
  struct Salvage {
    LogNumber log;
    std::optional<JobId> job{};
    std::optional<LogSurvey> survey{};
    bool is_mended = false;
    Instant began{};
    Instant next_request{};
    // The offset ranges for which each broker has yet to send its batches. The next range to request is at the back.
    std::map<BrokerId, std::vector<OffsetRange>> unanswered{};
    std::map<Offset, Bytes> donated{};
    size_t donated_size = 0;
  };
  struct Extraction {
    JobId job;
    BrokerId asker;
    RepairMessage response;
  };

  [[nodiscard]] bool accepts_loss(const MetadataImage& image, const TopicImage& topic) const;
  void handle_lost_tail(Replica& replica, Truncated& truncated, const MetadataImage& image);
  // Returns whether it has set the log aside.
  bool handle_failure(Replica& replica, Failed& failed, const MetadataImage& image);
  void discard(Replica& replica);
  void destroy(const Replica& replica);
  // Returns false if the folder that the replica has set aside holds committed records which its leader lacks.
  bool on_joined_isr(const Replica& replica);
  void keep_damaged_folders(const Replica& replica);
  void delete_damaged_folders(const TopicId& topic, const TopicPartition& partition);
  void handle_divergence(Replica& replica, Diverged& diverged, const MetadataImage& image);
  void follow_bucket(Replica& replica, Diverged& diverged);
  void copy_tail(Replica& replica, Diverged& diverged, Offset start);
  void restart_at_upload_offset(Replica& replica);
  void refuse_truncation(const Replica& replica, Diverged& diverged, const PartitionImage& partition);
  void on_tail_copied(const TailCopy& job);
  void continue_salvage(Replica& replica, const PartitionImage& partition, bool may_lose);
  void give_up_salvage(std::string_view why);
  void on_response(BrokerId from, const RepairMessage& response);
  void note_loss(size_t directory, std::string file);
  void note_repaired(const TopicPartition& partition, Found& found);

  ReplicaContext& context_;
  ReplicaTable& table_;
  PartitionLogs& logs_;
  const SettingValues& node_;
  Jobs& jobs_;
  LogSink& sink_;
  std::map<LogNumber, Failed> failed_;
  std::map<LogNumber, Truncated> truncated_;
  std::map<LogNumber, Diverged> diverged_;
  // The records that a follower is about to truncate are copied into a folder for one partition at a time.
  std::optional<Copying> copying_;
  std::map<TopicPartition, Found> found_;
  std::set<LogNumber> recopied_;
  std::vector<Loss> losses_;
  std::optional<Salvage> salvage_;
  std::optional<Extraction> extraction_;
  std::vector<ReplicationEnvelope> outbox_;
  std::vector<TopicIdPartition> destroyed_;
  Instant next_step_;
  uint64_t damaged_count_ = 0;
  uint64_t repaired_count_ = 0;
  uint64_t refused_count_ = 0;
};

}  // namespace ottla
