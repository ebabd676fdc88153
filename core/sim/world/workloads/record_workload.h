// A life of records: with writers, readers, and clients that create topics and delete records. record_life_check.cc has
// what is checked in the end.
#pragma once

#include <list>
#include <optional>

#include "core/sim/world/workloads/simulation_run.h"
#include "core/sim/world/workloads/partition_clients.h"

namespace ottla::sim {

class RecordWorkload : public SimulationRun {
 public:
  RecordWorkload(uint64_t seed, const RunOptions& options);

 private:
  [[nodiscard]] std::vector<Standing> standing_topics();

  void begin() override;
  [[nodiscard]] uint64_t operations() const override;
  void rest() override;
  void check() override;
  void tell(RunOutcome& outcome) const override;

  // record_life_check.cc
  void check_partition(SimClient& client, const TopicPartition& partition);
  void check_replicas(const TopicPartition& partition, Offset start, Offset end);
  void check_topics(SimClient& client);
  void check_reassignments();

  // Names of topics.
  static constexpr const char* kCompacted = "compacted";
  static constexpr const char* kExpiring = "expiring";

  std::list<VerifiableProducer> writers_;
  std::list<VerifiableConsumer> readers_;
  std::list<TopicLifecycleClient> topic_clients_;
  std::list<DeleteRecordsClient> deleters_;
  std::optional<ListOffsetsClient> list_offsets_client_;
  std::optional<ReassignmentClient> reassigner_;
  bool upkeep_ = false;  // with retention, compaction and deletions of records
};

}  // namespace ottla::sim
