// What a replica tells a damaged one. The repairs themselves are tested in the simulator.
#include "core/log/salvage.h"

#include <gtest/gtest.h>

#include "core/base/endian.h"
#include "core/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

class Extraction : public testing::Test {
 protected:
  static constexpr const char* kWanted = "t-0/00000000000000000001.log";

  // Each offset has a segment of its own.
  Extraction() {
    Log& log = world_.create();
    for (const char* value : {"a", "b", "c", "d", "e"}) {
      world_.append(log, {value});
      EXPECT_TRUE(log.roll().ok());
      world_.run_until_idle();
    }
  }
  bool is_complete() {
    ExtractJob job(world_.disk, world_.marks, {"t-0"}, {Offset(1), Offset(2)});
    run_to_completion(job);
    EXPECT_EQ(job.error(), "");
    return job.is_complete();
  }

  LogWorld world_{1};
};

TEST_F(Extraction, of_intact_segments_has_everything) { EXPECT_TRUE(is_complete()); }

TEST_F(Extraction, does_not_take_damage_for_compaction) {
  ASSERT_TRUE(world_.disk.flip_bit(kWanted, batch_format::kHeaderSize, 0));
  world_.disk.drop_cache();
  EXPECT_FALSE(is_complete());
}

TEST_F(Extraction, does_not_take_a_missing_segment_for_compaction) {
  ASSERT_TRUE(world_.disk.unlink(kWanted).ok());
  EXPECT_FALSE(is_complete());
}

TEST(Survey, keeps_the_batches_behind_a_compaction_gap_at_the_recovery_point) {
  LogWorld world(1);
  Log& log = world.create();
  for (const int64_t base : {0, 3, 4})
    ASSERT_TRUE(log.append_as_follower(world.batch({"a"}, {}, Offset(base), LeaderEpoch(0)), world.wall).ok());
  SurveyJob job(world.disk, world.marks, {"t-0", log.topic_id(), Offset(0), Offset(3), log.epochs(), true});
  run_to_completion(job);
  EXPECT_EQ(job.error(), "");
  EXPECT_TRUE(job.survey().segments.empty());
}

TEST(Mending, restores_the_batch_that_the_log_start_lies_in) {
  LogWorld world(1);
  Log& log = world.create();
  world.append(log, {"a", "b", "c"});
  world.append(log, {"d"});
  world.run_until_idle();
  ExtractJob donor(world.disk, world.marks, {"t-0"}, {Offset(1), Offset(4)});
  run_to_completion(donor);
  const Bytes batches = donor.batches();
  ASSERT_TRUE(world.disk.unlink("t-0/00000000000000000000.log").ok());
  SurveyJob survey(world.disk, world.marks, {"t-0", log.topic_id(), Offset(1), Offset(4), log.epochs()});
  run_to_completion(survey);

  std::map<Offset, Bytes> donated;
  for (BytesView rest = batches; !rest.empty();) {
    const BatchView batch = BatchView::first_of(rest).value();
    survey.survey().align_start(batch);
    if (survey.survey().lacks(batch)) donated.emplace(batch.base_offset(), Bytes::copy_of(batch.bytes()));
    rest = rest.from(batch.size());
  }
  MendJob mend(world.disk, world.marks, std::move(survey.survey()), std::move(donated), world.wall);
  run_to_completion(mend);
  EXPECT_EQ(mend.error(), "");
  EXPECT_TRUE(mend.losses().empty());
  ExtractJob mended(world.disk, world.marks, {"t-0"}, {Offset(0), Offset(4)});
  run_to_completion(mended);
  EXPECT_EQ(mended.batches().view().text(), batches.view().text());
}

// Mends a compacted log that has these bytes in the place of its offsets 1 and 2, without another replica.
size_t count_losses(BytesView damaged) {
  LogWorld world(1);
  Log& log = world.create();
  world.run_until_idle();
  BytesBuffer bytes;
  bytes.append(world.batch({"a"}, {}, Offset(0), LeaderEpoch(0)));
  bytes.append(damaged);
  bytes.append(world.batch({"d"}, {}, Offset(3), LeaderEpoch(0)));
  EXPECT_TRUE(world.disk.open("t-0/00000000000000000000.log", Access::read_write).value()->write(0, bytes.view()).ok());
  SurveyJob survey(world.disk, world.marks, {"t-0", log.topic_id(), Offset(0), Offset(4), {}, true});
  run_to_completion(survey);
  MendJob mend(world.disk, world.marks, std::move(survey.survey()), {}, world.wall);
  run_to_completion(mend);
  EXPECT_EQ(mend.error(), "");
  return mend.losses().size();
}

TEST(Mending, tells_damaged_batches_without_records_from_zeros) {
  std::array<uint8_t, 2 * batch_format::kHeaderSize> damaged{};
  EXPECT_EQ(count_losses(BytesView(damaged)), 1U);
  for (uint8_t* header : {damaged.data(), damaged.data() + batch_format::kHeaderSize}) {
    store_be<int32_t>(header + batch_format::kLength, batch_format::kHeaderSize - batch_format::kLengthEnd);
    header[batch_format::kMagic] = batch_format::kMagicV2;
  }
  EXPECT_EQ(count_losses(BytesView(damaged)), 0U);
}

}  // namespace
}  // namespace ottla::log_testing
