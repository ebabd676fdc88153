#include "cluster/server/node/security/principal_mapper.h"

#include <gmock/gmock.h>

namespace ottla {
namespace {

// The user's name, or the error of the rules.
std::string mapped(std::string_view rules, const std::string& subject) {
  const auto mapper = parse_mapping_rules(rules);
  return mapper.ok() ? (*mapper)(subject).value_or("(no match)") : mapper.error();
}

TEST(PrincipalMapper, takes_the_first_rule_that_matches_the_whole_subject) {
  const char* rules = "RULE:^CN=(.*?),OU=Services.*$/$1/, RULE:^CN=(.*?),O=(\\w+)$/$1@$2/L,\nRULE:CN=(x)/$1/U,DEFAULT";
  EXPECT_EQ(mapped(rules, "CN=Billing,OU=Services,O=Shop"), "Billing");
  EXPECT_EQ(mapped(rules, "CN=Ann,O=Shop"), "ann@shop");
  EXPECT_EQ(mapped(rules, "CN=x"), "X");
  EXPECT_EQ(mapped(rules, "CN=xy"), "CN=xy");
  EXPECT_EQ(mapped("RULE:CN=(x)/$1/", "CN=xy"), "(no match)");
}

TEST(PrincipalMapper, reads_escapes_as_java_does) {
  EXPECT_EQ(mapped(R"(RULE:^CN=(\w+)\/(\w+)$/$2\/\$\\$1/)", "CN=a/b"), R"(b/$\a)");
}

TEST(PrincipalMapper, says_what_is_wrong_with_a_rule) {
  for (const char* rules : {"", "RULE:a/b", "RULE:a/b/X", "DEFAULT DEFAULT", "DEFAULT,,"})
    EXPECT_THAT(mapped(rules, "a"), testing::HasSubstr("is not a rule")) << rules;
  EXPECT_THAT(mapped("RULE:(a)/$2/", "a"), testing::HasSubstr("a group that its pattern lacks"));
  EXPECT_THAT(mapped("RULE:(a)/${name}/", "a"), testing::HasSubstr("a group number"));
  EXPECT_THAT(mapped("RULE:(?=a)a/b/", "a"), testing::HasSubstr("invalid perl operator"));
}

}  // namespace
}  // namespace ottla
