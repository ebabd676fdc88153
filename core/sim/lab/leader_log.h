// The records that a partition has taken and kept, as its latest leader had them.
//
// A record that retention or compaction has removed still counts, so this tells a deleted record from a lost one. A
// record stops counting when a new leader begins without it. Until then nobody can know: a node without power may
// still have it in its journal.
#pragma once

#include <map>
#include <set>
#include <string>

#include "core/sim/lab/lab_world.h"

namespace ottla::sim {

class LeaderLog {
 public:
  // Call this after each turn of a node whose replica is ready. It reads only what the leader has appended since.
  void sample(SimMachine& machine, const Replica& replica);

  [[nodiscard]] bool contains(const std::string& value) const { return values_.contains(value); }
  // The values by their offsets. A marker has an empty one.
  [[nodiscard]] const std::map<Offset, std::string>& records() const { return records_; }
  // Changes whenever records stop counting.
  [[nodiscard]] uint64_t revision() const { return revision_; }

 private:
  void keep(Offset offset, std::string value);
  void drop(Offset offset);

  std::map<Offset, std::string> records_;
  std::multiset<std::string> values_;
  uint64_t revision_ = 0;
  LeaderEpoch epoch_ = kNoLeaderEpoch;
  Offset end_{0};
  // Where the next batch will be, unless the leader starts another segment.
  Offset segment_{-1};
  int64_t position_ = 0;
};

}  // namespace ottla::sim
