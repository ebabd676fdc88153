#include "core/protocol/record/record_errors.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/protocol/record/batch_builder.h"

namespace ottla {
namespace {

using testing::ElementsAre;

constexpr Timestamp kNow = Timestamp::from_ms(1'000'000);

// Twelve records: every third has no key, and the last one is from the future.
Bytes twelve_records(CompressionType compression) {
  BatchBuilder builder;
  BytesBuffer out;
  builder.start({.compression = compression}, out);
  for (int i = 0; i < 12; ++i) {
    builder.append({.timestamp = i == 11 ? kNow + Duration::from_s(60) : kNow,
                    .key = i % 3 == 0 ? std::nullopt : std::optional(BytesView::of("key")),
                    .value = BytesView::of("value")});
  }
  builder.finish();
  return out.freeze();
}

AppendConstraints strict_constraints() {
  AppendConstraints rules;
  rules.keys_required = true;
  rules.bound_timestamps(kNow, 1000, 1000);
  return rules;
}

TEST(RecordErrors, lists_every_record_that_breaks_a_rule) {
  for (const auto compression : {CompressionType::none, CompressionType::gzip}) {
    const Bytes bytes = twelve_records(compression);
    const auto batch = BatchView::only(bytes);
    ASSERT_TRUE(batch.ok());
    DecompressionScratch scratch;
    const auto first = check_append(*batch, strict_constraints(), scratch);
    ASSERT_FALSE(first.ok());
    EXPECT_TRUE(is_record_error(first.error().kind));

    const auto all = find_record_errors(*batch, strict_constraints(), scratch, 100);
    ASSERT_TRUE(all.ok());
    EXPECT_THAT(*all,
                ElementsAre(BatchError(BatchErrorKind::key_missing, 0), BatchError(BatchErrorKind::key_missing, 3),
                            BatchError(BatchErrorKind::key_missing, 6), BatchError(BatchErrorKind::key_missing, 9),
                            BatchError(BatchErrorKind::timestamp_out_of_range, 11)));
    EXPECT_EQ(find_record_errors(*batch, strict_constraints(), scratch, 2)->size(), 2U);
    EXPECT_TRUE(find_record_errors(*batch, AppendConstraints(), scratch, 100)->empty());
  }
}

TEST(RecordErrors, reports_a_batch_that_decompresses_to_too_much) {
  const Bytes bytes = twelve_records(CompressionType::gzip);
  AppendConstraints rules = strict_constraints();
  rules.uncompressed_size_max = 20;
  DecompressionScratch scratch;
  const auto found = find_record_errors(BatchView::only(bytes).value(), rules, scratch, 100);
  ASSERT_FALSE(found.ok());
  EXPECT_EQ(found.error().kind, BatchErrorKind::uncompressed_too_large);
}

}  // namespace
}  // namespace ottla
