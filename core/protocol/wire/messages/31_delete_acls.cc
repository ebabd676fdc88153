#include "core/protocol/wire/messages/31_delete_acls.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(DeleteAclsRequest);
OTTLA_WIRE_MESSAGE(DeleteAclsResponse);

}  // namespace ottla::wire
