// Tests the files beside the metadata log: their exact texts and bytes, and what happens when they are damaged.
#include <gtest/gtest.h>

#include "core/foundation/base/hex.h"
#include "core/protocol/record/batch_view.h"
#include "core/replication/raft/quorum_state.h"
#include "core/replication/raft/snapshot_file.h"
#include "core/replication/raft/tests/quorum_testing.h"

namespace ottla {
namespace {

const Uuid kDirectory = *Uuid::parse("9rBc2V5SQPe7rH2Fq1tWug");

FormatResult<QuorumState> read(std::string_view text) { return decode_quorum_state(BytesView::of(text)); }

TEST(QuorumStateFile, has_the_text_of_kafkas_version_1) {
  BytesBuffer bytes;
  encode_quorum_state({.epoch = LeaderEpoch(4),
                       .leader = BrokerId(1),
                       .voted = BrokerId(1),
                       .voted_directory = kDirectory,
                       .voters = {}},
                      bytes);
  EXPECT_EQ(bytes.view().text(), R"({"leaderId":1,"leaderEpoch":4,"votedId":1,)"
                                 R"("votedDirectoryId":"9rBc2V5SQPe7rH2Fq1tWug","data_version":1})");
}

TEST(QuorumStateFile, of_version_0_has_the_voters) {
  const auto state = read(R"({"clusterId":"","leaderId":1,"leaderEpoch":2,"votedId":-1,"appliedOffset":0,)"
                          R"("currentVoters":[{"voterId":1},{"voterId":3}],"data_version":0})");
  ASSERT_TRUE(state.ok());
  EXPECT_EQ(*state, (QuorumState{.epoch = LeaderEpoch(2),
                                 .leader = BrokerId(1),
                                 .voted = kNoBroker,
                                 .voted_directory = {},
                                 .voters = {BrokerId(1), BrokerId(3)}}));
  EXPECT_TRUE(read(R"({"leaderId":1,"leaderEpoch":2,"votedId":-1,"currentVoters":null,"data_version":0})").ok());
}

TEST(QuorumStateFile, can_be_read_again_but_not_when_it_is_truncated) {
  const QuorumState state{.epoch = LeaderEpoch(77),
                          .leader = BrokerId(2),
                          .voted = BrokerId(2),
                          .voted_directory = kDirectory,
                          .voters = {}};
  BytesBuffer bytes;
  encode_quorum_state(state, bytes);
  EXPECT_EQ(*decode_quorum_state(bytes.view()), state);
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode_quorum_state(bytes.view().first(size)).ok());
}

TEST(QuorumStateFile, with_unexpected_content_is_damaged) {
  for (const char* text :
       {"", "{}", "[]", R"({"leaderEpoch":1})", R"({"leaderEpoch":1,"data_version":2})",
        R"({"leaderEpoch":"1","data_version":1})", R"({"leaderEpoch":-2,"data_version":1})",
        R"({"leaderEpoch":2147483647,"data_version":1})", R"({"leaderEpoch":99999999999,"data_version":1})",
        R"({"leaderEpoch":1,"data_version":1}})", R"({"leaderEpoch":1,"data_version":1,})",
        R"({"leaderEpoch":1,"votedDirectoryId":"short","data_version":1})",
        R"({"leaderEpoch":1,"leaderId":4294967297,"data_version":1})", "{\"a\":\"\\u0041\",\"leaderEpoch\":1}"}) {
    EXPECT_FALSE(read(text).ok()) << text;
  }
}

ReplicatedLog::Snapshot some_snapshot() {
  BytesBuffer batches;
  for (const char* value : {"a", "b", "c"}) {
    batches.append(raft_testing::batch_of(value, Timestamp::from_ms(1'700'000'000'000)));
  }
  return {.end = Offset(4711),
          .epoch = LeaderEpoch(3),
          .last_timestamp = Timestamp::from_ms(1'700'000'000'000),
          .batches = batches.freeze()};
}

QuorumMembers some_members() {
  return {.voters = {{.id = BrokerId(1), .directory = kDirectory}},
          .removed = {{.id = BrokerId(7), .directory = kDirectory}, {.id = BrokerId(9), .directory = kDirectory}},
          .replaced = {{.id = BrokerId(8), .directory = kDirectory}}};
}

Bytes encoded(const ReplicatedLog::Snapshot& snapshot) {
  BytesBuffer out;
  encode_snapshot(snapshot, some_members(), Timestamp::from_ms(1'700'000'000'001), out);
  return out.freeze();
}

TEST(SnapshotFile, has_kafkas_name) {
  EXPECT_EQ(snapshot_file_name({Offset(4711), LeaderEpoch(3)}), "00000000000000004711-0000000003.checkpoint");
  EXPECT_EQ(snapshot_file_name({Offset(INT64_MAX), LeaderEpoch(INT32_MAX)}),
            "09223372036854775807-2147483647.checkpoint");
  EXPECT_EQ(parse_snapshot_file_name("00000000000000004711-0000000003.checkpoint"),
            (SnapshotId{Offset(4711), LeaderEpoch(3)}));
  for (const char* name :
       {"", "00000000000000004711-0000000003.checkpoint.tmp", "0000000000000004711-0000000003.checkpoint",
        "00000000000000004711-000000003.checkpoint", "00000000000000004711_0000000003.checkpoint",
        "0000000000000000471x-0000000003.checkpoint", "-0000000000000004711-000000003.checkpoint",
        "99999999999999999999-0000000003.checkpoint", "00000000000000004711-9999999999.checkpoint"}) {
    EXPECT_FALSE(parse_snapshot_file_name(name).has_value()) << name;
  }
}

TEST(SnapshotFile, has_control_batches_at_both_ends_and_offsets_of_its_own) {
  const Bytes bytes = encoded(some_snapshot());
  std::vector<int64_t> bases;
  std::vector<bool> control;
  for (BytesView rest = bytes; !rest.empty();) {
    const BatchView batch = BatchView::first_of(rest).value();
    EXPECT_TRUE(batch.crc_matches());
    EXPECT_EQ(batch.leader_epoch(), LeaderEpoch(3));
    bases.push_back(batch.base_offset().value());
    control.push_back(batch.attributes().control());
    rest = rest.from(batch.size());
  }
  EXPECT_EQ(bases, (std::vector<int64_t>{0, 3, 4, 5, 6}));
  EXPECT_EQ(control, (std::vector<bool>{true, false, false, false, true}));
}

TEST(SnapshotFile, returns_its_records_and_voters) {
  const Bytes bytes = encoded(some_snapshot());
  QuorumMembers members;
  const auto batches = decode_snapshot({Offset(4711), LeaderEpoch(3)}, bytes, members);
  ASSERT_TRUE(batches.ok());
  EXPECT_EQ(members, some_members());
  EXPECT_EQ(batches->size(), some_snapshot().batches.size());
  ReplicatedLog::Snapshot nothing = some_snapshot();
  nothing.batches = {};
  const auto none = decode_snapshot({Offset(4711), LeaderEpoch(3)}, encoded(nothing), members);
  ASSERT_TRUE(none.ok());
  EXPECT_TRUE(none->empty());
}

TEST(SnapshotFile, truncated_anywhere_or_with_any_bit_changed_is_damaged) {
  const Bytes bytes = encoded(some_snapshot());
  const SnapshotId id{Offset(4711), LeaderEpoch(3)};
  QuorumMembers members;
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(decode_snapshot(id, bytes.slice(0, size), members).ok()) << size;
  }
  for (size_t at = 0; at < bytes.size(); ++at) {
    BytesBuffer changed;
    changed.append(bytes);
    changed.data()[at] ^= static_cast<uint8_t>(1U << (at % 8));
    EXPECT_FALSE(decode_snapshot(id, changed.freeze(), members).ok()) << at;
  }
  EXPECT_FALSE(decode_snapshot({Offset(4711), LeaderEpoch(4)}, bytes, members).ok());
}

}  // namespace
}  // namespace ottla
