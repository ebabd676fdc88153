// Malformed requests of hostile clients: every API in every version cut at every byte, garbage, counts that claim
// billions of elements. Each request is answered or closes its connection, disturbs no other client, and leaves nothing
// in memory.
#include <gtest/gtest.h>
#include <malloc.h>

#include "core/broker/api/served.h"
#include "core/broker/tests/broker_testing.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/model/limits/connections.h"
#include "core/foundation/model/limits/requests.h"
#include "core/protocol/wire/frame.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/18_api_versions.h"
#include "core/protocol/wire/messages/60_describe_cluster.h"
#include "core/protocol/wire/tests/random_testing.h"

namespace ottla::hostile_test {
namespace {

// A frame with this body, whatever it is.
std::string frame_of(int16_t key, wire::Version version, BytesView body) {
  BytesBuffer frame;
  const size_t begin = wire::begin_frame(frame);
  OTTLA_ASSERT(wire::encode_request_header({key, version, 5, "hostile"}, frame).ok());
  frame.append(body);
  wire::end_frame(frame, begin);
  return std::string(frame.view().text());
}

std::string random_frame(const wire::ApiInfo& api, wire::Version version, Prng& prng) {
  wire::Arena arena;
  const wire::Message& message = api.request();
  void* request = arena.allocate(message.schema->size);
  message.schema->set_defaults(request);
  wire::random_message(message, version, prng, arena, request);
  BytesBuffer body;
  OTTLA_ASSERT(wire::encode(message, request, version, body).ok());
  return frame_of(api.key, version, body.view());
}

// The frame shortened to `size` bytes, with a matching prefix.
std::string cut(const std::string& frame, size_t size) {
  std::string shorter = frame.substr(0, size);
  store_be(reinterpret_cast<uint8_t*>(shorter.data()), static_cast<int32_t>(size - wire::kFramePrefixSize));
  return shorter;
}

// Logs little, because the lines are counted as memory too. Stops cleanly in the end.
class HostileHost : public BrokerHost {
 public:
  HostileHost() { log().set_min_level(LogLevel::warn); }
  ~HostileHost() { stop(); }
};

// Sends the frame on a connection of its own, and expects a response or the end of the connection within `timeout` of
// the broker's time.
void expect_an_end(BrokerHost& host, const std::string& frame, Duration timeout, const std::string& what) {
  const ConnectionId connection = host.connect();
  const bool responded = host.exchange(connection, BytesView::of(frame), timeout);
  EXPECT_TRUE(responded || host.closed(connection)) << what;
  host.disconnect(connection);
}

// An honest client that stays connected all the time.
void expect_alive(BrokerHost& host, ConnectionId bystander) {
  BytesBuffer body;
  ASSERT_TRUE(wire::encode(wire::DescribeClusterRequest(), 0, body).ok());
  EXPECT_TRUE(host.exchange(bystander, BytesView::of(frame_of(60, 0, body.view())), Duration()));
}

size_t memory_in_use() { return mallinfo2().uordblks; }

std::string name_of(const wire::ApiInfo& api, wire::Version version) {
  return std::string(api.name) + " v" + std::to_string(version);
}

TEST(Hostile, requests_cut_at_any_byte_are_answered_or_close_the_connection) {
  HostileHost host;
  const ConnectionId bystander = host.connect();
  size_t before = 0;
  size_t requests = 0;
  for (int round = 0; round < 3; ++round) {
    Prng prng(99);  // each round does the same
    for (const SupportedApi& served : supported_apis()) {
      const wire::ApiInfo& api = served.api();
      for (wire::Version version = api.versions().first; version <= api.versions().last; ++version) {
        const std::string whole = random_frame(api, version, prng);
        for (size_t size = wire::kFramePrefixSize; size < whole.size(); ++size) {
          ++requests;
          expect_an_end(host, cut(whole, size), Duration(), name_of(api, version) + " cut to " + std::to_string(size));
        }
      }
      expect_alive(host, bystander);
    }
    if (round == 0) before = memory_in_use();
  }
  EXPECT_GT(requests, 10'000U);
  EXPECT_LT(memory_in_use(), before + 1'000'000);
}

TEST(Hostile, an_unfinished_request_does_not_disturb_other_clients) {
  HostileHost host;
  const ConnectionId bystander = host.connect();
  Prng prng(3);
  std::vector<ConnectionId> waiting;
  for (const SupportedApi& served : supported_apis()) {
    const std::string whole = random_frame(served.api(), served.api().versions().last, prng);
    for (const size_t size : {size_t{1}, size_t{4}, size_t{11}, whole.size() - 1}) {
      waiting.push_back(host.connect());
      host.send_raw(waiting.back(), BytesView::of(whole).first(std::min(size, whole.size() - 1)));
      EXPECT_FALSE(host.has_response(waiting.back()));
    }
  }
  expect_alive(host, bystander);
  // In the end this connection is closed for being idle.
  host.jump_clock(Duration::from_s(601));
  for (const ConnectionId id : waiting) EXPECT_TRUE(host.closed(id));
  EXPECT_TRUE(host.closed(bystander));
}

TEST(Hostile, requests_with_random_content_are_answered_or_close_the_connection) {
  HostileHost host;
  const ConnectionId bystander = host.connect();
  Prng prng(12);
  for (const SupportedApi& served : supported_apis()) {
    const wire::ApiInfo& api = served.api();
    for (wire::Version version = api.versions().first; version <= api.versions().last; ++version) {
      for (int round = 0; round < 3; ++round) {
        // A fetch may ask to wait for 24 days, and Produce with acks=0 gets no response.
        const std::string frame = random_frame(api, version, prng);
        if (api.key == 0) {
          const ConnectionId connection = host.connect();
          host.exchange(connection, BytesView::of(frame), Duration::from_s(60));
          host.disconnect(connection);
          continue;
        }
        expect_an_end(host, frame, Duration::from_s(25 * 24 * 3600), name_of(api, version));
      }
    }
    if (host.closed(bystander)) continue;  // it was idle for days
    expect_alive(host, bystander);
  }
  expect_alive(host, host.connect());
}

TEST(Hostile, garbage_is_answered_or_closes_the_connection) {
  HostileHost host;
  Prng prng(31);
  const char fills[] = {'\x00', '\x01', '\x7f', '\x80', '\xff'};
  for (const SupportedApi& served : supported_apis()) {
    const wire::ApiInfo& api = served.api();
    for (wire::Version version = api.versions().first; version <= api.versions().last; ++version) {
      for (const char fill : fills) {
        if (api.key == 0 && fill == 0) continue;  // acks=0 gets no response
        // The bytes make counts of 2^31-1 and -1, endless varints, and nulls where none are allowed. Zeros are a valid
        // request of many APIs.
        expect_an_end(host, frame_of(api.key, version, BytesView::of(std::string(64, fill))), Duration::from_s(100),
                      name_of(api, version) + " filled with " + std::to_string(int{fill}));
      }
      std::string huge = "\x7f\xff\xff\xff";
      for (size_t i = 0; i < 60; ++i) huge += static_cast<char>(prng.next());
      expect_an_end(host, frame_of(api.key, version, BytesView::of(huge)), Duration::from_s(100),
                    name_of(api, version));
    }
  }
  expect_alive(host, host.connect());
}

TEST(Hostile, unknown_apis_and_versions_close_the_connection) {
  HostileHost host;
  Prng prng(4);
  for (int16_t key = -2; key < 200; ++key) {
    const SupportedApi* served = find_supported_api(key);
    for (const int number : {-1, 0, 50, 32767}) {
      const auto version = static_cast<wire::Version>(number);
      if (served != nullptr && served->takes(version)) continue;
      const ConnectionId connection = host.connect();
      host.send_raw(connection, BytesView::of(frame_of(key, version, {})));
      EXPECT_TRUE(host.closed(connection)) << key << " v" << version;
      EXPECT_TRUE(host.received(connection).empty());
      host.disconnect(connection);
    }
  }
}

TEST(Hostile, large_claimed_sizes_take_no_memory) {
  HostileHost host;
  const size_t before = memory_in_use();
  std::vector<ConnectionId> connections;
  for (size_t i = 0; i < 200; ++i) {
    connections.push_back(host.connect());
    std::string prefix(4, '\0');
    store_be(reinterpret_cast<uint8_t*>(prefix.data()), int32_t{100 * 1024 * 1024 - 1});
    host.send_raw(connections.back(), BytesView::of(prefix + std::string("\x00\x00\x00\x0c", 4)));
  }
  EXPECT_LT(memory_in_use(), before + connections.size() * 64 * 1024);
  for (const int32_t size : {-1, INT32_MIN, INT32_MAX, 100 * 1024 * 1024 + 1}) {
    const ConnectionId connection = host.connect();
    std::string prefix(4, '\0');
    store_be(reinterpret_cast<uint8_t*>(prefix.data()), size);
    host.send_raw(connection, BytesView::of(prefix));
    EXPECT_TRUE(host.closed(connection)) << size;
  }
}

// Each name takes the loop's time, even if nothing has that name.
TEST(Hostile, a_request_with_too_many_names_is_refused) {
  HostileHost host;
  std::vector<wire::MetadataRequest::Topic> topics(
      limits::request_elements_max(host.broker().image()->partition_count()) + 1);
  for (auto& topic : topics) topic.name = "a";
  wire::MetadataRequest request;
  for (const bool one_less : {false, true}) {  // the second creates the topic, which raises the limit
    request.topics = std::span(topics).first(topics.size() - (one_less ? 1 : 0));
    BytesBuffer body;
    ASSERT_TRUE(wire::encode(request, 1, body).ok());
    const ConnectionId connection = host.connect();
    EXPECT_EQ(host.exchange(connection, BytesView::of(frame_of(3, 1, body.view())), Duration::from_s(60)), one_less);
    EXPECT_EQ(host.closed(connection), !one_less);
    host.disconnect(connection);
  }
}

TEST(Hostile, ten_million_unknown_tags_are_refused_and_take_no_memory) {
  HostileHost host;
  std::string body;
  const auto varint = [&](uint32_t value) {
    for (; value >= 0x80; value >>= 7) body += static_cast<char>(value | 0x80);
    body += static_cast<char>(value);
  };
  body +=
      "\x02"
      "a"
      "\x02"
      "b";  // software name and version
  constexpr uint32_t kTags = 10'000'000;
  varint(kTags);
  body.reserve(kTags * size_t{5});
  for (uint32_t tag = 0; tag < kTags; ++tag) {
    varint(tag);
    body += '\0';
  }
  const std::string frame = frame_of(18, 3, BytesView::of(body));
  const size_t before = memory_in_use();
  const ConnectionId connection = host.connect();
  host.send_raw(connection, BytesView::of(frame));
  EXPECT_TRUE(host.closed(connection));
  EXPECT_TRUE(host.received(connection).empty());
  host.disconnect(connection);
  expect_alive(host, host.connect());
  EXPECT_LT(memory_in_use(), before + limits::kPooledBlockBytesMax + 1'000'000);  // the pool of buffers keeps some
}

}  // namespace
}  // namespace ottla::hostile_test
