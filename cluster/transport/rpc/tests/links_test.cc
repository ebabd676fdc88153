#include "cluster/transport/rpc/links.h"

#include <capnp/message.h>
#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>
#include <gmock/gmock.h>

#include <chrono>
#include <numeric>
#include <thread>

#include "cluster/transport/net/tests/test_client_testing.h"
#include "cluster/transport/rpc/peer_connection.h"
#include "cluster/transport/rpc/tests/links_testing.h"
#include "core/foundation/model/limits/peers.h"
#include "core/foundation/model/limits/units.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {
namespace {

class LinksTest : public testing::Test {
 protected:
  std::unique_ptr<LinkedNode> node(int32_t id, uint8_t process = 1, uint16_t port = 0,
                                   const std::function<void(PeerNode&)>& change = nullptr) {
    return std::make_unique<LinkedNode>(loop_.loop, loop_.threads, id, process, port, change);
  }
  std::unique_ptr<LinkedNode> node_with_short_timeout(int32_t id, uint8_t process = 1) {
    return std::make_unique<LinkedNode>(loop_.loop, loop_.threads, id, process, 0, nullptr, Links::kConnectTimeout);
  }
  void expect(const std::function<bool()>& done) { EXPECT_TRUE(loop_.run_until(done)); }
  void expect_line(const LinkedNode& node, std::string_view line) {
    EXPECT_TRUE(loop_.run_until([&] { return node.recorder.count(line) != 0; })) << "never: " << line;
  }

  TestLoop loop_;
};

// Whether the other side has closed the connection. Drops what it has sent.
bool has_ended(const TestClient& client) {
  char buffer[4096];
  int64_t size = 1;
  while (size > 0) size = ::recv(client.socket().number(), buffer, sizeof(buffer), MSG_DONTWAIT);
  return size == 0 || errno != EAGAIN;
}

std::vector<uint64_t> numbers_to(uint64_t last) {
  std::vector<uint64_t> numbers(last);
  std::iota(numbers.begin(), numbers.end(), 1);
  return numbers;
}

TEST_F(LinksTest, carry_messages_of_all_sizes_in_order) {
  const auto one = node(1);
  const auto two = node(2);
  one->add_peer(*two);  // the other one learns the address from the connection
  constexpr size_t kSizes[] = {0, 100, limits::kPeerControlSizeMax, 3'000'000, 7, limits::kPeerControlSizeMax + 1};
  constexpr uint64_t kCount = 60;
  for (uint64_t number = 1; number <= kCount; ++number) one->send(2, number, kSizes[number % std::size(kSizes)]);
  expect([&] { return two->recorder.numbers.size() == kCount; });
  for (uint64_t number = 1; number <= kCount; ++number) {
    one->send(2, kCount + number, kSizes[number % std::size(kSizes)]);
    two->send(1, number, kSizes[(number + 1) % std::size(kSizes)]);
  }
  expect([&] { return two->recorder.numbers.size() == 2 * kCount && one->recorder.numbers.size() == kCount; });
  EXPECT_EQ(one->recorder.numbers, numbers_to(kCount));
  EXPECT_EQ(two->recorder.numbers, numbers_to(2 * kCount));
  EXPECT_EQ(one->recorder.lines, std::vector<std::string>{"opened 2 process 1"});
  EXPECT_EQ(two->recorder.lines, std::vector<std::string>{"opened 1 process 1"});
}

// The library would keep such a promise for ever.
TEST_F(LinksTest, take_no_promise_from_an_unauthenticated_client) {
  const auto one = node(1);
  capnp::MallocMessageBuilder message;
  message.initRoot<capnp::rpc::Message>().initResolve().initCap().setSenderPromise(0);  // resolves to itself
  const auto words = capnp::messageToFlatArray(message);
  TestClient foreign_node(one->port());
  foreign_node.send(std::string(kConnectionPreface.begin(), kConnectionPreface.end()) +
                    std::string(words.asChars().begin(), words.asChars().end()));
  EXPECT_TRUE(
      loop_.run_until([&] { return has_ended(foreign_node); }, Duration::from_s(3)));  // the timeout is five seconds
}

TEST_F(LinksTest, refuse_a_call_without_the_text_of_the_exception) {
  const auto one = node(1);
  TestClient client(one->port());
  client.send(std::string(kConnectionPreface.begin(), kConnectionPreface.end()));
  capnp::MallocMessageBuilder message;
  const auto send = [&] {
    const auto words = capnp::messageToFlatArray(message);
    client.send(std::string(words.asChars().begin(), words.asChars().end()));
  };
  message.initRoot<capnp::rpc::Message>().initBootstrap();
  send();
  auto call = message.initRoot<capnp::rpc::Message>().initCall();
  call.setQuestionId(1);
  call.initTarget().initPromisedAnswer();
  call.setInterfaceId(capnp::typeId<peer::PeerService>());
  call.setMethodId(999);
  send();
  std::string received;
  expect([&] {
    char buffer[4096];
    const int64_t size = ::recv(client.socket().number(), buffer, sizeof(buffer), MSG_DONTWAIT);
    if (size > 0) received.append(buffer, static_cast<size_t>(size));
    return size == 0 || received.find("refused") != received.npos;
  });
  EXPECT_THAT(received, testing::HasSubstr("refused"));
  EXPECT_THAT(received, testing::Not(testing::HasSubstr("peer.capnp"))) << "the exception was disclosed";
}

// Large batches are sent from where they lie, and are slices of the message at the other end.
TEST_F(LinksTest, carry_batches_unchanged) {
  const auto one = node(1);
  const auto two = node(2);
  one->add_peer(*two);
  BytesBuffer buffer;
  buffer.resize(1'000'000);
  for (size_t i = 0; i < buffer.size(); ++i) buffer.data()[i] = static_cast<uint8_t>(i * 31 + i / 251);
  const Bytes bytes = buffer.freeze();
  std::vector<Bytes> sent;
  uint64_t number = 0;
  for (const size_t size :
       {size_t{0}, size_t{1}, size_t{4095}, size_t{4096}, size_t{4097}, size_t{70'001}, size_t{500'000}}) {
    for (const size_t begin : {size_t{0}, size_t{3}, size_t{8}}) {
      const std::vector<Bytes> together = {bytes.slice(begin, size), bytes.slice(100, 10),
                                           bytes.slice(begin + 16, size)};
      one->send_batches(2, ++number, together);
      sent.insert(sent.end(), together.begin(), together.end());
    }
  }
  expect([&] { return two->recorder.numbers.size() == number; });
  ASSERT_EQ(two->recorder.batches.size(), sent.size());
  for (size_t i = 0; i < sent.size(); ++i) {
    EXPECT_TRUE(two->recorder.batches[i].view() == sent[i].view()) << i << ": " << sent[i].size() << " bytes";
  }
}

// The sockets' buffers take only a part of the batches, so the last ones are still to be sent when the vote is.
TEST_F(LinksTest, let_votes_and_heartbeats_overtake_batches_and_large_requests) {
  const auto one = node(1);
  const auto two = node(2);
  one->add_peer(*two);
  one->send(2, 1);
  expect([&] { return two->recorder.numbers.size() == 1; });
  constexpr uint64_t kLastBatches = 50;
  const Bytes batches = Bytes::copy_of(BytesView::of(std::string(1'000'000, 'x')));
  for (uint64_t number = 2; number <= kLastBatches; ++number) one->send_batches(2, number, {batches});
  one->send(2, 100, 1'000'000);
  one->send(2, 101);
  ControllerResponse heartbeat_result;
  heartbeat_result.what = HeartbeatResult();
  one->send(2, PeerMessage{.correlation_id = 200, .what = QuorumMessage(VoteRequest())});
  one->send(2, PeerMessage{.correlation_id = 201, .what = ControllerRequest{BrokerHeartbeat()}});
  one->send(2, PeerMessage{.correlation_id = 202, .what = heartbeat_result});
  expect([&] { return two->recorder.numbers.size() == kLastBatches + 5; });
  ASSERT_EQ(two->recorder.numbers.size(), kLastBatches + 5);
  std::vector<uint64_t> numbers = two->recorder.numbers;
  EXPECT_THAT(std::vector(numbers.end() - 3, numbers.end()), testing::ElementsAre(kLastBatches, 100, 101));
  std::erase_if(numbers, [](uint64_t number) { return number > kLastBatches; });
  EXPECT_EQ(numbers, numbers_to(kLastBatches));
}

// The callee's batches are under way before the caller knows that the link is open.
TEST_F(LinksTest, deliver_batches_that_waited_at_both_nodes_after_the_link_has_opened) {
  const auto one = node(1);
  const auto two = node(2);
  one->add_peer(*two);
  two->add_peer(*one);
  const Bytes batches = Bytes::copy_of(BytesView::of("batches"));
  for (uint64_t number = 1; number <= 5; ++number) {
    one->send_batches(2, number, {batches});
    two->send_batches(1, number, {batches});
  }
  expect([&] { return one->recorder.numbers.size() == 5 && two->recorder.numbers.size() == 5; });
  EXPECT_EQ(one->recorder.numbers, numbers_to(5));
  EXPECT_EQ(two->recorder.numbers, numbers_to(5));
  EXPECT_EQ(one->recorder.lines, std::vector<std::string>{"opened 2 process 1"});
}

// Nothing acknowledges one-way messages, so what waits for the socket counts.
TEST_F(LinksTest, end_when_too_many_batches_wait) {
  const auto one = node(1);
  const auto two = node(2);
  one->add_peer(*two);
  one->send(2, 1);
  expect_line(*one, "opened 2 process 1");
  const Bytes batches = Bytes::copy_of(BytesView::of(std::string(limits::kMiB, 'x')));
  for (size_t i = 0; i < 2 * limits::kPeerInFlightSizeMax / batches.size(); ++i) one->send_batches(2, 2, {batches});
  expect_line(*one, "lost the link to 2");
}

TEST_F(LinksTest, count_what_they_carry) {
  const auto one = node(1);
  const auto two = node(2);
  one->add_peer(*two);
  for (uint64_t number = 1; number <= 3; ++number) one->send(2, number, 1000);
  one->send(2, 4, 100'000);
  expect([&] { return one->counts().acks == 4; });
  const LinkStats sent = one->counts();
  const LinkStats received = two->counts();
  EXPECT_EQ(sent.open, 1U);
  EXPECT_EQ(received.opened, 1U);
  EXPECT_EQ(sent.control_sent.messages, 3U);
  EXPECT_EQ(received.control_received.messages, 3U);
  EXPECT_EQ(received.data_received.messages, 1U);
  EXPECT_GE(sent.control_sent.bytes, 3'000U);
  EXPECT_GE(received.data_received.bytes, 100'000U);
  EXPECT_GT(sent.ack_time, Duration());
  EXPECT_EQ(sent.connects_failed, 0U);

  const auto foreign_node = node(3, 1, 0, [](PeerNode& self) { self.cluster = "another"; });
  foreign_node->add_peer(*two);
  foreign_node->send(2, 1);
  expect([&] { return two->counts().connects_rejected != 0 && foreign_node->counts().connects_failed != 0; });
}

TEST_F(LinksTest, reach_a_node_that_only_the_metadata_know) {
  const auto one = node(1);
  const auto two = node(2);
  one->recorder.registered = two->address();
  one->send(2, 1);
  expect([&] { return !two->recorder.numbers.empty(); });
}

TEST_F(LinksTest, become_one_when_both_nodes_call) {
  for (int round = 0; round < 30; ++round) {
    const auto one = node(1);
    const auto two = node(2);
    one->add_peer(*two);
    two->add_peer(*one);
    for (uint64_t number = 1; number <= 20; ++number) {
      one->send(2, number);
      two->send(1, number);
    }
    expect([&] { return one->recorder.numbers.size() == 20 && two->recorder.numbers.size() == 20; });
    EXPECT_EQ(one->recorder.numbers, numbers_to(20));
    EXPECT_EQ(two->recorder.numbers, numbers_to(20));
    EXPECT_EQ(one->recorder.lines, std::vector<std::string>{"opened 2 process 1"});
    EXPECT_EQ(two->recorder.lines, std::vector<std::string>{"opened 1 process 1"});
  }
}

// Each step takes as long as on a starved machine or a distant one, so both calls are old when they arrive.
TEST_F(LinksTest, open_at_the_first_attempt_between_slow_nodes_that_both_call) {
  const auto one = node_with_short_timeout(1);
  const auto two = node_with_short_timeout(2);
  one->add_peer(*two);
  two->add_peer(*one);
  one->send(2, 1);
  two->send(1, 1);
  expect([&] {
    std::this_thread::sleep_for(std::chrono::milliseconds(150));
    return !one->recorder.lines.empty() && !two->recorder.lines.empty();
  });
  EXPECT_EQ(one->recorder.lines, std::vector<std::string>{"opened 2 process 1"}) << "the slow link was given up";
  EXPECT_EQ(one->counts().connects_failed, 0U) << "the slow link was given up";
}

TEST_F(LinksTest, distinguish_a_process_exit_from_a_lost_connection) {
  const auto one = node(1);
  auto two = node(2);
  one->add_peer(*two);
  one->send(2, 1);
  expect_line(*one, "opened 2 process 1");
  const uint16_t port = two->port();
  two.reset();
  expect_line(*one, "lost the process of 2");
  EXPECT_EQ(one->recorder.lines,
            (std::vector<std::string>{"opened 2 process 1", "lost the link to 2", "lost the process of 2"}));
  // It comes back as another process at the same address.
  two = node(2, 7, port);
  expect([&] {
    if (one->recorder.count("opened 2 process 7") == 0) one->send(2, 2);
    return two->recorder.numbers.size() >= 1;
  });
  expect_line(*one, "opened 2 process 7");
}

TEST_F(LinksTest, follow_a_node_that_has_moved) {
  const auto one = node(1);
  const auto moved = node(2, 7);
  auto before = node(2, 1, 0, [&](PeerNode& self) { self.address = moved->address(); });
  one->add_peer(*before);
  before->add_peer(*one);
  before->send(1, 1);
  expect_line(*one, "opened 2 process 1");
  before.reset();
  expect_line(*one, "opened 2 process 7");
  EXPECT_EQ(one->recorder.lines,
            (std::vector<std::string>{"opened 2 process 1", "lost the link to 2", "opened 2 process 7"}));
}

TEST_F(LinksTest, accept_a_node_that_has_moved_although_its_old_address_accepts_connections) {
  const auto one = node(1);
  const auto moved = node(2);
  const auto unresponsive = listen_at("127.0.0.1", 0, {});
  one->add_peer(2, local_port(*unresponsive));
  one->send(2, 1);
  loop_.run_until([] { return false; }, Duration::from_ms(300));
  moved->add_peer(*one);
  moved->send(1, 1);
  EXPECT_TRUE(loop_.run_until([&] { return !one->recorder.numbers.empty(); }, Duration::from_s(4)));
}

TEST_F(LinksTest, find_a_node_in_the_metadata_after_two_have_swapped_addresses) {
  const auto two = node(2);
  const auto three = node(3);
  two->add_peer(3, two->port());
  two->send(3, 1);
  expect_line(*two, "lost the link to 3");
  two->recorder.registered = three->address();
  two->send(3, 2);
  expect([&] { return three->recorder.numbers == std::vector<uint64_t>{2}; });
}

TEST_F(LinksTest, give_up_a_node_that_does_not_respond) {
  const auto one = node_with_short_timeout(1);
  const auto unresponsive = listen_at("127.0.0.1", 0, {});
  one->add_peer(2, local_port(*unresponsive));
  const Instant begun = monotonic_now();
  one->send(2, 1);
  expect_line(*one, "lost the link to 2");
  EXPECT_GE(monotonic_now() - begun, Duration::from_ms(900));
  EXPECT_EQ(one->recorder.lines.size(), 1u);
  one->send(3, 1);  // of which it knows no address
  expect_line(*one, "lost the link to 3");
}

// A full backlog drops the SYN, as a machine without power does.
TEST_F(LinksTest, give_up_a_machine_that_accepts_no_connection_sooner) {
  const auto one = node_with_short_timeout(1);
  const auto full = listen_at("127.0.0.1", 0, {});
  ASSERT_EQ(::listen(full->number(), 0), 0);
  const TestClient queued(local_port(*full));
  one->add_peer(2, local_port(*full));
  one->send(2, 1);
  EXPECT_TRUE(loop_.run_until([&] { return one->recorder.count("lost the link to 2") != 0; }, Duration::from_s(5)));
}

TEST_F(LinksTest, learn_an_unknown_address_from_a_linked_node) {
  const auto one = node(1);
  const auto two = node(2);
  const auto three = node(3);
  one->add_peer(*two);
  one->send(2, 1);
  expect_line(*one, "opened 2 process 1");
  one->send(3, 2);  // no node knows where it is yet
  expect_line(*one, "lost the link to 3");
  three->add_peer(*two);
  three->send(2, 3);
  const auto has_arrived = [&] {
    if (one->recorder.count("opened 3 process 1") == 0) one->send(3, 4);
    return !three->recorder.numbers.empty();
  };
  EXPECT_TRUE(loop_.run_until(has_arrived)) << "node 3 is never found";
}

TEST_F(LinksTest, take_a_second_process_with_the_same_id_only_when_the_first_is_gone) {
  const auto one = node(1);
  auto first = node(2, 1);
  first->add_peer(*one);
  first->send(1, 1);
  expect_line(*one, "opened 2 process 1");
  const auto second = node_with_short_timeout(2, 2);
  second->add_peer(*one);
  second->send(1, 2);
  expect_line(*second, "lost the link to 1");
  first->send(1, 3);
  expect([&] { return one->recorder.numbers.size() == 2; });
  EXPECT_EQ(one->recorder.numbers, (std::vector<uint64_t>{1, 3}));
  first.reset();
  expect([&] {
    if (second->recorder.count("opened 1 process 1") == 0) second->send(1, 4);
    return one->recorder.numbers.back() == 4;
  });
  EXPECT_EQ(one->recorder.lines.back(), "opened 2 process 2");
}

TEST_F(LinksTest, refuse_nodes_that_do_not_fit_with_a_sentence_that_names_both) {
  struct Case {
    std::function<void(PeerNode&)> change;
    std::string why;
  };
  const auto one = node(1);
  const std::string here = "node 1 at " + one->address();
  const std::vector<Case> cases = {
      {[](PeerNode& self) { self.cluster = "other"; }, " belongs to cluster other, and " + here + " to cluster one"},
      {[](PeerNode& self) { self.first_version = self.last_version = 9; },
       " speaks versions 9 to 9 of the protocol between nodes, and " + here + " speaks 1 to 1"},
      {[](PeerNode& self) { self.id = BrokerId(1); }, " and " + here + " have the same node.id"},
  };
  for (const Case& each : cases) {
    const auto two = node(2, 1, 0, each.change);
    two->add_peer(*one);
    two->send(1, 1);
    expect_line(*two, "lost the link to 1");
    ASSERT_EQ(two->sink.lines.size(), 1u);
    EXPECT_TRUE(two->sink.lines[0].find(each.why) != std::string::npos) << two->sink.lines[0];
    two->send(1, 2);  // it does not warn each time
    expect([&] { return two->recorder.count("lost the link to 1") == 2; });
    EXPECT_EQ(two->sink.lines.size(), 1u);
  }
  const auto two = node(2);
  two->add_peer(3, one->port());
  two->send(3, 1);
  expect_line(*two, "lost the link to 3");
  EXPECT_TRUE(two->sink.lines.at(0).find("reached " + here + " where node 3 was expected") != std::string::npos)
      << two->sink.lines[0];
  EXPECT_TRUE(one->recorder.lines.empty());
  EXPECT_FALSE(one->recorder.foreign_clusters.empty());
  EXPECT_THAT(one->recorder.foreign_clusters, testing::Each("other"));
}

TEST_F(LinksTest, open_when_large_messages_wait_at_both_nodes) {
  for (int round = 0; round < 10; ++round) {
    const auto one = node(1);
    const auto two = node(2);
    one->add_peer(*two);
    two->add_peer(*one);
    one->send(2, 1, 200'000);
    two->send(1, 1, 200'000);
    expect([&] { return !one->recorder.numbers.empty() && !two->recorder.numbers.empty(); });
    EXPECT_EQ(one->recorder.lines, std::vector<std::string>{"opened 2 process 1"});
    EXPECT_EQ(two->recorder.lines, std::vector<std::string>{"opened 1 process 1"});
  }
}

TEST_F(LinksTest, take_no_caller_without_an_id) {
  const auto one = node(1);
  const auto nobody = std::make_unique<LinkedNode>(
      loop_.loop, loop_.threads, 2, uint8_t{1}, uint16_t{0}, [](PeerNode& self) { self.id = kNoBroker; },
      Links::kConnectTimeout);
  nobody->add_peer(*one);
  nobody->send(1, 1);
  expect_line(*nobody, "lost the link to 1");
  EXPECT_TRUE(one->recorder.lines.empty());
}

TEST_F(LinksTest, never_call_a_node_at_an_address_that_is_none) {
  const auto one = node(1);
  auto two = node(2, 1, 0, [](PeerNode& self) { self.address = "nowhere"; });
  two->add_peer(*one);
  two->send(1, 1);
  expect_line(*one, "opened 2 process 1");
  two.reset();
  expect_line(*one, "lost the link to 2");
  one->send(2, 1);
  expect([&] { return one->recorder.count("lost the link to 2") == 2; });
}

// --- Requests without a link

TEST_F(LinksTest, describe_their_node_and_its_peers) {
  const auto one = node(1);
  const auto two = node(2);
  one->add_peer(*two);
  one->send(2, 1);
  expect_line(*one, "opened 2 process 1");
  std::optional<Result<NodeDescription, std::string>> response;
  const auto foreign_node = node(9);
  foreign_node->links().describe_node(one->address(), [&](const auto& result) { response = result; });
  expect([&] { return response.has_value(); });
  ASSERT_TRUE(response->ok()) << response->error();
  EXPECT_EQ((*response)->node.id, BrokerId(1));
  EXPECT_EQ((*response)->others, (std::map<BrokerId, std::string>{{BrokerId(2), two->address()}}));
  EXPECT_EQ((*response)->leader, BrokerId(7));
}

TEST_F(LinksTest, report_why_nobody_responds) {
  const auto one = node_with_short_timeout(1);
  const auto why = [&](const std::string& address) {
    std::string text;
    one->links().describe_node(address,
                               [&](const auto& result) { text = result.ok() ? "a response" : result.error(); });
    expect([&] { return !text.empty(); });
    return text;
  };
  auto socket = listen_at("127.0.0.1", 0, {});
  ASSERT_TRUE(socket.ok());
  const std::string unresponsive = "127.0.0.1:" + std::to_string(local_port(*socket));
  EXPECT_EQ(why(unresponsive), "does not answer");
  socket = Failure(NetError());  // the port is closed
  EXPECT_EQ(why(unresponsive), "Connection refused");
}

TEST_F(LinksTest, pass_the_request_for_an_id_on_to_the_broker) {
  const auto one = node(1);
  const auto foreign_node = node(9);
  one->recorder.respond_to_id_requests_via(&one->links());
  std::optional<Result<ControllerResponse, std::string>> response;
  const auto allocate_id = [&](BrokerId id) {
    response.reset();
    RegisterBroker broker;
    broker.id = id;
    foreign_node->links().allocate_id(one->address(), broker, [&](const auto& result) { response = result; });
    expect([&] { return response.has_value(); });
  };
  allocate_id(kNoBroker);
  ASSERT_TRUE(response->ok()) << response->error();
  EXPECT_EQ(std::get<BrokerRegistered>((*response)->what).id, BrokerId(5));
  allocate_id(BrokerId(3));  // a node with an id opens a link
  EXPECT_FALSE(response->ok());
}

TEST_F(LinksTest, leave_the_port_to_other_protocols) {
  const auto one = node(1);
  const std::string texts[] = {"hello", "\x89OTTLA\rx", "GET / HTTP/1.0", "\x89"};
  for (const std::string& text : texts) {
    TestClient client(one->port());
    for (const char c : text) {  // its bytes come one by one
      client.send({&c, 1});
      loop_.run_for(Duration::from_ms(1));
    }
    if (text.size() > 1) {
      EXPECT_EQ(client.receive(text.size()), text);
    } else {  // this may still become a connection preface, until no more can come
      ::shutdown(client.socket().number(), SHUT_WR);
      expect([&] { return has_ended(client); });
    }
  }
}

class HostileLinks : public LinksTest {
 protected:
  HostileLinks() {
    one_ = node(1);
    friend_ = node(2);
    friend_->add_peer(*one_);
  }
  // Sends the bytes on a connection of their own. Whatever they mean, the other nodes are served.
  void offer(const std::string& bytes, bool and_close) {
    clients_.push_back(std::make_unique<TestClient>(one_->port()));
    (void)clients_.back()->try_send(bytes);
    if (and_close) clients_.back()->close();
    if (clients_.size() < 32) return;
    expect_peer_is_served();
    clients_.clear();
  }
  void expect_peer_is_served() {
    friend_->send(1, ++last_);
    expect([&] { return !one_->recorder.numbers.empty() && one_->recorder.numbers.back() == last_; });
    EXPECT_THAT(friend_->recorder.lines, testing::ElementsAre("opened 1 process 1"));
  }

  std::unique_ptr<LinkedNode> one_;
  std::unique_ptr<LinkedNode> friend_;
  std::vector<std::unique_ptr<TestClient>> clients_;
  uint64_t last_ = 0;
};

const std::string kPreface("\x89OTTLA\r\n", 8);

std::string words(std::initializer_list<uint32_t> numbers) {
  std::string bytes;
  for (const uint32_t number : numbers) bytes.append(reinterpret_cast<const char*>(&number), sizeof(number));
  return bytes;
}

TEST_F(HostileLinks, survive_malformed_frames) {
  const std::string frames[] = {
      words({0, 0xffffffff}),  // a segment of 32 GiB
      words({0xfffffffe, 1}),  // four billion segments
      words({0xffffffff, 1}),  // a one-way message
      words({511, 0xffffffff}) + std::string(4096, '\xff'),
      words({0, 1, 0, 0}),                    // an empty message
      words({0, 1, 0xffffffff, 0xffffffff}),  // pointers into nowhere
      words({1, 0x10000, 0x10000, 0}),
      std::string(1 << 20, '\0'),
      std::string(1 << 20, 'x'),
  };
  for (const std::string& frame : frames) {
    TestClient impostor(one_->port());
    (void)impostor.try_send(kPreface + frame.substr(0, 200'000));
    EXPECT_TRUE(loop_.run_until([&] { return has_ended(impostor); }));
    expect_peer_is_served();
  }
}

TEST_F(HostileLinks, accept_nodes_beside_idle_unauthenticated_connections) {
  for (size_t i = 0; i <= limits::kUnauthenticatedPeersMax; ++i) {
    clients_.push_back(std::make_unique<TestClient>(one_->port()));
    clients_.back()->send(kPreface);
    loop_.run_for(Duration::from_ms(1));  // else too many would wait to be accepted
  }
  expect([&] { return has_ended(*clients_.front()); });
  EXPECT_FALSE(has_ended(*clients_.back()));
  expect_peer_is_served();
}

// The first bytes of a real call, truncated at every byte and with every bit flipped.
TEST_F(HostileLinks, survive_calls_that_are_truncated_or_damaged) {
  const auto listening = listen_at("127.0.0.1", 0, {});
  auto caller = node(1024, 9);
  caller->add_peer(1, local_port(*listening));
  caller->send(1, 1);
  std::string call;
  std::optional<AcceptedSocket> accepted;
  ASSERT_TRUE(loop_.run_until([&] {
    if (!accepted.has_value()) {
      auto socket = accept_from(*listening, {});
      if (socket.ok()) accepted = std::move(*socket);
      return false;
    }
    char buffer[4096];
    const int64_t size = ::recv(accepted->socket.number(), buffer, sizeof(buffer), 0);
    if (size > 0) call.append(buffer, static_cast<size_t>(size));
    return call.size() > 200;
  }));
  caller.reset();
  for (size_t size = 0; size < call.size(); ++size) {
    offer(call.substr(0, size), false);
    offer(call.substr(0, size), true);
  }
  for (size_t bit = kPreface.size() * 8; bit < call.size() * 8; ++bit) {
    std::string damaged = call;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << bit % 8));
    offer(damaged, bit % 2 == 0);
  }
  expect_peer_is_served();
}

TEST_F(LinksTest, nodes_of_two_foundings_refuse_and_report_each_other_under_one_cluster_id) {
  const auto one = node(1, 1, 0, [](PeerNode& self) { self.founding = Uuid{{1}}; });
  const auto two = node(2, 1, 0, [](PeerNode& self) { self.founding = Uuid{{2}}; });
  two->add_peer(*one);
  two->send(1, 1);
  expect_line(*two, "lost the link to 1");
  EXPECT_THAT(two->sink.lines, testing::ElementsAre(testing::HasSubstr("created separately")));
  EXPECT_TRUE(one->recorder.lines.empty());
  EXPECT_FALSE(one->recorder.foreign_clusters.empty());
  EXPECT_FALSE(two->recorder.foreign_clusters.empty());
}

}  // namespace
}  // namespace ottla
