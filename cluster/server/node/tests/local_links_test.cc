// Links within a process keep the guarantee that core/broker/peers/peer_message.h states for all links.
#include "cluster/server/node/local/local_links.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster/transport/rpc/tests/links_testing.h"

namespace ottla {
namespace {

using testing::ElementsAre;

class Linked {
 public:
  Linked(LocalNetwork& network, int32_t id, uint8_t process) : links_(network, sink_) {
    PeerNode self;
    self.id = BrokerId(id);
    self.incarnation = Uuid{{process}};
    links_.start(self, recorder);
  }
  void send(int32_t to, uint64_t number) {
    std::vector<PeerEnvelope> messages;
    messages.push_back({.to = BrokerId(to), .message = {.correlation_id = number, .what = TransactionCheckResult()}});
    links_.send(messages);
    EXPECT_TRUE(messages.empty());
  }
  void receive() {
    while (links_.has_events()) links_.deliver_events();
  }
  PeerRecorder recorder;

 private:
  ReasonSink sink_;
  LocalLinks links_;
};

TEST(LocalLinks, carry_messages_in_order) {
  LocalNetwork network;
  Linked one(network, 1, 11);
  Linked other(network, 2, 22);
  for (uint64_t number = 1; number <= 3; ++number) one.send(2, number);
  other.receive();
  one.receive();
  EXPECT_THAT(one.recorder.lines, ElementsAre("opened 2 process 22"));
  EXPECT_THAT(other.recorder.lines, ElementsAre("opened 1 process 11"));
  EXPECT_THAT(other.recorder.numbers, ElementsAre(1, 2, 3));
}

TEST(LocalLinks, drop_the_messages_of_a_stopped_process_and_report_it) {
  LocalNetwork network;
  Linked one(network, 1, 11);
  auto other = std::make_unique<Linked>(network, 2, 22);
  one.receive();
  other->send(1, 5);
  other = std::make_unique<Linked>(network, 3, 33);  // another node, so that the number 2 is free for a moment
  one.send(2, 6);
  one.receive();
  EXPECT_THAT(one.recorder.numbers, ElementsAre());
  EXPECT_EQ(one.recorder.count("lost the process of 2"), 2U) << "once when it ended, and once for the message to it";
  const Linked again(network, 2, 23);
  one.receive();
  EXPECT_EQ(one.recorder.lines.back(), "opened 2 process 23");
}

TEST(LocalLinks, end_when_they_are_cut_and_open_again_when_they_heal) {
  LocalNetwork network;
  Linked one(network, 1, 11);
  Linked other(network, 2, 22);
  Linked third(network, 3, 33);
  one.receive();
  other.send(1, 5);
  network.cut(BrokerId(2), BrokerId(1));
  one.send(2, 6);
  one.send(3, 7);
  one.receive();
  other.receive();
  third.receive();
  EXPECT_THAT(one.recorder.numbers, ElementsAre()) << "the cut drops the messages in flight";
  EXPECT_EQ(one.recorder.count("lost the link to 2"), 2U) << "once when it was cut, and once for the message to it";
  EXPECT_THAT(other.recorder.numbers, ElementsAre());
  EXPECT_EQ(other.recorder.lines.back(), "lost the link to 1");
  EXPECT_THAT(third.recorder.numbers, ElementsAre(7));

  network.heal(BrokerId(1), BrokerId(2));
  one.send(2, 8);
  one.receive();
  other.receive();
  EXPECT_EQ(one.recorder.lines.back(), "opened 2 process 22");
  EXPECT_THAT(other.recorder.numbers, ElementsAre(8));
}

TEST(LocalLinks, that_are_cut_do_not_report_that_a_process_stopped_or_started) {
  LocalNetwork network;
  Linked one(network, 1, 11);
  auto other = std::make_unique<Linked>(network, 2, 22);
  network.cut(BrokerId(1), BrokerId(2));
  other.reset();
  one.receive();
  EXPECT_EQ(one.recorder.count("lost the process of 2"), 0U);
  network.heal(BrokerId(1), BrokerId(2));
  one.receive();
  EXPECT_EQ(one.recorder.lines.back(), "lost the process of 2");

  network.cut(BrokerId(1), BrokerId(2));
  const Linked again(network, 2, 23);
  one.receive();
  EXPECT_EQ(one.recorder.count("opened 2 process 23"), 0U);
  network.heal(BrokerId(1), BrokerId(2));
  one.receive();
  EXPECT_EQ(one.recorder.lines.back(), "opened 2 process 23");
}

}  // namespace
}  // namespace ottla
