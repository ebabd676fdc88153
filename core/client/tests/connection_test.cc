#include "core/client/network/connection.h"

#include <gtest/gtest.h>

#include "core/client/tests/fake_broker_testing.h"
#include "core/protocol/wire/messages/00_produce.h"
#include "core/protocol/wire/messages/03_metadata.h"

namespace ottla {
namespace {

using client_testing::FakeBroker;

constexpr Instant at(int64_t ms) { return Instant() + Duration::from_ms(ms); }

class Connection : public testing::Test {
 protected:
  // Takes everything that the connection sends, and returns the broker's responses.
  std::string exchange() {
    sent_ += connection_.take_output().view().text();
    std::string responses;
    while (sent_.size() >= 4) {
      const auto size = wire::frame_size(BytesView::of(sent_), 1 << 20).value();
      if (!size || sent_.size() < 4 + *size) break;
      responses += broker_.handle(BytesView::of(sent_).slice(4, *size)).view().text();
      sent_.erase(0, 4 + *size);
    }
    return responses;
  }
  void receive(std::string_view bytes) { connection_.received(BytesView::of(bytes), at(0)); }
  void open() {
    connection_.opened(at(0));
    for (int round = 0; round < 3 && !connection_.ready(); ++round) receive(exchange());
    ASSERT_TRUE(connection_.ready());
  }
  void send_metadata_request(int64_t now_ms = 0) {
    const auto version = connection_.version_for(wire::message_of<wire::MetadataRequest>());
    ASSERT_TRUE(version.has_value());
    ASSERT_TRUE(connection_.send(wire::MetadataRequest(), *version, at(now_ms), Duration::from_ms(100)));
  }
  std::vector<ErrorCode> errors() {
    std::vector<ErrorCode> found;
    ClientResponse response_frame;
    while (connection_.take_response(response_frame)) found.push_back(response_frame.error);
    return found;
  }

  FakeBroker broker_{1};
  ClientConnection connection_{{}};
  std::string sent_;
};

TEST_F(Connection, sends_api_versions_first_and_consumes_its_response) {
  open();
  EXPECT_EQ(connection_.version_for(wire::message_of<wire::MetadataRequest>()), wire::Version(13));
  EXPECT_EQ(connection_.version_for(wire::message_of<wire::MetadataRequest>(), 9), wire::Version(9));
  EXPECT_TRUE(errors().empty());
}

TEST_F(Connection, falls_back_to_the_version_of_an_older_broker) {
  broker_.api_versions_last = 2;
  open();
  EXPECT_EQ(broker_.requests, 2U);
}

TEST_F(Connection, returns_responses_in_order_however_the_bytes_are_split) {
  open();
  for (int i = 0; i < 3; ++i) send_metadata_request();
  for (const char byte : exchange()) receive({&byte, 1});
  EXPECT_EQ(errors(), (std::vector<ErrorCode>(3, ErrorCode::none)));
  EXPECT_EQ(connection_.in_flight_count(), 0U);
}

TEST_F(Connection, waits_for_the_throttle_time_and_extends_the_timeouts_of_requests_in_flight) {
  open();
  ASSERT_TRUE(connection_.send(wire::ProduceRequest(), 9, at(0)));
  for (int i = 0; i < 2; ++i) send_metadata_request();
  const auto respond = [&](auto response, wire::Version version, int32_t correlation_id, int32_t time_ms) {
    response.throttle_time_ms = time_ms;
    BytesBuffer frame;
    ASSERT_TRUE(wire::encode_response(response, version, correlation_id, frame).ok());
    receive(frame.view().text());
  };
  respond(wire::ProduceResponse(), 9, 1, 700);
  EXPECT_EQ(connection_.throttled_until(), at(700));
  EXPECT_EQ(connection_.next_deadline(), at(800));
  respond(wire::MetadataResponse(), 13, 2, 100'000);
  EXPECT_EQ(connection_.throttled_until(), at(30'000)) << "one request timeout at most";
  send_metadata_request(30'000);
  EXPECT_EQ(connection_.next_deadline(), at(100'100));
}

TEST_F(Connection, fails_every_request_in_flight_when_it_is_lost) {
  open();
  for (int i = 0; i < 2; ++i) send_metadata_request();
  connection_.closed();
  EXPECT_EQ(errors(), (std::vector<ErrorCode>(2, ErrorCode::transport)));
  EXPECT_TRUE(connection_.broken());
}

TEST_F(Connection, breaks_when_a_request_times_out) {
  open();
  send_metadata_request(0);
  send_metadata_request(50);
  EXPECT_EQ(connection_.next_deadline(), at(100));
  connection_.tick(at(99));
  EXPECT_FALSE(connection_.broken());
  connection_.tick(at(100));
  EXPECT_TRUE(connection_.broken());
  EXPECT_EQ(errors(), (std::vector<ErrorCode>{ErrorCode::timed_out, ErrorCode::transport}));
}

TEST_F(Connection, breaks_at_a_response_without_a_request) {
  open();
  receive(std::string_view("\0\0\0\4\0\0\0\7", 8));
  EXPECT_TRUE(connection_.broken());
}

TEST_F(Connection, breaks_at_a_wrong_correlation_id) {
  open();
  send_metadata_request();
  std::string response_frame = exchange();
  response_frame[7] ^= 1;  // the correlation id
  receive(response_frame);
  EXPECT_EQ(errors(), (std::vector<ErrorCode>{ErrorCode::malformed}));
  EXPECT_TRUE(connection_.broken());
}

TEST_F(Connection, breaks_at_a_frame_that_is_too_large) {
  open();
  send_metadata_request();
  receive(std::string_view("\x7f\xff\xff\xff", 4));
  EXPECT_TRUE(connection_.broken());
}

}  // namespace
}  // namespace ottla
