// A broker's partitions on simulated disks, for tests of this module and of those built on it. The test changes the
// metadata image as the metadata log would, and the image outlives crashes.
//
//   ReplicaWorld world(seed);
//   world.create_topic("t", 1);
//   world.append("t", 0, {"a", "b"});
//   world.settle();                    // synced, and all jobs are done
//   world.crash();                     // the power goes, and comes back
//   world.values("t", 0)               // {0: a, 1: b}
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/prng.h"
#include "core/metadata/records.h"
#include "core/replication/replica/data_directories.h"
#include "core/replication/replica/replica_manager.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla::replica_testing {

using Values = std::map<int64_t, std::string>;
using Configs = std::map<std::string, std::string>;

class ReplicaWorld {
 public:
  struct Options {
    size_t disk_count = 1;
    BrokerId id{1};
    sim::SimDiskOptions disk = {};
    Configs node = {};
    size_t replication_window_size = ReplicaManager::Options().replication_window_size;
    int64_t turn_work_max = int64_t{1} << 40;  // with less, the test must begin turns: pass()
  };
  explicit ReplicaWorld(uint64_t seed) : ReplicaWorld(seed, Options()) {}
  ReplicaWorld(uint64_t seed, const Options& options);
  ~ReplicaWorld();

  std::vector<std::unique_ptr<sim::SimDisk>> disks;
  sim::SimDisk& disk() { return *disks[0]; }
  Marks marks;
  sim::SimLog lines;
  log_testing::TestJobs jobs;
  Prng prng;
  SettingValues node{SettingScope::node, SettingProfile::node};
  ImagePtr image = MetadataImage::empty();
  Instant now;
  Timestamp wall = Timestamp::from_ms(1'700'000'000'000);
  std::vector<LogNumber> noticed;  // all notices since the start

  // --- Lifecycle
  bool start();
  void kill();
  void crash();
  void restart();  // a clean stop first
  [[nodiscard]] bool running() const { return replicas_ != nullptr; }
  ReplicaManager& replicas() { return *replicas_; }
  LogDirectory& directory(size_t index = 0) { return *open_.directories[index].logs; }
  [[nodiscard]] const OpenDirectories& open() const { return open_; }
  void end_process();
  [[nodiscard]] const std::string& refused() const { return refused_; }  // why the last start failed

  // --- Turns
  void take_change_events();
  bool step();  // a turn, and a step of a random job; false: there are no jobs
  void settle();
  void pass(Duration time);  // all of it in one tick

  // --- The image
  void change(const RecordList& records);
  TopicId create_topic(const std::string& name, int32_t partitions, const Configs& configs = {},
                       std::optional<Uuid> directory = std::nullopt);
  void add_partitions(const std::string& name, int32_t first, int32_t end,
                      std::optional<Uuid> directory = std::nullopt);
  void delete_topic(const std::string& name);
  void set(const std::string& topic, const std::string& name, const std::string& value);
  void next_epoch(const std::string& name, int32_t partition);
  // Gives the partition these replicas, all in directories of that id. `leader`: another one, in a new epoch.
  void assign(const std::string& topic, int32_t partition, const std::vector<int32_t>& replicas,
              const std::vector<int32_t>& in_sync, std::optional<int32_t> leader = std::nullopt,
              const Uuid& directory = kUnassignedDirectory);

  // --- Partitions
  [[nodiscard]] Replica* find(const std::string& topic, int32_t partition = 0);
  Replica& ready(const std::string& topic, int32_t partition = 0);  // waits until it is loaded
  LogResult<AppendedBatch> append(const std::string& topic, int32_t partition, const std::vector<std::string>& values,
                                  const log_testing::ProducerFields& producer_fields = {});
  // Reads everything up to `end`, which is the high watermark if none is given, with cold reads where they are needed.
  Values values(Replica& replica, std::optional<Offset> end = std::nullopt);
  Values values(const std::string& topic, int32_t partition = 0) { return values(ready(topic, partition)); }
  std::optional<LogError> read_error;  // of the last values()

 private:
  void complete(std::pair<JobId, JobResult> done);

  Options options_;
  sim::SeededEntropy entropy_;
  BatchBuilder builder_;
  OpenDirectories open_;
  std::unique_ptr<ReplicaManager> replicas_;
  std::string refused_;
};

// A batch as a producer sends it. "key=value" has a key; a value of "-" is a tombstone.
Bytes batch_of(const std::vector<std::string>& values, const log_testing::ProducerFields& producer_fields,
               Timestamp now);

}  // namespace ottla::replica_testing
