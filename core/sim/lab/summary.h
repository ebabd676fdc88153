// What has become of the records of a lab, as figures. docs/internals/lessons.md defines each of them.
#pragma once

#include <vector>

#include "core/sim/lab/lab.h"

namespace ottla::sim {

// Whether the producer has reported this record as delivered, and no consumer will get it. A record that retention or
// compaction has removed is not lost. `log` is that of the record's partition.
bool is_lost(LabWorld& world, const LabProducer& producer, size_t index, const LeaderLog& log);

struct Figure {
  const char* name;  // a literal
  double value;
};
// It reads all logs, so it is too slow to be called after each event.
std::vector<Figure> summarize(Lab& lab);

}  // namespace ottla::sim
