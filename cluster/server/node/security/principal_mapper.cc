#include "cluster/server/node/security/principal_mapper.h"

#include <re2/re2.h>

#include <memory>
#include <utility>
#include <vector>

#include "core/foundation/base/ascii.h"
#include "core/foundation/model/quoted.h"

namespace ottla {
namespace {

struct MappingRule {
  std::shared_ptr<const RE2> pattern;  // null: DEFAULT
  std::string rewrite;
  std::string letter_case;  // "L", "U" or empty
};

// Java writes a group as $1, and RE2 as \1. In Java a backslash makes the next character a literal one.
Result<std::string, std::string> rewrite_of(std::string_view replacement, const RE2& pattern) {
  std::string rewrite;
  for (size_t at = 0; at < replacement.size(); ++at) {
    const char c = replacement[at];
    if (c == '$') {
      const char digit = at + 1 < replacement.size() ? replacement[at + 1] : ' ';
      if (digit < '0' || digit > '9') return Failure(std::string("a $ must be followed by a group number"));
      rewrite += '\\';
    } else if (c == '\\') {
      rewrite.append(replacement[at + 1] == '\\' ? 2 : 1, replacement[at + 1]);
      ++at;
    } else {
      rewrite += c;
    }
  }
  std::string error;
  if (pattern.NumberOfCapturingGroups() > 9) return Failure(std::string("its pattern has more than 9 groups"));
  if (!pattern.CheckRewriteString(rewrite, &error))
    return Failure(std::string("it names a group that its pattern lacks"));
  return rewrite;
}

std::optional<std::string> map_subject(const std::vector<MappingRule>& rules, std::string name) {
  for (const MappingRule& rule : rules) {
    if (rule.pattern == nullptr) return name;
    if (!RE2::FullMatch(name, *rule.pattern)) continue;
    RE2::GlobalReplace(&name, *rule.pattern, rule.rewrite);
    for (char& c : name) c = rule.letter_case == "L" ? to_lower(c) : rule.letter_case == "U" ? to_upper(c) : c;
    return name;
  }
  return std::nullopt;
}

}  // namespace

Result<PrincipalMapper, std::string> parse_mapping_rules(std::string_view text) {
  const RE2 next_rule(R"(\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,|$))");
  std::vector<MappingRule> rules;
  for (re2::StringPiece rest(text.data(), text.size()); rules.empty() || !rest.empty();) {
    const std::string shown = quoted(std::string_view(rest.data(), rest.size()));
    std::string keeps, pattern, replacement;
    MappingRule& rule = rules.emplace_back();
    if (!RE2::Consume(&rest, next_rule, &keeps, &pattern, &replacement, &rule.letter_case))
      return Failure(shown + " is not a rule; expects RULE:pattern/replacement/ with an optional L or U, or DEFAULT");
    if (!keeps.empty()) continue;
    rule.pattern = std::make_shared<const RE2>(pattern, RE2::Quiet);
    if (!rule.pattern->ok()) return Failure(shown + ": " + rule.pattern->error());
    auto rewrite = rewrite_of(replacement, *rule.pattern);
    if (!rewrite.ok()) return Failure(shown + ": " + rewrite.error());
    rule.rewrite = std::move(*rewrite);
  }
  return PrincipalMapper(
      [rules = std::move(rules)](const std::string& subject) { return map_subject(rules, subject); });
}

}  // namespace ottla
