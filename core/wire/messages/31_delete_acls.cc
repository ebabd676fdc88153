#include "core/wire/messages/31_delete_acls.h"

#include "core/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(DeleteAclsRequest);
OTTLA_WIRE_MESSAGE(DeleteAclsResponse);

}  // namespace ottla::wire
