#include "core/foundation/base/pattern.h"

#include <gtest/gtest.h>

#include <cstdio>
#include <regex>
#include <string>

#include "core/foundation/base/prng.h"

namespace ottla {
namespace {

constexpr Pattern::Bounds kBounds{.text_size_max = 4096, .program_size_max = 4000, .depth_max = 200};

bool matches(std::string_view pattern, std::string_view name) {
  const auto compiled = Pattern::compile(pattern, kBounds);
  EXPECT_TRUE(compiled.ok()) << pattern << ": " << compiled.error().text;
  return compiled.ok() && compiled->matches(name);
}

std::string compile_error(std::string_view pattern) {
  const auto compiled = Pattern::compile(pattern, kBounds);
  return compiled.ok() ? "none" : compiled.error().text;
}

TEST(Pattern, has_the_unicode_classes_that_describe_names) {
  EXPECT_TRUE(matches("\\p{Lu}\\pL+\\p{Pd}[\\p{Nd}\\pP]+", "Orders-2.1_0"));
  EXPECT_FALSE(matches("\\p{Lu}+", "Orders"));
  EXPECT_TRUE(matches("(?i)\\p{Lu}+", "Orders"));
  for (const char* no_letter : {"\\PL", "\\P{L}", "\\p{^L}", "[^\\pL]"}) {
    EXPECT_TRUE(matches(no_letter, "7")) << no_letter;
    EXPECT_FALSE(matches(no_letter, "a")) << no_letter;
  }
  for (const char* wrong : {"\\p", "\\p{L", "[\\p{}]", "[a-\\pL]"}) EXPECT_NE(compile_error(wrong), "none") << wrong;
}

TEST(Pattern, matches_whole_names_only) {
  EXPECT_TRUE(matches("orders", "orders"));
  EXPECT_FALSE(matches("orders", "orders-v2"));
  EXPECT_FALSE(matches("orders", "reorders"));
  EXPECT_TRUE(matches(".*orders.*", "reorders-v2"));
  EXPECT_TRUE(matches("", ""));
  EXPECT_FALSE(matches("", "a"));
  EXPECT_TRUE(matches("a|ab|abc", "abc")) << "any way of matching counts, not the first";
  EXPECT_TRUE(matches("(a|ab)(c|bcd)", "abcd"));
}

TEST(Pattern, matches_common_topic_patterns) {
  EXPECT_TRUE(matches("orders-(eu|us)-\\d{2}", "orders-eu-07"));
  EXPECT_FALSE(matches("orders-(eu|us)-\\d{2}", "orders-eu-7"));
  EXPECT_TRUE(matches("^(?:[a-z]+\\.)+v[1-9]\\d*$", "shop.orders.v12"));
  EXPECT_TRUE(matches("(?i)ORDERS\\..+", "Orders.x"));
  EXPECT_TRUE(matches("(?i:O)rders", "orders"));
  EXPECT_FALSE(matches("(?i:O)RDERS", "orders"));
  EXPECT_TRUE(matches("(?i)a(?-i)B", "AB"));
  EXPECT_FALSE(matches("(?i)a(?-i)B", "Ab"));
  EXPECT_TRUE(matches("((?i)a|b)c", "Bc")) << "up to the end of its group, over the bar";
  EXPECT_FALSE(matches("((?i)a|b)c", "BC"));
  EXPECT_TRUE(matches("(?P<region>eu|us)\\..*", "us.x"));
  EXPECT_TRUE(matches("(?<region>eu|us)\\..*", "us.x"));
  EXPECT_TRUE(matches("[^_].*", "orders"));
  EXPECT_FALSE(matches("[^_].*", "__consumer_offsets"));
  EXPECT_TRUE(matches("\\Qa.b*\\E+", "a.b**"));
}

TEST(Pattern, knows_classes_and_escapes) {
  EXPECT_TRUE(matches("[]a]+", "a]"));
  EXPECT_TRUE(matches("[^]a]", "b"));
  EXPECT_FALSE(matches("[^]a]", "]"));
  EXPECT_TRUE(matches("[a-]+", "a-"));
  EXPECT_TRUE(matches("[-a]+", "a-"));
  EXPECT_TRUE(matches("[a-c-e]+", "b-e"));
  EXPECT_TRUE(matches("[[:alpha:]_]+[[:^digit:]]", "ab_x"));
  EXPECT_TRUE(matches("[\\w.-]+", "a_1.b-"));
  EXPECT_TRUE(matches("[\\]\\-\\\\]+", "]-\\"));
  EXPECT_TRUE(matches("\\x41\\x{42}\\103", "ABC"));
  EXPECT_TRUE(matches("(?i)[^a]", "b"));
  EXPECT_FALSE(matches("(?i)[^a]", "A"));
  EXPECT_TRUE(matches("\\D\\W\\S", "a.b"));
  EXPECT_FALSE(matches(".", "\n"));
  EXPECT_TRUE(matches("(?s).", "\n"));
  EXPECT_TRUE(matches("a{,2}", "a{,2}")) << "no repetition";
  EXPECT_TRUE(matches("a{2}b{1,}c{0,1}d*?", "aabbd"));
  EXPECT_FALSE(matches("\\bab\\b.\\Bb", "ab.b"));
  EXPECT_TRUE(matches("\\bab\\b-\\bb", "ab-b"));
  EXPECT_TRUE(matches("\\Aa\\z", "a"));
  EXPECT_TRUE(matches("(?m)a$\\n^b", "a\nb"));
}

TEST(Pattern, accepts_characters_above_ascii_and_never_matches_them) {
  EXPECT_TRUE(matches("caf\u00e9|tea", "tea"));
  EXPECT_FALSE(matches("caf\u00e9", "caf\u00e9"));
  EXPECT_TRUE(matches("[a-\u00e9]+", "xyz"));
  EXPECT_TRUE(matches("[^\u00e9]", "a"));
  EXPECT_FALSE(matches(".*", "\xc3\xa9"));
}

TEST(Pattern, error_texts_name_the_mistake_and_its_place) {
  EXPECT_EQ(compile_error("a("), "a group is not closed, at 1");
  EXPECT_EQ(compile_error("a)"), "a ) closes no group, at 1");
  EXPECT_EQ(compile_error("*a"), "there is nothing before it to repeat, at 0");
  EXPECT_EQ(compile_error("a|{2}"), "there is nothing before it to repeat, at 2");
  EXPECT_EQ(compile_error("a**"), "a repetition is repeated, at 2");
  EXPECT_EQ(compile_error("a{2}{3}"), "a repetition is repeated, at 4");
  EXPECT_EQ(compile_error("a{1001}"), "a repetition of more than 1000 times, at 7");
  EXPECT_EQ(compile_error("a{3,2}"), "a repetition's minimum is above its maximum, at 6");
  EXPECT_EQ(compile_error("[a"), "a class is not closed, at 0");
  EXPECT_EQ(compile_error("[z-a]"), "a range goes backwards, at 4");
  EXPECT_EQ(compile_error("[a-\\d]"), "a range ends with a class, at 5");
  EXPECT_EQ(compile_error("[[:nope:]]"), "there is no such class, at 3");
  EXPECT_EQ(compile_error("a\\"), "a \\ has nothing to escape, at 2");
  EXPECT_EQ(compile_error("\\y"), "there is no such escape, at 1");
  EXPECT_EQ(compile_error("(a)\\1"), "back references are not supported, at 5");
  EXPECT_EQ(compile_error("\\p{Greek}"),
            "the Unicode class is not one of Any, L, Latin, Ll, Lu, N, Nd, P, Pc and Pd, at 2");
  EXPECT_EQ(compile_error("(?=a)"), "there is no such group or flag, at 2");
  EXPECT_EQ(compile_error("(?<!a)"), "a group has no valid name, at 3");
  EXPECT_EQ(compile_error("\\x{110000}"), "\\x is not followed by the code of a character, at 10");
  EXPECT_EQ(compile_error("\xff"), "it is not UTF-8");
  EXPECT_EQ(compile_error(std::string(5000, 'a')), "it is too long");
  EXPECT_EQ(compile_error(std::string(201, '(') + std::string(201, ')')), "groups are nested too deeply, at 201");
}

TEST(Pattern, bounds_programs_with_nested_repetitions) {
  EXPECT_EQ(compile_error("((a{1000}){1000}){1000}"), "its repetitions multiply to too many steps");
  EXPECT_EQ(compile_error("(((){1000}){1000}){1000}"), "its repetitions multiply to too many steps")
      << "nothing takes time too";
  EXPECT_EQ(compile_error("(a?){1000}"), "none");
}

// A backtracking matcher needs 2^30 steps and more for these.
TEST(Pattern, takes_linear_time) {
  const std::string name(200, 'a');
  EXPECT_FALSE(matches("(a*)*b", name));
  EXPECT_FALSE(matches("(a|a)*b", name));
  EXPECT_FALSE(matches("(a|aa)+(a|aa)+(a|aa)+b", name));
  EXPECT_TRUE(matches("(a?){200}a{200}", name));
}

// Tries small expressions that std::regex knows too on all small names, and takes its result as the right one.
class RandomPattern {
 public:
  explicit RandomPattern(Prng& prng) : prng_(prng) {}
  std::string make(int depth = 3) {
    switch (depth == 0 ? prng_.below(4) : prng_.below(9)) {
      case 0: return "a";
      case 1: return "b";
      case 2: return prng_.chance(1, 2) ? "." : "[^a]";
      case 3: return prng_.chance(1, 2) ? "[ab]" : "\\w";
      case 4: return make(depth - 1) + make(depth - 1);
      case 5: return "(" + make(depth - 1) + "|" + make(depth - 1) + ")";
      case 6: return "(?:" + make(depth - 1) + ")" + repetition();
      case 7: return make(depth - 1) + make(depth - 1) + make(depth - 1);
      default: return "(" + make(depth - 1) + "|)";
    }
  }

 private:
  std::string repetition() {
    switch (prng_.below(6)) {
      case 0: return "*";
      case 1: return "+";
      case 2: return "?";
      case 3: return "{2}";
      case 4: return "{1,}?";
      default: return "{0,2}";
    }
  }
  Prng& prng_;
};

TEST(Pattern, agrees_with_std_regex) {
  std::vector<std::string> names = {""};
  for (size_t i = 0; i < names.size() && names[i].size() < 4; ++i) {
    for (const char c : {'a', 'b', '-'}) names.push_back(names[i] + c);
  }
  size_t matched = 0;
  Prng prng(20'260'101);
  for (int i = 0; i < 2'000; ++i) {
    const std::string text = RandomPattern(prng).make();
    const std::regex other(text);
    const auto pattern = Pattern::compile(text, kBounds);
    ASSERT_TRUE(pattern.ok()) << text;
    for (const std::string& name : names) {
      const bool wanted = std::regex_match(name, other);
      ASSERT_EQ(pattern->matches(name), wanted) << "'" << text << "' on '" << name << "'";
      matched += wanted ? 1 : 0;
    }
  }
  EXPECT_GT(matched, 10'000U) << "of " << 2'000 * names.size();
}

}  // namespace
}  // namespace ottla
