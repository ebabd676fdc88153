#include "core/broker/control/registration.h"

#include <gtest/gtest.h>

#include "core/metadata/delta.h"

namespace ottla::registration_test {
namespace {

// Keeps the requests that it gets.
class Controller final : public ControllerChannel {
 public:
  ControllerRequestId send(ControllerRequest request) override {
    requests.push_back(std::move(request));
    return ControllerRequestId(requests.size());
  }
  std::vector<ControllerRequest> requests;
};

class NoSink final : public LogSink {
 public:
  void write(LogLevel, std::string_view, std::span<const LogField>) override {}
  [[nodiscard]] bool is_enabled(LogLevel) const override { return false; }
};

class RegistrationTest : public testing::Test {
 protected:
  // Returns the message that is due at this time, if any.
  const ControllerRequest* turn(Duration after = Duration()) {
    now_ = now_ + after;
    const size_t before = controller_.requests.size();
    registration_.tick(now_, Timestamp::from_ms(0));
    registration_.turn(*image_, leader_);
    return controller_.requests.size() > before ? &controller_.requests.back() : nullptr;
  }
  const BrokerHeartbeat* heartbeat(Duration after = Duration()) {
    const ControllerRequest* request = turn(after);
    return request == nullptr ? nullptr : std::get_if<BrokerHeartbeat>(&request->what);
  }
  void respond(ControllerResponse response) {
    EXPECT_TRUE(registration_.on_response({ControllerRequestId(controller_.requests.size()), std::move(response)}));
  }
  void respond(HeartbeatResult taken) {
    ControllerResponse response;
    response.what = taken;
    respond(std::move(response));
  }
  void fail(ErrorCode error) {
    ControllerResponse response;
    response.error = error;
    respond(std::move(response));
  }
  // Registers and becomes unfenced.
  void join_cluster(Offset unfenced_end = Offset(0)) {
    ASSERT_NE(turn(), nullptr);
    ControllerResponse response;
    response.what = BrokerRegistered{BrokerId(1), 7};
    respond(std::move(response));
    ASSERT_NE(heartbeat(), nullptr);
    ControllerResponse taken;
    taken.what = HeartbeatResult{.caught_up = true, .fenced = false};
    taken.applied_end = unfenced_end;
    respond(std::move(taken));
    ASSERT_EQ(registration_.may_serve(*image_), image_->end() >= unfenced_end);
  }

  static constexpr Duration kInterval = Duration::from_ms(2000);
  Controller controller_;
  BrokerId leader_{2};
  NoSink sink_;
  ImagePtr image_ = MetadataImage::empty();
  Instant now_ = Instant() + Duration::from_s(1);
  static constexpr Duration kRegistrationTimeout = Duration::from_s(60);
  static RegisterBroker broker() {
    RegisterBroker registration;
    registration.directories = {Uuid{{1}}};
    return registration;
  }
  Registration registration_{broker(),
                             {.heartbeat_interval = kInterval, .registration_timeout = kRegistrationTimeout},
                             controller_,
                             sink_,
                             [](const ClockComparison&, Instant) {}};
};

// After a hand-over a node may know the new controller without ever having known none.
TEST_F(RegistrationTest, sends_a_heartbeat_to_a_new_controller_at_once) {
  join_cluster();
  EXPECT_EQ(heartbeat(), nullptr);
  leader_ = BrokerId(3);
  EXPECT_NE(heartbeat(), nullptr);
}

TEST_F(RegistrationTest, serves_only_when_its_own_image_has_it_unfenced) {
  join_cluster(Offset(9));
  EXPECT_FALSE(registration_.may_serve(*image_));
  MetadataDelta delta(image_);
  delta.advance_to(Offset(9), LeaderEpoch(1));
  EXPECT_TRUE(registration_.may_serve(**delta.finish()));
}

TEST_F(RegistrationTest, sends_heartbeats) {
  join_cluster();
  EXPECT_EQ(turn(kInterval - Duration::from_ms(1)), nullptr);
  const BrokerHeartbeat* beat = heartbeat(Duration::from_ms(1));
  ASSERT_NE(beat, nullptr);
  EXPECT_FALSE(beat->wants_shutdown);
  EXPECT_EQ(beat->epoch, 7);
}

TEST_F(RegistrationTest, waits_for_the_controlled_shutdown) {
  join_cluster();
  registration_.begin_controlled_shutdown();
  const BrokerHeartbeat* beat = heartbeat();
  ASSERT_NE(beat, nullptr);
  EXPECT_TRUE(beat->wants_shutdown);
  EXPECT_FALSE(registration_.may_stop());
  // Other brokers take over its partitions meanwhile.
  respond(HeartbeatResult{.caught_up = true, .fenced = false, .may_shut_down = false});
  EXPECT_FALSE(registration_.may_stop());
  beat = heartbeat(kInterval);
  ASSERT_NE(beat, nullptr);
  EXPECT_TRUE(beat->wants_shutdown);
  respond(HeartbeatResult{.caught_up = true, .fenced = false, .may_shut_down = true});
  EXPECT_TRUE(registration_.may_stop());
  EXPECT_EQ(turn(kInterval), nullptr) << "nothing is left to send";
  EXPECT_EQ(registration_.next_deadline(), Instant::never());
}

TEST_F(RegistrationTest, requests_shutdown_after_the_heartbeat_in_flight) {
  join_cluster();
  ASSERT_NE(heartbeat(kInterval), nullptr);
  registration_.begin_controlled_shutdown();
  EXPECT_EQ(turn(), nullptr);
  // This response would allow the stop, but it belongs to a message that did not ask for it.
  respond(HeartbeatResult{.caught_up = true, .fenced = false, .may_shut_down = true});
  EXPECT_FALSE(registration_.may_stop());
  const BrokerHeartbeat* beat = heartbeat();
  ASSERT_NE(beat, nullptr);
  EXPECT_TRUE(beat->wants_shutdown);
}

TEST_F(RegistrationTest, lets_a_broker_stop_at_once_that_has_not_registered) {
  registration_.begin_controlled_shutdown();
  EXPECT_TRUE(registration_.may_stop());
  EXPECT_EQ(turn(), nullptr);
}

TEST_F(RegistrationTest, retries_the_shutdown_request_only_where_that_can_help) {
  join_cluster();
  registration_.begin_controlled_shutdown();
  ASSERT_NE(heartbeat(), nullptr);
  fail(ErrorCode::not_controller);
  EXPECT_FALSE(registration_.may_stop());
  ASSERT_NE(heartbeat(kInterval), nullptr);
  fail(ErrorCode::kafka_storage_error);
  EXPECT_TRUE(registration_.may_stop());
}

TEST_F(RegistrationTest, a_replaced_broker_stops_and_never_registers_again) {
  join_cluster();
  ASSERT_NE(heartbeat(kInterval), nullptr);
  fail(ErrorCode::stale_broker_epoch);
  EXPECT_FALSE(registration_.error().empty());
  EXPECT_FALSE(registration_.may_serve(*image_));
  EXPECT_EQ(turn(Duration::from_s(100)), nullptr);
  EXPECT_EQ(registration_.next_deadline(), Instant::never());
  registration_.begin_controlled_shutdown();
  EXPECT_TRUE(registration_.may_stop());
}

TEST_F(RegistrationTest, a_broker_whose_id_is_taken_gives_up_after_a_time) {
  for (Duration tried; tried < kRegistrationTimeout; tried = tried + Duration::from_s(1)) {
    ASSERT_NE(turn(Duration::from_s(1)), nullptr);
    fail(ErrorCode::duplicate_broker_registration);
    ASSERT_TRUE(registration_.error().empty());
  }
  ASSERT_NE(turn(Duration::from_s(1)), nullptr);
  fail(ErrorCode::duplicate_broker_registration);
  EXPECT_FALSE(registration_.error().empty());
  EXPECT_EQ(turn(Duration::from_s(1)), nullptr);
}

TEST_F(RegistrationTest, a_broker_that_was_removed_registers_again) {
  join_cluster();
  ASSERT_NE(heartbeat(kInterval), nullptr);
  fail(ErrorCode::broker_id_not_registered);
  const ControllerRequest* request = turn(Duration::from_s(1));
  ASSERT_NE(request, nullptr);
  EXPECT_TRUE(std::holds_alternative<RegisterBroker>(request->what));
}

}  // namespace
}  // namespace ottla::registration_test
