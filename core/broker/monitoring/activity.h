// What a broker remembers of the recent past: its throughput, and the cluster's elections and changes of ISRs. A client
// asks for it with DescribeCluster. So the console can show what happened before somebody opened it.
//
// It sets no timer, and has a bound (limits.h). Nothing of it outlives the process.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string_view>
#include <utility>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"

namespace ottla {

class MetadataDelta;
class Metrics;

class Activity {
 public:
  static constexpr Duration kSampleInterval = Duration::from_s(10);

  // Counters since the broker's start.
  struct Sample {
    Timestamp at;
    uint64_t bytes_in = 0;
    uint64_t bytes_out = 0;
    uint64_t records_in = 0;
  };
  enum class Kind : uint8_t {
    controller,
    node_up,
    node_down,
    election,
    unclean_election,
    offline,
    isr_shrink,
    isr_expand
  };
  static std::string_view name_of(Kind kind);
  // Changes of one kind that concern the same node within a second are one event.
  struct Event {
    Timestamp at;
    Kind kind;
    BrokerId node;  // the new controller or leader; for `offline` the last leader; otherwise the node that came or left
    int32_t partition_count = 0;
    TopicPartition example{};  // one of them, if possible not of an internal topic
  };

  // Takes a sample at the first call in each interval.
  void tick(Timestamp wall, const Metrics& metrics, BrokerId controller);
  void apply(const MetadataDelta& delta, Timestamp wall);

  static Sample sample_of(const Metrics& metrics, Timestamp wall);
  // The oldest come first.
  [[nodiscard]] const std::deque<Sample>& samples() const { return samples_; }
  [[nodiscard]] const std::deque<Event>& events() const { return events_; }

 private:
  Event& add(Timestamp wall, Kind kind, BrokerId node);
  void count(Timestamp wall, Kind kind, BrokerId node, std::string_view topic, PartitionIndex partition);

  std::deque<Sample> samples_;
  std::deque<Event> events_;
  uint64_t dropped_count_ = 0;                                // of events
  std::map<std::pair<Kind, BrokerId>, uint64_t> last_event_;  // its number, counted since the start
  BrokerId controller_ = kNoBroker;
};

}  // namespace ottla
