// The coordinators of an internal topic on this broker: one for each partition of the topic that this broker leads.
//
// A coordinator is loaded when the broker begins to lead its partition, or at first use if the partition is empty: one
// that was never used costs nothing. Requests for a coordinator that is still loading wait for it (wake_after_load).
//
// A turn visits only the active coordinators: those that were used in it, are busy, or have reached their deadline.
//
// In each turn, the broker calls apply() after ReplicaManager::apply(), then tick(), then handles requests, and calls
// turn() when nothing else is left to do.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/broker/runtime/purgatory.h"
#include "core/metadata/delta.h"
#include "core/replication/replica/replica_manager.h"
#include "core/replication/state_machine/coordinator_runtime.h"

namespace ottla {

// Maps a key to its coordinator's partition with Kafka's formula, since clients and tools compute it too.
PartitionIndex coordinating_partition(std::string_view key, size_t partition_count);

// The coordinator of a key, or the error for a request with that key.
template <class Coordinator>
struct CoordinatorAccess {
  ErrorCode error = ErrorCode::none;
  Coordinator* coordinator = nullptr;
  bool loading = false;
  // The log of the coordinator's partition, or 0 if no coordinator was found.
  LogNumber log{0};
  PartitionIndex partition{0};

  template <class Derived>
  [[nodiscard]] CoordinatorAccess<Derived> as() const {
    return {error, static_cast<Derived*>(coordinator), loading, log, partition};
  }
};

class CoordinatorShards {
 public:
  struct Options {
    BrokerId self = kNoBroker;
    std::string_view topic;
    // Everything that the options point to must outlive the shards.
    CoordinatorShardFactory* factory = nullptr;
    ReplicaManager* replicas = nullptr;
    Purgatory* purgatory = nullptr;
    LogSink* sink = nullptr;
    CompressionType compression = CompressionType::none;
    Duration commit_timeout = Duration::from_s(5);
    // All coordinators share this work budget for loads, timers and expiration.
    int64_t turn_work_max = kTurnWorkDefault;
    // If `memory` is null, the coordinators have no memory limit.
    CoordinatorMemory* memory = nullptr;
  };
  using Access = CoordinatorAccess<CoordinatorShard>;

  CoordinatorShards(const Options& options, Instant now, Timestamp wall);
  ~CoordinatorShards();
  CoordinatorShards(const CoordinatorShards&) = delete;
  CoordinatorShards& operator=(const CoordinatorShards&) = delete;

  void apply(const ImagePtr& image, const MetadataDelta& delta);
  void tick(Instant now, Timestamp wall);
  [[nodiscard]] Instant next_deadline() const;
  // Appends the records that the coordinators have written, and wakes waiting requests when a coordinator has loaded.
  // Returns true if anything happened.
  bool turn();
  [[nodiscard]] int64_t turn_work() const { return budget_.spent(); }

  // Finds the coordinator of a key or a partition, and begins to load it if necessary.
  Access find(std::string_view key);
  Access find(PartitionIndex index);
  // Returns an entry for each non-empty partition that this broker leads. The entry has an error if its coordinator
  // cannot serve now.
  std::vector<Access> all();
  template <class Coordinator>
  std::vector<CoordinatorAccess<Coordinator>> all_as() {
    std::vector<CoordinatorAccess<Coordinator>> found;
    for (const Access& shard : all()) found.push_back(shard.as<Coordinator>());
    return found;
  }
  // Writes a transaction marker to a partition of the internal topic. The reply is refused if that partition's
  // coordinator cannot serve now.
  void end_transaction(PartitionIndex partition, const TransactionEnd& end, int16_t transaction_version,
                       ReplyPtr reply);
  // Returns the coordinators that can serve requests now.
  std::vector<CoordinatorShard*> serving();
  // Makes all coordinators run their expiration after a test has advanced time. Returns the partition name of one that
  // has not finished, or an empty string.
  std::string catch_up(uint64_t round);
  // A coordinator that this node should run, but that is still loading or has failed. Listing these starts no load.
  struct Unavailable {
    TopicPartition partition;
    LogNumber log;
    std::string failure;
  };
  [[nodiscard]] std::vector<Unavailable> unavailable() const;
  // Returns why a coordinator can no longer replay its log, or an empty string if all can.
  [[nodiscard]] std::string error() const;
  // Checks the invariants of this object and of each coordinator.
  void check_invariants(const InvariantCheck& check) const;
  // Wakes the request (DelayedOperation::Wake::completed) when any coordinator has loaded.
  void wake_after_load(DelayedId waiting) { waiting_.push_back(waiting); }

  // Refuses requests that wait for other clients. Requests that wait for a commit are still answered.
  void stop_waiting();
  // Refuses all waiting and future requests.
  void stop();

 private:
  struct Shard {
    LogNumber number{0};
    std::unique_ptr<CoordinatorRuntime> runtime;
    // Whether the coordinator was loading when turn() last visited it.
    bool was_loading = true;
    // An active shard is listed in active_.
    bool is_active = false;
    // The value of tick_count_ when the shard was last ticked.
    uint64_t last_tick = 0;
    // The runtime's next deadline, which is valid only while the shard is inactive.
    Instant deadline = Instant::never();
  };

  Access access(const TopicImage& topic, PartitionIndex index);
  Shard* shard(const TopicImage& topic, PartitionIndex index);
  [[nodiscard]] bool is_empty(const TopicImage& topic, PartitionIndex index) const;
  // Returns null if there is no such shard. A shard whose replica is gone is dropped, and the result is null too.
  Shard* find_shard(PartitionIndex index);
  void drop_gone();
  void activate(PartitionIndex index, Shard& shard);
  void tick_once(Shard& shard);
  void deactivate_idle();

  const Options options_;
  TurnBudget budget_;
  ImagePtr image_;
  std::map<PartitionIndex, Shard> shards_;
  // The list of active shards may name some that have been dropped.
  std::vector<PartitionIndex> active_;
  // This is no later than the earliest deadline of any inactive shard.
  Instant inactive_deadline_ = Instant::never();
  uint64_t tick_count_ = 1;
  std::vector<DelayedId> waiting_;
  // This is set when a coordinator has loaded, was dropped or has lost its leadership, so that waiting requests retry.
  bool load_ended_ = false;
  bool stopped_ = false;
  Instant now_;
  Timestamp wall_;
};

}  // namespace ottla
