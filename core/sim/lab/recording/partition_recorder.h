// Records one partition: its leader and ISR as the newest metadata have them, and each replica as its node has it.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/sim/lab/recording/message_summary.h"
#include "core/sim/lab/recording/replica_copy.h"

namespace ottla::sim {

class PartitionRecorder {
 public:
  PartitionRecorder(LabWorld& world, Recording& recording, TopicPartition partition)
      : world_(world), recording_(recording), partition_(std::move(partition)), name_(partition_.text()) {}

  // To be called first, and then whenever the metadata have changed.
  void sample_metadata();
  void sample_replica(BrokerId node);
  void sample_explanation();
  // A retry that the leader recognizes leaves no trace in its log, so only the messages tell of it.
  void on_message(BrokerId node, const MessageSummary& message);

 private:
  struct KnownReplica {
    ReplicaCopy copy;
    Offset high_watermark{};
    Offset synced_end{};
    size_t sync_count = 0;
    std::set<RecordNumber> resent;  // records that were sent to it when it already had them
    bool had_power = true;
    bool was_running = true;
  };

  [[nodiscard]] const PartitionImage* image() const;
  StateObject& state() { return recording_.state()["partitions"][name_]; }
  void add_leader_event(const PartitionImage& image);
  void add_progress_events(BrokerId node, const Replica& replica, bool has_restarted);
  void add_append_events(const ReplicaCopy& copy, const ReplicaCopy::Change& change);
  void add_removal_events(BrokerId node, const Replica& replica, const ReplicaCopy::Entries& removed,
                          bool has_restarted);
  void add_event(const char* kind, Layer layer, Tone tone, const std::vector<RecordNumber>& records,
                 const std::string& before, const std::string& after);

  LabWorld& world_;
  Recording& recording_;
  const TopicPartition partition_;
  const std::string name_;
  std::map<BrokerId, KnownReplica> replicas_;
  BrokerId leader_ = kNoBroker;
  std::map<std::string, std::pair<Offset, RecordNumber>> newest_;  // in the log, of each producer
};

}  // namespace ottla::sim
