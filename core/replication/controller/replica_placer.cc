#include "core/replication/controller/replica_placer.h"

#include <algorithm>
#include <map>
#include <set>

#include "core/foundation/base/prng.h"
#include "core/foundation/model/handles/controller.h"
#include "core/foundation/model/limits/metadata.h"

namespace ottla {

namespace {

bool is_active(const BrokerImage& broker) { return !broker.fenced && !broker.shutting_down; }

Prng seeded(Entropy& entropy) {
  uint8_t bytes[8];
  entropy.fill(bytes);
  uint64_t seed = 0;
  for (const uint8_t byte : bytes) seed = seed << 8 | byte;
  return Prng(seed);
}

template <class T>
void shuffle(std::vector<T>& all, Prng& prng) {
  for (size_t left = all.size(); left > 1; --left) std::swap(all[left - 1], all[prng.below(left)]);
}

// Moves the brokers of each machine apart, so that partitions that go round the brokers also go round the machines.
void interleave_machines(std::vector<const BrokerImage*>& brokers) {
  struct Machine {
    size_t number = 0;
    size_t broker_count = 0;
  };
  std::map<std::string_view, Machine> machines;
  std::map<std::pair<size_t, size_t>, const BrokerImage*> by_round;
  for (size_t at = 0; at < brokers.size(); ++at) {
    Machine own{at};
    Machine& machine = brokers[at]->machine.empty() ? own : machines.emplace(brokers[at]->machine, own).first->second;
    by_round.emplace(std::pair(machine.broker_count++, machine.number), brokers[at]);
  }
  brokers.clear();
  for (const auto& [round, broker] : by_round) brokers.push_back(broker);
}

}  // namespace

bool is_cordoned(const MetadataImage& image, BrokerId broker) {
  const ConfigMap* own = image.configs(ConfigResource::Type::broker, std::to_string(broker.value()));
  if (own == nullptr) return false;
  const auto directories = own->find(settings::kCordonedLogDirs.name);
  return directories != own->end() && trim_whitespace(directories->second) == "*";
}

ReplicaPlacer::ReplicaPlacer(const Operation& operation) : image_(operation.image) {
  std::map<std::optional<std::string>, Rack> by_name;
  std::set<std::string_view> machines;
  for (const auto& [id, broker] : operation.image.brokers()) {
    if (broker->directories.empty()) continue;
    if (is_cordoned(operation.image, id)) {
      ++cordoned_count_;
      continue;
    }
    by_name[broker->rack].brokers.push_back(broker.get());
    ++broker_count_;
    if (is_active(*broker) && (broker->machine.empty() || machines.insert(broker->machine).second)) ++active_count_;
  }
  for (auto& [name, rack] : by_name) racks_.push_back(std::move(rack));
  if (broker_count_ < 2) return;
  Prng prng = seeded(operation.entropy);
  shuffle(racks_, prng);
  for (Rack& rack : racks_) {
    shuffle(rack.brokers, prng);
    if (!machines.empty()) interleave_machines(rack.brokers);
  }
}

ApiError ReplicaPlacer::check_partition_limit(size_t partition_count, size_t existing_count) {
  partition_count_ += std::min(partition_count, limits::kPartitionsPerRequestMax + 1);
  if (partition_count_ > limits::kPartitionsPerRequestMax) {
    return {ErrorCode::policy_violation,
            "One request may create at most " + std::to_string(limits::kPartitionsPerRequestMax) + " partitions."};
  }
  if (existing_count + partition_count > limits::kPartitionsPerTopicMax) {
    return {ErrorCode::policy_violation, "The topic has " + std::to_string(existing_count) +
                                             " partitions and may have at most " +
                                             std::to_string(limits::kPartitionsPerTopicMax) + "."};
  }
  if (image_.partition_count() + partition_count_ > size_t{limits::kPartitionsMax}) {
    return {ErrorCode::policy_violation, "The cluster has " + std::to_string(image_.partition_count()) +
                                             " partitions and may have at most " +
                                             std::to_string(limits::kPartitionsMax) + "."};
  }
  return {};
}

ApiError ReplicaPlacer::check_replica_limit(std::span<const BrokerId> brokers) {
  for (const BrokerId broker : brokers) {
    const auto count = static_cast<size_t>(image_.counts().of(broker).replicas);
    if (count + added_to_broker_[broker] < limits::kReplicasPerBrokerMax) continue;
    return {ErrorCode::policy_violation, "Broker " + std::to_string(broker.value()) + " has " + std::to_string(count) +
                                             " replicas and may have at most " +
                                             std::to_string(limits::kReplicasPerBrokerMax) +
                                             ". Add brokers, and reassign partitions to them."};
  }
  for (const BrokerId broker : brokers) ++added_to_broker_[broker];
  return {};
}

int ReplicaPlacer::effective_default_factor(const SettingValues& node) const {
  const auto factor = static_cast<int>(node.get(settings::kDefaultReplicationFactor));
  if (node.source(settings::kDefaultReplicationFactor.name) != ConfigSource::default_config) return factor;
  return std::min(factor, std::max(1, static_cast<int>(active_count_)));
}

// Leaders and followers go round the rack's brokers, each for themselves. After each round the followers skip one, so
// that the partitions of a broker that fails do not all go to the same other one.
const BrokerImage* ReplicaPlacer::take(Rack& rack, const std::vector<BrokerId>& taken, bool active_only,
                                       size_t beside_max) {
  const size_t size = rack.brokers.size();
  const size_t first = taken.empty() ? rack.next : rack.follower_count + rack.follower_count / size;
  for (size_t step = 0; step < size; ++step) {
    const size_t at = (first + step) % size;
    const BrokerImage* broker = rack.brokers[at];
    if (active_only && !is_active(*broker)) continue;
    if (std::find(taken.begin(), taken.end(), broker->id) != taken.end()) continue;
    const auto is_beside = [&](BrokerId id) {
      const BrokerImage* other = image_.find_broker(id);
      return other != nullptr && other->machine == broker->machine;
    };
    if (!broker->machine.empty() && static_cast<size_t>(std::ranges::count_if(taken, is_beside)) > beside_max) continue;
    taken.empty() ? rack.next = at + 1 : ++rack.follower_count;
    return broker;
  }
  return nullptr;
}

ApiError ReplicaPlacer::place(int replica_count, std::vector<BrokerId>& replicas) {
  replicas.clear();
  if (replica_count <= 0) return {ErrorCode::invalid_replication_factor, "The replication factor must be positive."};
  const bool has_too_few = static_cast<size_t>(replica_count) > broker_count_;
  if (has_too_few || active_count_ == 0) {
    const std::string wanted = std::to_string(replica_count);
    std::string why = "The target replication factor of " + wanted + " cannot be reached because only " +
                      std::to_string(broker_count_) + " broker(s) ";
    if (has_too_few && cordoned_count_ > 0) {
      why += "accept replicas, and " + std::to_string(cordoned_count_) + " are cordoned (cordoned.log.dirs).";
    } else {
      why = active_count_ == 0 ? "All brokers are currently fenced." : why + "are registered.";
    }
    return {ErrorCode::invalid_replication_factor, "Unable to replicate the partition " + wanted + " time(s): " + why};
  }
  // The leader is from the first rack with an active broker, the other replicas from the racks after it in turn. Each
  // rack gives its next active broker. A broker that is fenced or has stopped is taken only when no other is left, so
  // that topics can be created during a rolling restart. Such a broker on another machine comes before one that
  // shares its machine with a replica.
  size_t rack = first_rack_++ % racks_.size();
  size_t beside_max = 0;
  while (replicas.size() < static_cast<size_t>(replica_count)) {
    const BrokerImage* found = nullptr;
    for (const bool active_only : {true, false}) {
      for (size_t step = 0; step < racks_.size() && found == nullptr; ++step) {
        Rack& candidate = racks_[(rack + step) % racks_.size()];
        found = take(candidate, replicas, active_only, beside_max);
        if (found != nullptr) rack = (rack + step + 1) % racks_.size();
      }
      if (found != nullptr) break;
    }
    OTTLA_ASSERT(found != nullptr || beside_max < replicas.size());  // enough brokers were counted before
    if (found == nullptr) {
      ++beside_max;
    } else {
      replicas.push_back(found->id);
    }
  }
  return {};
}

BrokerId ReplicaPlacer::place_additional_replica(const std::vector<BrokerId>& replicas) {
  const auto has_replica = [&](const Rack& rack) {
    return std::ranges::any_of(rack.brokers, [&](const BrokerImage* broker) {
      return std::ranges::find(replicas, broker->id) != replicas.end();
    });
  };
  const size_t first = first_rack_++;
  for (const bool may_share_rack : {false, true}) {
    for (size_t step = 0; step < racks_.size(); ++step) {
      Rack& rack = racks_[(first + step) % racks_.size()];
      if (!may_share_rack && has_replica(rack)) continue;
      if (const BrokerImage* found = take(rack, replicas, true)) return found->id;
    }
  }
  return kNoBroker;
}

ApiError check_assignment(const Operation& operation, std::span<const BrokerId> replicas, size_t replica_count) {
  const auto refuse = [](std::string message) {
    return ApiError{ErrorCode::invalid_replica_assignment, std::move(message)};
  };
  if (replicas.empty()) return refuse("The assignment has a partition without replicas.");
  std::vector<BrokerId> sorted(replicas.begin(), replicas.end());
  std::sort(sorted.begin(), sorted.end());
  for (size_t at = 0; at < sorted.size(); ++at) {
    const std::string id = std::to_string(sorted[at].value());
    const BrokerImage* broker = operation.image.find_broker(sorted[at]);
    if (broker == nullptr)
      return refuse("The manual partition assignment includes broker " + id + ", but no such broker is registered.");
    if (broker->directories.empty()) {
      return refuse("The assignment names node " + id + ", which is only a controller, or is still joining.");
    }
    if (at > 0 && sorted[at] == sorted[at - 1]) {
      return refuse("The assignment names broker " + id + " more than once for a partition.");
    }
  }
  if (replica_count != 0 && replicas.size() != replica_count) {
    return refuse("The assignment gives a partition " + std::to_string(replicas.size()) +
                  " replica(s), while the topic's other partitions have " + std::to_string(replica_count) + ".");
  }
  return {};
}

bool is_active(const MetadataImage& image, BrokerId broker) {
  const BrokerImage* found = image.find_broker(broker);
  return found != nullptr && is_active(*found);
}

std::string address_of(const BrokerImage& broker) {
  if (broker.listeners.empty()) return "an unknown address";
  return broker.listeners.front().host + ":" + std::to_string(broker.listeners.front().port);
}

// Cordoned directories get no replicas as long as there are others.
Uuid ReplicaPlacer::choose_directory(BrokerId id) {
  const BrokerImage* broker = image_.find_broker(id);
  if (broker == nullptr || broker->directories.empty()) return kMigratingDirectory;
  if (broker->directories.size() == 1) return broker->directories.front();
  const auto count = [&](const Uuid& directory) {
    return image_.counts().replicas_in(directory) + added_to_directory_[directory];
  };
  const auto is_closed = [&](const Uuid& directory) {
    return std::binary_search(broker->cordoned.begin(), broker->cordoned.end(), directory) ||
           std::ranges::binary_search(broker->full, directory);
  };
  const auto chosen =
      std::min_element(broker->directories.begin(), broker->directories.end(), [&](const Uuid& a, const Uuid& b) {
        return std::pair(is_closed(a), count(a)) < std::pair(is_closed(b), count(b));
      });
  ++added_to_directory_[*chosen];
  return *chosen;
}

std::optional<PartitionImage> ReplicaPlacer::new_partition(std::span<const BrokerId> replicas) {
  ReplicaSets sets;
  sets.brokers.reserve(2 * replicas.size());
  sets.directories.reserve(replicas.size());
  sets.brokers.assign(replicas.begin(), replicas.end());
  sets.list_ends.fill(static_cast<uint16_t>(replicas.size()));
  for (const BrokerId broker : replicas) {
    sets.directories.push_back(choose_directory(broker));
    if (is_active(image_, broker)) sets.brokers.push_back(broker);
  }
  if (sets.brokers.size() == replicas.size()) return std::nullopt;
  for (size_t list = ReplicaSets::isr; list < ReplicaSets::kListCount; ++list) {
    sets.list_ends[list] = static_cast<uint16_t>(sets.brokers.size());
  }
  PartitionImage partition;
  partition.leader = sets.brokers[replicas.size()];
  partition.sets = SharedReplicaSets(sets);
  return partition;
}

}  // namespace ottla
