// The cases of the rules that the model check does not reach.
#include "core/storage/remote/rules.h"

#include <gtest/gtest.h>

namespace ottla::remote::rules_test {
namespace {

using Kind = RemoteLogChange::Kind;

constexpr LeaderEpoch kEpoch(5);

// The bucket has the offsets from 10 to 19, and the last one has the epoch 3.
RemoteLog sample_log(RemoteLogState state = RemoteLogState::owned) {
  return {.topic = {},
          .index = {},
          .folder = {{}, {}, Uuid{{1}}},
          .state = state,
          .start = Offset(10),
          .root = {.upload = {Offset(20), 7, {}}, .start = Offset(10), .all = {Offset(20), LeaderEpoch(3)}}};
}

TEST(RemoteRules, a_second_creation_keeps_the_first_folder) {
  const RemoteLog log = sample_log();
  RemoteLog other = log;
  other.folder.id = Uuid{{2}};
  EXPECT_EQ(apply_change(nullptr, kEpoch, {Kind::create, log, kEpoch}).value(), log);
  EXPECT_EQ(apply_change(&log, kEpoch, {Kind::create, log, kEpoch}).value(), log);
  EXPECT_EQ(apply_change(&log, kEpoch, {Kind::create, other, kEpoch}).error(), ErrorCode::invalid_update_version);
  EXPECT_EQ(apply_change(nullptr, kEpoch, {Kind::upload, log, kEpoch}).error(), ErrorCode::invalid_update_version);
}

TEST(RemoteRules, a_repeated_commit_succeeds_and_changes_nothing) {
  const RemoteLog log = sample_log();
  EXPECT_EQ(apply_change(&log, kEpoch, {Kind::upload, log, kEpoch, 6}).value(), log);
}

TEST(RemoteRules, each_state_takes_one_kind_of_root) {
  using enum RemoteLogState;
  RemoteLog next = sample_log();
  next.root.upload.version = 8;
  for (const auto& [state, allowed] : {std::pair(owned, Kind::upload), std::pair(attached, Kind::adopt),
                                       std::pair(claiming, Kind::take_over), std::pair(resuming, Kind::take_over)}) {
    const RemoteLog log = sample_log(state);
    for (const Kind kind : {Kind::upload, Kind::adopt, Kind::take_over})
      EXPECT_EQ(apply_change(&log, kEpoch, {kind, next, kEpoch, 7}).ok(), kind == allowed) << text(state);
    EXPECT_EQ(apply_change(&log, kEpoch, {Kind::raise_start, next, kEpoch, 7}).ok(), !log.is_read_only());
  }
}

TEST(RemoteRules, a_halt_that_was_decided_on_an_older_version_is_refused) {
  const RemoteLog log = sample_log();
  RemoteLog halted = log;
  halted.halt_reason = "why";
  EXPECT_FALSE(apply_change(&log, kEpoch, {Kind::set_halt_reason, halted, kEpoch, 6}).ok());
  EXPECT_EQ(apply_change(&log, kEpoch, {Kind::set_halt_reason, halted, kEpoch, 7}).value(), halted);
}

TEST(RemoteRules, a_tombstone_keeps_its_first_time_and_is_removed_only_after_its_emptying_has_begun) {
  RemoteLog log = sample_log(RemoteLogState::deleted);
  for (const int64_t ms : {100, 200}) {
    RemoteLog changed = log;
    changed.deleted_at = Timestamp::from_ms(ms);
    log = apply_change(&log, kNoLeaderEpoch, {Kind::set_deleted_at, changed}).value();
  }
  EXPECT_EQ(log.deleted_at, Timestamp::from_ms(100));
  EXPECT_FALSE(apply_change(&log, kNoLeaderEpoch, {Kind::remove, log}).ok());
  log = apply_change(&log, kNoLeaderEpoch, {Kind::begin_emptying, log}).value();
  EXPECT_TRUE(apply_change(&log, kNoLeaderEpoch, {Kind::remove, log}).ok());
}

TEST(RemoteRules, the_local_start_stays_until_there_is_a_record) {
  EXPECT_EQ(local_start_max(nullptr, Offset(4)), Offset(4));
}

TEST(RemoteRules, the_disks_keep_what_the_bucket_has_lost) {
  RemoteLog log = sample_log();
  log.missing = {Offset(14), Offset(16)};
  EXPECT_EQ(local_start_max(&log, Offset(12)), Offset(14));
  EXPECT_EQ(local_start_max(&log, Offset(15)), Offset(15));
  EXPECT_EQ(local_start_max(&log, Offset(16)), Offset(20));
  log.start = Offset(16);
  EXPECT_EQ(local_start_max(&log, Offset(12)), Offset(20));
}

TEST(RemoteRules, a_leaders_log_is_copied_only_if_the_bucket_contradicts_it) {
  const auto verdict = [](int64_t start, int64_t end, int32_t epoch) {
    return judge_leader_log(sample_log(), {Offset(start), Offset(end), LeaderEpoch(epoch)});
  };
  EXPECT_EQ(verdict(0, 20, 3), LogVerdict::keep);
  EXPECT_EQ(verdict(20, 25, -1), LogVerdict::keep);
  EXPECT_EQ(verdict(0, 0, -1), LogVerdict::restart);
  EXPECT_EQ(verdict(0, 15, 2), LogVerdict::restart);
  EXPECT_EQ(verdict(0, 15, 3), LogVerdict::restart);
  EXPECT_EQ(verdict(0, 15, 4), LogVerdict::copy_and_restart);
  EXPECT_EQ(verdict(0, 25, 2), LogVerdict::copy_and_restart);
  EXPECT_EQ(verdict(0, 25, 4), LogVerdict::copy_and_restart);
}

TEST(RemoteRules, a_gap_halts_only_if_a_root_covers_all_of_it) {
  const UploadId failed{Offset(20), 1, {}};
  EXPECT_TRUE(find_foreign_change(RemoteLog(), {&failed, 1}, Offset(20)).has_value());
  EXPECT_FALSE(find_foreign_change(RemoteLog(), {&failed, 1}, Offset(21)).has_value());
}

}  // namespace
}  // namespace ottla::remote::rules_test
