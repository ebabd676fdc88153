#include "core/protocol/wire/messages/75_describe_topic_partitions.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(DescribeTopicPartitionsRequest);
OTTLA_WIRE_MESSAGE(DescribeTopicPartitionsResponse);

}  // namespace ottla::wire
