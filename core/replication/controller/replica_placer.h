// Chooses brokers for new replicas. Partitions go round the brokers, so that leaders and followers are spread evenly,
// and round the racks, so that the replicas of a partition are in as many racks as possible. On a broker with several
// data directories a replica goes into the one with the fewest replicas. The partition's record names that directory.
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

// The registered brokers that are not cordoned, in a random order for each operation.
class ReplicaPlacer {
 public:
  explicit ReplicaPlacer(const Operation& operation);

  // Checks the cluster's limit before partitions are placed, so that requests for too many cost nothing. Partitions of
  // a topic that is refused later count as well.
  // `existing_count`: the partitions that their topic has already.
  ApiError check_partition_limit(size_t partition_count, size_t existing_count = 0);
  // Checks that each of the brokers may take one more replica, and counts it.
  ApiError check_replica_limit(std::span<const BrokerId> brokers);

  // How many replicas a partition gets if the request names no factor: default.replication.factor. Where that is not
  // set, a cluster with fewer machines makes do with those.
  [[nodiscard]] int effective_default_factor(const SettingValues& node) const;
  // Chooses the replicas of the next partition. The first is the preferred leader and is active; others may not be.
  ApiError place(int replica_count, std::vector<BrokerId>& replicas);

  // One more broker for a partition with these replicas: on another machine, and in another rack if there is one.
  // kNoBroker: none is left.
  BrokerId place_additional_replica(const std::vector<BrokerId>& replicas);
  // The directory for a new replica on the broker.
  Uuid choose_directory(BrokerId broker);

  // A new partition with these replicas; the active ones are its ISR. Nothing when none is active.
  std::optional<PartitionImage> new_partition(std::span<const BrokerId> replicas);

 private:
  struct Rack {
    std::vector<const BrokerImage*> brokers;
    size_t next = 0;            // leader
    size_t follower_count = 0;  // that were placed
  };

  // `beside_max`: how many of the `taken` may be on the broker's machine.
  const BrokerImage* take(Rack& rack, const std::vector<BrokerId>& taken, bool active_only, size_t beside_max = 0);

  const MetadataImage& image_;
  std::vector<Rack> racks_;
  size_t broker_count_ = 0;
  size_t cordoned_count_ = 0;  // they are in no rack
  size_t active_count_ = 0;    // of machines
  size_t first_rack_ = 0;
  size_t partition_count_ = 0;  // that check_partition_limit() has accepted
  // The replicas that the operation has added to those of the image.
  std::map<BrokerId, size_t> added_to_broker_;
  std::map<Uuid, int32_t> added_to_directory_;
};

// Checks a list of replicas that a client chose. `replica_count` is that of the topic's other partitions, or 0.
ApiError check_assignment(const Operation& operation, std::span<const BrokerId> replicas, size_t replica_count);

// Whether the broker can lead partitions and be in sync: it is registered, and neither fenced nor shutting down.
bool is_active(const MetadataImage& image, BrokerId broker);

// Whether the broker gets no new replicas, because it is drained.
bool is_cordoned(const MetadataImage& image, BrokerId broker);

// The address of the broker's first listener, for messages.
std::string address_of(const BrokerImage& broker);

}  // namespace ottla
