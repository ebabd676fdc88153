// What the controller has heard of partitions that nobody may lead any more (core/replica/replica_log_info.h): which copies
// there are, and where their logs end. Brokers say it with each heartbeat, so none of this is written down.
//
// A broker with a longer copy may still speak up. So the choice stays open until every broker with a copy has spoken,
// or until kWait has passed since the first one did.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/base/time.h"
#include "core/metadata/image.h"
#include "core/replica/replica_log_info.h"

namespace ottla {

class UncleanRecovery {
 public:
  static constexpr Duration kWait = Duration::from_s(30);

  struct Candidate {
    BrokerId broker = kNoBroker;
    int64_t broker_epoch = -1;  // the registration in which it was told
    ReplicaLogInfo has;
  };
  struct Partition {
    LeaderEpoch leader_epoch;
    Instant since;  // the first copy was told of
    std::map<BrokerId, Candidate> copies{};
    bool awaits_operator = false;  // there is nothing more to do without a person

    // Whether it is time to choose.
    [[nodiscard]] bool is_wait_over(const MetadataImage& image, const PartitionImage& partition, Instant now) const;
    // The copy with the longest log of the newest epoch, whose broker may lead. Null: there is none.
    [[nodiscard]] const Candidate* best(const MetadataImage& image) const;
  };
  using Key = std::pair<TopicId, PartitionIndex>;

  // The broker of the copy that has the most, by what is known now. kNoBroker: nothing is.
  [[nodiscard]] BrokerId best(const MetadataImage& image, const TopicId& topic, PartitionIndex index) const;

  void on_request(BrokerId broker, int64_t broker_epoch, std::span<const ReplicaLogInfo> recovery, Instant now);
  // Null: nobody has told of the partition in this leader epoch.
  [[nodiscard]] const Partition* find(const TopicId& topic, PartitionIndex index, LeaderEpoch leader_epoch) const;
  // Forgets partitions that have changed since.
  void prune(const MetadataImage& image);
  [[nodiscard]] bool has_undecided() const;
  [[nodiscard]] std::map<Key, Partition>& all() { return partitions_; }
  void clear() { partitions_.clear(); }

 private:
  std::map<Key, Partition> partitions_;
};

}  // namespace ottla
