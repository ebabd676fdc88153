#include "core/foundation/http/message.h"

#include <gtest/gtest.h>

namespace ottla {
namespace {

TEST(HttpTarget, is_split_before_it_is_decoded) {
  const auto target = HttpTarget::parse("/subjects//a%2Fb+c/?x=1%262+3&flag&x=4");
  ASSERT_TRUE(target);
  EXPECT_EQ(target->path, (std::vector<std::string>{"subjects", "a/b+c"}));
  EXPECT_EQ(target->parameter("x"), "1&2 3");
  EXPECT_EQ(target->parameter("flag"), "");
  EXPECT_FALSE(target->parameter("y"));
}

TEST(HttpTarget, is_refused_if_it_is_malformed) {
  for (const char* text : {"", "subjects", "/%", "/%4", "/%4g", "/%-1", "/%ff", "/?a=%"})
    EXPECT_FALSE(HttpTarget::parse(text)) << text;
}

TEST(HttpTarget, reads_what_was_encoded) {
  const std::string text = ":.é/ +%?&=#";
  const auto target = HttpTarget::parse("/" + percent_encode(text) + "?a=" + percent_encode(text));
  ASSERT_TRUE(target);
  EXPECT_EQ(target->path, std::vector{text});
  EXPECT_EQ(target->parameter("a"), text);
}

}  // namespace
}  // namespace ottla
