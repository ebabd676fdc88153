#include "cluster/server/node/spdlog_sink.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <regex>

namespace ottla {
namespace {

std::string line(LogFormat format, std::initializer_list<LogField> fields, std::string_view message = "disk full") {
  return log_line(format, LogLevel::warn, message, {fields.begin(), fields.size()});
}

TEST(LogLine, logfmt_quotes_ambiguous_values) {
  EXPECT_EQ(line(LogFormat::logfmt, {{"path", "t-0/0.log"}, {"offset", 42}, {"at", -1}}),
            "level=warn msg=\"disk full\" path=t-0/0.log offset=42 at=-1");
  EXPECT_EQ(line(LogFormat::logfmt, {{"a", ""}, {"b", "x=y"}, {"c", "say \"no\"\n"}, {"d", "\xc3\xa4"}}, "x"),
            "level=warn msg=x a=\"\" b=\"x=y\" c=\"say \\\"no\\\"\\n\" d=\"\xc3\xa4\"");
}

// Text from clients cannot break a line.
TEST(LogLine, contains_no_line_break) {
  for (const LogFormat format : {LogFormat::logfmt, LogFormat::json}) {
    std::string hostile;
    for (int c = 1; c < 256; ++c) hostile += static_cast<char>(c);
    const std::string text = line(format, {{"client", hostile}});
    EXPECT_EQ(text.find('\n'), std::string::npos);
    EXPECT_EQ(text.find('\r'), std::string::npos);
    EXPECT_EQ(text.find('\x1b'), std::string::npos);
  }
}

TEST(LogLine, escapes_the_control_characters_that_json_allows) {
  EXPECT_EQ(line(LogFormat::logfmt, {{"user", "\x7f\xc2\x9b"}}, "x"), "level=warn msg=x user=\"\\u007f\\u009b\"")
      << "a terminal would obey";
}

TEST(LogLine, json_is_valid) {
  const auto json = nlohmann::json::parse(line(LogFormat::json, {{"path", "a\"b"}, {"offset", int64_t{1} << 62}}));
  EXPECT_EQ(json["level"], "warn");
  EXPECT_EQ(json["msg"], "disk full");
  EXPECT_EQ(json["path"], "a\"b");
  EXPECT_EQ(json["offset"], int64_t{1} << 62);
}

TEST(SpdlogSink, puts_the_time_before_each_line) {
  testing::internal::CaptureStderr();
  {
    SpdlogSink logfmt(LogFormat::logfmt, LogLevel::info);
    logfmt.info("stopping", {{"percent", "%v {} %Y"}});
    logfmt.debug("nobody wants to know");
    SpdlogSink json(LogFormat::json, LogLevel::error);
    json.warn("nobody wants to know");
    json.error("stopping");
  }
  const std::string output = testing::internal::GetCapturedStderr();
  const std::string time = R"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z)";
  EXPECT_TRUE(
      std::regex_match(output, std::regex("time=" + time + R"( level=info msg=stopping percent="%v \{\} %Y")" + "\n" +
                                          R"(\{"time":")" + time + R"(","level":"error","msg":"stopping"\})" + "\n")))
      << output;
}

}  // namespace
}  // namespace ottla
