// The set of voters of the metadata quorum, as a value of fixed size.
#pragma once

#include <array>
#include <cstddef>
#include <span>

#include "core/foundation/base/assert.h"
#include "core/foundation/base/uuid.h"
#include "core/foundation/model/ids.h"
#include "core/foundation/model/limits/quorum.h"

namespace ottla {

// A voter is identified by its node id and its data directory. A node that has lost its disk is a different voter,
// because the new directory knows nothing of the old one's votes and acknowledgements.
struct Voter {
  BrokerId id = kNoBroker;
  Uuid directory;

  friend constexpr bool operator==(const Voter&, const Voter&) = default;
};

// The voters in the order of their ids, which are unique.
class VoterSet {
 public:
  VoterSet() = default;
  VoterSet(std::initializer_list<Voter> voters) {
    for (const Voter& voter : voters) put(voter);
  }

  [[nodiscard]] size_t count() const { return count_; }
  [[nodiscard]] bool empty() const { return count_ == 0; }
  [[nodiscard]] bool is_full() const { return count_ == limits::kQuorumVotersMax; }
  [[nodiscard]] const Voter* begin() const { return voters_.data(); }
  [[nodiscard]] const Voter* end() const { return voters_.data() + count_; }
  // Returns the voter with this id, whatever its directory, or null if there is none.
  [[nodiscard]] const Voter* find(BrokerId id) const {
    for (const Voter& voter : *this) {
      if (voter.id == id) return &voter;
    }
    return nullptr;
  }
  // Whether the set has a voter with both this id and this directory.
  [[nodiscard]] bool has(const Voter& voter) const {
    const Voter* found = find(voter.id);
    return found != nullptr && *found == voter;
  }

  // Adds the voter, or replaces the directory of the voter with its id. A new id must not be added to a full set.
  void put(const Voter& voter) {
    size_t at = 0;
    while (at < count_ && voters_[at].id < voter.id) ++at;
    if (at == count_ || voters_[at].id != voter.id) {
      OTTLA_ASSERT(!is_full());
      for (size_t i = count_++; i > at; --i) voters_[i] = voters_[i - 1];
    }
    voters_[at] = voter;
  }
  void remove(BrokerId id) {
    size_t retained = 0;
    for (size_t i = 0; i < count_; ++i) {
      if (voters_[i].id != id) voters_[retained++] = voters_[i];
    }
    while (count_ > retained) voters_[--count_] = {};
  }
  [[nodiscard]] VoterSet with(const Voter& voter) const {
    VoterSet all = *this;
    all.put(voter);
    return all;
  }
  [[nodiscard]] VoterSet without(BrokerId id) const {
    VoterSet rest = *this;
    rest.remove(id);
    return rest;
  }

  friend bool operator==(const VoterSet&, const VoterSet&) = default;

 private:
  // The unused entries must stay empty, because operator== compares them too.
  std::array<Voter, limits::kQuorumVotersMax> voters_{};
  size_t count_ = 0;
};

// The content of a Voters record.
struct QuorumMembers {
  VoterSet voters;
  // The voters that an operator has removed. Each stays an observer until an operator adds it again.
  VoterSet removed{};
  // The old directories of voters that came back with new disks. The next change makes such a node a voter again, also
  // if another leader writes it.
  VoterSet replaced{};
  // If one node has bootstrapped the cluster alone, these are the other initial voters that have yet to be promoted. No
  // other node takes their places. Their directory ids are not known.
  VoterSet awaited{};

  friend bool operator==(const QuorumMembers&, const QuorumMembers&) = default;
};

}  // namespace ottla
