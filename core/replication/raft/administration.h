// What operators request from the leader of the quorum: the state of its replicas, and changes of the voters.
#pragma once

#include <cstdint>

#include "core/foundation/base/time.h"
#include "core/replication/raft/voters.h"

namespace ottla {

// A node of the quorum, as its leader sees it.
struct QuorumNode {
  Voter node;
  bool is_voter = false;
  // The end of the log on the node's disk, or -1 if the node has not reported to this leader.
  Offset log_end{-1};
  // The timestamp is unset if the node has never contacted this leader.
  Timestamp last_contact{};
  // The last time at which the node had the whole log. It is unset if that has never happened.
  Timestamp last_caught_up{};
};

// The result of a request to add or remove a voter.
enum class VoterChange : uint8_t {
  // The change is in the log, and is final once voters_committed() is true.
  written,
  // The node to add is already a voter, or the node to remove is not one.
  no_change,
  // The request to add the voter is in the log, and is final once voters_committed() is true. Two voters would be less
  // available than one, so the node is promoted only together with a third node.
  awaits_third_voter,
  // The caller should try again. Another change may be under way, or a majority of the new voters may lag. If the
  // leader itself is to be removed, it has begun to transfer the leadership, and the next leader can remove it.
  retry_later,
  // The node does not follow this leader.
  unreachable,
  // The node is already a voter with another directory id, which has to be removed first.
  other_directory,
  // The node's own settings do not allow it to vote.
  not_eligible,
  too_many,
  last_voter,
  not_leader,
};

}  // namespace ottla
