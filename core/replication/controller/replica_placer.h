// Chooses brokers for new replicas. Placement is round-robin over the brokers, so that leaders and followers are spread
// evenly, and over the racks, so that the replicas of a partition are in as many racks as possible. On a broker with
// several data directories a replica goes into the one with the fewest replicas. The partition's record names that
// directory.
//
// Brokers that share a machine fail together. So a machine gets a second replica of a partition only if every machine
// has one.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/replication/controller/operation.h"

namespace ottla {

// A placer uses the registered brokers that are not cordoned. It shuffles them for each operation.
class ReplicaPlacer {
 public:
  explicit ReplicaPlacer(const Operation& operation);

  // Checks the limits on the number of partitions before any is placed, so that an oversized request is cheap to
  // refuse. Partitions of a topic that is refused later count as well. `existing_count` is the number of partitions
  // that the topic already has.
  ApiError check_partition_limit(size_t partition_count, size_t existing_count = 0);
  // Checks that each broker stays within its replica limit with one more replica, and adds that replica to its count.
  ApiError check_replica_limit(std::span<const BrokerId> brokers);

  // Returns the replication factor for a request that names none, which is default.replication.factor. If that setting
  // is left at its default, the factor is capped at the number of active machines.
  [[nodiscard]] int effective_default_factor(const SettingValues& node) const;
  // Chooses the replicas of the next partition. The first is the preferred leader, and is on an active broker. The
  // others may be on inactive brokers.
  ApiError place(int replica_count, std::vector<BrokerId>& replicas);

  // Chooses one more broker for a partition with these replicas. The broker is on another machine, and in another rack
  // if possible. Returns kNoBroker if there is no such broker.
  BrokerId place_additional_replica(const std::vector<BrokerId>& replicas);
  // Chooses the data directory for a new replica on the broker.
  Uuid choose_directory(BrokerId broker);

  // Returns a new partition whose ISR consists of the active replicas, or nothing if no replica is active.
  std::optional<PartitionImage> new_partition(std::span<const BrokerId> replicas);

 private:
  struct Rack {
    std::vector<const BrokerImage*> brokers;
    // The index of the broker that gets the next leader.
    size_t next = 0;
    // The number of followers that were placed in this rack so far.
    size_t follower_count = 0;
  };

  // Returns the rack's next suitable broker, which shares its machine with at most `beside_max` of the `taken` brokers.
  const BrokerImage* take(Rack& rack, const std::vector<BrokerId>& taken, bool active_only, size_t beside_max = 0);

  const MetadataImage& image_;
  std::vector<Rack> racks_;
  size_t broker_count_ = 0;
  // Cordoned brokers are not listed in racks_.
  size_t cordoned_count_ = 0;
  // The number of machines that have an active broker.
  size_t active_count_ = 0;
  size_t first_rack_ = 0;
  // The number of partitions that were passed to check_partition_limit() so far.
  size_t partition_count_ = 0;
  // These maps count the replicas that the operation has added, on top of those in the image.
  std::map<BrokerId, size_t> added_to_broker_;
  std::map<Uuid, int32_t> added_to_directory_;
};

// Checks a list of replicas that a client chose. `replica_count` is the replication factor of the topic's other
// partitions, or 0.
ApiError check_assignment(const Operation& operation, std::span<const BrokerId> replicas, size_t replica_count);

// Whether the broker can lead partitions and be in sync: it is registered, and neither fenced nor shutting down.
bool is_active(const MetadataImage& image, BrokerId broker);

// Whether the broker is being drained, and so gets no new replicas.
bool is_cordoned(const MetadataImage& image, BrokerId broker);

// Returns the address of the broker's first listener, for use in messages.
std::string address_of(const BrokerImage& broker);

}  // namespace ottla
