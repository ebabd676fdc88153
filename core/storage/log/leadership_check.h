// How a leader confirms that it still leads. Another node may have been elected while this one was partitioned or
// paused. Its metadata is stale then, so it must not respond that a topic does not exist. A leader also learns here
// about the previous leader, and which nodes are about to become voters.
#pragma once

#include <cstdint>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"

namespace ottla {

// The leader that this node followed until its own election.
struct FormerLeader {
  // The id is kNoBroker if this node followed no leader before its election, or did so only long ago.
  BrokerId node = kNoBroker;
  // This much time has passed since the former leader's last message.
  Duration silence{};
};

class LeadershipCheck {
 public:
  // Starts a leadership check with the other voters and returns the check's number, or 0 if there are no other voters.
  // The checks of one turn of the event loop are sent together.
  virtual uint64_t request_leadership_check() = 0;
  // Returns the newest check that a majority has confirmed. This node was the leader when that check started.
  [[nodiscard]] virtual uint64_t confirmed_leadership_check() const = 0;
  [[nodiscard]] virtual FormerLeader former_leader() const = 0;
  // Returns true if this leader is going to make the node a voter, or cannot tell yet. Returns false as soon as that
  // change is in the log, so whatever is appended then commits after the change.
  [[nodiscard]] virtual bool is_becoming_voter(BrokerId node) const = 0;

 protected:
  ~LeadershipCheck() = default;
};

}  // namespace ottla
