#include "core/protocol/wire/records/transaction_log.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(TransactionLogKey);
OTTLA_WIRE_MESSAGE(TransactionLogValue);

}  // namespace ottla::wire
