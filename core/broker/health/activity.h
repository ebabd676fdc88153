// A broker's recent history, which consists of its throughput and the cluster's elections and ISR changes. A client
// requests it with DescribeCluster. This lets the console show what happened before it was opened.
//
// The history sets no timer, is limited in size (limits/monitoring.h), and is kept in memory only.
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

  // A sample holds the totals since the broker started.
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
    // The node is the new controller or leader, or the last leader for `offline`. For the other kinds it is the node
    // that joined or left.
    BrokerId node;
    int32_t partition_count = 0;
    // One of the affected partitions, preferably not from an internal topic.
    TopicPartition example{};
  };

  // Takes a throughput sample on the first call in each kSampleInterval, and records a change of the controller.
  void tick(Timestamp wall, const Metrics& metrics, BrokerId controller);
  void apply(const MetadataDelta& delta, Timestamp wall);

  static Sample sample_of(const Metrics& metrics, Timestamp wall);
  // Samples and events are ordered from oldest to newest.
  [[nodiscard]] const std::deque<Sample>& samples() const { return samples_; }
  [[nodiscard]] const std::deque<Event>& events() const { return events_; }

 private:
  Event& add(Timestamp wall, Kind kind, BrokerId node);
  void count(Timestamp wall, Kind kind, BrokerId node, std::string_view topic, PartitionIndex partition);

  std::deque<Sample> samples_;
  std::deque<Event> events_;
  // The number of old events that have been dropped.
  uint64_t dropped_count_ = 0;
  // Maps a kind and a node to the sequence number of their latest event, counted from the broker's start.
  std::map<std::pair<Kind, BrokerId>, uint64_t> last_event_;
  BrokerId controller_ = kNoBroker;
};

}  // namespace ottla
