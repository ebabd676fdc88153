// Many clients, or bad ones, must not slow a good client down: the p99 of its round trips may be five times as long as
// without them. Since the machine may be busy, the test compares with a second node that has no other clients, and
// alternates between the two. It repeats the measurement until it passes or time is up. Differences below kNoise are
// the scheduler's.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <functional>
#include <thread>

#include "cluster/server/node/tests/hostile_frames_testing.h"
#include "cluster/server/node/tests/node_process_testing.h"
#include "cluster/transport/net/tests/test_client_testing.h"
#include "core/foundation/base/tests/sanitizer_testing.h"
#include "core/foundation/model/limits/wire.h"
#include "core/foundation/os/posix_clock.h"
#include "core/foundation/os/system.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla {
namespace {

constexpr int kRoundTrips = 1000;
constexpr Duration kMeasureTimeout = Duration::from_s(20);
constexpr Duration kNoise = Duration::from_ms(2);

void read_response(TestClient& client) {
  const std::string prefix = client.receive(wire::kFramePrefixSize);
  ASSERT_EQ(prefix.size(), wire::kFramePrefixSize);
  const auto size = static_cast<size_t>(load_be<int32_t>(reinterpret_cast<const uint8_t*>(prefix.data())));
  ASSERT_EQ(client.receive(size).size(), size);
}

Duration round_trip(TestClient& client) {
  const Instant begun = monotonic_now();
  client.send(api_versions_frame());
  read_response(client);
  return monotonic_now() - begun;
}

Duration p99(std::vector<Duration>& times) {
  std::sort(times.begin(), times.end());
  return times[times.size() * 99 / 100];
}

// Runs the work of other clients on a thread until it is destroyed.
class BackgroundClients {
 public:
  explicit BackgroundClients(std::function<void(const std::atomic<bool>&)> work)
      : thread_([this, work = std::move(work)] { work(stop_); }) {}
  ~BackgroundClients() {
    stop_ = true;
    thread_.join();
  }
  BackgroundClients(const BackgroundClients&) = delete;
  BackgroundClients& operator=(const BackgroundClients&) = delete;

 private:
  std::atomic<bool> stop_{false};
  std::thread thread_;
};

// How many times as long a response may take among others. A sanitizer slows the work for the others down much more
// than the system calls, which are most of a round trip.
constexpr int kSlowdownMax = OTTLA_SANITIZED ? 25 : 5;

class ManyClients : public testing::Test {
 protected:
  void SetUp() override {
    os::raise_descriptor_limit();
    ASSERT_TRUE(node_.start());
    ASSERT_TRUE(quiet_node_.start());
    good_.emplace(node_.port());
    quiet_.emplace(quiet_node_.port());
  }
  void TearDown() override {
    EXPECT_TRUE(node_.alive());
    good_.reset();
    quiet_.reset();
    EXPECT_EQ(node_.stop(), 0);
    EXPECT_EQ(quiet_node_.stop(), 0);
  }

  void expect_undisturbed() {
    Duration loaded;
    Duration alone;
    const Instant until = monotonic_now() + kMeasureTimeout;
    while (monotonic_now() < until && !HasFailure()) {
      std::vector<Duration> among_others;
      std::vector<Duration> alone_times;
      for (int i = 0; i < kRoundTrips && !HasFailure(); ++i) {
        among_others.push_back(round_trip(*good_));
        alone_times.push_back(round_trip(*quiet_));
      }
      loaded = p99(among_others);
      alone = p99(alone_times);
      if (loaded <= std::max(alone * kSlowdownMax, kNoise)) return;
    }
    ADD_FAILURE() << "p99 is " << loaded.us() << " us among others and " << alone.us() << " us without";
  }

  // Another client sends the frame again and again, each time on a new connection. It reads the response, or waits for
  // the end of the connection and pauses.
  enum class Response : uint8_t { none, given };
  void expect_undisturbed_by_frames(const std::string& frame, Response response) {
    const size_t before = node_.resident_size();
    std::atomic<int> ended{0};
    {
      const BackgroundClients others([&](const std::atomic<bool>& stop) {
        do {
          TestClient client(node_.port());
          (void)client.try_send(frame);
          if (response == Response::given) {
            read_response(client);
          } else {
            EXPECT_TRUE(client.receive_all().empty());
          }
          ++ended;
          if (response == Response::none) std::this_thread::sleep_for(std::chrono::milliseconds(300));
        } while (!stop);
      });
      expect_undisturbed();
      while (ended < 3) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    // The node frees the memory of a frame when its connection closes.
    const Instant deadline = monotonic_now() + Duration::from_s(10);
    const size_t bound = before + (size_t{16} << 20);
    while (node_.resident_size() >= bound && monotonic_now() < deadline) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    node_.expect_resident_below(bound);
  }

  // Processor time of the node for kRoundTrips round trips. It does not depend on other programs.
  Duration processor_time() {
    const Duration before = node_.processor_time();
    for (int i = 0; i < kRoundTrips; ++i) (void)round_trip(*good_);
    return node_.processor_time() - before;
  }
  // Measures until a result is below `bound` or time is up, and returns the least. A busy machine makes results
  // larger, because caches are cold, but never smaller.
  Duration least_processor_time(Duration bound) {
    Duration least = processor_time();
    for (const Instant until = monotonic_now() + kMeasureTimeout; least >= bound && monotonic_now() < until;) {
      least = std::min(least, processor_time());
    }
    return least;
  }

  NodeProcess& node() { return node_; }

 private:
  TemporaryDirectory directory_;
  NodeProcess node_{directory_ / "data", {"ottla.default.durability=replicated"}};
  NodeProcess quiet_node_{directory_ / "quiet", {}};
  std::optional<TestClient> good_;
  std::optional<TestClient> quiet_;
};

TEST_F(ManyClients, five_thousand_idle_connections_cost_no_time) {
  const size_t before = node().resident_size();
  Duration alone = processor_time();
  for (int i = 0; i < 4; ++i) alone = std::min(alone, processor_time());
  std::deque<TestClient> idle;
  for (int i = 0; i < 5000; ++i) {
    // One source address has enough ports for some ten thousand connections.
    idle.emplace_back(node().port());
    ASSERT_TRUE(idle.back().connected()) << i;
  }
  expect_undisturbed();
  EXPECT_LT(least_processor_time(alone * 2).us(), 2 * alone.us()) << "us for " << kRoundTrips << " round trips";
  node().expect_resident_below(before + 5000 * size_t{4096});
}

TEST_F(ManyClients, a_thousand_new_connections_a_second_are_accepted) {
  constexpr int kConnections = 1000;
  std::atomic<int> accepted{0};
  const BackgroundClients others([&](const std::atomic<bool>& stop) {
    Instant due = monotonic_now();
    while (!stop) {
      TestClient client(node().port());
      client.send(api_versions_frame());
      read_response(client);
      client.abort();
      ++accepted;
      due = due + Duration::from_ms(1);
      while (monotonic_now() < due) std::this_thread::sleep_for(std::chrono::microseconds(100));
    }
  });
  expect_undisturbed();
  const Instant until = monotonic_now() + kMeasureTimeout;
  while (accepted < kConnections && monotonic_now() < until) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  EXPECT_GE(accepted, kConnections);
}

TEST_F(ManyClients, two_hundred_slow_senders_do_not_delay_others) {
  const size_t before = node().resident_size();
  std::deque<TestClient> slow;
  for (int i = 0; i < 200; ++i) slow.emplace_back(node().port());
  // The frame claims to have 90 MiB.
  std::string frame(wire::kFramePrefixSize, '\0');
  store_be(reinterpret_cast<uint8_t*>(frame.data()), int32_t{90 << 20});
  frame += frame_of(0, 7, "").substr(wire::kFramePrefixSize);
  std::atomic<size_t> sent{0};
  {
    const BackgroundClients others([&](const std::atomic<bool>& stop) {
      for (size_t at = 0; !stop; ++at) {
        const char byte = at < frame.size() ? frame[at] : 'x';
        for (TestClient& client : slow) client.send({&byte, 1});
        ++sent;
        // Without a pause the node would never sleep, and the test would measure its share of a busy machine.
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
      }
    });
    expect_undisturbed();
    while (sent < frame.size() + 100) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  // The node takes memory for the bytes that arrived, not for those that were announced. On a busy machine the
  // measurement takes longer, so more of them arrive. A buffer doubles when it is full.
  node().expect_resident_below(before + 200 * ((size_t{64} << 10) + 2 * sent));
}

// The frame has 45 MB and is refused before it is decoded. Other clients only notice that its buffer is copied when it
// grows.
TEST_F(ManyClients, ten_million_tagged_fields_are_refused) {
  expect_undisturbed_by_frames(tagged_frame(10'000'000), Response::none);
}

// The largest number that the decoder skips, again and again.
TEST_F(ManyClients, the_most_tagged_fields_allowed_do_not_delay_others) {
  expect_undisturbed_by_frames(tagged_frame(limits::kTagsSkippedMax), Response::given);
}

TEST_F(ManyClients, decompression_bombs_do_not_delay_others) {
  TestClient creator(node().port());
  // CreateTopics v2: "t" with one partition, one replica, no settings; 10 s.
  creator.send(frame_of(19, 2, std::string("\0\0\0\1\0\1t\0\0\0\1\0\1\0\0\0\0\0\0\0\0\0\0\x27\x10\0", 26)));
  read_response(creator);
  const std::string bombs[] = {bomb_frame("t", size_t{100} << 20), bomb_frame("t", size_t{130} << 20)};
  ASSERT_LT(bombs[1].size(), size_t{1} << 20);
  const size_t before = node().resident_size();
  std::atomic<int> responses{0};
  {
    const BackgroundClients others([&](const std::atomic<bool>& stop) {
      do {
        TestClient client(node().port());
        for (const std::string& bomb : bombs) client.send(bomb);
        for (size_t i = 0; i < std::size(bombs); ++i) read_response(client);
        ++responses;
      } while (!stop);
    });
    expect_undisturbed();
    while (responses < 2) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  node().expect_resident_below(before + (size_t{64} << 20));
}

}  // namespace
}  // namespace ottla
