#include "core/broker/health/activity.h"

#include <algorithm>

#include "core/broker/runtime/metrics.h"
#include "core/foundation/model/limits/monitoring.h"
#include "core/metadata/delta.h"

namespace ottla {

std::string_view Activity::name_of(Kind kind) {
  constexpr std::string_view kNames[] = {"controller",      "nodeUp",  "nodeDown",  "election",
                                         "uncleanElection", "offline", "isrShrink", "isrExpand"};
  return kNames[static_cast<size_t>(kind)];
}

Activity::Sample Activity::sample_of(const Metrics& metrics, Timestamp wall) {
  const TopicMetrics total = metrics.of_all_topics();
  return {wall, total.bytes_in, total.bytes_out, total.records_in};
}

void Activity::tick(Timestamp wall, const Metrics& metrics, BrokerId controller) {
  if (controller != kNoBroker && std::exchange(controller_, controller) != controller)
    add(wall, Kind::controller, controller);
  const auto interval_of = [](Timestamp at) { return at.ms() / kSampleInterval.ms(); };
  if (!samples_.empty() && interval_of(samples_.back().at) == interval_of(wall)) return;
  if (samples_.size() == limits::kActivitySamplesMax) samples_.pop_front();
  samples_.push_back(sample_of(metrics, wall));
}

void Activity::apply(const MetadataDelta& delta, Timestamp wall) {
  for (const BrokerId id : delta.brokers()) {
    const auto is_up = [id](const MetadataImage& image) {
      const BrokerImage* broker = image.find_broker(id);
      return broker != nullptr && !broker->fenced;
    };
    if (is_up(*delta.before()) != is_up(*delta.after()))
      add(wall, is_up(*delta.after()) ? Kind::node_up : Kind::node_down, id);
  }
  for (const TopicChange& change : delta.topics()) {
    if (change.before == nullptr) continue;
    for (const PartitionIndex index : change.partitions) {
      const PartitionImage* before = change.before->find(index);
      if (before == nullptr) continue;
      const PartitionImage& after = *change.after->find(index);
      const auto note = [&](Kind kind, BrokerId node) { count(wall, kind, node, change.after->name, index); };
      for (const BrokerId id : before->isr()) {
        if (std::ranges::count(after.isr(), id) == 0) note(Kind::isr_shrink, id);
      }
      for (const BrokerId id : after.isr()) {
        if (std::ranges::count(before->isr(), id) == 0) note(Kind::isr_expand, id);
      }
      if (after.leader == before->leader) continue;
      if (after.leader == kNoBroker) {
        note(Kind::offline, before->leader);
      } else {
        note(after.recovering ? Kind::unclean_election : Kind::election, after.leader);
      }
    }
  }
}

Activity::Event& Activity::add(Timestamp wall, Kind kind, BrokerId node) {
  if (events_.size() == limits::kActivityEventsMax) {
    const auto last = last_event_.find({events_.front().kind, events_.front().node});
    if (last != last_event_.end() && last->second == dropped_count_) last_event_.erase(last);
    events_.pop_front();
    ++dropped_count_;
  }
  last_event_[{kind, node}] = dropped_count_ + events_.size();
  return events_.emplace_back(Event{.at = wall, .kind = kind, .node = node});
}

void Activity::count(Timestamp wall, Kind kind, BrokerId node, std::string_view topic, PartitionIndex partition) {
  constexpr int64_t kMergeMs = 1000;
  const auto last = last_event_.find({kind, node});
  Event* event = last == last_event_.end() ? nullptr : &events_[last->second - dropped_count_];
  if (event == nullptr || wall.ms() - event->at.ms() >= kMergeMs) event = &add(wall, kind, node);
  if (event->partition_count == 0 || (event->example.topic.starts_with('_') && !topic.starts_with('_')))
    event->example = {std::string(topic), partition};
  ++event->partition_count;
}

}  // namespace ottla
