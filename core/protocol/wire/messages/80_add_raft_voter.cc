#include "core/protocol/wire/messages/80_add_raft_voter.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(AddRaftVoterRequest);
OTTLA_WIRE_MESSAGE(AddRaftVoterResponse);

}  // namespace ottla::wire
