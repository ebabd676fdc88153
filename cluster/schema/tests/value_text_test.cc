#include "cluster/schema/value_text.h"

#include <gtest/gtest.h>

namespace ottla {
namespace {

std::string time_read_and_written(const DataType& type, std::string_view json) {
  const auto value = read_time(type, *parse_json(json));
  if (!value.ok()) return "! " + value.error();
  std::string text = std::to_string(*value) + " ";
  append_time_text(text, type, *value);
  return text;
}

std::string decimal_read_and_written(std::string_view json) {
  const auto bytes = read_decimal({.kind = DataType::Kind::decimal, .precision = 30, .scale = 2}, *parse_json(json));
  if (!bytes.ok()) return "! " + bytes.error();
  std::string text = std::to_string(bytes->size()) + " ";
  append_decimal_text(text, BytesView::of(*bytes), 2);
  return text;
}

TEST(ValueText, times_are_exact_or_refused) {
  const DataType date{.kind = DataType::Kind::date};
  const DataType time{.kind = DataType::Kind::time, .scale = 6};
  const DataType millis{.kind = DataType::Kind::timestamp, .scale = 3};
  const DataType nanos{.kind = DataType::Kind::timestamp, .scale = 9, .is_local = true};
  EXPECT_EQ(time_read_and_written(date, R"("2024-02-29")"), "19782 2024-02-29");
  EXPECT_EQ(time_read_and_written(date, "2932897"), "2932897 ");
  EXPECT_EQ(time_read_and_written(time, R"("00:01:00.25")"), "60250000 00:01:00.250000");
  EXPECT_EQ(time_read_and_written(millis, R"("1970-01-01T00:59:59.999000+01:00")"), "-1 1969-12-31T23:59:59.999Z");
  EXPECT_EQ(time_read_and_written(nanos, R"("1677-09-21T00:12:43.145224192")"),
            "-9223372036854775808 1677-09-21T00:12:43.145224192");
  EXPECT_TRUE(time_read_and_written(date, R"("2023-02-29")").starts_with("! expects a date"));
  EXPECT_TRUE(
      time_read_and_written(millis, R"("1970-01-01T00:00:00")").starts_with("! expects a timestamp with a time zone"));
  EXPECT_TRUE(time_read_and_written(millis, R"("1970-01-01T00:00:00.0001Z")").starts_with("! would be rounded"));
  EXPECT_TRUE(time_read_and_written(nanos, R"("2300-01-01T00:00:00")").starts_with("! is out of range"));
}

TEST(ValueText, decimals_are_exact_or_refused) {
  EXPECT_EQ(decimal_read_and_written("0e999"), "1 0.00");
  EXPECT_EQ(decimal_read_and_written("1.27"), "1 1.27");
  EXPECT_EQ(decimal_read_and_written("1.280"), "2 1.28");
  EXPECT_EQ(decimal_read_and_written(R"("-128E-2")"), "1 -1.28");
  EXPECT_EQ(decimal_read_and_written("-1234567890123456789012345678.9"), "13 -1234567890123456789012345678.90");
  EXPECT_EQ(decimal_read_and_written("0.001"), "! would be rounded; expects at most 2 digits after the point");
  EXPECT_EQ(decimal_read_and_written("1e28"), "! is too large; expects at most 28 digits before the point");
  EXPECT_EQ(decimal_read_and_written(R"("1.")"), "! expects a decimal number such as 12.50");
}

}  // namespace
}  // namespace ottla
