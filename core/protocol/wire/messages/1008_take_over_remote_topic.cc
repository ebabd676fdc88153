#include "core/protocol/wire/messages/1008_take_over_remote_topic.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(TakeOverRemoteTopicRequest);
OTTLA_WIRE_MESSAGE(TakeOverRemoteTopicResponse);

}  // namespace ottla::wire
