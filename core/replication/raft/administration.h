// What operators request from the leader of the quorum: the state of its replicas, and changes of the voters.
#pragma once

#include <cstdint>

#include "core/foundation/base/time.h"
#include "core/replication/raft/voters.h"

namespace ottla {

// A node as the leader knows it.
struct QuorumNode {
  Voter node;
  bool is_voter = false;
  Offset log_end{-1};          // on its disk; -1: it has not reported to this leader
  Timestamp last_contact{};    // none: never
  Timestamp last_caught_up{};  // when it last had the whole log; none: never
};

// The result of a request to add or remove a voter.
enum class VoterChange : uint8_t {
  written,             // the change is final when voters_committed()
  no_change,           // the node to add is a voter already, or the node to remove is none
  awaits_third_voter,  // recorded, and final when voters_committed(). Two voters would be worse than one, so it is promoted
                       // together with a third node
  // Try again. Another change is under way, or a majority of the next voters lags. Or the leader itself is to be
  // removed: it has begun to transfer the leadership, and the next leader can remove it.
  retry_later,
  unreachable,      // the node does not follow this leader
  other_directory,  // the node votes with another directory, which has to be removed first
  not_eligible,     // the node's own settings forbid it
  too_many,
  last_voter,
  not_leader,
};

}  // namespace ottla
