// Requests between nodes: which response belongs to which request, and what ends with a link.
#include "core/broker/peers/peer_requests.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ottla::peer_requests_test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

constexpr BrokerId kSelf(1);
constexpr BrokerId kPeer(2);

class RequestsBetweenNodes : public testing::Test {
 protected:
  RequestsBetweenNodes() {
    peers.serve<EndOffsetsRequest>([this](const Requester& sender, const auto&) { senders.push_back(sender); });
  }
  uint64_t send(BrokerId to, Duration timeout = Duration::from_s(1)) {
    return peers.send<EndOffsetsResponse>(
        to, {.timeout = timeout, .what = EndOffsetsRequest()},
        [this](PeerRequests::Outcome<EndOffsetsResponse> outcome) {
          outcomes.emplace_back(outcome.ok() ? "response" : outcome.error() == PeerFailure::lost ? "lost" : "timeout");
        });
  }
  std::vector<PeerEnvelope> sent() {
    std::vector<PeerEnvelope> messages;
    peers.collect(messages);
    return messages;
  }

  Instant now;
  PeerRequests peers{kSelf, now};
  std::vector<Requester> senders;
  std::vector<std::string> outcomes;
};

TEST_F(RequestsBetweenNodes, a_response_counts_once_and_only_from_the_right_node_and_of_the_right_kind) {
  const uint64_t id = send(kPeer);
  peers.receive(BrokerId(3), {.correlation_id = id, .what = EndOffsetsResponse()});
  peers.receive(kPeer, {.correlation_id = id, .what = LeaderResponse()});
  peers.receive(kPeer, {.correlation_id = id + 1, .what = EndOffsetsResponse()});
  EXPECT_THAT(outcomes, IsEmpty());
  for (int i = 0; i < 2; ++i) peers.receive(kPeer, {.correlation_id = id, .what = EndOffsetsResponse()});
  EXPECT_THAT(outcomes, ElementsAre("response"));
  EXPECT_EQ(peers.next_deadline(), Instant::never());
}

TEST_F(RequestsBetweenNodes, a_request_without_a_timeout_ends_only_with_its_link) {
  send(kPeer, Duration());
  send(kPeer);
  peers.cancel(send(kPeer));
  now = peers.next_deadline();
  peers.tick();
  EXPECT_THAT(outcomes, ElementsAre("timeout"));
  peers.peer_closed(kPeer);
  EXPECT_THAT(outcomes, ElementsAre("timeout", "lost"));
  EXPECT_THAT(sent(), IsEmpty()) << "they would go by the next link";
}

TEST_F(RequestsBetweenNodes, no_response_reaches_the_next_process_of_a_peer) {
  peers.receive(kPeer, {.correlation_id = 1, .what = EndOffsetsRequest()});
  peers.respond(senders.at(0), EndOffsetsResponse());
  peers.peer_closed(kPeer);
  peers.receive(kPeer, {.correlation_id = 1, .what = EndOffsetsRequest()});
  peers.respond(senders.at(0), EndOffsetsResponse());
  EXPECT_THAT(sent(), IsEmpty());
  peers.respond(senders.at(1), EndOffsetsResponse());
  EXPECT_THAT(sent(), SizeIs(1));
}

TEST_F(RequestsBetweenNodes, a_request_to_this_node_is_served_in_a_turn_and_never_leaves) {
  send(kSelf);
  EXPECT_THAT(senders, IsEmpty());
  EXPECT_TRUE(peers.turn());
  peers.respond(senders.at(0), EndOffsetsResponse());
  EXPECT_THAT(outcomes, IsEmpty());
  EXPECT_TRUE(peers.turn());
  EXPECT_THAT(outcomes, ElementsAre("response"));
  EXPECT_THAT(sent(), IsEmpty());
}

}  // namespace
}  // namespace ottla::peer_requests_test
