// The voters, as the metadata log names them. A change takes effect when it is appended, and is undone when it is
// truncated.
#pragma once

#include <vector>

#include "core/replication/raft/voters.h"

namespace ottla {

class VoterHistory {
 public:
  struct Change {
    Offset start;  // of the batch that has it
    Offset end;
    QuorumMembers members;
  };

  // `members` are those that a snapshot names, which ends at `end`.
  void begin(Offset end, const QuorumMembers& members) {
    changes_.assign(1, {.start = end, .end = end, .members = members});
  }
  void add(const Change& change) { changes_.push_back(change); }
  // The log was truncated at `end`.
  void truncate(Offset end) {
    while (changes_.size() > 1 && changes_.back().end > end) changes_.pop_back();
  }
  [[nodiscard]] const Change& latest() const { return changes_.back(); }
  // What a snapshot with this end names.
  [[nodiscard]] const QuorumMembers& at(Offset end) const {
    size_t last = changes_.size() - 1;
    while (last > 0 && changes_[last].end > end) --last;
    return changes_[last].members;
  }

 private:
  std::vector<Change> changes_{1};  // never empty
};

}  // namespace ottla
