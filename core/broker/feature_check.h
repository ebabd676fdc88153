// Finds the features that Apache Kafka has finalized in a data directory and that this program does not support. A
// start refuses such a directory before it writes anything, so that Kafka can go on with it.
#pragma once

#include <string>

#include "core/io/disk.h"

namespace ottla {

// As "share.version=1, streams.version=1". Empty if there are none, if Kafka has never run on the directory, or if its
// metadata log cannot be read; the start reports that. Blocks, and writes nothing.
std::string find_unsupported_features(Disk& disk);

}  // namespace ottla
