#include "cluster/clients/admin/redaction.h"

#include <algorithm>

namespace ottla::admin {
namespace {

constexpr std::string_view kNameLetters = "abcdefghijklmnopqrstuvwxyz0123456789._-";
constexpr std::string_view kBase64Letters = "abcdefghijklmnopqrstuvwxyz0123456789+/=\r";
constexpr size_t kPemLineSize = 64;

// All of these take text in lower case.
bool is_secret_name(std::string_view name) {
  constexpr std::string_view kParts[] = {"passw", "secret", "jaas", "token", "credential", "user.info", "user_info"};
  constexpr std::string_view kEnds[] = {"key", "keys", "salt", "authorization"};
  return std::ranges::any_of(kParts, [&](std::string_view part) { return name.find(part) != name.npos; }) ||
         std::ranges::any_of(kEnds, [&](std::string_view end) { return name.ends_with(end); });
}

// Where the first secret of a line begins; npos if it has none.
size_t find_secret(std::string_view line) {
  for (size_t begin = line.find_first_of(kNameLetters); begin != line.npos;) {
    const size_t end = std::min(line.find_first_not_of(kNameLetters, begin), line.size());
    const std::string_view name = line.substr(begin, end - begin);
    if (name.ends_with("loginmodule")) return end;  // the options of JAAS have any names
    const size_t next = line.find_first_not_of("\"'\\ \t", end);
    if (next != line.npos && (line[next] == '=' || line[next] == ':') && is_secret_name(name)) return next + 1;
    begin = line.find_first_of(kNameLetters, end);
  }
  return line.npos;
}

void hide_credentials_of_urls(std::string& line) {
  for (size_t at = 0; (at = line.find("://", at)) != line.npos;) {
    at += 3;
    // A password that is not escaped may have a slash, or another @.
    const size_t end = std::min({line.find_first_of(" \t\"", at), line.find("://", at), line.size()});
    const size_t size = std::string_view(line).substr(at, end - at).rfind('@');
    if (size != line.npos) line.replace(at, size, kHidden);
  }
}

}  // namespace

std::string redact(std::string_view text) {
  std::string redacted;
  bool is_in_key = false;
  bool is_continued = false;
  while (!text.empty()) {
    const size_t size = std::min(text.find('\n'), text.size());
    std::string line(text.substr(0, size));
    const std::string lower = lower_case(line);
    const bool has_key_marker = lower.find("private key-----") != lower.npos;
    // The text may begin in the middle of a key.
    const bool is_base64 = size >= kPemLineSize && lower.find_first_not_of(kBase64Letters) == lower.npos;
    if (lower.find(' ') != lower.npos && !lower.starts_with(' ')) is_in_key = false;  // a key may lack its end
    const size_t secret = is_in_key || is_continued || has_key_marker || is_base64 ? 0 : find_secret(lower);
    is_in_key = (has_key_marker || is_base64 || is_in_key) && lower.find("-----end") == lower.npos;
    is_continued = secret != line.npos && (line.ends_with('\\') || line.ends_with("\\\r"));
    if (secret != line.npos) line.replace(secret, line.npos, kHidden);
    hide_credentials_of_urls(line);
    redacted.append(line).append(text.substr(size, 1));
    text.remove_prefix(std::min(size + 1, text.size()));
  }
  return redacted;
}

void redact(SettingInfo& setting) {
  const bool is_secret = setting.is_sensitive || is_secret_name(lower_case(setting.name));
  if (setting.value) setting.value = is_secret ? std::string(kHidden) : redact(*setting.value);
}

}  // namespace ottla::admin
