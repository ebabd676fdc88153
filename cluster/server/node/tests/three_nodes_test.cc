// Three processes form a cluster. Then each node that leads the metadata quorum is killed with kill -9.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "cluster/server/node/tests/several_nodes_testing.h"
#include "cluster/transport/net/client_host.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {
namespace {

constexpr size_t kNodes = 3;

class ThreeNodes : public SeveralNodes {
 protected:
  // The nodes know each other's ids and addresses, or only their addresses.
  void make_nodes(bool know_ids, const std::vector<std::string>& more = {}) {
    uint16_t ports[kNodes];
    std::string others = know_ids ? "controller.quorum.voters=" : "controller.quorum.bootstrap.servers=";
    for (size_t i = 0; i < kNodes; ++i) {
      ports[i] = reserved_port();
      others += (i == 0 ? "" : ",") + (know_ids ? std::to_string(i + 1) + "@" : std::string()) +
                "127.0.0.1:" + std::to_string(ports[i]);
    }
    for (size_t i = 0; i < kNodes; ++i) {
      std::vector<std::string> settings = {"node.id=" + std::to_string(i + 1), "process.roles=broker,controller",
                                           others, "controller.listener.names=CONTROLLER",
                                           "listeners=PLAINTEXT://127.0.0.1:" + std::to_string(reserved_port()) +
                                               ",CONTROLLER://127.0.0.1:" + std::to_string(ports[i])};
      settings.insert(settings.end(), more.begin(), more.end());
      nodes_.push_back(std::make_unique<NodeProcess>(directory_ / std::to_string(i + 1), settings));
    }
  }

  void start_all() {
    ASSERT_EQ(nodes_.size(), kNodes);
    for (const auto& node : nodes_) node->begin();
    for (const auto& node : nodes_) ASSERT_TRUE(node->await_ready());
  }
};

TEST_F(ThreeNodes, keep_every_acknowledged_topic_when_their_controller_is_killed) {
  make_nodes(true);
  start_all();
  for (size_t node = 0; node < kNodes; ++node) EXPECT_TRUE(create(node, "at-start-" + std::to_string(node)));
  for (size_t node = 0; node < kNodes; ++node) expect_all_topics(node);
  std::vector<int64_t> waits_ms;
  for (int round = 0; round < 20 && !HasFailure(); ++round) {
    const size_t leader = find_leader();
    const size_t other = (leader + 1 + static_cast<size_t>(round) % 2) % kNodes;
    nodes_[leader]->kill();
    const Instant killed = monotonic_now();
    EXPECT_TRUE(create_eventually(other, "round-" + std::to_string(round)));
    waits_ms.push_back((monotonic_now() - killed).ms());
    ASSERT_TRUE(nodes_[leader]->start());
    for (size_t node = 0; node < kNodes; ++node) expect_all_topics(node);
  }
  std::sort(waits_ms.begin(), waits_ms.end());
  RecordProperty("median_ms", std::to_string(waits_ms[waits_ms.size() / 2]));
}

// Writes numbered records to one partition for as long as nodes are killed and started.
class Stream {
 public:
  Stream(std::string topic, const std::vector<std::unique_ptr<NodeProcess>>& nodes)
      : partition_{std::move(topic), PartitionIndex(0)}, client_(options_for(nodes)), host_(client_) {}

  [[nodiscard]] uint64_t acknowledged() const { return acknowledged_; }
  // Keeps writing until `done`. Returns false if that takes too long.
  bool write_until(const std::function<bool()>& done, Duration limit) {
    return host_.run_until(
        [&] {
          take_deliveries();
          for (; sent_ < acknowledged_ + kInFlightMax; ++sent_) {
            const std::string value = std::to_string(sent_);
            const RecordToAppend record{.timestamp = Timestamp::from_ms(1), .value = BytesView::of(value)};
            EXPECT_EQ(producer_.append(partition_, record, sent_), ErrorCode::none);
          }
          producer_.flush();
          return done();
        },
        limit);
  }
  // Waits for the rest, and reads everything back.
  void expect_all(Duration timeout) {
    const auto all_acknowledged = [&] {
      take_deliveries();
      return acknowledged_ == sent_;
    };
    EXPECT_TRUE(host_.run_until(all_acknowledged, timeout));
    Fetcher& fetcher = client_.add_fetcher({});
    fetcher.assign(partition_, Offset(0));
    uint64_t next = 0;
    CompletedFetch fetched;
    DecompressionScratch scratch;
    while (next < sent_ && !testing::Test::HasFailure()) {
      ASSERT_TRUE(host_.run_until([&] { return fetcher.take(fetched); }, timeout));
      ASSERT_EQ(fetched.error, ErrorCode::none);
      const auto visited = for_each_record(fetched, scratch, [&](const BatchView&, const RecordView& record) {
        EXPECT_EQ(record.value().value_or(BytesView()).text(), std::to_string(next));
        ++next;
      });
      ASSERT_TRUE(visited.ok());
    }
    EXPECT_EQ(next, sent_);
  }

 private:
  static constexpr uint64_t kInFlightMax = 200;

  static Client::Options options_for(const std::vector<std::unique_ptr<NodeProcess>>& nodes) {
    Client::Options options{
        .network = {.bootstrap = {}, .backoff_min = Duration::from_ms(5), .backoff_max = Duration::from_ms(20)},
        .metadata = {.retry_backoff = Duration::from_ms(10)}};
    for (const auto& node : nodes) options.network.bootstrap.push_back({"127.0.0.1", node->port()});
    return options;
  }
  void take_deliveries() {
    producer_.take_deliveries(deliveries_);
    for (const Delivery& delivery : deliveries_)
      EXPECT_EQ(delivery.error, ErrorCode::none) << error_name(delivery.error);
    acknowledged_ += deliveries_.size();
  }

  const TopicPartition partition_;
  Client client_;
  ClientHost host_;
  Producer& producer_ = client_.add_producer({.retry_backoff = Duration::from_ms(10)});
  std::vector<Delivery> deliveries_;
  uint64_t sent_ = 0;
  uint64_t acknowledged_ = 0;
};

TEST_F(ThreeNodes, keep_every_record_once_and_in_order_when_its_leader_is_killed) {
  make_nodes(true);
  start_all();
  ASSERT_TRUE(create(0, "t", kTimeout, 3));
  Stream stream("t", nodes_);
  const auto soon = [](Duration time) { return [end = monotonic_now() + time] { return monotonic_now() >= end; }; };
  std::vector<int64_t> waits_ms;
  for (int round = 0; round < 10 && !HasFailure(); ++round) {
    ASSERT_TRUE(stream.write_until(soon(Duration::from_ms(100)), kTimeout));
    const auto leader = static_cast<size_t>(partition_of(0, "t").leader - 1);
    ASSERT_LT(leader, kNodes);
    nodes_[leader]->kill();
    const Instant killed = monotonic_now();
    const uint64_t before = stream.acknowledged();
    ASSERT_TRUE(stream.write_until([&] { return stream.acknowledged() > before + 200; }, kTimeout));
    waits_ms.push_back((monotonic_now() - killed).ms());
    ASSERT_TRUE(nodes_[leader]->start());
    const Instant end = monotonic_now() + kTimeout;
    while (partition_of(0, "t").isr_size < kNodes && monotonic_now() < end) {
      ASSERT_TRUE(stream.write_until(soon(Duration::from_ms(10)), kTimeout));
    }
    ASSERT_EQ(partition_of(0, "t").isr_size, kNodes);
  }
  stream.expect_all(kTimeout);
  std::sort(waits_ms.begin(), waits_ms.end());
  RecordProperty("median_ms", std::to_string(waits_ms[waits_ms.size() / 2]));
  EXPECT_LT(waits_ms.back(), 5'000);
}

// A killed process loses nothing that it had written, so its replica may lead without the previous leader.
TEST_F(ThreeNodes, need_not_wait_for_the_last_leader_after_all_were_killed) {
  make_nodes(true, {"min.insync.replicas=2"});
  start_all();
  ASSERT_TRUE(create(0, "t", kTimeout, 3));
  const int32_t last_leader = partition_of(0, "t").leader;
  ASSERT_GT(last_leader, 0);
  for (const auto& node : nodes_) node->kill();
  std::vector<size_t> others;
  for (size_t node = 0; node < kNodes; ++node) {
    if (node + 1 != static_cast<size_t>(last_leader)) others.push_back(node);
  }
  for (const size_t node : others) nodes_[node]->begin();
  for (const size_t node : others) ASSERT_TRUE(nodes_[node]->await_ready());
  int32_t leader = -1;
  for (const Instant end = monotonic_now() + kTimeout; leader < 0 && monotonic_now() < end;) {
    leader = partition_of(others[0], "t").leader;
  }
  EXPECT_GT(leader, 0);
  EXPECT_NE(leader, last_leader);
}

TEST_F(ThreeNodes, find_each_other_by_their_addresses) {
  make_nodes(false);
  start_all();
  EXPECT_TRUE(create(0, "before"));
  for (size_t node = 0; node < kNodes; ++node) expect_all_topics(node);
  for (const auto& node : nodes_) node->kill();
  // Two of them continue without the third, whose id they cannot query.
  for (size_t node = 0; node < 2; ++node) nodes_[node]->begin();
  for (size_t node = 0; node < 2; ++node) ASSERT_TRUE(nodes_[node]->await_ready());
  EXPECT_TRUE(create(1, "without-one"));
  ASSERT_TRUE(nodes_[2]->start());
  EXPECT_TRUE(create(2, "together-again"));
  for (size_t node = 0; node < kNodes; ++node) expect_all_topics(node);
}

}  // namespace
}  // namespace ottla
