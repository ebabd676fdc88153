#include "core/protocol/wire/records/log_files.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(AbortedTxn);
OTTLA_WIRE_MESSAGE(ProducerSnapshot);

}  // namespace ottla::wire
