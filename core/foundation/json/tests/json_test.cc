#include "core/foundation/json/json.h"

#include <gtest/gtest.h>

namespace ottla {
namespace {

std::string rewritten(std::string_view text, const JsonOptions& options = {}) {
  const auto value = parse_json(text, options);
  return value.ok() ? value->dump() : "! " + value.error();
}

TEST(Json, keeps_the_order_of_members_and_the_digits_of_numbers) {
  EXPECT_EQ(rewritten(R"( {"b": [1.50, 1e3, 123456789012345678901234567890], "a": "\u00e9\n", "c": null} )"),
            R"({"b":[1.50,1e3,123456789012345678901234567890],"a":"é\n","c":null})");
}

TEST(Json, puts_the_last_value_of_a_repeated_name_in_the_first_place) {
  EXPECT_EQ(rewritten(R"({"a":1,"b":2,"a":3,"c":4,"a":5,"b":6})"), R"({"a":5,"b":6,"c":4})");
}

TEST(Json, gives_an_integer_only_if_it_is_exact) {
  EXPECT_EQ(parse_json("-9223372036854775808")->integer(), INT64_MIN);
  EXPECT_EQ(parse_json("18446744073709551615")->unsigned_integer(), UINT64_MAX);
  for (const char* text : {"9223372036854775808", "1.0", "1e2", "\"1\""})
    EXPECT_FALSE(parse_json(text)->integer()) << text;
  EXPECT_EQ(parse_json("2.5e1")->real(), 25.0);
}

TEST(Json, refuses_what_is_malformed_or_beyond_a_bound) {
  EXPECT_TRUE(rewritten("{\n\"a\" 1}").starts_with("! parse error at line 2, column 5"));
  EXPECT_TRUE(rewritten("1 2").starts_with("! "));
  EXPECT_TRUE(rewritten("1e999").starts_with("! "));
  EXPECT_TRUE(rewritten("\"\xff\"").starts_with("! "));
  EXPECT_EQ(rewritten(std::string_view("1\0x", 3)), "! has a zero byte at 1; expects text");
  EXPECT_EQ(rewritten(std::string(100'000, '[')), "! is nested too deeply; expects at most 200 levels");
  EXPECT_EQ(rewritten("[1,2,3]", {.value_count_max = 3}), "! has too many values; expects at most 3");
  EXPECT_TRUE(rewritten("/* a */ 1").starts_with("! "));
  EXPECT_EQ(rewritten("/* a */ 1", {.allows_comments = true}), "1");
}

}  // namespace
}  // namespace ottla
