#include "core/sim/world/workloads/voter_admin_client.h"

#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/55_describe_quorum.h"
#include "core/protocol/wire/messages/80_add_raft_voter.h"
#include "core/protocol/wire/messages/81_remove_raft_voter.h"

namespace ottla::sim {
namespace {

constexpr Duration kVoterAdminTimeout = Duration::from_s(20);
constexpr Duration kIdleTime = Duration::from_s(10);
constexpr size_t kVotersMin = 2;

}  // namespace

VoterAdminClient::VoterAdminClient(World& world, Invariants& invariants)
    : world_(world),
      invariants_(invariants),
      prng_(world.prng().fork()),
      client_(world.add_client("voters-admin")),
      task_(world, prng_.fork(), Duration::from_ms(100), Duration::from_s(5), [this] { act(); }) {}

void VoterAdminClient::act() {
  client_.wakeup();  // after long pauses its clock would be behind, and the next request have too little time
  if (in_flight_ || quiescing_ || world_.clock().now() < idle_until_) return;
  describe_quorum([this] {
    const bool may_remove = voters_.size() > kVotersMin;
    const bool adds = !observers_.empty() && (!may_remove || prng_.chance(1, 2));
    if (!adds && !may_remove) return;
    const std::vector<Voter>& from = adds ? observers_ : voters_;
    change(from[prng_.below(from.size())], adds);
  });
}

// Sends DescribeQuorum, and calls `then` if there was a response.
void VoterAdminClient::describe_quorum(const std::function<void()>& then) {
  using Request = wire::DescribeQuorumRequest;
  using Response = wire::DescribeQuorumResponse;
  in_flight_ = true;
  client_.call<Request, Response>(
      kVoterAdminTimeout,
      [](Request& request, wire::Arena& arena) {
        const auto topics = arena.array<Request::Topic>(1);
        topics[0].topic_name = std::string_view(kMetadataTopic);
        topics[0].partitions = arena.single<Request::Partition>();
        request.topics = topics;
      },
      [this, then](ErrorCode error, const Response& response) {
        in_flight_ = false;
        if (error != ErrorCode::none || response.error_code != 0) return;
        const auto& quorum = response.topics[0].partitions[0];
        const auto list = [](const auto& states) {
          std::vector<Voter> nodes;
          for (const auto& state : states) {
            nodes.push_back({.id = BrokerId(state.replica_id), .directory = state.replica_directory_id});
          }
          return nodes;
        };
        voters_ = list(quorum.current_voters);
        observers_ = list(quorum.observers);
        std::erase_if(observers_, [&](const Voter& node) { return !world_.is_controller(World::index_of(node.id)); });
        then();
      });
}

void VoterAdminClient::change(const Voter& voter, bool adds) {
  in_flight_ = true;
  acknowledged_.erase(voter.id);
  const auto build = [voter](auto& request, wire::Arena&) {
    request.cluster_id = wire::null;
    request.voter_id = voter.id.value();
    request.voter_directory_id = voter.directory;
  };
  const auto done = [this, voter, adds](ErrorCode error, const auto& response) {
    in_flight_ = false;
    on_response(voter, adds, error == ErrorCode::none ? error_from_wire(response.error_code) : error);
  };
  if (adds) {
    client_.call<wire::AddRaftVoterRequest, wire::AddRaftVoterResponse>(
        kVoterAdminTimeout,
        [build](wire::AddRaftVoterRequest& request, wire::Arena& arena) {
          build(request, arena);
          request.timeout_ms = static_cast<int32_t>(kVoterAdminTimeout.ms());
        },
        done);
  } else {
    client_.call<wire::RemoveRaftVoterRequest, wire::RemoveRaftVoterResponse>(kVoterAdminTimeout, build, done);
  }
}

void VoterAdminClient::on_response(const Voter& voter, bool adds, ErrorCode error) {
  if (error == ErrorCode::none) {
    ++changes_;
    acknowledged_[voter.id] = adds;
    return;
  }
  if (error == ErrorCode::not_controller) return;  // nothing has happened
  idle_until_ = world_.clock().now() + kIdleTime;
  if ((error == ErrorCode::request_timed_out || is_local(error)) &&
      invariants_.exempt(Exemption::admin_outcome_unknown))
    return;
  // The DescribeQuorum response may have come from a leader that was replaced already.
  if (error == ErrorCode::duplicate_voter || error == ErrorCode::voter_not_found) return;
  invariants_.report_violation("node " + std::to_string(voter.id.value()) + " could not be " +
                               (adds ? "added to" : "removed from") + " the voters: " + std::string(error_name(error)));
}

bool VoterAdminClient::check() {
  if (in_flight_ || checked_) return checked_;
  describe_quorum([this] {
    checked_ = true;
    for (const auto& [id, votes] : acknowledged_) {
      const bool found = std::ranges::any_of(voters_, [&, node = id](const Voter& voter) { return voter.id == node; });
      if (found == votes) continue;
      invariants_.report_violation("node " + std::to_string(id.value()) +
                                   (votes ? " was added to" : " was removed from") +
                                   " the voters, and that does not hold");
    }
  });
  return false;
}

}  // namespace ottla::sim
