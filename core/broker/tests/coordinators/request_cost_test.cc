// Requests about groups and transactions that are small and could be expensive.
#include <gtest/gtest.h>

#include "core/broker/tests/coordinators/transactions_testing.h"
#include "core/foundation/base/tests/alloc_count_testing.h"
#include "core/protocol/wire/messages/09_offset_fetch.h"
#include "core/protocol/wire/messages/11_join_group.h"
#include "core/protocol/wire/messages/42_delete_groups.h"
#include "core/protocol/wire/messages/66_list_transactions.h"

namespace ottla::coordinator_cost_test {
namespace {

TEST(CoordinatorRequests, offset_fetch_answers_each_partition_once) {
  using Request = wire::OffsetFetchRequest;
  TransactionHost host;
  const std::vector<int32_t> same(1000, 0);
  const std::vector<int32_t> others{1, 0};
  const TopicId a = host.topic_id("a");
  const std::vector<Request::Topic> topics{{"a", a, same}, {"b", host.topic_id("b"), others}, {"a", a, others}};
  const std::vector<Request::Group> groups(2, {"g", wire::null, -1, wire::Array<Request::Topic>(topics)});
  Request request;
  request.groups = groups;
  for (const int version : {8, 10}) {
    const auto& response = host.call_and_wait<wire::OffsetFetchResponse>(request, static_cast<wire::Version>(version));
    ASSERT_EQ(response.groups.size(), 1U);
    ASSERT_EQ(response.groups[0].topics.size(), 2U) << "repetitions are answered";
    EXPECT_EQ(response.groups[0].topics[0].partitions.size(), 2U);
    EXPECT_EQ(response.groups[0].topics[1].partitions[0].partition_index, 1) << "the order of the request";
  }
}

TEST(CoordinatorRequests, delete_groups_answers_each_group_once) {
  TransactionHost host;
  std::vector<std::string> ids;
  for (int i = 0; i < 8000; ++i) ids.push_back(std::to_string(i / 2));
  const std::vector<wire::String> names(ids.begin(), ids.end());
  const auto& response = host.call_and_wait<wire::DeleteGroupsResponse>(wire::DeleteGroupsRequest{names}, 1);
  ASSERT_EQ(response.results.size(), 4000U);
  EXPECT_EQ(response.results[3999].error_code, code(ErrorCode::group_id_not_found));
}

TEST(CoordinatorRequests, a_long_topic_name_is_not_copied_for_every_partition_of_a_transaction) {
  TransactionHost host;
  const ProducerIdAndEpoch producer = host.init("id");
  const AllocCount count;
  EXPECT_EQ(host.add("id", producer, std::string(30'000, 't'), std::vector<int32_t>(2000)),
            ErrorCode::unknown_topic_or_partition);
  EXPECT_LT(count.peak_size(), 2 << 20);
}

TEST(CoordinatorRequests, list_transactions_bounds_the_work_of_its_pattern) {
  TransactionHost host;
  for (int i = 0; i < 20; ++i) host.init("transaction-" + std::to_string(i));
  wire::ListTransactionsRequest request;
  request.transactional_id_pattern = wire::String("(.*){1000}");
  EXPECT_EQ(host.call_and_wait<wire::ListTransactionsResponse>(request, 2).transaction_states.size(), 20U);
  host.init(std::string(2000, 't'));
  EXPECT_EQ(host.call_and_wait<wire::ListTransactionsResponse>(request, 2).error_code,
            code(ErrorCode::invalid_regular_expression));
}

TEST(CoordinatorRequests, transactional_ids_leave_a_part_of_the_shared_limit_to_groups) {
  TransactionHost host;
  host.stop();
  host.memory = MemoryBudget(MemoryBudget::kSizeMin);
  host.start_again();
  ErrorCode error = ErrorCode::none;
  ProducerIdAndEpoch producer;
  for (int i = 0; i < 200 && error == ErrorCode::none; ++i)
    error = host.init(std::string(30'000, 't') + std::to_string(i), producer = {});
  EXPECT_EQ(error, ErrorCode::policy_violation);
  const std::string metadata(100'000, 'm');
  const wire::JoinGroupRequest::Protocol protocol{"range", BytesView::of(metadata)};
  wire::JoinGroupRequest join;
  join.group_id = "g";
  join.session_timeout_ms = 10'000;
  join.protocol_type = "consumer";
  join.protocols = std::span(&protocol, 1);
  EXPECT_EQ(host.call_and_wait<wire::JoinGroupResponse>(join, 5).error_code, code(ErrorCode::member_id_required));
  const std::string more(host.memory.of(MemoryShare::coordinators) / 4, 'm');
  const wire::JoinGroupRequest::Protocol too_large{"range", BytesView::of(more)};
  join.protocols = std::span(&too_large, 1);
  EXPECT_EQ(host.call_and_wait<wire::JoinGroupResponse>(join, 5).error_code, code(ErrorCode::group_max_size_reached));
}

}  // namespace
}  // namespace ottla::coordinator_cost_test
