// Routing to the controller: which node gets a request, when it is retried, and which error results without a response.
#include <gtest/gtest.h>

#include <deque>

#include "core/broker/control/controller_router.h"

namespace ottla::controller_route_test {
namespace {

constexpr BrokerId kSelf(1);
constexpr BrokerId kOther(2);
constexpr BrokerId kThird(3);

// Keeps its requests until the test responds.
class ScriptedLocal final : public LocalController {
 public:
  [[nodiscard]] BrokerId leader() const override { return leader_now; }
  [[nodiscard]] LeaderEpoch epoch() const override { return epoch_now; }
  [[nodiscard]] bool is_active() const override { return decides; }
  ControllerRequestId send(ControllerRequest request) override {
    requests.push_back(std::move(request));
    return ControllerRequestId(requests.size());
  }
  std::span<const ControllerReply> take_responses() override {
    given_ = std::exchange(replies, {});
    return given_;
  }

  BrokerId leader_now = kNoBroker;
  LeaderEpoch epoch_now{4};
  bool decides = false;
  std::deque<ControllerRequest> requests;
  std::vector<ControllerReply> replies;

 private:
  std::vector<ControllerReply> given_;
};

class Route : public testing::Test {
 protected:
  static ControllerRequest heartbeat(int32_t id) {
    BrokerHeartbeat what;
    what.id = BrokerId(id);
    return {what};
  }
  static ControllerRequest forwarded(int64_t timeout_ms) {
    ForwardedRequest what;
    what.timeout_ms = timeout_ms;
    return {what};
  }
  static ControllerResponse response(ErrorCode error) {
    ControllerResponse made;
    made.error = error;
    return made;
  }
  void pass(int64_t ms) {
    now = now + Duration::from_ms(ms);
    route.tick(now);
    peers.tick();
  }
  // What goes to other nodes in this turn.
  std::vector<PeerEnvelope> turn() {
    (void)route.turn();
    std::vector<PeerEnvelope> messages;
    peers.collect(messages);
    return messages;
  }
  // The error of the only response, if there is one.
  std::optional<ErrorCode> next_error() {
    const auto replies = route.take_responses();
    EXPECT_LE(replies.size(), 1U);
    return replies.empty() ? std::nullopt : std::optional(replies.front().response.error);
  }

  Instant now;
  ScriptedLocal local;
  PeerRequests peers{kSelf, now};
  ControllerRouter route{{.self = kSelf, .single_node = false, .controller = &local, .peers = &peers}, now};
};

TEST_F(Route, waits_until_there_is_a_leader) {
  const ControllerRequestId id = route.send(heartbeat(1));
  EXPECT_EQ(route.controller(), kNoBroker);
  EXPECT_TRUE(turn().empty());
  local.leader_now = kOther;
  EXPECT_EQ(route.controller(), kOther);
  const auto messages = turn();
  ASSERT_EQ(messages.size(), 1U);
  EXPECT_EQ(messages[0].to, kOther);
  EXPECT_TRUE(turn().empty()) << "it is sent once";
  peers.receive(kThird, {.correlation_id = messages[0].message.correlation_id, .what = response(ErrorCode::none)});
  EXPECT_EQ(next_error(), std::nullopt) << "the request did not go to this node";
  peers.receive(kOther, {.correlation_id = messages[0].message.correlation_id, .what = response(ErrorCode::none)});
  const auto replies = route.take_responses();
  ASSERT_EQ(replies.size(), 1U);
  EXPECT_EQ(replies[0].id, id);
}

TEST_F(Route, retries_at_the_next_leader_after_not_controller) {
  route.send(heartbeat(1));
  local.leader_now = kOther;
  const uint64_t correlation_id = turn().at(0).message.correlation_id;
  peers.receive(kOther, {.correlation_id = correlation_id, .what = response(ErrorCode::not_controller)});
  EXPECT_EQ(next_error(), std::nullopt);
  EXPECT_TRUE(turn().empty()) << "a leader may need a moment before it can decide";
  EXPECT_LT(route.next_deadline(), now + Duration::from_ms(100));
  local.leader_now = kThird;
  pass(100);
  EXPECT_EQ(turn().at(0).to, kThird);
}

TEST_F(Route, retries_only_its_own_requests_when_an_unresponsive_controller_is_replaced) {
  const ControllerRequestId id = route.send(heartbeat(1));
  route.send(forwarded(30'000));
  local.leader_now = kOther;
  ASSERT_EQ(turn().size(), 2U);
  pass(1'900);
  local.leader_now = kThird;
  const auto messages = turn();
  ASSERT_EQ(messages.size(), 1U);
  EXPECT_EQ(messages[0].to, kThird);
  pass(200);
  peers.receive(kOther,
                {.correlation_id = messages[0].message.correlation_id, .what = response(ErrorCode::not_controller)});
  EXPECT_TRUE(turn().empty()) << "the old controller's response does not count any more";
  peers.receive(kThird, {.correlation_id = messages[0].message.correlation_id, .what = response(ErrorCode::none)});
  const auto replies = route.take_responses();
  ASSERT_EQ(replies.size(), 1U);
  EXPECT_EQ(replies[0].id, id);
  EXPECT_EQ(replies[0].response.error, ErrorCode::none);
}

TEST_F(Route, waits_only_a_second_for_a_controller_that_was_replaced) {
  route.send(forwarded(30'000));
  local.leader_now = kOther;
  ASSERT_EQ(turn().size(), 1U);
  pass(2'000);
  local.leader_now = kThird;
  EXPECT_TRUE(turn().empty());
  EXPECT_EQ(route.next_deadline(), now + Duration::from_s(1));
  pass(999);
  EXPECT_TRUE(turn().empty());
  EXPECT_EQ(next_error(), std::nullopt);
  pass(1);
  EXPECT_EQ(next_error(), ErrorCode::request_timed_out);
}

TEST_F(Route, sends_a_request_again_that_a_stopping_controller_has_not_executed) {
  local.leader_now = kOther;
  route.send(forwarded(30'000));
  ASSERT_EQ(turn().size(), 1U);
  peers.receive(kOther, {.quorum_epoch = local.epoch_now, .what = response(ErrorCode::not_controller)});
  peers.peer_closed(kOther);
  route.send(forwarded(30'000));
  pass(100);
  EXPECT_TRUE(turn().empty());
  EXPECT_EQ(next_error(), std::nullopt);
  local.leader_now = kThird;
  local.epoch_now = LeaderEpoch(5);
  EXPECT_EQ(turn().size(), 2U);
}

TEST_F(Route, a_stopping_controller_responds_to_all_clients_before_it_says_so) {
  peers.receive(kOther, {.correlation_id = 7, .what = forwarded(30'000)});
  EXPECT_FALSE(route.stop_serving());
  peers.receive(kOther, {.correlation_id = 8, .what = forwarded(30'000)});
  EXPECT_EQ(local.requests.size(), 1U);
  local.replies.push_back({ControllerRequestId(1), response(ErrorCode::none)});
  (void)route.take_responses();
  EXPECT_TRUE(route.stop_serving());
  std::vector<uint64_t> ids;
  for (const PeerEnvelope& sent : turn()) ids.push_back(sent.message.correlation_id);
  EXPECT_EQ(ids, (std::vector<uint64_t>{8, 7, 0}));
}

TEST_F(Route, gives_the_next_controller_the_rest_of_the_time_if_the_replaced_one_refuses) {
  route.send(forwarded(30'000));
  local.leader_now = kOther;
  const uint64_t correlation_id = turn().at(0).message.correlation_id;
  local.leader_now = kThird;
  EXPECT_TRUE(turn().empty());
  peers.receive(kOther, {.correlation_id = correlation_id, .what = response(ErrorCode::not_controller)});
  pass(100);
  EXPECT_EQ(turn().at(0).to, kThird);
  pass(10'000);
  EXPECT_EQ(next_error(), std::nullopt);
}

// Its sender may have retried at another controller meanwhile, and relies on that one's refusal.
TEST_F(Route, refuses_a_request_for_an_earlier_epoch) {
  route.send(heartbeat(1));
  local.leader_now = kOther;
  const PeerMessage delayed = turn().at(0).message;
  local.epoch_now = LeaderEpoch(6);
  peers.receive(kThird, delayed);
  EXPECT_TRUE(local.requests.empty());
  const auto messages = turn();
  ASSERT_EQ(messages.size(), 1U);
  EXPECT_EQ(messages[0].to, kThird);
  EXPECT_EQ(std::get<ControllerResponse>(messages[0].message.what).error, ErrorCode::not_controller);
}

// Otherwise two attempts of the request would be in flight in one epoch.
TEST_F(Route, ignores_a_response_from_an_earlier_epoch_of_the_same_node) {
  route.send(heartbeat(1));
  PeerMessage first;
  for (const BrokerId leader : {kOther, kThird, kOther}) {
    local.leader_now = leader;
    local.epoch_now = local.epoch_now + 1;
    const PeerMessage request = turn().at(0).message;
    if (first.correlation_id == 0) first = request;
  }
  first.what = response(ErrorCode::not_controller);
  peers.receive(kOther, first);
  pass(100);
  EXPECT_TRUE(turn().empty());
}

// The node may have executed the request before the link ended.
TEST_F(Route, does_not_repeat_what_may_have_arrived_when_the_link_ends) {
  route.send(heartbeat(1));
  local.leader_now = kOther;
  turn();
  peers.peer_closed(kThird);
  EXPECT_EQ(next_error(), std::nullopt);
  peers.peer_closed(kOther);
  EXPECT_EQ(next_error(), ErrorCode::request_timed_out);
  pass(10'000);
  EXPECT_TRUE(turn().empty());
}

TEST_F(Route, repeats_the_request_of_a_client_after_a_lost_link_and_trusts_only_a_change) {
  for (const bool has_written : {true, false}) {
    local.leader_now = kOther;
    route.send(forwarded(30'000));
    ASSERT_EQ(turn().size(), 1U);
    peers.peer_closed(kOther);
    local.leader_now = kThird;
    pass(100);
    EXPECT_EQ(next_error(), std::nullopt);
    ControllerResponse second;
    second.has_written = has_written;
    peers.receive(kThird, {.correlation_id = turn().at(0).message.correlation_id, .what = second});
    EXPECT_EQ(next_error(), has_written ? ErrorCode::none : ErrorCode::request_timed_out);
  }
}

TEST_F(Route, reports_at_the_timeout_whether_the_request_was_sent) {
  route.send(forwarded(5'000));
  pass(4'999);
  EXPECT_EQ(next_error(), std::nullopt);
  pass(1);
  EXPECT_EQ(next_error(), ErrorCode::not_controller);

  route.send(forwarded(5'000));
  local.leader_now = kOther;
  EXPECT_EQ(turn().at(0).message.timeout, Duration::from_s(5));
  pass(5'000);
  EXPECT_EQ(next_error(), ErrorCode::request_timed_out);
}

TEST_F(Route, sends_to_the_local_controller_once_it_is_active) {
  route.send(heartbeat(1));
  local.leader_now = kSelf;
  EXPECT_TRUE(turn().empty());
  EXPECT_TRUE(local.requests.empty());
  local.decides = true;
  EXPECT_TRUE(turn().empty());
  ASSERT_EQ(local.requests.size(), 1U);
  local.replies.push_back({ControllerRequestId(1), response(ErrorCode::none)});
  EXPECT_EQ(next_error(), ErrorCode::none);
}

TEST_F(Route, returns_responses_to_the_sender) {
  peers.receive(kOther, {.correlation_id = 7, .what = heartbeat(2)});
  peers.receive(kThird, {.correlation_id = 7, .what = heartbeat(3)});
  ASSERT_EQ(local.requests.size(), 2U);
  peers.peer_closed(kOther);
  local.replies.push_back({ControllerRequestId(1), response(ErrorCode::none)});
  local.replies.push_back({ControllerRequestId(2), response(ErrorCode::not_controller)});
  EXPECT_EQ(next_error(), std::nullopt);
  const auto messages = turn();
  ASSERT_EQ(messages.size(), 1U) << "a node that lost its link may reuse the correlation id";
  EXPECT_EQ(messages[0].to, kThird);
  EXPECT_EQ(messages[0].message.correlation_id, 7U);
}

TEST_F(Route, of_a_single_node_cluster_is_local) {
  ControllerRouter single_node({.self = kSelf, .single_node = true, .controller = &local, .peers = &peers}, now);
  EXPECT_EQ(single_node.send(heartbeat(1)), ControllerRequestId(1));
  EXPECT_EQ(local.requests.size(), 1U);
  local.replies.push_back({ControllerRequestId(1), response(ErrorCode::not_controller)});
  ASSERT_EQ(single_node.take_responses().size(), 1U) << "there is no other node to try";
}

}  // namespace
}  // namespace ottla::controller_route_test
