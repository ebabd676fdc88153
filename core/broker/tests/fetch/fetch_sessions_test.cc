// Fetch sessions, on a whole broker.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/partitions/fetch_sessions.h"
#include "core/broker/runtime/purgatory.h"
#include "core/broker/tests/fetch/fetch_testing.h"
#include "core/foundation/model/limits/fetch.h"
#include "core/foundation/model/limits/protocol.h"

namespace ottla::fetch_sessions_test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;
using wire::FetchRequest;
using wire::FetchResponse;
using wire::ProduceResponse;

class Sessions : public FetchTest {
 protected:
  // Begins a session with the three partitions and returns its id.
  int32_t begin() {
    MultiPartitionFetch all("t", {{0, 0}, {1, 0}, {2, 0}});
    all.request.session_epoch = 0;
    const auto& response = fetch(all.request);
    EXPECT_THAT(partitions_of(response), ElementsAre(0, 1, 2));
    return response.session_id;
  }
  const FetchResponse& next(int32_t id, int32_t epoch, const std::vector<std::pair<int32_t, int64_t>>& changes = {},
                            int32_t max_wait_ms = 0) {
    MultiPartitionFetch many("t", changes);
    many.request.session_id = id;
    many.request.session_epoch = epoch;
    many.request.max_wait_ms = max_wait_ms;
    host.send(client, many.request, 12);
    host.settle();
    if (!host.has_response(client)) host.pass(Duration::from_ms(max_wait_ms + 1));
    return host.receive<FetchResponse>(client);
  }
};

TEST_F(Sessions, exist_only_for_the_user_who_has_created_them) {
  const int32_t id = begin();
  const ConnectionId owner = std::exchange(client, host.connect(ListenerId(0), {"User", "mallory"}));
  EXPECT_EQ(next(id, 1).error_code, code(ErrorCode::fetch_session_id_not_found)) << "the attack succeeded";
  for (const int32_t closing_epoch : {-1, 0}) next(id, closing_epoch);
  host.disconnect(owner);
  client = host.connect();
  EXPECT_EQ(next(id, 1).session_id, id) << "the attack succeeded";
}

TEST_F(Sessions, return_only_changes) {
  const int32_t id = begin();
  ASSERT_NE(id, 0);
  EXPECT_THAT(partitions_of(next(id, 1)), IsEmpty());
  produce("a", 1);
  const auto& changes = next(id, 2);
  EXPECT_THAT(partitions_of(changes), ElementsAre(1));
  EXPECT_EQ(changes.session_id, id);
  // The record comes again until the client asks for the next offset.
  EXPECT_THAT(partitions_of(next(id, 3)), ElementsAre(1));
  EXPECT_THAT(partitions_of(next(id, 4, {{1, 1}})), IsEmpty());
}

TEST(SessionCache, makes_room_for_partitions_by_dropping_unused_sessions) {
  TurnBudget budget;
  Purgatory purgatory(budget);
  sim::SeededEntropy entropy(1);
  sim::SimLog log;
  FetchSessions sessions(1000, purgatory, entropy, log);
  std::vector<FetchPartition> items(limits::kFetchSessionPartitionsMax / 50);
  for (size_t at = 0; at < items.size(); ++at) items[at].index = static_cast<int32_t>(at);
  for (int i = 0; i < 50; ++i) ASSERT_NE(sessions.create(items, false, Instant()), nullptr);
  EXPECT_EQ(sessions.create(items, false, Instant()), nullptr);
  EXPECT_NE(log.text().find("fetch_sessions"), std::string::npos);
  EXPECT_NE(sessions.create(items, false, Instant() + FetchSessions::kEvictableAfter), nullptr);
  EXPECT_EQ(sessions.count(), 50U);
}

TEST(SessionCache, keeps_no_long_names_and_counts_the_slots_that_were_freed) {
  TurnBudget budget;
  Purgatory purgatory(budget);
  sim::SeededEntropy entropy(1);
  sim::SimLog log;
  FetchSessions sessions(1000, purgatory, entropy, log, 600'000);
  std::vector<FetchPartition> items(1000);
  for (size_t at = 0; at < items.size(); ++at) items[at].index = static_cast<int32_t>(at);
  FetchSession* first = sessions.create(items, false, Instant());
  ASSERT_NE(first, nullptr);
  for (const FetchPartition& item : items) sessions.forget(*first, {{}, {}, item.index});
  EXPECT_EQ(sessions.create(items, false, Instant()), nullptr);
  sessions.remove(first->id);
  const std::string name(limits::kTopicNameSizeMax + 1, 'x');
  items.back().name = name;
  EXPECT_EQ(sessions.create(items, false, Instant()), nullptr);
  EXPECT_EQ(sessions.memory_size(), 0U);
}

TEST_F(Sessions, end_when_they_get_many_partitions_that_do_not_exist) {
  const int32_t id = begin();
  std::vector<std::pair<int32_t, int64_t>> missing;
  for (int32_t index = 3; missing.size() <= limits::kFetchSessionMissingMax; ++index) missing.emplace_back(index, 0);
  EXPECT_EQ(next(id, 1, missing).session_id, 0);
  EXPECT_EQ(next(id, 2).error_code, code(ErrorCode::fetch_session_id_not_found));
}

TEST_F(Sessions, repeat_the_records_of_a_partition_that_was_named_twice) {
  produce("a");
  MultiPartitionFetch twice("t", {{0, 1}, {0, 0}});
  twice.request.session_epoch = 0;
  const int32_t id = fetch(twice.request).session_id;
  ASSERT_NE(id, 0);
  EXPECT_THAT(partitions_of(next(id, 1)), ElementsAre(0)) << "the offset is the one that was named last";
}

TEST_F(Sessions, wake_a_waiting_fetch) {
  const int32_t id = begin();
  MultiPartitionFetch many("t", {});
  many.request.session_id = id;
  many.request.session_epoch = 1;
  many.request.max_wait_ms = 10'000;
  host.send(client, many.request, 12);
  host.settle();
  EXPECT_FALSE(host.has_response(client));
  produce("x", 2);
  ASSERT_TRUE(host.has_response(client));
  EXPECT_THAT(partitions_of(host.receive<FetchResponse>(client)), ElementsAre(2));
}

TEST_F(Sessions, give_each_partition_its_turn) {
  const int32_t id = begin();
  for (int32_t partition = 0; partition < 3; ++partition) produce(std::string(1000, 'x'), partition);
  std::vector<int32_t> firsts;
  for (int32_t epoch = 1; epoch <= 6; ++epoch) {
    MultiPartitionFetch many("t", {});
    many.request.session_id = id;
    many.request.session_epoch = epoch;
    many.request.max_bytes = 100;
    const auto& response = fetch(many.request);
    for (const auto& topic : response.responses) {
      for (const auto& partition : topic.partitions) {
        if (!records_of(partition).empty()) firsts.push_back(partition.partition_index);
      }
    }
  }
  EXPECT_THAT(firsts, ElementsAre(0, 1, 2, 0, 1, 2));
}

// A client may begin anew while its old fetch still waits. Without its session that fetch would wait in vain.
TEST_F(Sessions, complete_a_waiting_fetch_before_they_end) {
  for (const int32_t epoch : {0, -1}) {
    const int32_t id = begin();
    MultiPartitionFetch waiting("t", {});
    waiting.request.session_id = id;
    waiting.request.session_epoch = 1;
    waiting.request.max_wait_ms = 1'000'000;
    const ConnectionId other = host.connect();
    host.send(other, waiting.request, 12);
    host.settle();
    ASSERT_FALSE(host.has_response(other));
    MultiPartitionFetch fresh("t", {{0, 0}});
    fresh.request.session_id = id;
    fresh.request.session_epoch = epoch;
    EXPECT_EQ(fetch(fresh.request).error_code, 0);
    ASSERT_TRUE(host.has_response(other)) << epoch;
    EXPECT_EQ(host.receive<FetchResponse>(other).error_code, 0) << epoch;
  }
}

TEST_F(Sessions, refuse_unknown_ids_and_wrong_epochs) {
  const int32_t id = begin();
  MultiPartitionFetch many("t", {});
  many.request.session_id = id;
  many.request.session_epoch = 7;
  EXPECT_EQ(fetch(many.request).error_code, code(ErrorCode::invalid_fetch_session_epoch));
  many.request.session_id = id == 1 ? 2 : 1;
  many.request.session_epoch = 1;
  EXPECT_EQ(fetch(many.request).error_code, code(ErrorCode::fetch_session_id_not_found));
  many.request.session_id = id;
  EXPECT_EQ(fetch(many.request, 13).error_code, code(ErrorCode::fetch_session_topic_id_error));
  many.request.session_epoch = -1;  // ends it
  EXPECT_EQ(fetch(many.request).error_code, 0);
  many.request.session_epoch = 1;
  EXPECT_EQ(fetch(many.request).error_code, code(ErrorCode::fetch_session_id_not_found));
}

TEST_F(Sessions, forget_partitions) {
  const int32_t id = begin();
  produce("a", 0);
  produce("b", 1);
  MultiPartitionFetch many("t", {});
  const std::vector<int32_t> gone = {0};
  std::vector<FetchRequest::ForgottenTopic> forgotten(1);
  forgotten[0].topic = "t";
  forgotten[0].partitions = gone;
  many.request.session_id = id;
  many.request.session_epoch = 1;
  many.request.forgotten_topics_data = forgotten;
  EXPECT_THAT(partitions_of(fetch(many.request)), ElementsAre(1));
}

TEST_F(Sessions, notice_a_topic_that_is_created_later) {
  MultiPartitionFetch all("later", {{0, 0}});
  all.request.session_epoch = 0;
  const auto& first = fetch(all.request);
  ASSERT_THAT(partitions_of(first), ElementsAre(0));
  EXPECT_EQ(first.responses[0].partitions[0].error_code, code(ErrorCode::unknown_topic_or_partition));
  host.create_topic("later", 1);
  produce("x", 0, "later");
  const auto& second = next(first.session_id, 1);
  ASSERT_THAT(partitions_of(second), ElementsAre(0));
  EXPECT_EQ(second.responses[0].partitions[0].error_code, 0);
  EXPECT_THAT(records_of(second.responses[0].partitions[0]), SizeIs(1));
}

TEST_F(Sessions, are_bounded_and_further_clients_fetch_without_one) {
  BrokerHost small(BrokerHost::Settings{{"max.incremental.fetch.session.cache.slots", "2"}});
  small.create_topic("t", 1);
  const ConnectionId connection = small.connect();
  MultiPartitionFetch all("t", {{0, 0}});
  all.request.session_epoch = 0;
  EXPECT_NE(small.call<FetchResponse>(connection, all.request, 12).session_id, 0);
  EXPECT_NE(small.call<FetchResponse>(connection, all.request, 12).session_id, 0);
  EXPECT_EQ(small.call<FetchResponse>(connection, all.request, 12).session_id, 0);
  small.pass(Duration::from_s(121));
  EXPECT_NE(small.call<FetchResponse>(connection, all.request, 12).session_id, 0);
}

// A broker that looked and parked in different turns would miss a record in between. Fetches and appends come in
// different orders, and each fetch must be answered by the next append at the latest.
TEST_F(Sessions, never_miss_a_record_while_a_fetch_waits) {
  const int32_t id = begin();
  int64_t offset = 0;
  for (int32_t epoch = 1; epoch < 200; ++epoch) {
    MultiPartitionFetch many("t", {{0, offset}});
    many.request.session_id = id;
    many.request.session_epoch = epoch;
    many.request.max_wait_ms = 100'000;
    const bool before = epoch % 3 == 0;
    const SinglePartitionProduce produce("t", 0, make_batch());
    if (before) host.send(producer, produce.request, 9);
    host.send(client, many.request, 12);
    if (!before) host.send(producer, produce.request, 9);
    host.settle();
    host.receive<ProduceResponse>(producer);
    ASSERT_TRUE(host.has_response(client)) << epoch;
    const auto& response = host.receive<FetchResponse>(client);
    for (const auto& partition : response.responses[0].partitions) {
      if (partition.partition_index == 0) offset += static_cast<int64_t>(records_of(partition).size());
    }
    ASSERT_EQ(offset, epoch);
  }
}

TEST_F(Sessions, survive_the_deletion_of_a_topic) {
  const int32_t id = begin();
  host.delete_topic("t");
  const auto& response = next(id, 1);
  for (const auto& topic : response.responses) {
    for (const auto& partition : topic.partitions) {
      EXPECT_EQ(partition.error_code, code(ErrorCode::unknown_topic_or_partition));
    }
  }
  EXPECT_THAT(partitions_of(response), SizeIs(3));
}

}  // namespace
}  // namespace ottla::fetch_sessions_test
