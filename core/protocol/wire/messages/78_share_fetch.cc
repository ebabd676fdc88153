#include "core/protocol/wire/messages/78_share_fetch.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(ShareFetchRequest);
OTTLA_WIRE_MESSAGE(ShareFetchResponse);

}  // namespace ottla::wire
