#include "core/protocol/wire/records/quorum_state.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(QuorumStateData);

}  // namespace ottla::wire
