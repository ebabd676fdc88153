// The voters, as the metadata log names them. A change takes effect when it is appended, and is undone when it is
// truncated.
#pragma once

#include <vector>

#include "core/replication/raft/voters.h"

namespace ottla {

class VoterHistory {
 public:
  struct Change {
    // The start and the end of the batch that contains the change.
    Offset start;
    Offset end;
    QuorumMembers members;
  };

  // Restarts the history with the voters of a snapshot that ends at `end`.
  void begin(Offset end, const QuorumMembers& members) {
    changes_.assign(1, {.start = end, .end = end, .members = members});
  }
  void add(const Change& change) { changes_.push_back(change); }
  // Undoes the changes that a truncation of the log to `end` has removed.
  void truncate(Offset end) {
    while (changes_.size() > 1 && changes_.back().end > end) changes_.pop_back();
  }
  [[nodiscard]] const Change& latest() const { return changes_.back(); }
  // Returns the voters as of offset `end`, which a snapshot that ends there has to name.
  [[nodiscard]] const QuorumMembers& at(Offset end) const {
    size_t last = changes_.size() - 1;
    while (last > 0 && changes_[last].end > end) --last;
    return changes_[last].members;
  }

 private:
  // The history is never empty.
  std::vector<Change> changes_{1};
};

}  // namespace ottla
