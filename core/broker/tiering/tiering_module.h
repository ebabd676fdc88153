// The module that moves the records of tiered topics to the bucket, and deletes them there (docs/internals/tiering.md).
// It has a task for each tiered partition that this broker leads. Reads belong to the partitions' module.
//
// Producers, replication and elections never wait for this module, and neither does a stop.
#pragma once

#include <map>
#include <string>

#include "core/broker/tiering/partition_task.h"
#include "core/broker/tiering/tombstone_collector.h"
#include "core/replication/replica/node_health.h"

namespace ottla {

class TieringModule {
 public:
  // The references must outlive this object.
  TieringModule(BrokerRuntime& broker, PartitionModule& partitions);

  // A broker without tiered topics pays only for this test.
  [[nodiscard]] bool is_in_use() const { return is_in_use_; }

  void apply(const MetadataDelta& delta);
  void on_replica_changed(LogNumber log);
  void tick(const NodeHealth& health);
  bool turn();
  [[nodiscard]] Instant next_deadline() const;
  // Returns false if the job belongs to another module.
  bool completed(JobId id, Job& job) { return context_.completed(id, job); }
  void stop();

  // Does what has become due for the partition, after a test has advanced the time. Returns whether that is done.
  bool catch_up(const TopicImage& topic, PartitionIndex index);
  void on_time_advanced();

  // Returns null unless this broker leads the log's partition, and it is tiered.
  [[nodiscard]] const RemoteLogTask* find_task(LogNumber log) const;
  [[nodiscard]] const std::map<LogNumber, RemoteLogTask>& tasks() const { return tasks_; }
  [[nodiscard]] const TombstoneCollector& collector() const { return collector_; }
  [[nodiscard]] const remote::Reader& reader() const { return context_.reader; }
  void write_metrics(std::string& text) const;

 private:
  [[nodiscard]] bool is_running() const;
  [[nodiscard]] bool may_begin(const std::deque<LogNumber>& queue, const std::set<LogNumber>& running,
                               const SettingHandle<int64_t>& limit) const;
  // Removes the first log from the queue, and calls `step` if it still has a task.
  void serve(std::deque<LogNumber>& queue, void (RemoteLogTask::*step)());

  TieringContext context_;
  TurnBudget budget_;
  std::map<LogNumber, RemoteLogTask> tasks_;
  TombstoneCollector collector_;
  bool is_in_use_ = false;
  size_t wakeup_count_ = 0;
};

}  // namespace ottla
