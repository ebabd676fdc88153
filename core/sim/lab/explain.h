// Explains the present state in a few short sentences: why the high watermark is where it is, why there is no leader,
// what a client is waiting for. They are the captions of the playground.
//
// A sentence states what is so at this moment, and predicts nothing. tests/claims_testing.cc checks each one, so
// a new sentence needs a rule there. These functions read no file and no clock. So they are cheap enough to be called
// after each event, and their text changes only when the state does.
#pragma once

#include <string>

#include "core/sim/lab/group_history.h"
#include "core/sim/lab/lab_producer.h"
#include "core/sim/lab/lab_world.h"

namespace ottla::sim {

std::string explain_partition(LabWorld& world, const TopicPartition& partition, const PartitionImage& image);
std::string explain_producer(LabWorld& world, const LabProducer& producer);
std::string explain_member(LabWorld& world, const LabMember& member, const GroupHistory& group);
std::string explain_group(const GroupHistory& group);

}  // namespace ottla::sim
