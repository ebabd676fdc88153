#include "core/protocol/wire/records/share_state.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(ShareSnapshotKey);
OTTLA_WIRE_MESSAGE(ShareSnapshotValue);
OTTLA_WIRE_MESSAGE(ShareUpdateKey);
OTTLA_WIRE_MESSAGE(ShareUpdateValue);

}  // namespace ottla::wire
