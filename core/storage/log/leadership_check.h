// How a leader confirms that it still leads. Another node may have been elected while this one was partitioned or
// paused. Its metadata is stale then, so it must not respond that a topic does not exist. A leader also learns here
// about the previous leader, and which nodes are about to become voters.
#pragma once

#include <cstdint>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"

namespace ottla {

// The leader that this node has followed until its own election.
struct FormerLeader {
  BrokerId node = kNoBroker;  // kNoBroker: there was none, or it was long ago
  Duration silence{};         // since its last message
};

class LeadershipCheck {
 public:
  // Starts a leadership check with the other voters and returns its number; 0 if there are none. The checks of one turn
  // are sent together.
  virtual uint64_t request_leadership_check() = 0;
  // The newest check that a majority has confirmed. This node was the leader when that check started.
  [[nodiscard]] virtual uint64_t confirmed_leadership_check() const = 0;
  [[nodiscard]] virtual FormerLeader former_leader() const = 0;
  // Whether this leader is going to change the voters for the node, or cannot tell yet. False as soon as the change
  // that makes it a voter is in the log, so whatever is appended then commits after that change.
  [[nodiscard]] virtual bool is_becoming_voter(BrokerId node) const = 0;

 protected:
  ~LeadershipCheck() = default;
};

}  // namespace ottla
