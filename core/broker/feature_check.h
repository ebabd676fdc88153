// Finds the features that a newer Ottla or Apache Kafka has finalized in a data directory, and that this program does
// not support. A start refuses such a directory before it writes anything, so that the other program can go on with it.
#pragma once

#include "core/broker/start_error.h"
#include "core/foundation/base/result.h"
#include "core/foundation/io/disk.h"

namespace ottla {

// `disk` is the first data directory. A metadata log that cannot be read passes, because the start reports that.
// Blocks, and writes nothing.
Result<void, StartError> check_finalized_features(Disk& disk);

}  // namespace ottla
