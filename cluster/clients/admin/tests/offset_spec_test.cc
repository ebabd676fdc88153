#include "cluster/clients/admin/offset_spec.h"

#include <gtest/gtest.h>

#include "cluster/clients/admin/error.h"

namespace ottla::admin {
namespace {

TEST(OffsetSpec, a_time_may_have_its_zone_in_each_usual_form) {
  for (const char* noon : {"2026-01-31T12:00Z", "2026-01-31T12:00:00Z", "2026-01-31T14:00+02", "2026-01-31T14:00+0200",
                           "2026-01-31T14:00:00+02:00", "2026-01-31T10:30 -01:30", "2026-01-31-12:00"}) {
    EXPECT_EQ(std::get<Timestamp>(parse_offset_spec("--to", noon)).ms(), 1'769'860'800'000) << noon;
  }
  for (const char* zone : {"+", "+2", "+020", "+02:60", "+02:0x", "+-200", "UTC", "Z1"})
    EXPECT_THROW((void)parse_offset_spec("--to", std::string("2026-01-31T12:00") + zone), Error) << zone;
}

TEST(OffsetSpec, a_number_with_a_sign_is_no_offset) {
  for (const char* text : {"+10", " +10", "-10", "-0"})
    EXPECT_THROW((void)parse_offset_spec("--to", text), Error) << text;
}

TEST(OffsetSpec, a_day_must_exist) {
  EXPECT_NO_THROW((void)parse_offset_spec("--to", "2028-02-29"));
  for (const char* day : {"2026-02-29", "2026-04-31T12:00Z"})
    EXPECT_THROW((void)parse_offset_spec("--to", day), Error) << day;
}

}  // namespace
}  // namespace ottla::admin
