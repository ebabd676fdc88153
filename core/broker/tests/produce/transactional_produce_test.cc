// Which transactional batches and offsets a broker accepts, and when they become visible.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/tests/coordinators/transactions_testing.h"

namespace ottla::transactional_produce_test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr wire::Version kV2 = 12;  // the version of Produce that adds its partitions

class TransactionalProduce : public testing::Test {
 protected:
  TransactionHost host;
};

TEST_F(TransactionalProduce, is_accepted_in_partitions_that_were_added) {
  ProducerIdAndEpoch producer = host.init("id");
  EXPECT_EQ(host.produce({"a", producer, 0, "too early"}), ErrorCode::transaction_abortable);
  EXPECT_EQ(host.produce({"a", producer, 0, "too early", "id", 10}), ErrorCode::invalid_txn_state);
  EXPECT_EQ(host.add("id", producer, "a"), ErrorCode::none);
  EXPECT_EQ(host.produce({"a", producer, 0, "one"}), ErrorCode::none);
  EXPECT_EQ(host.produce({"a", producer, 1, "two"}), ErrorCode::none);
  EXPECT_EQ(host.produce({"b", producer, 0, "not added"}), ErrorCode::transaction_abortable);
  EXPECT_THAT(host.read("a", true), IsEmpty());
  EXPECT_EQ(host.end("id", producer, true), ErrorCode::none);
  EXPECT_THAT(host.read("a", true), ElementsAre("one", "two"));
  EXPECT_EQ(host.produce({"a", producer, 2, "after the end"}), ErrorCode::transaction_abortable);
  EXPECT_THAT(host.read("a", false), ElementsAre("one", "two"));
}

TEST_F(TransactionalProduce, is_committed_or_aborted_with_its_transaction) {
  ProducerIdAndEpoch producer = host.init("id");
  int32_t sequence = 0;
  for (const bool commit : {false, true, false}) {
    host.add("id", producer, "a");
    host.add("id", producer, "b");
    EXPECT_EQ(host.produce({"a", producer, sequence, commit ? "yes" : "no"}), ErrorCode::none);
    EXPECT_EQ(host.produce({"b", producer, sequence, commit ? "yes" : "no"}), ErrorCode::none);
    ++sequence;
    EXPECT_EQ(host.end("id", producer, commit), ErrorCode::none);
  }
  EXPECT_THAT(host.read("a", true), ElementsAre("yes"));
  EXPECT_THAT(host.read("b", true), ElementsAre("yes"));
  EXPECT_THAT(host.read("a", false), ElementsAre("no", "yes", "no"));
}

TEST_F(TransactionalProduce, is_refused_from_a_fenced_producer) {
  const ProducerIdAndEpoch zombie = host.init("id");
  host.add("id", zombie, "a");
  EXPECT_EQ(host.produce({"a", zombie, 0, "lost"}), ErrorCode::none);
  ProducerIdAndEpoch producer;
  while (host.init("id", producer) == ErrorCode::concurrent_transactions) host.pass(Duration::from_ms(20));
  EXPECT_GT(producer.epoch, zombie.epoch);
  EXPECT_EQ(host.produce({"a", zombie, 1, "late"}), ErrorCode::invalid_producer_epoch);
  EXPECT_EQ(host.produce({"b", zombie, 0, "late"}), ErrorCode::invalid_producer_epoch);
  EXPECT_THAT(host.read("a", true), IsEmpty());
  EXPECT_EQ(host.produce({"a", {ProducerId(4711), ProducerEpoch(0)}, 0}), ErrorCode::invalid_producer_id_mapping);
  EXPECT_EQ(host.produce({"a", producer, 0, "value", "unknown id"}), ErrorCode::invalid_producer_id_mapping);
}

TEST_F(TransactionalProduce, v2_adds_its_partitions) {
  ProducerIdAndEpoch producer = host.init("id");
  EXPECT_EQ(host.produce({"a", producer, 0, "one", "id", kV2}), ErrorCode::none);
  EXPECT_EQ(host.produce({"b", producer, 0, "two", "id", kV2}), ErrorCode::none);
  const ProducerIdAndEpoch before = producer;
  EXPECT_EQ(host.end("id", producer, true, 5), ErrorCode::none);
  EXPECT_GT(producer.epoch, before.epoch);
  EXPECT_THAT(host.read("a", true), ElementsAre("one"));
  EXPECT_THAT(host.read("b", true), ElementsAre("two"));
  EXPECT_EQ(host.produce({"a", before, 1, "of the transaction that has ended", "id", kV2}),
            ErrorCode::invalid_producer_epoch);
  EXPECT_EQ(host.produce({"a", producer, 0, "next", "id", kV2}), ErrorCode::none);
  EXPECT_EQ(host.end("id", producer, false, 5), ErrorCode::none);
  EXPECT_THAT(host.read("a", true), ElementsAre("one"));
}

// The end of a transaction is answered when it is decided, so its markers may still be in flight when the next one
// begins.
TEST_F(TransactionalProduce, v2_waits_for_the_end_of_the_previous_transaction) {
  ProducerIdAndEpoch producer = host.init("id");
  host.produce({"a", producer, 0, "one", "id", kV2});
  host.disk().faults().add({.operation = IoOperation::write, .code = IoError::no_space, .path_contains = "a-0/"});
  EXPECT_EQ(host.end("id", producer, true, 5), ErrorCode::none);
  EXPECT_THAT(host.read("a", true), IsEmpty()) << "the disk has not taken the marker";
  const ErrorCode error = host.produce({"a", producer, 0, "two", "id", kV2});
  if (error != ErrorCode::none) {  // the coordinator took too long, and the client sends the batch again
    EXPECT_EQ(error, ErrorCode::not_enough_replicas);
    host.pass(Duration::from_s(1));
    EXPECT_EQ(host.produce({"a", producer, 0, "two", "id", kV2}), ErrorCode::none);
  }
  EXPECT_EQ(host.end("id", producer, true, 5), ErrorCode::none);
  host.pass(Duration::from_s(1));
  EXPECT_THAT(host.read("a", true), ElementsAre("one", "two"));
}

TEST_F(TransactionalProduce, is_stored_once_when_it_is_sent_again) {
  ProducerIdAndEpoch producer = host.init("id");
  for (int i = 0; i < 3; ++i) EXPECT_EQ(host.produce({"a", producer, 0, "one", "id", kV2}), ErrorCode::none);
  EXPECT_EQ(host.produce({"a", producer, 2, "gap", "id", kV2}), ErrorCode::out_of_order_sequence_number);
  host.end("id", producer, true, 5);
  EXPECT_THAT(host.read("a", true), ElementsAre("one"));
}

TEST_F(TransactionalProduce, v2_refuses_a_batch_that_overtakes_the_first_one) {
  ProducerIdAndEpoch producer = host.init("id");
  EXPECT_EQ(host.produce({"a", producer, 1, "two", "id", kV2}), ErrorCode::out_of_order_sequence_number);
  EXPECT_EQ(host.produce({"a", producer, 0, "one", "id", kV2}), ErrorCode::none);
  EXPECT_EQ(host.produce({"a", producer, 1, "two", "id", kV2}), ErrorCode::none);
  host.end("id", producer, true, 5);
  EXPECT_THAT(host.read("a", true), ElementsAre("one", "two"));
}

TEST_F(TransactionalProduce, is_checked_for_each_partition) {
  const ProducerIdAndEpoch producer = host.init("id");
  host.add("id", producer, "b");
  const std::string batch = make_batch({.producer = producer.producer, .epoch = producer.epoch, .transactional = true});
  std::vector<wire::ProduceRequest::Partition> partitions(1);
  partitions[0].records = wire::Records(BytesView::of(batch));
  std::vector<wire::ProduceRequest::Topic> topics(2);
  topics[0].name = "a";
  topics[1].name = "b";
  for (auto& topic : topics) topic.partition_data = partitions;
  wire::ProduceRequest request;
  request.transactional_id = wire::String("id");
  request.acks = -1;
  request.timeout_ms = 1000;
  request.topic_data = topics;
  const auto& response = host.call<wire::ProduceResponse>(host.client, request, 11);
  const auto error = [&](size_t topic) {
    return error_from_wire(response.responses[topic].partition_responses[0].error_code);
  };
  EXPECT_EQ(error(0), ErrorCode::transaction_abortable);
  EXPECT_EQ(error(1), ErrorCode::none);
}

TEST_F(TransactionalProduce, goes_on_after_a_restart_of_the_broker) {
  ProducerIdAndEpoch producer = host.init("id");
  host.add("id", producer, "a");
  host.produce({"a", producer, 0, "one"});
  host.cut_power();
  host.start_again();
  EXPECT_EQ(host.produce({"a", producer, 1, "two"}), ErrorCode::none);
  EXPECT_EQ(host.end("id", producer, true), ErrorCode::none);
  host.pass(Duration::from_s(1));
  EXPECT_THAT(host.read("a", true), ElementsAre("one", "two"));
}

// The request waits for the partition's log first, and then for the coordinator.
TEST_F(TransactionalProduce, v2_begins_in_a_partition_that_has_to_be_loaded) {
  host.init("id");
  host.stop();
  host.start_again();
  const ProducerIdAndEpoch producer = host.init("id");  // loads its coordinator
  const Instant before = host.now();
  EXPECT_EQ(host.produce({.topic = "a", .producer = producer, .version = 12}), ErrorCode::none);
  EXPECT_LT(host.now() - before, Duration::from_ms(500));
}

TEST_F(TransactionalProduce, ends_after_a_restart_if_its_end_was_decided) {
  ProducerIdAndEpoch producer = host.init("id");
  host.add("id", producer, "a");
  host.produce({"a", producer, 0, "one"});
  host.disk().faults().add(
      {.operation = IoOperation::write, .code = IoError::no_space, .permanent = true, .path_contains = "a-0/"});
  EXPECT_EQ(host.end("id", producer, true), ErrorCode::none);
  host.pass(Duration::from_ms(100));
  EXPECT_THAT(host.read("a", true), IsEmpty());
  host.cut_power();
  host.disk().faults().clear();
  host.start_again();
  host.pass(Duration::from_s(2));
  EXPECT_THAT(host.read("a", true), ElementsAre("one"));
}

TEST_F(TransactionalProduce, is_aborted_after_its_timeout) {
  ProducerIdAndEpoch producer;
  EXPECT_EQ(host.init("id", producer, 3000), ErrorCode::none);
  host.add("id", producer, "a");
  host.produce({"a", producer, 0, "given up"});
  const ProducerIdAndEpoch other = host.init("other");
  host.add("other", other, "a");
  host.produce({"a", other, 0, "behind it", "other"});
  ProducerIdAndEpoch quick = other;
  EXPECT_EQ(host.end("other", quick, true), ErrorCode::none);
  EXPECT_THAT(host.read("a", true), IsEmpty());
  host.pass(Duration::from_s(4));
  EXPECT_THAT(host.read("a", true), ElementsAre("behind it"));
  EXPECT_EQ(host.produce({"a", producer, 1, "late"}), ErrorCode::invalid_producer_epoch);
}

// --- Offsets of groups

TEST_F(TransactionalProduce, accepts_offsets_of_groups_that_were_added) {
  ProducerIdAndEpoch producer = host.init("id");
  EXPECT_EQ(host.commit_offset("g", producer, 10), ErrorCode::invalid_txn_state);
  EXPECT_EQ(host.commit_offset("g", producer, 10, 4), ErrorCode::transaction_abortable);
  EXPECT_EQ(host.add_offsets("id", producer, "g"), ErrorCode::none);
  EXPECT_EQ(host.commit_offset("g", producer, 10), ErrorCode::none);
  EXPECT_EQ(host.offset_of("g"), TransactionHost::kUnstable);
  EXPECT_EQ(host.end("id", producer, true), ErrorCode::none);
  EXPECT_EQ(host.offset_of("g"), 10);
  EXPECT_EQ(host.commit_offset("g", producer, 20, 4), ErrorCode::transaction_abortable) << "after the end";
  EXPECT_EQ(host.commit_offset("g", {ProducerId(-1), ProducerEpoch(-1)}, 20), ErrorCode::invalid_producer_id_mapping);
  EXPECT_EQ(host.commit_offset("g", {producer.producer, ProducerEpoch(-1)}, 20), ErrorCode::invalid_producer_epoch);
  EXPECT_EQ(host.commit_offset("g", producer, 20, 3, "unknown id"), ErrorCode::invalid_producer_id_mapping);
  EXPECT_EQ(host.offset_of("g"), 10);
}

TEST_F(TransactionalProduce, v2_adds_the_partition_of_the_groups_offsets) {
  ProducerIdAndEpoch producer = host.init("id");
  for (const auto& [commit, offset] : {std::pair(false, 10), std::pair(true, 20), std::pair(false, 30)}) {
    EXPECT_EQ(host.commit_offset("g", producer, offset, 5), ErrorCode::none);
    EXPECT_EQ(host.produce({"a", producer, 0, "beside", "id", kV2}), ErrorCode::none);
    EXPECT_EQ(host.offset_of("g"), TransactionHost::kUnstable);
    EXPECT_EQ(host.end("id", producer, commit, 5), ErrorCode::none);
    host.pass(Duration::from_ms(100));
    EXPECT_EQ(host.offset_of("g"), offset >= 20 ? std::optional<int64_t>(20) : std::nullopt);
  }
  EXPECT_THAT(host.read("a", true), ElementsAre("beside"));
  EXPECT_EQ(host.commit_offset("g", producer, 40, 6), ErrorCode::none);
}

TEST_F(TransactionalProduce, commits_offsets_with_the_transaction_after_a_restart) {
  ProducerIdAndEpoch producer = host.init("id");
  EXPECT_EQ(host.commit_offset("g", producer, 10, 5), ErrorCode::none);
  host.cut_power();
  host.start_again();
  EXPECT_EQ(host.offset_of("g"), TransactionHost::kUnstable);
  EXPECT_EQ(host.end("id", producer, true, 5), ErrorCode::none);
  host.pass(Duration::from_ms(100));
  EXPECT_EQ(host.offset_of("g"), 10);
  host.stop();
  host.start_again();
  EXPECT_EQ(host.offset_of("g"), 10);
}

}  // namespace
}  // namespace ottla::transactional_produce_test
