// Three brokers that have replicas of the same partitions, on simulated disks, with links between them and a
// controller. The brokers' replicas and the controller's decisions are the real ones. The metadata log is only a list,
// which each broker reads at its own pace, and producers are calls. A millisecond passes at a time, and the seed
// decides all the rest.
//
//   ReplicationWorld world(seed, {.persisted = false});
//   world.run(Duration::from_s(1));
//   world.kill(0);
//   world.run(Duration::from_s(1));
//   EXPECT_EQ(world.recover(), "");     // all in sync, with equal logs
//
// The invariant is that of replication_rules.h: an acknowledged record is in the log of every later leader, at its
// offset, as long as fewer than min.insync.replicas have lost their memory; or their disks, where the metadata say that
// all is on disks.
//
#pragma once

#include <array>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/replication/controller/operation.h"
#include "core/replication/replica/tests/replica_testing.h"

namespace ottla::replica_testing {

class ReplicationWorld {
 public:
  static constexpr size_t kBrokers = 3;
  static constexpr size_t kMinIsr = 2;

  struct Options {
    bool persisted = false;
  };
  ReplicationWorld(uint64_t seed, const Options& options);
  ~ReplicationWorld();

  // --- Faults
  void kill(size_t broker);
  // These return false, and do nothing, if an acknowledged record might be lost by it.
  bool lose_power(size_t broker);
  bool lose_disk(size_t broker);
  bool change_durability();
  void start(size_t broker);
  void drop_link(size_t first, size_t second);
  void fence_live_broker(size_t broker);  // the controller fences it, though it is alive
  void damage_log(size_t broker);

  // --- Time
  void run(Duration time);
  // Lets everything heal. Returns what is wrong then; empty if nothing is.
  std::string recover();

  [[nodiscard]] bool is_up(size_t broker) const { return brokers_[broker].is_up; }
  [[nodiscard]] const PartitionImage& first_partition() const { return partition(*latest_, 0); }
  [[nodiscard]] const std::string& violation() const { return violation_; }

  Prng prng;
  bool produces = true;
  size_t acknowledged = 0;
  size_t elections = 0;
  size_t isr_changes = 0;

 private:
  static constexpr const char* kTopic = "t";
  static constexpr int32_t kPartitions = 2;

  struct InFlight {
    Instant arrives;
    ReplicationMessage message;
  };
  struct Broker {
    std::unique_ptr<ReplicaWorld> world;
    bool is_up = false;
    ShutdownKind last_shutdown = ShutdownKind::log_intact;
    int64_t epoch = -1;
    uint8_t incarnation = 0;
    Uuid directory{};
    bool has_new_disk = false;
    size_t read = 0;  // of the metadata log
    // The partitions that it led when it was last checked.
    std::map<int32_t, LeaderEpoch> led{};
  };
  // A leader's request to the controller, or the controller's response.
  struct AlterIsrCall {
    Instant arrives;
    size_t broker = 0;
    uint8_t incarnation = 0;
    AlterIsrRequest request;
    std::optional<AlterIsrResult> result;
  };
  // A producer that waits for its record.
  struct Sent {
    size_t broker = 0;
    uint8_t incarnation = 0;
    int32_t partition = 0;
    LeaderEpoch epoch;
    Offset offset;
    std::string value;
  };

  // A broker that has lost its memory, and perhaps its disk, and is not back yet.
  struct Lost {
    int64_t epoch = -1;  // of the registration that has ended by that
    bool disk = false;
  };

  static BrokerId id(size_t broker) { return BrokerId(static_cast<int32_t>(broker) + 1); }
  static size_t place(BrokerId broker) { return static_cast<size_t>(broker.value()) - 1; }
  void step();
  void step_broker(size_t broker);
  void send_messages(size_t broker);
  void end(size_t broker);
  void produce(size_t broker);
  void check_producers();
  void check_leaders(size_t broker);
  void check_replica(size_t broker, int32_t index, const std::string& part);
  void forget_recovered_brokers();
  void format(size_t broker);
  void take_new_disk(size_t broker);
  [[nodiscard]] bool all_on_disk() const;
  [[nodiscard]] bool tolerates_loss(size_t broker, bool disk) const;

  // The controller.
  [[nodiscard]] OperationContext context();
  ControllerResponse call_controller(const ControllerRequest& request);
  void commit(RecordList records);
  void deliver_alter_isr();
  AlterIsrResult alter_isr(BrokerId leader, const AlterIsrRequest& request);

  const PartitionImage& partition(const MetadataImage& image, int32_t index) const;
  [[nodiscard]] Duration delay() { return Duration::from_ms(prng.chance(1, 50) ? 100 : prng.between(1, 4)); }
  void violate(const std::string& what);

  bool persisted_;
  Instant now_;
  std::array<Broker, kBrokers> brokers_;
  std::map<std::pair<size_t, size_t>, std::deque<InFlight>> links_;  // by sender and receiver
  SettingValues node_{SettingScope::node, SettingProfile::node};
  sim::SeededEntropy entropy_;
  BrokerSessions sessions_;
  ImagePtr latest_ = MetadataImage::empty();
  std::vector<RecordList> log_;
  std::map<size_t, Instant> to_fence_;
  std::deque<AlterIsrCall> alter_isr_calls_;
  std::vector<Sent> sent_;
  std::array<Values, 2> stored_;  // what was acknowledged, by partition
  std::map<size_t, Lost> lost_;
  uint64_t written_ = 0;
  bool faults_off_ = false;
  std::string violation_;
};

struct ReplicationCounts {
  size_t acknowledged = 0;
  size_t elections = 0;
  size_t isr_changes = 0;
  size_t power_cuts = 0;
  size_t disks_lost = 0;
  size_t durability_changes = 0;
};
// A run with random faults that the durability policy tolerates. Returns what went wrong, or nothing.
std::string run_replication(uint64_t seed, ReplicationCounts& counts);

}  // namespace ottla::replica_testing
