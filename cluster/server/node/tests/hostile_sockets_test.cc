// Sends wrong requests to a node over real sockets. Each connection must get a response or be closed in time, the
// process must survive, and its memory must not grow.
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>

#include <deque>

#include "cluster/server/node/tests/hostile_frames_testing.h"
#include "cluster/server/node/tests/node_process_testing.h"
#include "cluster/transport/net/tests/test_client_testing.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla {
namespace {

constexpr size_t kConcurrentConnections = 32;  // connections at a time
constexpr int kEndMs = 10'000;                 // a connection ends by then
constexpr size_t kMemoryGrowthMax = 8 << 20;   // of one pass over everything, after a first one

class HostileSockets : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(node_.start());
    bystander_.emplace(node_.port());
  }
  void TearDown() override {
    drain_all();
    expect_alive();
    EXPECT_EQ(node_.stop(), 0);
  }

  // Sends the frame on a new connection and waits until it gets a response or is closed.
  void expect_end_of(const std::string& bytes, const std::string& what) {
    send(bytes, what);
    drain_to(kConcurrentConnections - 1);
  }
  // The client closes its sending side.
  void expect_end_after(const std::string& bytes, const std::string& what) {
    send(bytes, what);
    ::shutdown(waiting_.back().client.socket().number(), SHUT_WR);
    drain_to(kConcurrentConnections - 1);
  }
  // The frame may be valid. Then there may be no response (acks=0), or only later (a fetch).
  void offer(const std::string& bytes, const std::string& what) {
    send(bytes, what);
    waiting_.back().may_wait = true;
    drain_to(kConcurrentConnections - 1);
  }
  void drain_all() { drain_to(0); }

  void expect_alive() {
    ASSERT_TRUE(node_.alive());
    bystander_->send(api_versions_frame());
    const std::string prefix = bystander_->receive(wire::kFramePrefixSize);
    ASSERT_EQ(prefix.size(), wire::kFramePrefixSize);
    const auto size = static_cast<size_t>(load_be<int32_t>(reinterpret_cast<const uint8_t*>(prefix.data())));
    EXPECT_EQ(bystander_->receive(size).size(), size);
  }

  NodeProcess& node() { return node_; }
  size_t ended() const { return ended_; }

 private:
  struct Waiting {
    TestClient client;
    std::string what;
    bool may_wait = false;
  };

  void send(const std::string& bytes, const std::string& what) {
    // Changes the source address after a while, before the system would have to reuse ports that it still blocks.
    const std::string from = "127.0.1." + std::to_string(1 + ended_ / 5'000 % 250);
    waiting_.push_back({TestClient(node_.port(), from.c_str()), what, false});
    ASSERT_TRUE(waiting_.back().client.connected()) << what;
    // The node may close the connection before everything is sent.
    (void)waiting_.back().client.try_send(bytes);
  }
  void drain_to(size_t count) {
    while (waiting_.size() > count) {
      // Waits for data or the end.
      Waiting& first = waiting_.front();
      pollfd polled{first.client.socket().number(), POLLIN, 0};
      const bool came = ::poll(&polled, 1, first.may_wait ? 50 : kEndMs) == 1;
      EXPECT_TRUE(came || first.may_wait) << first.what << " hangs";
      first.client.abort();
      waiting_.pop_front();
      ++ended_;
    }
  }

  TemporaryDirectory directory_;
  NodeProcess node_{directory_ / "data", {"ottla.default.durability=replicated"}};
  std::optional<TestClient> bystander_;
  std::deque<Waiting> waiting_;
  size_t ended_ = 0;
};

std::string name_of(const wire::ApiInfo& api, wire::Version version) {
  return std::string(api.name) + " v" + std::to_string(version);
}

TEST_F(HostileSockets, survive_requests_cut_at_every_byte) {
  size_t before = 0;
  for (int pass = 0; pass < 2; ++pass) {
    Prng prng(17);  // the same again
    for (const wire::ApiInfo& api : wire::apis()) {
      for (wire::Version version = api.versions().first; version <= api.versions().last; ++version) {
        const std::string whole = random_frame(api, version, prng);
        const std::string name = name_of(api, version);
        // Requests that are not served are not decoded, so cutting them in their first bytes is enough.
        const bool served = find_supported_api(api.key) != nullptr;
        const size_t end = served ? whole.size() : std::min<size_t>(whole.size(), 24);
        for (size_t size = wire::kFramePrefixSize; size < end; ++size) {
          expect_end_of(shortened(whole, size), name + " shortened to " + std::to_string(size));
        }
        if (version != api.versions().last) continue;
        for (size_t size = 0; size < end; ++size) {
          expect_end_after(whole.substr(0, size), name + " cut off after " + std::to_string(size));
        }
      }
      ASSERT_FALSE(HasFailure());
      expect_alive();
    }
    drain_all();
    if (pass == 0) before = node().resident_size();
  }
  EXPECT_GT(ended(), 20'000U);
  node().expect_resident_below(before + kMemoryGrowthMax);
}

TEST_F(HostileSockets, survive_unknown_keys_and_versions) {
  constexpr wire::Version kVersions[] = {INT16_MIN, -1, 0, 1, 5, 12, 20, 99, INT16_MAX};
  std::vector<int16_t> keys{INT16_MIN, INT16_MAX, 1000, -1000};
  for (int16_t key = -3; key < 130; ++key) keys.push_back(key);
  for (const int16_t key : keys) {
    const SupportedApi* served = find_supported_api(key);
    for (const wire::Version version : kVersions) {
      if (served != nullptr && served->api().versions().contains(version)) continue;
      for (const size_t size : {0, 1, 7, 100}) {
        expect_end_of(frame_of(key, version, std::string(size, '\0')),
                      "key " + std::to_string(key) + " v" + std::to_string(version));
      }
    }
  }
}

// Puts 2^31-1 wherever a count or a length can be, followed by nothing or by some zeros. The node must not allocate
// memory for bytes that have not arrived.
TEST_F(HostileSockets, survive_huge_counts) {
  constexpr std::string_view kCounts[] = {std::string_view("\x7f\xff\xff\xff", 4), "\xff\xff\xff\xff\x07",
                                          "\xff\xff\xff\xff\x0f"};
  size_t before = 0;
  for (int pass = 0; pass < 2; ++pass) {
    Prng prng(18);
    for (const SupportedApi& served : supported_apis()) {
      const wire::ApiInfo& api = served.api();
      for (const wire::Version version : {api.versions().first, api.versions().last}) {
        const std::string whole = random_frame(api, version, prng);
        const std::string what = "a large number in " + name_of(api, version) + " at ";
        for (size_t at = body_begin(api, version); at < whole.size(); ++at) {
          const std::string frame = whole.substr(0, at) + std::string(kCounts[at % std::size(kCounts)]);
          expect_end_of(shortened(frame, frame.size()), what + std::to_string(at));
          const std::string longer = frame + std::string(1000, '\0');
          offer(shortened(longer, longer.size()), what + std::to_string(at));
        }
      }
      ASSERT_FALSE(HasFailure());
      expect_alive();
    }
    drain_all();
    if (pass == 0) before = node().resident_size();
  }
  node().expect_resident_below(before + kMemoryGrowthMax);
}

}  // namespace
}  // namespace ottla
