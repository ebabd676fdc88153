// Explains the state in words: why the high watermark is where it is, why there is no leader, what a producer waits
// for. Each sentence follows from what the nodes know at this moment.
#pragma once

#include <string>

#include "core/sim/lab/group_history.h"
#include "core/sim/lab/lab_producer.h"
#include "core/sim/lab/lab_world.h"

namespace ottla::sim {

std::string explain_partition(LabWorld& world, const TopicPartition& partition, const PartitionImage& image);
std::string explain_producer(LabWorld& world, const LabProducer& producer);
std::string explain_member(LabWorld& world, const LabMember& member, const GroupHistory& group);
std::string explain_group(LabWorld& world, const GroupHistory& group);

}  // namespace ottla::sim
