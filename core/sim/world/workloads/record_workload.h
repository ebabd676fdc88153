// The record workload: producers, consumers, and clients that create topics and delete records.
#pragma once

#include <list>
#include <optional>

#include "core/sim/world/workloads/partition_clients.h"
#include "core/sim/world/workloads/simulation_run.h"

namespace ottla::sim {

class RecordWorkload : public SimulationRun {
 public:
  RecordWorkload(uint64_t seed, const RunOptions& options);

 private:
  [[nodiscard]] std::vector<PermanentTopic> permanent_topics();

  void begin() override;
  [[nodiscard]] uint64_t operations() const override;
  void quiesce() override;
  void check() override;
  void add_counts(RunOutcome& outcome) const override;

  // --- The final check
  void check_partition(SimClient& client, const TopicPartition& partition);
  void check_replicas(const TopicPartition& partition, Offset start, Offset end);
  void check_topics(SimClient& client);

  // Names of topics.
  static constexpr const char* kCompacted = "compacted";
  static constexpr const char* kExpiring = "expiring";

  std::list<VerifiableProducer> producers_;
  std::list<VerifiableConsumer> consumers_;
  std::list<TopicLifecycleClient> topic_clients_;
  std::list<DeleteRecordsClient> deleters_;
  std::optional<ListOffsetsClient> list_offsets_client_;
  bool log_cleanup_ = false;  // with retention, compaction and deletions of records
};

}  // namespace ottla::sim
