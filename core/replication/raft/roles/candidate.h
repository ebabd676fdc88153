// The two roles of a voter that wants to lead.
//
// The voter first runs a pre-vote as Prospective, which changes nobody's epoch. A node that still has a leader rejects
// it. So a node that was partitioned does not disturb the others when it is back. With a majority of pre-votes, the
// node saves a vote for itself in a new epoch, and requests real votes as Candidate.
#pragma once

#include "core/replication/raft/context.h"

namespace ottla::raft {

// One round of vote requests, and its tally.
class VoteRound {
 public:
  void send_requests();
  void send_request(const Voter& voter);
  // Counts a vote. Returns true if the vote is granted, and the candidate now has a majority.
  [[nodiscard]] bool on_response(BrokerId from, const VoteResponse& response);
  [[nodiscard]] const VoterSet& granted() const { return granted_; }

 protected:
  VoteRound(Context& context, bool pre_vote) : context_(context), pre_vote_(pre_vote), granted_{context.self} {}

 private:
  Context& context_;
  const bool pre_vote_;
  VoterSet granted_;
};

class Prospective final : public VoteRound {
 public:
  explicit Prospective(Context& context);
};

class Candidate final : public VoteRound {
 public:
  // The node's vote for itself must be on disk.
  explicit Candidate(Context& context);
};

}  // namespace ottla::raft
