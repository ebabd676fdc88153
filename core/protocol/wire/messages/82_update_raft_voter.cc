#include "core/protocol/wire/messages/82_update_raft_voter.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(UpdateRaftVoterRequest);
OTTLA_WIRE_MESSAGE(UpdateRaftVoterResponse);

}  // namespace ottla::wire
