// What people ask the leader of the quorum: how far its nodes are, and to change who votes.
#pragma once

#include <cstdint>

#include "core/base/time.h"
#include "core/raft/voters.h"

namespace ottla {

// A node as the leader knows it.
struct QuorumNode {
  Voter node;
  bool votes = false;
  Offset log_end{-1};     // on its disk; -1: it has not said it to this leader
  Timestamp heard{};      // when it last spoke; none: never
  Timestamp caught_up{};  // when it last had the whole log; none: never
};

// The answer to a request to add or remove a voter.
enum class VoterChange : uint8_t {
  written,          // the change counts when voters_committed()
  no_change,        // it is a voter already, or none
  awaits_third_voter,  // it is noted, for good when voters_committed(). Two voters would be worse than one, so it votes
                    // when a third node can
  // Try again. Another change is under way, or a majority of the next voters is behind. Or the leader itself is to go:
  // it has begun to hand over, and the next one can remove it.
  retry_later,
  unreachable,        // the node does not follow this leader
  other_directory,  // the node votes with another directory, which has to go first
  not_eligible,      // the node's own settings forbid it
  too_many,
  last_voter,
  not_leader,
};

}  // namespace ottla
