// Records how far tests have advanced a cluster's time (advance_time). No clock is shifted, because clients stamp their
// records with the real time. Instead, the age of an item includes all advances that happened after it was written.
//
//   LogSegments::added_age()     looks records up by their position, because clients choose their timestamps
//   CoordinatorWriter::age_of()  looks a coordinator's state up by its timestamps, because brokers set those
//
// The nodes of a test cluster share one TimeAdvances on their loop, and it outlives their restarts. Other nodes have
// none.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"

namespace ottla {

// Orders all records that a partition ever had. Offsets alone do not: they are used again after a truncation.
struct RecordPosition {
  LeaderEpoch epoch = kNoLeaderEpoch;
  Offset offset{0};

  friend auto operator<=>(const RecordPosition&, const RecordPosition&) = default;
};

// What advances have added to the age of each point of a history. A point is a RecordPosition or a Timestamp.
template <class Point>
class AddedAges {
 public:
  // Ages everything below `end`. The object grows only if `end` is above all earlier ones.
  void add(Point end, Duration amount);
  [[nodiscard]] Duration at(Point point) const;

 private:
  struct Step {
    Point end;
    int64_t total_before_ms;
  };
  std::vector<Step> steps_;  // by end
  int64_t total_ms_ = 0;     // a Duration would end at 292 years
};
using RecordAges = AddedAges<RecordPosition>;

class TimeAdvances {
 public:
  using Partition = std::pair<TopicId, PartitionIndex>;

  // Ages what brokers have stamped up to `now`, and the records below `ends`. Forgets all other partitions.
  void advance(Duration amount, Timestamp now, const std::map<Partition, RecordPosition>& ends);
  [[nodiscard]] size_t count() const { return count_; }

  // Asks every broker to run retention, compaction and expiration once (core/broker/time_catch_up.h).
  void begin_round() { ++round_; }
  [[nodiscard]] uint64_t round() const { return round_; }  // 0: none has begun

  [[nodiscard]] const std::map<Partition, RecordAges>& partitions() const { return partitions_; }
  // Null if none of its records was aged. Valid until the next advance.
  [[nodiscard]] const RecordAges* find(const Partition& partition) const;
  [[nodiscard]] Duration added_since(Timestamp stamped) const { return stamps_.at(stamped); }

 private:
  AddedAges<Timestamp> stamps_;
  std::map<Partition, RecordAges> partitions_;
  size_t count_ = 0;
  uint64_t round_ = 0;
};

}  // namespace ottla
