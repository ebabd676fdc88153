#include "core/protocol/wire/messages/48_describe_client_quotas.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(DescribeClientQuotasRequest);
OTTLA_WIRE_MESSAGE(DescribeClientQuotasResponse);

}  // namespace ottla::wire
