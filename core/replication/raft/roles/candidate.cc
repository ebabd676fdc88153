#include "core/replication/raft/roles/candidate.h"

#include "core/foundation/base/assert.h"

namespace ottla::raft {

Prospective::Prospective(Context& context) : VoteRound(context, true) {
  OTTLA_ASSERT(!context.log.empty() && !context.log.is_truncating());
  OTTLA_ASSERT(is_voter(context.voters(), context.self));
}

Candidate::Candidate(Context& context) : VoteRound(context, false) {
  const Vote own{.epoch = context.epoch(), .candidate = context.self};
  OTTLA_ASSERT(context.election.is_vote_durable() && context.election.vote() == own, context.epoch());
}

void VoteRound::send_requests() {
  context_.election_timer.back_off(context_.now);
  for (const Voter& voter : context_.voters()) {
    if (voter.id != context_.self.id) send_request(voter);
  }
}

void VoteRound::send_request(const Voter& voter) {
  const Candidacy candidacy{.cluster = {},
                            .voter = voter,
                            .candidate = context_.self,
                            .epoch = pre_vote_ ? context_.election.latest_epoch() + 1 : context_.epoch(),
                            .log = context_.log.position()};
  context_.send(voter.id, VoteRequest{.candidacy = candidacy, .pre_vote = pre_vote_});
}

// A pre-vote binds nobody, so it counts whichever epoch it was requested for.
bool VoteRound::on_response(BrokerId from, const VoteResponse& response) {
  const bool is_for_this_round = response.pre_vote == pre_vote_ && (pre_vote_ || response.epoch == context_.epoch());
  const Voter* voter = context_.voters().find(from);
  if (!response.granted || voter == nullptr || !is_for_this_round) return false;
  granted_.put(*voter);
  return has_majority(context_.voters(), granted_);
}

}  // namespace ottla::raft
