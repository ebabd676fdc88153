// Share-partitions whose leader, coordinator and dead letters are on different nodes. The test plays the other nodes.
#include "core/broker/groups/group_module.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/shares/share_state_router.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/tests/api/handler_testing.h"
#include "core/broker/tests/peers/other_node_testing.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/90_describe_share_group_offsets.h"
#include "core/protocol/wire/messages/91_alter_share_group_offsets.h"
#include "core/protocol/wire/records/metadata_topics.h"

namespace ottla::share_route_test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

class ShareCoordinatorElsewhere : public testing::Test {
 protected:
  ShareCoordinatorElsewhere() {
    for (const int32_t id : {1, 2, 3}) broker.add_broker({.id = id});
    offsets_topic = broker.add_topic(kOffsetsTopic, 1, {2, 3});
  }
  void save() {
    states.save({"g", TopicId(), PartitionIndex(0)}, ShareToken(1), 1, {},
                [this](ErrorCode error) { results.push_back(error); });
  }
  std::vector<PeerEnvelope> sent_after(int64_t ms) {
    broker.pass(Duration::from_ms(ms));
    while (router.next_deadline() <= broker.services.now) router.turn();
    std::vector<PeerEnvelope> sent;
    peers.collect(sent);
    return sent;
  }
  void respond(const PeerEnvelope& request, ErrorCode error = ErrorCode::none) {
    LeaderResponse response;
    response.outcomes.assign(std::get<ShareStateRequest>(request.message.what).operations.size(), {error});
    peers.receive(request.to, {.correlation_id = request.message.correlation_id, .what = response});
    EXPECT_THAT(sent_after(0), IsEmpty());
  }

  Handlers broker;
  PeerRequests& peers = *broker.services.peer_requests;
  LeaderRouter& router = broker.services.partitions->leaders;
  ShareStateRouter states{broker.services, router, broker.services.groups->coordinators};
  TopicId offsets_topic;
  std::vector<ErrorCode> results;
};

TEST_F(ShareCoordinatorElsewhere, the_saves_of_a_turn_share_messages) {
  for (int i = 0; i < 250; ++i) save();
  const auto sent = sent_after(0);
  EXPECT_THAT(sent, SizeIs(3));
  for (const PeerEnvelope& request : sent) respond(request);
  EXPECT_EQ(results, std::vector(250, ErrorCode::none));
  EXPECT_EQ(router.next_deadline(), Instant::never());
}

TEST_F(ShareCoordinatorElsewhere, a_save_follows_the_coordinator_at_once_and_waits_for_its_load) {
  save();
  const PeerEnvelope first = sent_after(0).at(0);
  wire::PartitionChangeRecord change;
  change.topic_id = offsets_topic;
  change.partition_id = 0;
  change.leader = 3;
  RecordList records;
  records.add(change);
  broker.apply(records);
  router.on_new_image();
  const PeerEnvelope second = sent_after(0).at(0);
  EXPECT_EQ(second.to, BrokerId(3));
  respond(first, ErrorCode::fenced_state_epoch);
  respond(second, ErrorCode::coordinator_load_in_progress);
  respond(sent_after(5).at(0));
  EXPECT_THAT(results, ElementsAre(ErrorCode::none));
}

TEST_F(ShareCoordinatorElsewhere, a_save_is_repeated_on_a_new_link_until_its_timeout_but_not_after_a_refusal) {
  save();
  respond(sent_after(0).at(0), ErrorCode::fenced_state_epoch);
  save();
  EXPECT_THAT(sent_after(0), SizeIs(1));
  peers.peer_closed(BrokerId(2));
  EXPECT_THAT(sent_after(5), SizeIs(1));
  EXPECT_THAT(sent_after(4994), IsEmpty());
  EXPECT_THAT(results, SizeIs(1));
  EXPECT_THAT(sent_after(1), IsEmpty());
  EXPECT_THAT(results, ElementsAre(ErrorCode::fenced_state_epoch, ErrorCode::request_timed_out));
}

class ShareLeaderElsewhere : public testing::Test {
 protected:
  using Described = wire::DescribeShareGroupOffsetsResponse;

  ShareLeaderElsewhere() {
    using Request = wire::AlterShareGroupOffsetsRequest;
    host.create_on_peer("far");
    key = {"g", host.topic_id("far"), PartitionIndex(0)};
    const std::vector<Request::Partition> partitions{{0, 10}};
    const std::vector<Request::Topic> topics{{"far", partitions}};
    EXPECT_EQ(host.call_and_wait<wire::AlterShareGroupOffsetsResponse>(Request{"g", topics}, 0).error_code, 0);
  }
  void send(decltype(PeerMessage::what) what) { host.send_to_broker({.correlation_id = 7, .what = std::move(what)}); }
  void send_load() { send(ShareStateRequest{{{.key = key, .leader_epoch = LeaderEpoch(0)}}}); }
  void send_letters(const char* topic) {
    send(InternalProduceRequest{host.topic_id(topic), PartitionIndex(0),
                                Bytes::copy_of(BytesView::of(make_batch({.count = 9})))});
  }
  LeaderResponse::Outcome outcome() {
    host.pass(Duration::from_ms(50));
    return std::get<LeaderResponse>(host.take_message().what).outcomes.at(0);
  }
  // Returns the correlation id of the request for the log's bounds.
  uint64_t begin_describe() {
    const std::vector<wire::DescribeShareGroupOffsetsRequest::Group> groups{{"g", wire::null}};
    host.send(host.client, wire::DescribeShareGroupOffsetsRequest{groups}, 1);
    return host.take_message().correlation_id;
  }
  const Described::Partition& described() {
    return host.receive<Described>(host.client).groups[0].topics[0].partitions[0];
  }

  TwoNodeHost host;
  SharePartitionKey key;
};

TEST_F(ShareLeaderElsewhere, the_lag_comes_from_its_last_save_and_the_bounds_of_its_log) {
  send_load();
  const LeaderResponse::Outcome loaded = outcome();
  EXPECT_EQ(decode_share_snapshot(loaded.snapshot), ShareSnapshot{.next = Offset(10)});
  const ShareSnapshot snapshot{.next = Offset(30), .unfinished = {{Offset(12), Offset(20), 1}}, .dead_count = 2};
  send(ShareStateRequest{
      {{.key = key, .token = loaded.token, .sequence = 1, .snapshot = encode_share_snapshot(snapshot)}}});
  EXPECT_EQ(outcome().error, ErrorCode::none);
  host.send_to_broker({.correlation_id = begin_describe(), .what = EndOffsetsResponse{{Offset(100)}, {Offset(15)}}});
  const auto& partition = described();
  EXPECT_EQ(partition.start_offset, 12);
  EXPECT_EQ(partition.lag, 75);
  EXPECT_EQ(partition.ottla_unfinished, 5);
  EXPECT_EQ(partition.ottla_dead, 2);
}

TEST_F(ShareLeaderElsewhere, the_lag_is_unknown_if_it_does_not_respond) {
  begin_describe();
  host.pass(Duration::from_s(1));
  EXPECT_EQ(described().lag, -1);
  begin_describe();
  host.renew_link();
  EXPECT_EQ(described().lag, -1);
  begin_describe();  // it still waits when the broker is destroyed
}

TEST_F(ShareLeaderElsewhere, responses_wait_for_the_commit_and_end_with_their_link) {
  send_letters("a");
  EXPECT_EQ(outcome().error, ErrorCode::none);
  for (const bool keeps_link : {true, false}) {
    host.jobs_run = false;
    send_load();
    send_letters("a");
    EXPECT_THAT(host.take_messages(), IsEmpty());
    if (!keeps_link) host.renew_link();
    host.jobs_run = true;
    host.pass(Duration::from_ms(100));
    EXPECT_THAT(host.take_messages(), SizeIs(keeps_link ? 2 : 0));
  }
}

TEST_F(ShareLeaderElsewhere, dead_letters_obey_the_rules_of_their_topic) {
  send_letters("far");
  EXPECT_EQ(outcome().error, ErrorCode::not_leader_or_follower);
  send_letters("__consumer_offsets");
  EXPECT_EQ(outcome().error, ErrorCode::invalid_topic_exception);
  send(InternalProduceRequest{host.topic_id("a"), PartitionIndex(0),
                              Bytes::copy_of(BytesView::of(make_batch({.value = std::string(2 << 20, 'x')})))});
  EXPECT_EQ(outcome().error, ErrorCode::message_too_large);
}

}  // namespace
}  // namespace ottla::share_route_test
