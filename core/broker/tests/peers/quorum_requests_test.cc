// What admin clients get from the leader of a quorum. The quorum is a real one on simulated disks.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/control/quorum_requests.h"
#include "core/replication/controller/tests/cluster_testing.h"
#include "core/replication/raft/tests/cluster_testing.h"

namespace ottla::quorum_requests_test {
namespace {

using raft_testing::QuorumCluster;
using testing::HasSubstr;

const std::string kClusterId = "a-cluster";

class Requests : public testing::Test {
 protected:
  void begin(size_t nodes, size_t voters) {
    cluster = std::make_unique<QuorumCluster>(1, nodes, voters);
    ASSERT_TRUE(cluster->run_until_leader());
    cluster->run(Duration::from_ms(50));
    make();
  }
  // What the leader has.
  void make() {
    leader = *cluster->leader();
    requests.emplace(QuorumRequestHandler::Options{.self = (*cluster)[leader].voter.id,
                                                   .cluster_id = &kClusterId,
                                                   .controller = controller.runtime.get(),
                                                   .quorum = (*cluster)[leader].quorum.get(),
                                                   .listeners = &listeners},
                     cluster->now);
  }
  // Sends the request, and lets time pass until there is a response.
  template <class Response, class Request>
  Response call(const Request& request, wire::Version version) {
    const ControllerRequestId id = requests->send({controller_testing::TestCluster::forwarded(request, version)});
    const Instant sent_at = cluster->now;
    while (cluster->now < sent_at + Duration::from_s(40)) {
      requests->tick(cluster->now);
      if (requests->turn()) (*cluster)[leader].needs_turn = true;
      for (const ControllerReply& reply : requests->take_responses()) {
        EXPECT_EQ(reply.id, id);
        response = reply.response;
        waited = cluster->now - sent_at;
        Response result;
        arena.reset();
        if (response.error == ErrorCode::none) {
          EXPECT_TRUE(wire::decode(response.body, version, arena, result).ok());
        }
        return result;
      }
      (*cluster)[leader].needs_turn = true;
      cluster->run(Duration::from_ms(1));
    }
    ADD_FAILURE() << "no response";
    return {};
  }
  // The code and the text of the response.
  ErrorCode add(const Voter& voter, std::string_view cluster_id = kClusterId) {
    wire::AddRaftVoterRequest request;
    request.cluster_id = cluster_id;
    request.voter_id = voter.id.value();
    request.voter_directory_id = voter.directory;
    return note(call<wire::AddRaftVoterResponse>(request, 1));
  }
  ErrorCode remove(const Voter& voter) {
    wire::RemoveRaftVoterRequest request;
    request.cluster_id = wire::null;
    request.voter_id = voter.id.value();
    request.voter_directory_id = voter.directory;
    return note(call<wire::RemoveRaftVoterResponse>(request, 0));
  }
  ErrorCode note(const auto& result) {
    if (response.error != ErrorCode::none) return response.error;
    why = result.error_message.or_empty();
    EXPECT_EQ(why.empty(), result.error_code == 0);
    return error_from_wire(result.error_code);
  }
  Voter voter(size_t node) { return (*cluster)[node].voter; }
  VoterSet voters() { return (*cluster)[leader].quorum->voters(); }

  std::unique_ptr<QuorumCluster> cluster;
  controller_testing::TestCluster controller;  // it has broker 1 and no part in the quorum
  std::vector<BrokerListener> listeners{{"PLAINTEXT", "here", 9092}, {"CONTROLLER", "here", 9093, true}};
  std::optional<QuorumRequestHandler> requests;
  size_t leader = 0;
  ControllerResponse response;
  Duration waited{};
  std::string why;
  wire::Arena arena;
};

TEST_F(Requests, add_and_remove_voters) {
  begin(4, 3);
  EXPECT_EQ(add(voter(3)), ErrorCode::none);
  EXPECT_TRUE((*cluster)[leader].quorum->voters_committed());
  EXPECT_EQ(voters().count(), 4U);
  EXPECT_EQ(add(voter(3)), ErrorCode::duplicate_voter);
  EXPECT_THAT(why, HasSubstr("Node 4 with the directory"));
  EXPECT_EQ(remove(voter(3)), ErrorCode::none);
  EXPECT_EQ(voters().count(), 3U);
  EXPECT_EQ(remove(voter(3)), ErrorCode::voter_not_found);
  EXPECT_THAT(why, HasSubstr("The voters are node 1 with the directory " + voter(0).directory.text()));
}

TEST_F(Requests, explain_why_a_voter_is_refused) {
  begin(4, 3);
  EXPECT_EQ(add(voter(3), "another"), ErrorCode::inconsistent_cluster_id);
  EXPECT_EQ(why, "The request is for cluster another, but this is a-cluster.");
  EXPECT_EQ(add({.id = BrokerId(4), .directory = {}}), ErrorCode::invalid_request);
  EXPECT_EQ(waited, Duration());
  Voter wrong = voter(3);
  wrong.directory.bytes[9] = 9;
  EXPECT_EQ(add(wrong), ErrorCode::request_timed_out);
  EXPECT_EQ(why, "Node 4 has a different directory: " + voter(3).directory.text() + ".");
  EXPECT_EQ(waited.ms(), 5'000) << "it may just have lost its connection";
  wrong.id = BrokerId(9);
  EXPECT_EQ(add(wrong), ErrorCode::request_timed_out);
  EXPECT_THAT(why, HasSubstr("is not following the quorum's leader"));
  wrong = voter(1);
  wrong.directory.bytes[9] = 9;
  EXPECT_EQ(add(wrong), ErrorCode::duplicate_voter);
  EXPECT_THAT(why, HasSubstr("Remove that voter first: node 2 with the directory " + voter(1).directory.text()));
}

TEST_F(Requests, note_a_second_voter) {
  begin(2, 1);
  EXPECT_EQ(add(voter(1)), ErrorCode::request_timed_out);
  EXPECT_THAT(why, HasSubstr("Node 2 is registered as a future voter, and becomes one as soon as a third node can."));
  EXPECT_EQ(voters().count(), 1U);
  EXPECT_EQ(remove(voter(0)), ErrorCode::invalid_request);
  EXPECT_EQ(why, "Node 1 is the only voter. Add others before you remove it.");
}

// It hands over first. The sender then retries at the next leader, as core/broker/control/controller_router.h does.
TEST_F(Requests, to_remove_the_leader_go_to_the_next_one) {
  begin(3, 3);
  const Voter old = voter(leader);
  EXPECT_EQ(remove(old), ErrorCode::not_controller);
  ASSERT_TRUE(cluster->run_until_leader());
  make();
  EXPECT_EQ(remove(old), ErrorCode::none);
  EXPECT_EQ(voters().count(), 2U);
}

TEST_F(Requests, that_cannot_be_committed_time_out) {
  begin(3, 3);
  const size_t other = (leader + 1) % 3;
  wire::RemoveRaftVoterRequest request;
  request.voter_id = voter(other).id.value();
  request.voter_directory_id = voter(other).directory;
  request.cluster_id = wire::null;
  (void)requests->send({controller_testing::TestCluster::forwarded(request, 0)});
  EXPECT_TRUE(requests->turn());
  cluster->isolate(leader);
  cluster->run(Duration::from_s(3));
  EXPECT_FALSE(requests->turn());
  const auto replies = requests->take_responses();
  ASSERT_EQ(replies.size(), 1U);
  EXPECT_EQ(replies[0].response.error, ErrorCode::request_timed_out);
}

TEST_F(Requests, describe_the_quorum) {
  begin(4, 3);
  cluster->run(Duration::from_ms(500));
  using Request = wire::DescribeQuorumRequest;
  const Request::Partition partitions[] = {{0}, {1}, {0}};
  const Request::Topic topics[] = {{"__cluster_metadata", partitions}, {"t", partitions}};
  Request request;
  request.topics = topics;
  const auto result = call<wire::DescribeQuorumResponse>(request, 2);
  EXPECT_EQ(result.error_code, 0);
  const Quorum& quorum = *(*cluster)[leader].quorum;
  const auto& partition = result.topics[0].partitions[0];
  EXPECT_EQ(partition.error_code, 0);
  EXPECT_EQ(partition.leader_id, voter(leader).id.value());
  EXPECT_EQ(partition.leader_epoch, quorum.epoch().value());
  EXPECT_EQ(partition.high_watermark, quorum.committed_end().value());
  ASSERT_EQ(partition.current_voters.size(), 3U);
  ASSERT_EQ(partition.observers.size(), 1U);
  for (size_t node = 0; node < 4; ++node) {
    const auto& state = node < 3 ? partition.current_voters[node] : partition.observers[0];
    EXPECT_EQ(state.replica_id, voter(node).id.value());
    EXPECT_EQ(state.replica_directory_id, voter(node).directory);
    EXPECT_EQ(state.log_end_offset, quorum.log_end().value());
    EXPECT_GT(state.last_fetch_timestamp, 1'700'000'000'000);
    EXPECT_GT(state.last_caught_up_timestamp, 1'700'000'000'000);
  }
  ASSERT_EQ(result.nodes.size(), 4U);
  EXPECT_EQ(result.nodes[0].listeners.size(), 1U) << "broker 1 has registered";
  EXPECT_TRUE(result.nodes[1].listeners.empty());
  for (const auto& [topic, at] : {std::pair{0, 1}, {0, 2}, {1, 0}}) {
    EXPECT_EQ(error_from_wire(result.topics[static_cast<size_t>(topic)].partitions[static_cast<size_t>(at)].error_code),
              ErrorCode::unknown_topic_or_partition);
  }

  // A node that does not lead returns NOT_CONTROLLER.
  leader = (leader + 1) % 3;
  requests.emplace(QuorumRequestHandler::Options{.self = voter(leader).id,
                                                 .cluster_id = &kClusterId,
                                                 .controller = controller.runtime.get(),
                                                 .quorum = (*cluster)[leader].quorum.get(),
                                                 .listeners = &listeners},
                   cluster->now);
  call<wire::DescribeQuorumResponse>(request, 2);
  EXPECT_EQ(response.error, ErrorCode::not_controller);
}

TEST_F(Requests, give_each_new_node_an_id_of_its_own) {
  begin(3, 3);
  const auto join = [&](uint8_t process) {
    RegisterBroker node = controller_testing::TestCluster::registration(-1, process);
    node.directories.clear();
    const ControllerRequestId id = requests->send({node});
    controller.turn();
    const ControllerResponse* reply = controller.response_to(id);
    return reply == nullptr ? -1 : std::get<BrokerRegistered>(reply->what).id.value();
  };
  int32_t free = 2;  // the controller's broker has the first
  while (voters().find(BrokerId(free)) != nullptr) ++free;
  EXPECT_EQ(join(1), free);
  EXPECT_EQ(join(2), free + 1);
  EXPECT_EQ(join(1), free) << "it has missed the response";
  RegisterBroker beside = controller_testing::TestCluster::registration(-1, 3);
  beside.directories.clear();
  (void)requests->send({beside});
  EXPECT_EQ(join(4), free + 3) << "two nodes have asked at once";
}

}  // namespace
}  // namespace ottla::quorum_requests_test
