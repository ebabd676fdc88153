// Finds the features that a newer Ottla or Apache Kafka has finalized in a data directory, and that this release does
// not support. The node refuses such a directory before it writes anything, so that the other program can still use it.
#pragma once

#include "core/broker/runtime/start_error.h"
#include "core/foundation/base/result.h"
#include "core/foundation/io/disk.h"

namespace ottla {

// Fails if the first data directory, `disk`, has an unsupported feature. An unreadable metadata log passes the check,
// because Broker::start() reports that error. The call blocks, and writes nothing.
Result<void, StartError> check_finalized_features(Disk& disk);

}  // namespace ottla
