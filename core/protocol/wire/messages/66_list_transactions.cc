#include "core/protocol/wire/messages/66_list_transactions.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(ListTransactionsRequest);
OTTLA_WIRE_MESSAGE(ListTransactionsResponse);

}  // namespace ottla::wire
