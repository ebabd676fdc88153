// Tests the checker itself: it must notice each way to violate an invariant, and accept what is allowed.
#include "core/sim/world/invariants/invariants.h"

#include <gtest/gtest.h>

namespace ottla::sim {
namespace {

const TopicPartition kPersistedPartition{"kept", PartitionIndex(0)};    // persisted
const TopicPartition kReplicatedPartition{"loose", PartitionIndex(0)};  // replicated
const TopicPartition kExpiringPartition{"short", PartitionIndex(0)};    // expires
const TopicPartition kKeyed{"keyed", PartitionIndex(0)};                // compacted

class InvariantsTest : public testing::Test {
 protected:
  InvariantsTest() {
    invariants_.add_topic("kept", {.persisted = true});
    invariants_.add_topic("loose", {.persisted = false});
    invariants_.add_topic("short", {.expires = true});
    invariants_.add_topic("keyed", {.compacted = true});
  }
  struct Written {
    RecordNumber number;
    std::string key;
    std::string value;
    Timestamp timestamp;
  };
  Written write(const TopicPartition& partition, uint32_t producer = 0) {
    RecordToAppend record;
    const RecordNumber number = invariants_.write(producer, partition, record);
    return {number, record.key ? std::string(record.key->text()) : "",
            std::string(record.value.value_or(BytesView()).text()), record.timestamp};
  }
  void acknowledge(const Written& record, int64_t offset) {
    invariants_.delivered({.token = record.number, .error = ErrorCode::none, .offset = Offset(offset)});
  }
  CompletedFetch fetched(const TopicPartition& partition, int64_t base, const std::vector<Written>& records) {
    BatchBuilder builder;
    BytesBuffer out;
    builder.start({.base_offset = Offset(base)}, out);
    for (const Written& record : records) {
      RecordToAppend append{.timestamp = record.timestamp, .value = BytesView::of(record.value)};
      if (!record.key.empty()) append.key = BytesView::of(record.key);
      builder.append(append);
    }
    builder.finish();
    return {.partition = partition,
            .position = Offset(base),
            .high_watermark = Offset(base + static_cast<int64_t>(records.size())),
            .records = out.freeze()};
  }
  // The first violation, if the log starts at `start` and has `content`.
  std::string end(const TopicPartition& partition, int64_t start, const Invariants::Content& content) {
    const Offset last = content.empty() ? Offset(start) : content.rbegin()->first + 1;
    invariants_.check_final_state(partition, Offset(start), last, content);
    return invariants_.violation();
  }
  std::string end(const TopicPartition& partition, const Invariants::Content& content) {
    invariants_.check_final_state(partition, Offset(0), Offset(static_cast<int64_t>(content.size())), content);
    return invariants_.violation();
  }

  Invariants invariants_{1};
};

TEST_F(InvariantsTest, accept_a_missing_record_only_before_a_tombstone_of_its_key) {
  const TopicPartition table{"table", PartitionIndex(0)};
  invariants_.add_topic("table", {.compacted = true, .has_tombstones = true});
  Invariants::Content all;
  std::vector<Written> written;
  for (int64_t offset = 0; offset < 20; ++offset) {
    acknowledge(written.emplace_back(write(table)), offset);
    all[Offset(offset)] = written.back().number;
  }
  ASSERT_EQ(written[1].key, written[18].key);
  ASSERT_EQ(written[18].value, "");
  all.erase(Offset(1));
  all.erase(Offset(18));
  EXPECT_EQ(end(table, 0, all), "");
  all.erase(Offset(4));
  EXPECT_NE(end(table, 0, all), "");
}

TEST_F(InvariantsTest, notice_a_deleted_key_that_is_back) {
  const TopicPartition table{"table", PartitionIndex(0)};
  invariants_.add_topic("table", {.compacted = true, .has_tombstones = true});
  const Written tombstone = write(table);
  acknowledge(tombstone, 5);
  invariants_.check_not_deleted(table, tombstone.key, Offset(6));
  invariants_.check_not_deleted(table, "another key", Offset(4));
  EXPECT_EQ(invariants_.violation(), "");
  invariants_.check_not_deleted(table, tombstone.key, Offset(4));
  EXPECT_NE(invariants_.violation(), "");
}

TEST_F(InvariantsTest, accept_a_log_that_has_everything) {
  const Written a = write(kPersistedPartition);
  const Written b = write(kPersistedPartition);
  acknowledge(a, 0);
  acknowledge(b, 1);
  invariants_.observe(fetched(kPersistedPartition, 0, {a, b}));
  invariants_.power_was_cut();
  EXPECT_EQ(end(kPersistedPartition, {{Offset(0), a.number}, {Offset(1), b.number}}), "");
  EXPECT_EQ(invariants_.acknowledged_count(), 2U);
  EXPECT_EQ(invariants_.seen_count(), 2U);
}

TEST_F(InvariantsTest, notice_a_lost_record_that_was_acknowledged) {
  const Written a = write(kPersistedPartition);
  acknowledge(a, 0);
  EXPECT_NE(end(kPersistedPartition, {}).find("is lost"), std::string::npos);
}

TEST_F(InvariantsTest, notice_a_lost_record_that_was_read) {
  const Written a = write(kPersistedPartition);
  invariants_.observe(fetched(kPersistedPartition, 0, {a}));
  invariants_.power_was_cut();
  EXPECT_NE(end(kPersistedPartition, {}).find("is lost"), std::string::npos);
}

TEST_F(InvariantsTest, notice_another_record_at_the_same_offset) {
  const Written a = write(kPersistedPartition);
  const Written b = write(kPersistedPartition);
  acknowledge(a, 0);
  invariants_.observe(fetched(kPersistedPartition, 0, {b}));
  EXPECT_NE(invariants_.violation().find("was read where"), std::string::npos);
}

TEST_F(InvariantsTest, notice_a_record_at_two_offsets) {
  const Written a = write(kPersistedPartition);
  acknowledge(a, 0);
  invariants_.observe(fetched(kPersistedPartition, 5, {a}));
  EXPECT_NE(invariants_.violation().find("and before at 0"), std::string::npos);
}

TEST_F(InvariantsTest, notice_a_record_that_is_stored_twice) {
  const Written a = write(kPersistedPartition);
  EXPECT_NE(end(kPersistedPartition, {{Offset(0), a.number}, {Offset(1), a.number}}).find("a second time"),
            std::string::npos);
}

TEST_F(InvariantsTest, notice_records_out_of_order) {
  const Written a = write(kPersistedPartition);
  const Written b = write(kPersistedPartition);
  EXPECT_NE(end(kPersistedPartition, {{Offset(0), b.number}, {Offset(1), a.number}}).find("behind"), std::string::npos);
}

TEST_F(InvariantsTest, notice_a_gap) {
  const Written a = write(kPersistedPartition);
  const Written b = write(kPersistedPartition);
  EXPECT_NE(end(kPersistedPartition, {{Offset(0), a.number}, {Offset(2), b.number}}).find("a gap"), std::string::npos);
}

TEST_F(InvariantsTest, notice_an_altered_record) {
  Written a = write(kPersistedPartition);
  a.value.back() = static_cast<char>(a.value.back() ^ 1);
  invariants_.observe(fetched(kPersistedPartition, 0, {a}));
  EXPECT_NE(invariants_.violation().find("altered"), std::string::npos);
}

TEST_F(InvariantsTest, notice_a_record_of_another_partition) {
  const Written a = write(kReplicatedPartition);
  invariants_.observe(fetched(kPersistedPartition, 0, {a}));
  EXPECT_NE(invariants_.violation().find("nobody wrote there"), std::string::npos);
}

TEST_F(InvariantsTest, notice_a_torn_batch) {
  const Written a = write(kPersistedPartition);
  CompletedFetch torn = fetched(kPersistedPartition, 0, {a});
  BytesBuffer bytes;
  bytes.append(torn.records.view());
  bytes.data()[bytes.size() - 1] ^= 1;
  torn.records = bytes.freeze();
  invariants_.observe(torn);
  EXPECT_NE(invariants_.violation().find("torn"), std::string::npos);
}

TEST_F(InvariantsTest, notice_records_served_above_the_high_watermark) {
  const Written a = write(kPersistedPartition);
  CompletedFetch early = fetched(kPersistedPartition, 0, {a});
  early.high_watermark = Offset(0);
  invariants_.observe(early);
  EXPECT_NE(invariants_.violation().find("high watermark"), std::string::npos);
}

TEST_F(InvariantsTest, allow_a_power_cut_to_take_the_last_unsynced_records) {
  const Written a = write(kReplicatedPartition);
  const Written b = write(kReplicatedPartition);
  const Written c = write(kReplicatedPartition);
  acknowledge(a, 0);
  acknowledge(b, 1);
  invariants_.power_was_cut();
  acknowledge(c, 1);
  EXPECT_EQ(end(kReplicatedPartition, {{Offset(0), a.number}, {Offset(1), c.number}}), "");
}

TEST_F(InvariantsTest, notice_a_power_cut_that_took_records_from_the_middle) {
  const Written a = write(kReplicatedPartition);
  const Written b = write(kReplicatedPartition);
  const Written c = write(kReplicatedPartition, 1);
  acknowledge(a, 0);
  acknowledge(b, 1);
  invariants_.power_was_cut();
  EXPECT_NE(end(kReplicatedPartition, {{Offset(0), c.number}, {Offset(1), b.number}}).find("one before it is lost"),
            std::string::npos);
}

TEST_F(InvariantsTest, notice_unsynced_records_that_were_lost_without_a_power_cut) {
  const Written a = write(kReplicatedPartition);
  acknowledge(a, 0);
  EXPECT_NE(end(kReplicatedPartition, {}).find("is lost"), std::string::npos);
}

TEST_F(InvariantsTest, notice_a_record_that_is_read_after_it_was_called_not_stored) {
  const Written doubted = write(kPersistedPartition);
  const Written refused = write(kPersistedPartition);
  invariants_.delivered({.token = doubted.number, .error = ErrorCode::timed_out, .may_be_stored = true});
  invariants_.delivered({.token = refused.number, .error = ErrorCode::timed_out});
  invariants_.observe(fetched(kPersistedPartition, 0, {doubted}));
  EXPECT_EQ(invariants_.violation(), "");
  invariants_.observe(fetched(kPersistedPartition, 1, {refused}));
  EXPECT_NE(invariants_.violation().find("called it not stored"), std::string::npos);
}

TEST_F(InvariantsTest, notice_a_record_that_is_called_not_stored_after_it_was_read) {
  const Written a = write(kPersistedPartition);
  invariants_.observe(fetched(kPersistedPartition, 0, {a}));
  invariants_.delivered({.token = a.number, .error = ErrorCode::timed_out});
  EXPECT_NE(invariants_.violation().find("called it not stored"), std::string::npos);
}

TEST_F(InvariantsTest, notice_a_broker_that_forgot_a_producer) {
  const Written a = write(kPersistedPartition);
  invariants_.delivered({.token = a.number, .error = ErrorCode::out_of_order_sequence_number});
  EXPECT_NE(invariants_.violation().find("OUT_OF_ORDER"), std::string::npos);
}

// Its batches were deleted before they were acknowledged, and then the process was killed.
TEST_F(InvariantsTest, notice_a_forgotten_producer_whose_batches_were_deleted) {
  const Written lost = write(kExpiringPartition);
  invariants_.process_was_killed();
  invariants_.delivered({.token = lost.number, .error = ErrorCode::out_of_order_sequence_number});
  EXPECT_NE(invariants_.violation().find("OUT_OF_ORDER"), std::string::npos);
}

TEST_F(InvariantsTest, allow_a_broker_with_a_full_disk_to_forget_a_producer_whose_batches_were_deleted) {
  for (const TopicPartition& partition : {kExpiringPartition, kPersistedPartition}) {
    acknowledge(write(partition), 0);
    const Written lost = write(partition);
    if (partition == kPersistedPartition) invariants_.delete_requested(kPersistedPartition, Offset(2));
    invariants_.disk_was_full();
    invariants_.process_was_killed();
    invariants_.delivered({.token = lost.number, .error = ErrorCode::out_of_order_sequence_number});
    EXPECT_EQ(invariants_.violation(), "") << partition.text();
  }
}

TEST_F(InvariantsTest, notice_a_forgotten_producer_whose_last_batches_are_there) {
  acknowledge(write(kPersistedPartition), 0);
  const Written refused = write(kPersistedPartition);
  invariants_.delete_requested(kPersistedPartition, Offset(1));
  invariants_.disk_was_full();
  invariants_.process_was_killed();
  invariants_.delivered({.token = refused.number, .error = ErrorCode::out_of_order_sequence_number});
  EXPECT_NE(invariants_.violation().find("OUT_OF_ORDER"), std::string::npos);
}

TEST_F(InvariantsTest, notice_records_that_were_deleted_without_a_request) {
  const Written a = write(kPersistedPartition);
  const Written b = write(kPersistedPartition);
  acknowledge(a, 0);
  acknowledge(b, 1);
  invariants_.delete_requested(kPersistedPartition, Offset(1));
  EXPECT_EQ(end(kPersistedPartition, 1, {{Offset(1), b.number}}), "");
  EXPECT_NE(end(kPersistedPartition, 2, {}).find("nobody requested"), std::string::npos);
}

TEST_F(InvariantsTest, notice_deleted_records_that_are_back) {
  const Written a = write(kPersistedPartition);
  acknowledge(a, 0);
  invariants_.delete_requested(kPersistedPartition, Offset(1));
  invariants_.log_start_reported(kPersistedPartition, Offset(1));
  invariants_.process_was_killed();
  EXPECT_NE(end(kPersistedPartition, 0, {{Offset(0), a.number}}).find("was deleted"), std::string::npos);
}

TEST_F(InvariantsTest, allow_an_unclean_election_to_undo_only_the_deletions_before_it) {
  const Written a = write(kPersistedPartition);
  acknowledge(a, 0);
  invariants_.delete_requested(kPersistedPartition, Offset(1));
  invariants_.elected_uncleanly(kPersistedPartition);
  invariants_.log_start_reported(kPersistedPartition, Offset(1));  // the response was slow
  EXPECT_EQ(end(kPersistedPartition, 0, {{Offset(0), a.number}}), "");
  EXPECT_EQ(invariants_.exemptions()[Exemption::deletion_undone], 1U);
  invariants_.delete_requested(kPersistedPartition, Offset(1));
  invariants_.log_start_reported(kPersistedPartition, Offset(1));
  EXPECT_NE(end(kPersistedPartition, 0, {{Offset(0), a.number}}).find("was deleted"), std::string::npos);
}

TEST_F(InvariantsTest, notice_a_gap_between_transactions_that_is_no_marker) {
  invariants_.add_topic("marked", {.transactional = true});
  const TopicPartition partition{"marked", PartitionIndex(0)};
  const Written a = write(partition);
  const Written b = write(partition);
  EXPECT_NE(end(partition, 0, {{Offset(0), a.number}, {Offset(2), b.number}}).find("a gap"), std::string::npos);
}

TEST_F(InvariantsTest, notice_records_served_below_the_log_start) {
  const Written a = write(kPersistedPartition);
  CompletedFetch deleted = fetched(kPersistedPartition, 0, {a});
  deleted.log_start = Offset(1);
  invariants_.observe(deleted);
  EXPECT_NE(invariants_.violation().find("the log starts at 1"), std::string::npos);
}

TEST_F(InvariantsTest, allow_retention_to_take_only_the_first_records) {
  const Written a = write(kExpiringPartition);
  const Written b = write(kExpiringPartition);
  const Written c = write(kExpiringPartition);
  acknowledge(a, 0);
  acknowledge(b, 1);
  acknowledge(c, 2);
  EXPECT_EQ(end(kExpiringPartition, 1, {{Offset(1), b.number}, {Offset(2), c.number}}), "");
  EXPECT_NE(end(kExpiringPartition, 0, {{Offset(0), a.number}, {Offset(2), c.number}}).find("is lost"),
            std::string::npos);
}

TEST_F(InvariantsTest, allow_compaction_to_take_a_record_with_a_newer_one_of_its_key) {
  const Written first = write(kKeyed);
  for (int i = 1; i < 17; ++i) write(kKeyed);  // keys repeat after seventeen
  const Written again = write(kKeyed);
  ASSERT_EQ(first.key, again.key);
  ASSERT_NE(first.key, "");
  acknowledge(first, 0);
  acknowledge(again, 5);
  EXPECT_EQ(end(kKeyed, 0, {{Offset(5), again.number}}), "");
}

TEST_F(InvariantsTest, notice_compaction_that_took_the_newest_record_of_a_key) {
  const Written first = write(kKeyed);
  const Written other = write(kKeyed);
  ASSERT_NE(first.key, other.key);
  acknowledge(first, 0);
  acknowledge(other, 5);
  EXPECT_NE(end(kKeyed, 0, {{Offset(5), other.number}}).find("is lost"), std::string::npos);
}

TEST_F(InvariantsTest, notice_a_lost_record_that_was_acknowledged_without_an_offset) {
  const Written a = write(kPersistedPartition);
  acknowledge(a, -1);
  EXPECT_NE(end(kPersistedPartition, {}).find("nowhere"), std::string::npos);
}

}  // namespace
}  // namespace ottla::sim
