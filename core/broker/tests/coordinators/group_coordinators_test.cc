// What happens to requests before they reach a group coordinator.
#include "core/broker/groups/group_coordinators.h"

#include <gtest/gtest.h>

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "core/broker/tests/broker_testing.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/57_update_features.h"
#include "core/replication/replica/tests/replica_testing.h"
#include "core/sim/seeded_entropy.h"

namespace ottla::group_coordinators_test {
namespace {

struct WaitingCommit final : DelayedOperation {
  explicit WaitingCommit(std::vector<Wake>& record) : wakes(record) {}
  bool wake(Wake why, LogNumber) override {
    wakes.push_back(why);
    return true;
  }

  std::vector<Wake>& wakes;
};

// The client goes on at the new leader. If its commit stayed parked, it would run when this broker leads again, and
// overwrite newer commits.
TEST(GroupCoordinatorLoad, rejects_waiting_requests_when_the_leadership_ends) {
  const std::string topic(kOffsetsTopic);
  replica_testing::ReplicaWorld world(1);
  world.create_topic(topic, 1);
  world.ready(topic);
  // Broker 2 never gets the record. So it is not committed, and the load cannot end.
  world.assign(topic, 0, {1, 2}, {1, 2});
  ASSERT_TRUE(world.append(topic, 0, {"a"}).ok());

  std::vector<DelayedOperation::Wake> wakes;
  TurnBudget budget;
  Purgatory purgatory(budget);
  sim::SeededEntropy entropy(1);
  GroupCoordinators groups({.self = BrokerId(1),
                            .node = &world.node,
                            .replicas = &world.replicas(),
                            .purgatory = &purgatory,
                            .entropy = &entropy,
                            .sink = &world.lines},
                           world.now, world.wall);
  ImagePtr applied = MetadataImage::empty();
  const auto apply_image = [&] {
    groups.apply(world.image, *MetadataDelta::between(applied, world.image));
    applied = world.image;
  };
  const auto turn = [&] {
    world.settle();
    groups.tick(world.now, world.wall);
    groups.shards().turn();
  };

  apply_image();
  turn();
  ASSERT_TRUE(groups.find("group").loading);
  groups.shards().wake_after_load(purgatory.park(std::make_unique<WaitingCommit>(wakes), Instant::never(), {}));
  turn();
  ASSERT_TRUE(wakes.empty());

  // This broker keeps its replica, and so its coordinator.
  world.assign(topic, 0, {1, 2}, {1, 2}, 2);
  apply_image();
  turn();
  EXPECT_EQ(wakes, std::vector{DelayedOperation::Wake::completed}) << "the request still waits for the load";
  const GroupCoordinators::Access retried = groups.find("group");
  EXPECT_FALSE(retried.loading);
  EXPECT_EQ(retried.error, ErrorCode::not_coordinator);
}

template <class Request, class Response>
ErrorCode heartbeat_error(BrokerHost& host) {
  Request request;
  request.group_id = "g";
  return error_from_wire(host.call<Response>(host.connect(), request, Request::kApi.versions.last).error_code);
}

TEST(GroupProtocols, are_turned_off_by_the_setting_or_by_their_feature) {
  const auto consumer = heartbeat_error<wire::ConsumerGroupHeartbeatRequest, wire::ConsumerGroupHeartbeatResponse>;
  const auto streams = heartbeat_error<wire::StreamsGroupHeartbeatRequest, wire::StreamsGroupHeartbeatResponse>;
  BrokerHost host(BrokerHost::Settings{{"group.coordinator.rebalance.protocols", "classic,consumer"}});
  EXPECT_EQ(consumer(host), ErrorCode::not_coordinator) << "nobody has asked for a coordinator yet";
  EXPECT_EQ(streams(host), ErrorCode::unsupported_version);

  wire::UpdateFeaturesRequest::FeatureUpdate downgrade;
  downgrade.feature = "group.version";
  downgrade.upgrade_type = 2;
  wire::UpdateFeaturesRequest request;
  request.feature_updates = std::span(&downgrade, 1);
  ASSERT_EQ(host.call<wire::UpdateFeaturesResponse>(host.connect(), request, 2).error_code, 0);
  EXPECT_EQ(consumer(host), ErrorCode::unsupported_version);
}

}  // namespace
}  // namespace ottla::group_coordinators_test
