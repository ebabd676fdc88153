// Records the timers that are running out. A session is renewed by every heartbeat, so it is recorded only while no
// heartbeat can arrive.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "core/sim/lab/lab.h"
#include "core/sim/lab/recording/recording.h"

namespace ottla::sim {

class TimerRecorder {
 public:
  TimerRecorder(Lab& lab, Recording& recording) : lab_(lab), world_(lab.world()), recording_(recording) {}

  void sample();

 private:
  struct Timer {
    const char* kind;
    Layer layer;
    JsonText owner;
    std::string detail{};  // distinguishes the timers of one kind and owner
    const char* setting = "";
    std::optional<Duration> length{};  // none: it has begun when it is first seen
    Instant end;                       // by the world's clock
    std::string text;
  };

  void add(const Timer& timer);
  void sample_batches(const LabProducer& producer);
  void sample_quorum(BrokerId node);
  void sample_partition(const TopicPartition& partition);
  void sample_members(const GroupHistory& group);
  // Whether `node` sends nothing to `listener`, who cannot tell whether it is alive.
  [[nodiscard]] bool is_silent(BrokerId node, BrokerId listener) const;
  [[nodiscard]] bool is_working(BrokerId node) const;
  [[nodiscard]] Instant world_time(BrokerId node, Instant its_time) const;

  Lab& lab_;
  LabWorld& world_;
  Recording& recording_;
  std::set<std::string> running_;
};

}  // namespace ottla::sim
