#include "core/protocol/wire/messages/55_describe_quorum.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(DescribeQuorumRequest);
OTTLA_WIRE_MESSAGE(DescribeQuorumResponse);

}  // namespace ottla::wire
