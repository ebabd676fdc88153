// Watches a lab, and makes its recording. It samples the state after each turn of a node or a client. It draws no
// random number, schedules no event and reads no disk in a way that the disk would notice, so the run is the same
// without it.
#pragma once

#include <list>
#include <string>
#include <vector>

#include "core/sim/lab/recording/group_recorder.h"
#include "core/sim/lab/recording/message_recorder.h"
#include "core/sim/lab/recording/node_recorder.h"
#include "core/sim/lab/recording/partition_recorder.h"
#include "core/sim/lab/recording/producer_recorder.h"
#include "core/sim/lab/recording/timer_recorder.h"

namespace ottla::sim {

class Recorder {
 public:
  // The lab has taken no step yet, and outlives this.
  explicit Recorder(Lab& lab);

  // To be called after each event of the world.
  void sample();
  // To be called after each step that was taken, with its line as the lab has resolved it.
  void on_step(const std::string& line);
  [[nodiscard]] Recording& recording() { return recording_; }
  // Adds everything to the result. Nothing may follow.
  void finish(JsonFields& result);

 private:
  void sample_state(bool is_everything);
  bool add_new_recorders();

  Lab& lab_;
  Recording recording_;
  MessageRecorder messages_;
  NodeRecorder nodes_;
  TimerRecorder timers_;
  std::list<PartitionRecorder> partitions_;
  std::list<ProducerRecorder> producers_;
  std::list<GroupRecorder> groups_;
  // As of the last sample.
  ImagePtr image_;
  std::vector<uint64_t> node_turns_;
  uint64_t client_turns_ = 0;
};

}  // namespace ottla::sim
