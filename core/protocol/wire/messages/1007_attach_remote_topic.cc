#include "core/protocol/wire/messages/1007_attach_remote_topic.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(AttachRemoteTopicRequest);
OTTLA_WIRE_MESSAGE(AttachRemoteTopicResponse);

}  // namespace ottla::wire
