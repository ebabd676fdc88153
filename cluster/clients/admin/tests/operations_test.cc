// Tests how typed parameters read JSON, and how the fields of a result become JSON.
#include <gtest/gtest.h>

#include "cluster/clients/admin/parameters.h"

namespace ottla::admin {
namespace {

struct Reply {
  std::string topic;
  std::optional<int32_t> partition;
  bool waits;

  [[nodiscard]] Fields fields() const { return {{"topic", topic}, {"partition", partition}, {"wait", waits}}; }
};

Reply echo(int /*context*/, const std::string& topic, std::optional<int32_t> partition, bool waits) {
  return {topic, partition, waits};
}

// The result as JSON, or the error's text.
std::string call_echo(std::string_view arguments) {
  const JsonValue object = parse_json(arguments).value();
  int context = 0;
  try {
    const Arguments given(object, {"topic", "partition", "wait"});
    return to_json(call_with<echo, Text<"topic">, Number<"partition">, Flag<"wait", true>>(context, given));
  } catch (const Error& error) {
    return error.what();
  }
}

TEST(Parameters, that_are_missing_or_null_get_their_defaults) {
  EXPECT_EQ(call_echo(R"({"topic": "t", "wait": null})"), R"({"topic":"t","partition":null,"wait":true})");
  EXPECT_EQ(call_echo(R"({"wait": false, "partition": 2, "topic": "t"})"),
            R"({"topic":"t","partition":2,"wait":false})");
}

TEST(Parameters, report_the_first_wrong_argument_in_the_order_of_the_row) {
  EXPECT_EQ(call_echo(R"({"wait": 1, "partition": -1})"), "needs the argument topic");
  EXPECT_EQ(call_echo(R"({"wait": 1, "partition": -1, "topic": "t"})"),
            "partition: expects a number from 0 to 2147483647, not -1");
  EXPECT_EQ(call_echo(R"({"topic, partition": 1})"), "has no argument topic, partition, only topic, partition, wait");
}

TEST(Fields, take_their_json_form_from_their_types) {
  const std::map<std::string, std::vector<std::optional<Offset>>> offsets{{"a\"b", {Offset(7), std::nullopt}},
                                                                          {"c", {}}};
  EXPECT_EQ(to_json(Fields{{"offsets", offsets}, {"rate", 2.0}, {"done", Done()}, {"pair", JsonArray({1, "two"})}}),
            R"({"offsets":{"a\"b":[7,null],"c":[]},"rate":2.0,"done":{},"pair":[1,"two"]})");
}

TEST(Fields, leave_no_stray_comma_where_something_is_omitted) {
  const Json none = omit_if_empty(std::string());
  EXPECT_EQ(to_json(Fields{{"a", none}} + Fields{{"b", null_if_empty("")}, {"c", none}} + Fields()), R"({"b":null})");
  EXPECT_EQ(to_json(JsonArray({none, 1, none, 2, none})), "[1,2]");
}

}  // namespace
}  // namespace ottla::admin
