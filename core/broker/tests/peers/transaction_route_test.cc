// Transactions whose coordinator and whose partitions are on different nodes. The test plays the other node.
#include "core/broker/transactions/transaction_router.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/partitions/coordinator_shards.h"
#include "core/broker/tests/peers/other_node_testing.h"
#include "core/foundation/model/limits/peers.h"

namespace ottla::transaction_route_test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr wire::Version kV2 = 12;  // the version of Produce that adds its partitions

// --- The coordinator is here, and a partition there

class MarkersElsewhere : public testing::Test {
 protected:
  MarkersElsewhere() {
    host.create_on_peer("far");
    producer = host.init("id");
  }
  void end() {
    EXPECT_EQ(host.add("id", producer, "far"), ErrorCode::none);
    EXPECT_EQ(host.end("id", producer, true), ErrorCode::none);
  }
  // Adding to a transaction is refused until the last one has its markers.
  bool is_complete() { return host.add("id", producer, "a") == ErrorCode::none; }
  void respond(const PeerMessage& request, ErrorCode error) {
    host.send_to_broker({.correlation_id = request.correlation_id, .what = TransactionCheckResult{.errors = {error}}});
  }

  TwoNodeHost host;
  ProducerIdAndEpoch producer;
};

TEST_F(MarkersElsewhere, are_sent_to_the_leader_in_its_epoch) {
  end();
  const PeerMessage request = host.take_message();
  const auto& wanted = std::get<WriteMarkersRequest>(request.what);
  EXPECT_THAT(wanted.markers.partitions, ElementsAre(TopicPartition{"far", PartitionIndex(0)}));
  EXPECT_THAT(wanted.leader_epochs, ElementsAre(host.partition("far").leader_epoch));
  EXPECT_TRUE(wanted.markers.commit);
  EXPECT_EQ(wanted.markers.producer, producer);
  EXPECT_FALSE(is_complete());
  respond(request, ErrorCode::none);
  EXPECT_TRUE(is_complete());
}

TEST_F(MarkersElsewhere, are_not_resent_while_the_link_is_open) {
  end();
  const PeerMessage request = host.take_message();
  host.pass(Duration::from_s(100));
  EXPECT_THAT(host.take_messages(), IsEmpty());
  EXPECT_FALSE(is_complete());
  respond(request, ErrorCode::none);
  EXPECT_TRUE(is_complete());
}

TEST_F(MarkersElsewhere, are_resent_when_the_link_is_gone) {
  end();
  const PeerMessage lost = host.take_message();
  host.renew_link();
  host.pass(Duration::from_s(1));
  const PeerMessage request = host.take_message();
  respond(lost, ErrorCode::none);
  EXPECT_FALSE(is_complete()) << "a response to a request that has ended";
  respond(request, ErrorCode::none);
  EXPECT_TRUE(is_complete());
}

TEST_F(MarkersElsewhere, are_resent_in_the_next_epoch_of_the_leader) {
  end();
  const PeerMessage refused = host.take_message();
  host.renew_leadership();
  respond(refused, ErrorCode::fenced_leader_epoch);
  host.pass(Duration::from_s(1));
  const PeerMessage request = host.take_message();
  const LeaderEpoch now = host.partition("far").leader_epoch;
  EXPECT_GT(now, std::get<WriteMarkersRequest>(refused.what).leader_epochs[0]);
  EXPECT_THAT(std::get<WriteMarkersRequest>(request.what).leader_epochs, ElementsAre(now));
  respond(request, ErrorCode::none);
  EXPECT_TRUE(is_complete());
}

TEST_F(MarkersElsewhere, are_sent_in_small_messages) {
  constexpr int32_t kCount = 250;
  host.create_on_peer("wide", kCount);
  std::vector<int32_t> indexes;
  for (int32_t index = 0; index < kCount; ++index) indexes.push_back(index);
  EXPECT_EQ(host.add("id", producer, "wide", indexes), ErrorCode::none);
  EXPECT_EQ(host.end("id", producer, false), ErrorCode::none);
  size_t count = 0;
  for (const PeerMessage& request : host.take_messages()) {
    const size_t partition_count = std::get<WriteMarkersRequest>(request.what).markers.partitions.size();
    EXPECT_LE(partition_count, limits::kPeerPartitionsMax);
    count += partition_count;
    host.send_to_broker({.correlation_id = request.correlation_id,
                         .what = TransactionCheckResult{.errors = std::vector(partition_count, ErrorCode::none)}});
  }
  EXPECT_EQ(count, static_cast<size_t>(kCount));
  EXPECT_TRUE(is_complete());
}

// --- The other node sends checks to the coordinator here

class CoordinatorHere : public MarkersElsewhere {
 protected:
  TransactionCheckResult check(bool adds, const std::string& topic) {
    TransactionCheck check{.id = "id", .producer = producer, .adds = adds, .partitions = {{topic, PartitionIndex(0)}}};
    host.send_to_broker({.correlation_id = 7, .timeout = Duration::from_s(1), .what = std::move(check)});
    const PeerMessage response = host.take_message();
    EXPECT_EQ(response.correlation_id, 7U);
    return std::get<TransactionCheckResult>(response.what);
  }
};

TEST_F(CoordinatorHere, verifies_and_adds_partitions_for_another_node) {
  EXPECT_THAT(check(false, "far").errors, ElementsAre(ErrorCode::transaction_abortable));
  EXPECT_THAT(check(true, "far").errors, ElementsAre(ErrorCode::none));
  const TransactionCheckResult verified = check(false, "far");
  EXPECT_THAT(verified.errors, ElementsAre(ErrorCode::none));
  EXPECT_EQ(verified.coordinator_epoch, host.partition("__transaction_state").leader_epoch);
  producer.epoch = producer.epoch + 1;
  EXPECT_THAT(check(true, "far").errors, ElementsAre(ErrorCode::producer_fenced));
}

// It would take such a partition for a deleted one when it ends the transaction.
TEST_F(CoordinatorHere, adds_no_partition_that_this_node_does_not_know_yet) {
  EXPECT_THAT(check(true, "new").errors, ElementsAre(ErrorCode::coordinator_not_available));
}

TEST_F(CoordinatorHere, does_not_respond_on_a_later_link) {
  host.jobs_run = false;
  host.send_to_broker(
      {.correlation_id = 7,
       .what = TransactionCheck{
           .id = "id", .producer = producer, .adds = true, .partitions = {{"far", PartitionIndex(0)}}}});
  host.renew_link();
  host.jobs_run = true;
  host.run_jobs();
  EXPECT_THAT(host.take_messages(), IsEmpty());
}

// --- The partitions are here, and the coordinator there

class CoordinatorElsewhere : public testing::Test {
 protected:
  CoordinatorElsewhere() {
    host.delete_topic("__transaction_state");
    host.create_on_peer("__transaction_state");
  }
  void send(wire::Version version, int32_t sequence = 0) {
    SinglePartitionProduce produce(
        "a", 0,
        make_batch(
            {.producer = producer.producer, .epoch = producer.epoch, .sequence = sequence, .transactional = true}));
    produce.request.transactional_id = wire::String(std::string_view(id));
    produce.request.timeout_ms = 30'000;
    host.send(host.client, produce.request, version);
  }
  ErrorCode produce_error() {
    return error_from_wire(only(host.receive<wire::ProduceResponse>(host.client)).error_code);
  }
  void respond(const PeerMessage& request, ErrorCode error, LeaderEpoch epoch = LeaderEpoch(5)) {
    host.send_to_broker({.correlation_id = request.correlation_id,
                         .what = TransactionCheckResult{.errors = {error}, .coordinator_epoch = epoch}});
  }
  PeerMessage markers(const std::string& topic, LeaderEpoch leader_epoch, LeaderEpoch coordinator = LeaderEpoch(5)) {
    return {.correlation_id = 9,
            .what = WriteMarkersRequest{.markers = {.producer = producer,
                                                    .commit = true,
                                                    .coordinator_epoch = coordinator,
                                                    .partitions = {{topic, PartitionIndex(0)}}},
                                        .leader_epochs = {leader_epoch}}};
  }
  ErrorCode mark(const std::string& topic, LeaderEpoch leader_epoch, LeaderEpoch coordinator = LeaderEpoch(5)) {
    host.send_to_broker(markers(topic, leader_epoch, coordinator));
    const PeerMessage response = host.take_message();
    EXPECT_EQ(response.correlation_id, 9U);
    return std::get<TransactionCheckResult>(response.what).errors.at(0);
  }

  TwoNodeHost host;
  std::string id = "i";
  ProducerIdAndEpoch producer{ProducerId(77), ProducerEpoch(3)};
};

TEST_F(CoordinatorElsewhere, verifies_before_the_first_record) {
  for (const bool adds : {false, true}) {
    producer.producer = ProducerId(adds ? 78 : 77);
    send(adds ? kV2 : 11);
    const PeerMessage request = host.take_message();
    const auto& check = std::get<TransactionCheck>(request.what);
    EXPECT_EQ(check.id, id);
    EXPECT_EQ(check.producer, producer);
    EXPECT_EQ(check.adds, adds);
    EXPECT_THAT(check.partitions, ElementsAre(TopicPartition{"a", PartitionIndex(0)}));
    EXPECT_FALSE(host.has_response(host.client));
    respond(request, ErrorCode::none);
    EXPECT_EQ(produce_error(), ErrorCode::none);
    send(adds ? kV2 : 11, 1);
    EXPECT_THAT(host.take_messages(), IsEmpty()) << "the partition knows the transaction";
    EXPECT_EQ(produce_error(), ErrorCode::none);
  }
}

TEST_F(CoordinatorElsewhere, has_its_refusals_translated_for_producers) {
  const std::pair<ErrorCode, ErrorCode> cases[] = {
      {ErrorCode::producer_fenced, ErrorCode::invalid_producer_epoch},
      {ErrorCode::transaction_abortable, ErrorCode::transaction_abortable},
      {ErrorCode::not_coordinator, ErrorCode::not_enough_replicas},
      {ErrorCode::coordinator_load_in_progress, ErrorCode::not_enough_replicas},
      {ErrorCode::concurrent_transactions, ErrorCode::not_enough_replicas},
  };
  for (const auto& [reported, expected] : cases) {
    send(11);
    respond(host.take_message(), reported);
    EXPECT_EQ(produce_error(), expected) << error_name(reported);
  }
}

// The client repeats its batch, and this node sends a new check.
TEST_F(CoordinatorElsewhere, may_time_out_or_lose_its_link) {
  send(11);
  host.take_message();
  host.renew_link();
  EXPECT_EQ(produce_error(), ErrorCode::not_enough_replicas);
  send(11);
  const PeerMessage late = host.take_message();
  host.pass(Duration::from_s(3));
  EXPECT_EQ(produce_error(), ErrorCode::not_enough_replicas);
  respond(late, ErrorCode::none);
  EXPECT_THAT(host.read("a", false), IsEmpty());
}

TEST_F(CoordinatorElsewhere, may_confirm_a_retry_after_the_check_of_the_first_attempt_has_timed_out) {
  send(11);
  host.take_message();
  host.pass(Duration::from_ms(1'500));
  host.take_messages();
  host.client = host.connect();
  send(11);
  const PeerMessage retry = host.take_message();
  host.pass(Duration::from_s(1));
  respond(retry, ErrorCode::none);
  EXPECT_EQ(produce_error(), ErrorCode::none);
  EXPECT_THAT(host.read("a", false), ElementsAre("value"));
}

// A coordinator that was replaced still considers the transaction open. A batch written on its approval would
// belong to a transaction that nobody ends.
TEST_F(CoordinatorElsewhere, is_fenced_once_a_newer_one_has_ended_a_transaction) {
  ASSERT_EQ(mark("a", host.partition("a").leader_epoch, LeaderEpoch(6)), ErrorCode::none);
  send(11);
  respond(host.take_message(), ErrorCode::none, LeaderEpoch(5));
  EXPECT_EQ(produce_error(), ErrorCode::not_enough_replicas);
  send(11);
  respond(host.take_message(), ErrorCode::none, LeaderEpoch(6));
  EXPECT_EQ(produce_error(), ErrorCode::none);
}

// A request about many partitions goes in parts. The result for one of them may be stale, whatever happens to the
// others.
TEST_F(CoordinatorElsewhere, names_its_epoch_even_if_a_part_of_its_response_is_lost) {
  SettingValues settings(SettingScope::node, SettingProfile::node);
  sim::SeededEntropy entropy(1);
  BrokerState broker(BrokerId(1), settings, host.log(), entropy);
  broker.image = host.broker().image();
  PeerRequests peers(broker.self, broker.now);
  TransactionRouter route(broker, peers, nullptr);
  TransactionCheck check{.id = id, .producer = producer, .partitions = {}};
  constexpr auto kInFirstPart = static_cast<int32_t>(limits::kPeerPartitionsMax);
  for (int32_t index = 0; index <= kInFirstPart; ++index) check.partitions.push_back({"a", PartitionIndex(index)});
  TransactionCheckResult response;
  ASSERT_TRUE(route.check(check, [&](const TransactionCheckResult& check_result) { response = check_result; }));
  std::vector<PeerEnvelope> request;
  peers.collect(request);
  ASSERT_EQ(request.size(), 2U);
  peers.receive(TwoNodeHost::kOther,
                {.correlation_id = request[0].message.correlation_id,
                 .what = TransactionCheckResult{.errors = std::vector(limits::kPeerPartitionsMax, ErrorCode::none),
                                                .coordinator_epoch = LeaderEpoch(5)}});
  peers.peer_closed(TwoNodeHost::kOther);
  ASSERT_EQ(response.errors.size(), limits::kPeerPartitionsMax + 1);
  EXPECT_EQ(response.errors.back(), ErrorCode::network_exception);
  EXPECT_EQ(response.coordinator_epoch, LeaderEpoch(5));
}

TEST_F(CoordinatorElsewhere, has_markers_written_in_the_present_epoch_of_the_leader) {
  host.cut_power();
  host.start_again();  // in the next epoch
  for (const std::string topic : {"a", "__consumer_offsets"}) {
    host.offset_of("any");  // the coordinator of groups is loaded at its first use
    const LeaderEpoch epoch = host.partition(topic).leader_epoch;
    EXPECT_EQ(mark(topic, epoch + 1), ErrorCode::unknown_leader_epoch) << topic;
    EXPECT_EQ(mark(topic, epoch + -1), ErrorCode::fenced_leader_epoch) << topic;
    EXPECT_EQ(mark(topic, epoch), ErrorCode::none) << topic;
  }
  EXPECT_EQ(mark("nowhere", LeaderEpoch(0)), ErrorCode::unknown_topic_or_partition);
}

// The coordinator retries on the next link. If the first request were still read after the second one was answered,
// it would end half of the next transaction.
TEST_F(CoordinatorElsewhere, has_no_marker_written_that_came_by_a_link_that_is_gone) {
  send(11);
  respond(host.take_message(), ErrorCode::none);
  ASSERT_EQ(produce_error(), ErrorCode::none);
  host.cut_power();
  host.start_again();
  host.jobs_run = false;  // the log is still being recovered
  host.send_to_broker(markers("a", host.partition("a").leader_epoch));
  host.renew_link();
  host.jobs_run = true;
  host.run_jobs();
  EXPECT_THAT(host.take_messages(), IsEmpty());
  EXPECT_THAT(host.read("a", true), IsEmpty());
  EXPECT_THAT(host.read("a", false), ElementsAre("value"));
  EXPECT_EQ(mark("a", host.partition("a").leader_epoch), ErrorCode::none);
  EXPECT_THAT(host.read("a", true), ElementsAre("value"));
}

}  // namespace
}  // namespace ottla::transaction_route_test
