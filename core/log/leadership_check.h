// How a leader finds out whether it still leads. Another node may have been elected while this one was cut off or stood
// still. Then this one remembers old things, and must not tell anybody that a topic does not exist.
// A leader also learns here what has become of the one before it, and which nodes are about to vote.
#pragma once

#include <cstdint>

#include "core/base/time.h"
#include "core/model/ids.h"

namespace ottla {

// The leader that this node has followed until its own election.
struct FormerLeader {
  BrokerId node = kNoBroker;  // kNoBroker: there was none, or it was long ago
  Duration silence{};         // since its last message
};

class LeadershipCheck {
 public:
  // Begins to ask the other nodes, and returns the question's number; 0 if there is nobody to ask. The questions of one
  // turn go out together.
  virtual uint64_t request_leadership_check() = 0;
  // The newest question that a majority has answered. This node led when that question began.
  [[nodiscard]] virtual uint64_t confirmed_leadership_check() const = 0;
  [[nodiscard]] virtual FormerLeader former_leader() const = 0;
  // Whether this leader is going to change the voters for the node, or cannot tell yet. False as soon as the change
  // that makes it a voter is in the log, so whatever is appended then commits after that change.
  [[nodiscard]] virtual bool is_becoming_voter(BrokerId node) const = 0;

 protected:
  ~LeadershipCheck() = default;
};

}  // namespace ottla
