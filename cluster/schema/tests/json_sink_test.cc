#include "cluster/schema/json_sink.h"

#include <gtest/gtest.h>

#include <cmath>

namespace ottla {
namespace {

class JsonSinkTest : public testing::Test {
 protected:
  using Kind = DataType::Kind;

  std::string written(const DataType& type, const auto& feed) {
    std::string out;
    sink.begin(type, out);
    EXPECT_FALSE(sink.is_done());
    feed();
    EXPECT_TRUE(sink.is_done());
    return out;
  }

  JsonSink sink;
  const DataType null{.kind = Kind::null};
  const DataType boolean{.kind = Kind::boolean};
  const DataType int64{.kind = Kind::int64};
  const DataType uint64{.kind = Kind::uint64};
  const DataType string{.kind = Kind::string};
};

TEST_F(JsonSinkTest, scalars_keep_their_value) {
  EXPECT_EQ(written(uint64, [&] { sink.unsigned_integer(UINT64_MAX); }), "18446744073709551615");
  EXPECT_EQ(written({.kind = Kind::float32}, [&] { sink.real(0.1F); }), "0.1");
  EXPECT_EQ(written({.kind = Kind::float64}, [&] { sink.real(0.1F); }), "0.10000000149011612");
  EXPECT_EQ(written({.kind = Kind::float32}, [&] { sink.real(-HUGE_VAL); }), R"("-Infinity")");
  EXPECT_EQ(written(string, [&] { sink.text("\"\n"); }), R"("\"\n")");
  EXPECT_EQ(written({.kind = Kind::json}, [&] { sink.text(R"({"a":1})"); }), R"({"a":1})");
  EXPECT_EQ(written({.kind = Kind::bytes}, [&] { sink.bytes(BytesView::of("a")); }), R"("YQ==")");
  EXPECT_EQ(written({.kind = Kind::decimal, .scale = 3}, [&] { sink.bytes(BytesView::of("\xff")); }), "-0.001");
}

TEST_F(JsonSinkTest, a_text_beyond_its_bound_does_not_grow) {
  const DataType symbols{.kind = Kind::list, .children = {{"element", &string}}};
  std::string out = "before";
  sink.begin(symbols, out, 100);
  sink.begin_list();
  for (int count = 0; count < 1000; ++count) sink.text("a symbol");
  sink.end_list();
  EXPECT_TRUE(sink.is_too_large());
  EXPECT_TRUE(out.starts_with("before"));
  EXPECT_LT(out.size(), 200U);
  EXPECT_EQ(written(string, [&] { sink.text("a"); }), R"("a")");
  EXPECT_FALSE(sink.is_too_large());
}

TEST_F(JsonSinkTest, a_time_without_a_text_is_its_number) {
  const DataType time{.kind = Kind::time, .scale = 3};
  EXPECT_EQ(written(time, [&] { sink.integer(86'399'999); }), R"("23:59:59.999")");
  EXPECT_EQ(written(time, [&] { sink.integer(86'400'000); }), "86400000");
  EXPECT_EQ(written(time, [&] { sink.integer(-1); }), "-1");
  EXPECT_EQ(written({.kind = Kind::timestamp, .scale = 3}, [&] { sink.integer(INT64_MIN); }), "-9223372036854775808");
}

TEST_F(JsonSinkTest, keys_that_are_no_strings_are_quoted) {
  const DataType inner{.kind = Kind::map, .children = {{"", &boolean}, {"", &int64}}};
  const DataType outer{.kind = Kind::map, .children = {{"", &int64}, {"", &inner}}};
  const auto feed = [&] {
    sink.begin_map();
    for (const int64_t key : {-1, 2}) {
      sink.integer(key);
      sink.begin_map();
      sink.boolean(key > 0);
      sink.integer(key);
      sink.end_map();
    }
    sink.end_map();
  };
  EXPECT_EQ(written(outer, feed), R"({"-1":{"false":-1},"2":{"true":2}})");
}

TEST_F(JsonSinkTest, only_an_ambiguous_choice_names_its_branch) {
  const DataType clear{.kind = Kind::choice, .children = {{"null", &null}, {"a", &int64}, {"b", &string}}};
  const DataType ambiguous{.kind = Kind::choice, .children = {{"null", &null}, {"a", &int64}, {"b", &uint64}}};
  const auto feed = [&] {
    sink.begin_list();
    sink.branch(1);
    sink.integer(7);
    sink.branch(0);
    sink.null();
    sink.end_list();
  };
  EXPECT_EQ(written({.kind = Kind::list, .children = {{"", &clear}}}, feed), "[7,null]");
  EXPECT_EQ(written({.kind = Kind::list, .children = {{"", &ambiguous}}}, feed), R"([{"a":7},null])");
}

TEST_F(JsonSinkTest, fields_come_in_any_order_also_after_an_incomplete_value) {
  const DataType record{.kind = Kind::record, .children = {{"a", &int64}, {"b", &string}}};
  std::string discarded;
  sink.begin(record, discarded);
  sink.begin_record();
  sink.field(0);
  const auto feed = [&] {
    sink.begin_record();
    sink.field(1);
    sink.text("x");
    sink.field(0);
    sink.integer(1);
    sink.end_record();
  };
  EXPECT_EQ(written(record, feed), R"({"b":"x","a":1})");
}

}  // namespace
}  // namespace ottla
