// Compares the replicas of partitions, one partition at a time, and remembers those that differ or were not compared.
//
// The first unfenced broker among a partition's replicas runs the comparison. That need not be the leader, so an
// election loses no finding. A run has three steps, which DigestServer performs on each replica in the ISR:
//
//   1. All replicas suspend their compaction.
//   2. The leader reports its last stable offset, which ends the range. The range begins at the highest log start.
//   3. All replicas compute a digest of that range.
//
// The order prevents this false alarm: the leader names offset 100, a follower then drops the record at 90 for a newer
// one at 110, and its digest lacks a key that the others have.
//
// A difference counts only if a second run confirms it. Any other interference makes the result "not compared". Both
// results are checked again when the partition's leader or ISR changes. Nothing is repaired here, because the leader
// may be the replica that is wrong. The file ottla.differences lists the findings, so that a restart does not hide
// them. Each compared replica remembers a difference and rechecks it by itself, so that the loss of a node does not
// hide it either.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/broker/peers/peer_requests.h"
#include "core/broker/runtime/broker_state.h"
#include "core/replication/replica/replica_table.h"

namespace ottla {

class ReplicaManager;

class ReplicaComparisons {
 public:
  struct Finding {
    TopicPartition partition;
    bool differs = false;
    std::string reason;
    // The outlier is the only replica that differs from the majority, or kNoBroker if there is no such replica.
    BrokerId outlier = kNoBroker;
    int32_t partition_epoch = -1;
  };
  struct Counts {
    uint64_t equal = 0;
    uint64_t different = 0;
    uint64_t not_compared = 0;
  };

  // All arguments must outlive this object.
  ReplicaComparisons(const BrokerState& broker, PeerRequests& peers, ReplicaManager& replicas)
      : broker_(broker), peers_(peers), replicas_(replicas) {}

  // Queues the partition if this node is responsible for comparing it, or has a finding for it. Returns whether this
  // node is responsible.
  bool request(const TopicImage& topic, PartitionIndex index);
  void request_all();
  // Records a difference that a comparison on another node has found.
  void remember(const TopicIdPartition& partition, const DigestRequest::Difference& difference);
  // Queues the partitions whose findings may be outdated, and forgets those of deleted topics.
  void review_findings();

  // The broker calls tick() and next_deadline() only while it serves clients.
  void tick();
  [[nodiscard]] Instant next_deadline() const;

  [[nodiscard]] size_t left_count() const { return queue_.size() + (run_.has_value() ? 1 : 0); }
  [[nodiscard]] const std::map<TopicIdPartition, Finding>& findings() const { return findings_; }
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  enum class Step : uint8_t { none, holding, choosing, digesting };
  struct Run {
    TopicIdPartition partition;
    int failure_count = 0;
    // If the first run has found a difference, this is the range that the second run has to confirm.
    std::optional<DigestRange> suspected{};
    // This is set if the batches differ only in compacted ranges, so that only the keys can be compared.
    bool falls_back_to_keys = false;

    // Each attempt resets the members below.
    Step step = Step::none;
    DigestRequest request{};
    int32_t partition_epoch = -1;
    BrokerId leader = kNoBroker;
    BrokerId absent_replica = kNoBroker;
    std::map<BrokerId, DigestResponse> responses{};
    size_t awaited_count = 0;
  };

  [[nodiscard]] bool is_enabled() const;
  [[nodiscard]] bool has_scrub_ended() const;
  // A round compares all partitions for which this node is responsible, and follows each periodic scrub. An unfinished
  // round starts over after a restart.
  void begin_round();
  void begin_attempt();
  void ask_all(Step step);
  void ask(BrokerId node);
  void on_response(BrokerId node, PeerRequests::Outcome<DigestResponse> outcome);
  void choose_range();
  void judge();
  void report_difference(const DigestRange& range, size_t slice);
  void retry(Duration delay);
  void give_up(std::string reason);
  void end_run(std::optional<Finding> finding);
  void load_findings();
  void save_findings();

  const BrokerState& broker_;
  PeerRequests& peers_;
  ReplicaManager& replicas_;
  std::set<TopicIdPartition> queue_;
  std::optional<Run> run_;
  uint64_t last_comparison_ = 0;
  std::map<TopicIdPartition, Finding> findings_;
  bool has_loaded_ = false;
  bool has_unsaved_findings_ = false;
  uint64_t scrub_pass_count_ = 0;
  bool is_in_round_ = false;
  Instant round_resumes_at_ = Instant::never();
  Instant next_attempt_;
  Instant next_review_;
  Counts counts_;
};

}  // namespace ottla
