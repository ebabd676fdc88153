#include "core/protocol/wire/messages/30_create_acls.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(CreateAclsRequest);
OTTLA_WIRE_MESSAGE(CreateAclsResponse);

}  // namespace ottla::wire
