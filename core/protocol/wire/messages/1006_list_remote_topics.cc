#include "core/protocol/wire/messages/1006_list_remote_topics.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(ListRemoteTopicsRequest);
OTTLA_WIRE_MESSAGE(ListRemoteTopicsResponse);

}  // namespace ottla::wire
