// Batches that are small, and large when they are decompressed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/partitions/batch_validator.h"
#include "core/broker/tests/broker_testing.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/limits/units.h"
#include "core/replication/replica/replica.h"

namespace ottla::expansion_test {
namespace {

using testing::HasSubstr;

class Expansion : public testing::Test {
 protected:
  Expansion() { host.create_topic("t", 1, {{"compression.type", "uncompressed"}}); }

  void send(size_t size, size_t batch_count, int16_t acks = -1) {
    SinglePartitionProduce produce(
        "t", 0, make_batch({.value = std::string(size, 'x'), .compression = CompressionType::zstd}), acks);
    const std::vector partitions(batch_count, produce.partitions[0]);
    produce.topics[0].partition_data = std::span(partitions);
    host.send(client = host.connect(), produce.request, 9);
    host.settle();
  }
  // The client closes its connection while the first job waits. Returns the number of records in the end.
  int64_t stored_after_leaving(int16_t acks) {
    send(1, 1);
    host.jobs_run = false;
    send(500'000, 10, acks);
    host.disconnect(client);
    host.pass(Duration::from_ms(100));
    host.jobs_run = true;
    host.pass(Duration::from_ms(100));
    return host.broker().replica(*host.broker().image()->find_topic("t"), PartitionIndex(0))->log().log_end().value();
  }

  BrokerHost host;
  ConnectionId client;
};

TEST_F(Expansion, batches_of_several_jobs_are_stored_in_their_order) {
  send(400'000, 10);
  int64_t offset = 0;
  for (const auto& partition : host.receive<wire::ProduceResponse>(client).responses[0].partition_responses)
    EXPECT_EQ(partition.base_offset, offset++);
  EXPECT_EQ(offset, 10);
}

TEST_F(Expansion, a_batch_that_would_exceed_the_largest_one_is_refused) {
  send(limits::kBatchSizeMax + 1, 1);
  EXPECT_EQ(only(host.receive<wire::ProduceResponse>(client)).error_code, code(ErrorCode::message_too_large));
}

TEST_F(Expansion, a_refusal_names_the_budget_and_the_log_names_the_user) {
  host.memory = MemoryBudget(MemoryBudget::kSizeMin);
  host.stop();
  host.start();
  send(3 * limits::kMiB, 1);
  EXPECT_THAT(std::string(only(host.receive<wire::ProduceResponse>(client)).error_message->view()),
              HasSubstr("ottla.memory.budget.bytes"));
  EXPECT_THAT(host.log().text(),
              testing::AllOf(HasSubstr("job_memory"), HasSubstr("User:ANONYMOUS"), HasSubstr("max_bytes=2796202")));
}

// The highest levels need many times the size of the records.
TEST(Conversion, uses_the_default_level_if_the_job_has_no_memory_for_a_higher_one) {
  std::string value;
  for (int i = 0; value.size() < 500'000; ++i) value += std::to_string(i * 7 % 1000) + std::to_string(i % 13);
  const auto converted_size = [&](int32_t level, MemoryBudget memory) {
    BatchToValidate input{.batch = Bytes::copy_of(BytesView::of(make_batch({.value = value}))),
                          .rules = {},
                          .now = TestBatch().timestamp,
                          .uncompressed_size_max = uncompressed_size_max(memory)};
    input.rules.batch_size_max = limits::kMiB;
    input.rules.compression = CompressionType::zstd;
    input.rules.compression_level = level;
    return BatchValidator().validate(input, BatchValidator::Where::background_job).value().batch.size();
  };
  EXPECT_LT(converted_size(19, MemoryBudget()), converted_size(3, MemoryBudget()));
  EXPECT_EQ(converted_size(19, MemoryBudget(MemoryBudget::kSizeMin)), converted_size(3, MemoryBudget()));
}

TEST_F(Expansion, the_work_ends_when_the_producer_has_gone) { EXPECT_EQ(stored_after_leaving(-1), 1); }
TEST_F(Expansion, a_producer_without_acks_may_go_at_once) { EXPECT_EQ(stored_after_leaving(0), 11); }

}  // namespace
}  // namespace ottla::expansion_test
