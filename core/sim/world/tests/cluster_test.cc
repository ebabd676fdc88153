// Tests of three nodes that are one cluster, step by step.
#include <gtest/gtest.h>

#include <algorithm>

#include "core/protocol/wire/messages/55_describe_quorum.h"
#include "core/protocol/wire/messages/80_add_raft_voter.h"
#include "core/protocol/wire/messages/81_remove_raft_voter.h"
#include "core/sim/world/world.h"

namespace ottla::sim {
namespace {

class ThreeNodes : public testing::Test {
 protected:
  void begin(uint64_t seed) {
    world_ = std::make_unique<World>(seed, WorldOptions{.machine_count = 3});
    for (size_t node = 0; node < 3; ++node) ASSERT_TRUE(machine(node).start()) << machine(node).start_error();
    ASSERT_TRUE(until([&] { return leader() < 3 && ready_count() == 3; })) << machine(0).log().text();
  }
  SimMachine& machine(size_t node) { return world_->machine(node); }
  bool until(const std::function<bool()>& done, Duration at_most = Duration::from_s(10)) {
    return world_->run_until(done, at_most);
  }
  size_t ready_count() {
    size_t count = 0;
    for (size_t node = 0; node < 3; ++node) count += machine(node).ready() ? 1 : 0;
    return count;
  }
  static BrokerId id(size_t node) { return BrokerId(static_cast<int32_t>(node) + 1); }
  // The node that itself and a second node report as the leader; 3 if there is none.
  size_t leader() {
    for (size_t node = 0; node < 3; ++node) {
      size_t votes = 0;
      for (size_t other = 0; other < 3; ++other) {
        if (machine(node).running() && machine(other).running() &&
            machine(other).broker().quorum().leader == id(node)) {
          ++votes;
        }
      }
      if (votes >= 2 && machine(node).broker().quorum().leader == id(node)) return node;
    }
    return 3;
  }
  ErrorCode create(const std::string& topic) {
    std::optional<ErrorCode> result;
    SimClient& client = world_->add_client();
    client.client().admin().create_topic({.name = topic, .replication_factor = 1}, Duration::from_s(10),
                                         [&](const TopicOutcome& outcome) { result = outcome.error; });
    client.wakeup();
    EXPECT_TRUE(until([&] { return result.has_value(); }, Duration::from_s(30)));
    return result.value_or(ErrorCode::timed_out);
  }
  bool has_topic(size_t node, const std::string& topic) {
    return machine(node).running() && machine(node).broker().image()->find_topic(topic) != nullptr;
  }

  std::unique_ptr<World> world_;
};

TEST_F(ThreeNodes, share_their_metadata) {
  begin(1);
  ASSERT_EQ(create("t"), ErrorCode::none);
  EXPECT_TRUE(
      until([&] { return has_topic(0, "t") && has_topic(1, "t") && has_topic(2, "t"); }, Duration::from_ms(500)));
  EXPECT_EQ(machine(0).broker().image()->brokers().size(), 3U);
}

// The others notice at once that its process has ended, and need not wait for a timeout.
TEST_F(ThreeNodes, replace_a_killed_leader_within_200_ms) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    begin(seed);
    const size_t old = leader();
    machine(old).kill();
    EXPECT_TRUE(until([&] { return leader() < 3; }, Duration::from_ms(200))) << "seed " << seed;
  }
}

// None of them waits for a controller until its time to drain is up, although a majority is soon gone.
TEST_F(ThreeNodes, stop_together_at_once) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    begin(seed);
    for (size_t node = 0; node < 3; ++node) machine(node).stop(Duration::from_s(60));
    const auto all_stopped = [&] { return !machine(0).running() && !machine(1).running() && !machine(2).running(); };
    EXPECT_TRUE(until(all_stopped, Duration::from_s(2))) << "seed " << seed << "\n" << machine(0).log().text();
  }
}

// The controller knows that the former process is gone, and does not take the new one for a second node.
TEST_F(ThreeNodes, take_back_a_node_that_starts_again) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    begin(seed);
    const size_t node = (leader() + 1) % 3;
    seed % 2 == 0 ? machine(node).kill() : machine(node).cut_power();
    ASSERT_TRUE(machine(node).start());
    EXPECT_TRUE(until([&] { return ready_count() == 3; }, Duration::from_s(1))) << machine(node).log().text();
  }
}

TEST_F(ThreeNodes, replace_a_leader_whose_messages_are_lost) {
  begin(2);
  const size_t old = leader();
  for (size_t other = 0; other < 3; ++other) {
    if (other != old) world_->links().cut(id(old), id(other));
  }
  ASSERT_TRUE(until([&] { return leader() < 3 && leader() != old; }, Duration::from_s(5)));
  world_->links().heal_all();
  ASSERT_EQ(create("t"), ErrorCode::none);
  EXPECT_TRUE(until([&] { return has_topic(old, "t"); }));
}

TEST_F(ThreeNodes, keep_a_running_leader_that_refuses_a_new_link) {
  begin(3);
  const size_t old = leader();
  const LeaderEpoch epoch = machine(old).broker().quorum().epoch;
  world_->links().refuse(id(old), true);
  world_->links().drop(id(old), id((old + 1) % 3));
  world_->run(Duration::from_s(5));
  EXPECT_EQ(leader(), old);
  EXPECT_EQ(machine(old).broker().quorum().epoch, epoch);
}

// The leader hands over first. A removed voter stays an observer until it is added again.
TEST_F(ThreeNodes, add_and_remove_voters_on_request) {
  using Describe = wire::DescribeQuorumRequest;
  using Described = wire::DescribeQuorumResponse;
  begin(4);
  SimClient& client = world_->add_client();
  std::vector<Voter> voters;
  std::vector<Voter> observers;
  const auto describe = [&] {
    client.wakeup();  // it was idle, and its request gets a deadline by its own clock
    world_->run(Duration::from_ms(1));
    bool done = false;
    client.call<Describe, Described>(
        Duration::from_s(10),
        [](Describe& request, wire::Arena& arena) {
          const auto topics = arena.array<Describe::Topic>(1);
          topics[0].topic_name = "__cluster_metadata";
          topics[0].partitions = arena.single<Describe::Partition>();
          request.topics = topics;
        },
        [&](ErrorCode error, const Described& response) {
          done = true;
          ASSERT_EQ(error, ErrorCode::none);
          ASSERT_EQ(response.error_code, 0);
          EXPECT_EQ(response.nodes.size(), 3U);
          EXPECT_FALSE(response.nodes[0].listeners.empty());
          const auto& quorum = response.topics[0].partitions[0];
          voters.clear();
          observers.clear();
          for (const auto& current_voter : quorum.current_voters) {
            voters.push_back({BrokerId(current_voter.replica_id), current_voter.replica_directory_id});
          }
          for (const auto& observer : quorum.observers) {
            observers.push_back({BrokerId(observer.replica_id), observer.replica_directory_id});
          }
        });
    EXPECT_TRUE(until([&] { return done; }));
  };
  const auto send_request = [&]<class Request, class Response>(const Voter& voter, Request, Response) {
    std::optional<ErrorCode> result;
    client.call<Request, Response>(
        Duration::from_s(20),
        [&](Request& request, wire::Arena&) {
          request.cluster_id = wire::null;
          request.voter_id = voter.id.value();
          request.voter_directory_id = voter.directory;
          if constexpr (requires { request.timeout_ms; }) request.timeout_ms = 20'000;
        },
        [&](ErrorCode error, const Response& response) {
          result = error == ErrorCode::none ? error_from_wire(response.error_code) : error;
        });
    EXPECT_TRUE(until([&] { return result.has_value(); }, Duration::from_s(30)));
    return result.value_or(ErrorCode::timed_out);
  };
  describe();
  ASSERT_EQ(voters.size(), 3U);
  const Voter old = voters[leader()];
  EXPECT_EQ(send_request(old, wire::RemoveRaftVoterRequest(), wire::RemoveRaftVoterResponse()), ErrorCode::none);
  EXPECT_NE(leader(), static_cast<size_t>(old.id.value()) - 1);
  world_->run(Duration::from_s(30));
  describe();
  EXPECT_EQ(voters.size(), 2U);
  EXPECT_EQ(observers, std::vector{old});
  EXPECT_EQ(send_request(old, wire::AddRaftVoterRequest(), wire::AddRaftVoterResponse()), ErrorCode::none);
  describe();
  EXPECT_EQ(voters.size(), 3U);
}

TEST_F(ThreeNodes, have_all_metadata_after_a_power_cut_for_all) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    begin(seed);
    ASSERT_EQ(create("t"), ErrorCode::none);
    for (size_t node = 0; node < 3; ++node) machine(node).cut_power();
    for (size_t node = 0; node < 3; ++node) ASSERT_TRUE(machine(node).start());
    EXPECT_TRUE(until([&] { return has_topic(0, "t") && has_topic(1, "t") && has_topic(2, "t"); })) << "seed " << seed;
  }
}

}  // namespace
}  // namespace ottla::sim
