// The requests for transactions, sent to a whole broker.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/tests/broker_testing.h"
#include "core/coordinators/transaction/transaction_state.h"
#include "core/foundation/model/topic_name.h"
#include "core/metadata/features.h"
#include "core/protocol/wire/messages/10_find_coordinator.h"
#include "core/protocol/wire/messages/22_init_producer_id.h"
#include "core/protocol/wire/messages/24_add_partitions_to_txn.h"
#include "core/protocol/wire/messages/25_add_offsets_to_txn.h"
#include "core/protocol/wire/messages/26_end_txn.h"
#include "core/protocol/wire/messages/57_update_features.h"
#include "core/protocol/wire/messages/61_describe_producers.h"
#include "core/protocol/wire/messages/65_describe_transactions.h"
#include "core/protocol/wire/messages/66_list_transactions.h"

namespace ottla::transactions_test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;
using testing::UnorderedElementsAre;

struct Producer {
  int64_t id = -1;
  int16_t epoch = -1;
};

class TransactionRequests : public testing::Test {
 protected:
  TransactionRequests() {
    host.create_topic("t", 2);
    connect_client();
  }

  // Connects a client and has the coordinator loaded.
  void connect_client() {
    client = host.connect();
    wire::FindCoordinatorRequest request;
    request.key = "x";
    request.key_type = 1;
    EXPECT_EQ(host.call<wire::FindCoordinatorResponse>(client, request, 2).error_code, 0);
  }
  void finalize(int16_t level) {
    wire::UpdateFeaturesRequest::FeatureUpdate update;
    update.feature = kTransactionVersion;
    update.max_version_level = level;
    update.upgrade_type = level == 0 ? 2 : 1;
    wire::UpdateFeaturesRequest request;
    request.feature_updates = std::span(&update, 1);
    const auto& response = host.call<wire::UpdateFeaturesResponse>(client, request, 2);
    EXPECT_EQ(response.error_code, 0) << response.error_message->view();
    EXPECT_EQ(host.broker().image()->feature(kTransactionVersion), level);
  }

  const wire::InitProducerIdResponse& init(const char* id, wire::Version version = 5, Producer known = {},
                                           int32_t timeout_ms = 60'000) {
    wire::InitProducerIdRequest request;
    request.transactional_id = wire::String(id);
    request.transaction_timeout_ms = timeout_ms;
    request.producer_id = known.id;
    request.producer_epoch = known.epoch;
    return host.call<wire::InitProducerIdResponse>(client, request, version);
  }
  Producer given(const char* id, int32_t timeout_ms = 60'000) {
    const auto& response = init(id, 5, {}, timeout_ms);
    EXPECT_EQ(response.error_code, 0);
    return {response.producer_id, response.producer_epoch};
  }
  std::vector<int16_t> add(const char* id, Producer producer, const std::vector<std::pair<const char*, int32_t>>& what,
                           wire::Version version = 3, bool verify_only = false) {
    using Request = wire::AddPartitionsToTxnRequest;
    std::vector<Request::Topic> topics;
    for (const auto& [topic, index] : what) topics.push_back({topic, std::span(&index, 1)});
    Request request;
    request.v3_and_below_transactional_id = id;
    request.v3_and_below_producer_id = producer.id;
    request.v3_and_below_producer_epoch = producer.epoch;
    request.v3_and_below_topics = topics;
    Request::Transaction transaction;
    transaction.transactional_id = id;
    transaction.producer_id = producer.id;
    transaction.producer_epoch = producer.epoch;
    transaction.verify_only = verify_only;
    transaction.topics = topics;
    if (version >= 4) request.transactions = std::span(&transaction, 1);
    const auto& response = host.call<wire::AddPartitionsToTxnResponse>(client, request, version);
    EXPECT_EQ(response.error_code, 0);
    std::vector<int16_t> codes;
    const auto take = [&](const auto& results) {
      for (const auto& topic : results) {
        for (const auto& partition : topic.results_by_partition) codes.push_back(partition.partition_error_code);
      }
    };
    if (version < 4) {
      take(response.results_by_topic_v3_and_below);
    } else {
      EXPECT_EQ(response.results_by_transaction.size(), 1U);
      EXPECT_EQ(response.results_by_transaction[0].transactional_id.view(), id);
      take(response.results_by_transaction[0].topic_results);
    }
    return codes;
  }
  const wire::EndTxnResponse& end(const char* id, Producer producer, bool commits, wire::Version version = 4) {
    return host.call<wire::EndTxnResponse>(client, end_request(id, producer, commits), version);
  }
  static wire::EndTxnRequest end_request(const char* id, Producer producer, bool commits) {
    wire::EndTxnRequest request;
    request.transactional_id = id;
    request.producer_id = producer.id;
    request.producer_epoch = producer.epoch;
    request.committed = commits;
    return request;
  }
  const wire::DescribeTransactionsResponse::TransactionState& describe(const char* id) {
    const wire::String ids[] = {id};
    wire::DescribeTransactionsRequest request;
    request.transactional_ids = ids;
    return host.call<wire::DescribeTransactionsResponse>(client, request, 0).transaction_states[0];
  }
  std::string state(const char* id) { return std::string(describe(id).transaction_state.view()); }
  std::vector<std::pair<std::string, std::string>> list(const wire::ListTransactionsRequest& request = {},
                                                        wire::Version version = 1) {
    std::vector<std::pair<std::string, std::string>> listed;
    for (const auto& state : host.call<wire::ListTransactionsResponse>(client, request, version).transaction_states) {
      listed.emplace_back(state.transactional_id.view(), state.transaction_state.view());
    }
    return listed;
  }
  // The id and epoch of the producer that the partition remembers, or -1 for both.
  std::pair<int64_t, int32_t> marked(int32_t partition) {
    const int32_t indexes[] = {partition};
    wire::DescribeProducersRequest::Topic topic;
    topic.name = "t";
    topic.partition_indexes = indexes;
    wire::DescribeProducersRequest request;
    request.topics = std::span(&topic, 1);
    const auto& response = host.call<wire::DescribeProducersResponse>(client, request, 0).topics[0].partitions[0];
    EXPECT_EQ(response.error_code, 0);
    if (response.active_producers.empty()) return {-1, -1};
    return {response.active_producers[0].producer_id, response.active_producers[0].producer_epoch};
  }

  BrokerHost host;
  ConnectionId client;
};

TEST_F(TransactionRequests, lead_through_a_whole_transaction) {
  const Producer producer = given("x");
  EXPECT_EQ(state("x"), "Empty");
  EXPECT_THAT(add("x", producer, {{"t", 0}, {"t", 1}}), ElementsAre(0, 0));
  const auto& open = describe("x");
  EXPECT_EQ(open.transaction_state.view(), "Ongoing");
  EXPECT_EQ(open.producer_id, producer.id);
  EXPECT_EQ(open.producer_epoch, producer.epoch);
  EXPECT_EQ(open.transaction_timeout_ms, 60'000);
  EXPECT_EQ(open.transaction_start_time_ms, host.wall().ms());
  ASSERT_EQ(open.topics.size(), 1U);
  EXPECT_EQ(open.topics[0].partitions.size(), 2U);
  EXPECT_EQ(end("x", producer, true).error_code, 0);
  EXPECT_EQ(state("x"), "CompleteCommit");
  EXPECT_EQ(marked(0), (std::pair<int64_t, int32_t>(producer.id, producer.epoch)));
  EXPECT_EQ(marked(1), (std::pair<int64_t, int32_t>(producer.id, producer.epoch)));
  EXPECT_EQ(end("x", producer, true).error_code, 0);  // again
  EXPECT_EQ(end("x", producer, false).error_code, code(ErrorCode::invalid_txn_state));
}

TEST_F(TransactionRequests, of_v2_return_the_next_epoch) {
  Producer producer = given("x");
  for (const bool commits : {true, false}) {
    EXPECT_THAT(add("x", producer, {{"t", 1}}, 5), ElementsAre(0));
    const auto& response = end("x", producer, commits, 5);
    EXPECT_EQ(response.error_code, 0);
    EXPECT_EQ(response.producer_id, producer.id);
    EXPECT_EQ(response.producer_epoch, producer.epoch + 1);
    EXPECT_EQ(marked(1), (std::pair<int64_t, int32_t>(producer.id, producer.epoch + 1)));
    EXPECT_EQ(state("x"), commits ? "CompleteCommit" : "CompleteAbort");
    producer.epoch = response.producer_epoch;
  }
  const auto& refused = end("x", producer, true, 5);
  EXPECT_EQ(refused.error_code, code(ErrorCode::invalid_txn_state));
  EXPECT_EQ(refused.producer_id, -1);
  EXPECT_EQ(refused.producer_epoch, -1);
}

TEST_F(TransactionRequests, of_fenced_producers_get_the_error_of_their_version) {
  const Producer old = given("x");
  given("x");
  EXPECT_EQ(init("x", 4, old).error_code, code(ErrorCode::producer_fenced));
  EXPECT_EQ(init("x", 3, old).error_code, code(ErrorCode::invalid_producer_epoch));
  EXPECT_THAT(add("x", old, {{"t", 0}}, 2), ElementsAre(code(ErrorCode::producer_fenced)));
  EXPECT_THAT(add("x", old, {{"t", 0}}, 1), ElementsAre(code(ErrorCode::invalid_producer_epoch)));
  EXPECT_EQ(end("x", old, true, 2).error_code, code(ErrorCode::producer_fenced));
  EXPECT_EQ(end("x", old, true, 1).error_code, code(ErrorCode::invalid_producer_epoch));
  EXPECT_EQ(init("x", 5, {old.id, -1}).error_code, code(ErrorCode::invalid_request));
  EXPECT_EQ(init("").error_code, code(ErrorCode::invalid_request));
  EXPECT_EQ(init("x", 5, {}, 900'001).error_code, code(ErrorCode::invalid_transaction_timeout));
}

TEST_F(TransactionRequests, for_unknown_partitions_add_nothing) {
  const Producer producer = given("x");
  EXPECT_THAT(add("x", producer, {{"t", 0}, {"t", 2}, {"nowhere", 0}, {kOffsetsTopic.data(), 0}}),
              ElementsAre(code(ErrorCode::operation_not_attempted), code(ErrorCode::unknown_topic_or_partition),
                          code(ErrorCode::unknown_topic_or_partition), code(ErrorCode::topic_authorization_failed)));
  EXPECT_EQ(state("x"), "Empty");
  EXPECT_THAT(add("y", producer, {{"t", 0}}), ElementsAre(code(ErrorCode::invalid_producer_id_mapping)));
  EXPECT_EQ(end("y", producer, true).error_code, code(ErrorCode::invalid_producer_id_mapping));
  EXPECT_EQ(describe("y").error_code, code(ErrorCode::transactional_id_not_found));
  const wire::String twice[] = {"y", "x", "y", "x"};
  wire::DescribeTransactionsRequest request;
  request.transactional_ids = twice;
  const auto& response = host.call<wire::DescribeTransactionsResponse>(client, request, 0);
  ASSERT_EQ(response.transaction_states.size(), 2U);
  EXPECT_EQ(response.transaction_states[0].transactional_id.view(), "y");
  EXPECT_EQ(response.transaction_states[1].transactional_id.view(), "x");
}

TEST_F(TransactionRequests, of_brokers_verify_without_adding) {
  const Producer producer = given("x");
  EXPECT_THAT(add("x", producer, {{"t", 0}}, 4), ElementsAre(0));
  EXPECT_THAT(add("x", producer, {{"t", 0}, {"t", 1}}, 5, true),
              ElementsAre(0, code(ErrorCode::transaction_abortable)));
  EXPECT_THAT(add("x", producer, {{"t", 0}, {"t", 1}}, 4, true), ElementsAre(0, code(ErrorCode::invalid_txn_state)));
  EXPECT_EQ(describe("x").topics[0].partitions.size(), 1U);
}

// The group has no coordinator yet.
TEST_F(TransactionRequests, add_the_offsets_of_a_group) {
  const Producer producer = given("x");
  wire::AddOffsetsToTxnRequest request;
  request.transactional_id = "x";
  request.producer_id = producer.id;
  request.producer_epoch = producer.epoch;
  request.group_id = "g";
  EXPECT_EQ(host.call<wire::AddOffsetsToTxnResponse>(client, request, 3).error_code, 0);
  const auto& open = describe("x");
  ASSERT_EQ(open.topics.size(), 1U);
  EXPECT_EQ(open.topics[0].topic.view(), kOffsetsTopic);
  EXPECT_EQ(open.topics[0].partitions[0], 103 % 50);
  EXPECT_EQ(end("x", producer, true).error_code, 0);
  host.pass(Duration::from_ms(100));  // the marker loads the group's coordinator, and is sent again
  EXPECT_EQ(state("x"), "CompleteCommit");
  request.producer_id = 12345;
  EXPECT_EQ(host.call<wire::AddOffsetsToTxnResponse>(client, request, 3).error_code,
            code(ErrorCode::invalid_producer_id_mapping));
}

TEST_F(TransactionRequests, list_and_describe_transactions) {
  EXPECT_THAT(list(), IsEmpty());
  given("empty");
  const Producer open = given("open");
  add("open", open, {{"t", 0}});
  const Producer done = given("done");
  add("done", done, {{"t", 0}});
  end("done", done, false);
  EXPECT_THAT(list(),
              UnorderedElementsAre(Pair("empty", "Empty"), Pair("open", "Ongoing"), Pair("done", "CompleteAbort")));
  wire::ListTransactionsRequest request;
  const wire::String states[] = {"Ongoing", "Sleeping", "Empty"};
  request.state_filters = states;
  EXPECT_THAT(list(request), UnorderedElementsAre(Pair("open", "Ongoing"), Pair("empty", "Empty")));
  const auto& response = host.call<wire::ListTransactionsResponse>(client, request, 0);
  ASSERT_EQ(response.unknown_state_filters.size(), 1U);
  EXPECT_EQ(response.unknown_state_filters[0].view(), "Sleeping");
  request = {};
  const int64_t ids[] = {done.id, 99};
  request.producer_id_filters = ids;
  EXPECT_THAT(list(request), ElementsAre(Pair("done", "CompleteAbort")));
  request = {};
  request.duration_filter = 1000;
  EXPECT_THAT(list(request), IsEmpty());
  host.pass(Duration::from_ms(1500));
  EXPECT_THAT(list(request), ElementsAre(Pair("open", "Ongoing")));
  request = {};
  request.transactional_id_pattern = wire::String("(d|e).+");
  EXPECT_THAT(list(request, 2), UnorderedElementsAre(Pair("empty", "Empty"), Pair("done", "CompleteAbort")));
  request.transactional_id_pattern = wire::String("(");
  EXPECT_EQ(host.call<wire::ListTransactionsResponse>(client, request, 2).error_code,
            code(ErrorCode::invalid_regular_expression));
}

TEST_F(TransactionRequests, need_not_come_for_a_transaction_to_end) {
  for (const int16_t level : {int16_t{0}, kTransactionsV2}) {
    if (level != host.broker().image()->feature(kTransactionVersion)) finalize(level);
    const Producer producer = given("x", 5000);
    add("x", producer, {{"t", 0}});
    host.pass(Duration::from_ms(4900));
    EXPECT_EQ(state("x"), "Ongoing");
    host.pass(Duration::from_ms(200));
    EXPECT_EQ(state("x"), "CompleteAbort");
    EXPECT_EQ(marked(0), (std::pair<int64_t, int32_t>(producer.id, producer.epoch + 1)));
    EXPECT_THAT(add("x", producer, {{"t", 0}}), ElementsAre(code(ErrorCode::producer_fenced)));
  }
}

TEST_F(TransactionRequests, are_kept_across_restarts) {
  const Producer producer = given("x");
  add("x", producer, {{"t", 0}});
  for (int restart = 0; restart < 2; ++restart) {
    restart == 0 ? host.stop() : host.cut_power();
    host.start();
    connect_client();
    EXPECT_EQ(state("x"), "Ongoing");
    EXPECT_THAT(list(), ElementsAre(Pair("x", "Ongoing")));
  }
  const auto& response = end("x", producer, true, 5);
  EXPECT_EQ(response.producer_epoch, producer.epoch + 1);
  host.cut_power();
  host.start();
  connect_client();
  EXPECT_EQ(state("x"), "CompleteCommit");
  EXPECT_EQ(end("x", producer, true, 5).producer_epoch,
            producer.epoch + 1);  // as if the first response had been lost
}

// After a failover the coordinator has no block of producer ids, and the controller may be away.
TEST_F(TransactionRequests, of_a_known_id_wait_for_no_block_of_producer_ids) {
  const Producer before = given("x");
  host.stop();
  host.start();
  connect_client();
  const ProducerId next = host.broker().image()->next_producer_id();
  EXPECT_EQ(given("x").id, before.id);
  EXPECT_EQ(host.broker().image()->next_producer_id(), next);
}

// The power fails in any turn between the request and the last marker. An answered end of a transaction is carried out.
TEST_F(TransactionRequests, that_were_answered_are_carried_out_after_a_power_loss) {
  Producer producer = given("x");
  for (int turns = 0; turns < 12; ++turns) {
    SCOPED_TRACE(turns);
    ASSERT_THAT(add("x", producer, {{"t", 0}, {"t", 1}}), ElementsAre(0, 0));
    host.send(client, end_request("x", producer, true), 5);
    for (int turn = 0; turn < turns; ++turn) host.turn();
    const bool responded = host.has_response(client);
    host.cut_power();
    host.start();
    connect_client();
    host.pass(Duration::from_s(2));
    if (state("x") == "Ongoing") {
      EXPECT_FALSE(responded);
      EXPECT_EQ(end("x", producer, true, 5).error_code, 0);
    }
    EXPECT_EQ(state("x"), "CompleteCommit");
    EXPECT_EQ(marked(0), (std::pair<int64_t, int32_t>(producer.id, producer.epoch + 1)));
    EXPECT_EQ(marked(1), (std::pair<int64_t, int32_t>(producer.id, producer.epoch + 1)));
    ++producer.epoch;
  }
}

}  // namespace
}  // namespace ottla::transactions_test
