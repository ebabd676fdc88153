// A large cluster in the simulator: topics are created, a broker dies, and then the controller does.
//
// Three controllers and three brokers are real. The other brokers only register, follow the metadata log without
// keeping it, and send heartbeats. Nothing fails but those two nodes, and no records are written.
//
// A turn takes time here. Its messages leave when it has ended, and the node's next turn begins no earlier.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/base/turn_budget.h"

namespace ottla::sim {

struct ScaleOptions {
  size_t partition_count = 10'000;  // with three replicas each
  size_t broker_count = 100;        // at least four
  size_t partitions_per_request = 10'000;
  int64_t turn_work_max = kTurnWorkDefault;
  // A turn takes the processor time that it has used, so no two runs are equal. Otherwise it takes a microsecond for
  // each unit of its work.
  bool uses_processor_time = true;
};

struct ScaleReport {
  struct LongestTurn {
    int64_t work = 0;         // Broker::turn_work()
    Duration processor_time;  // of the thread, with the simulated disk and without jobs
  };
  struct Phase {
    std::string name;
    Duration duration{};  // simulated, until all real nodes know the result
    LongestTurn controller{};
    LongestTurn broker{};
  };

  std::vector<Phase> phases;
  Duration new_controller_time;  // from the controller's death until its successor has committed a new topic
  // What the allocator gets back when a node is destroyed at the end. Its disk is not part of that.
  size_t controller_memory_size = 0;
  size_t broker_memory_size = 0;
  std::string error;  // why the run did not finish; empty if it did
};

ScaleReport run_scale(const ScaleOptions& options);

}  // namespace ottla::sim
