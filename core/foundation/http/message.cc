#include "core/foundation/http/message.h"

#include <algorithm>
#include <charconv>

#include "core/foundation/base/split.h"
#include "core/foundation/base/utf8.h"

namespace ottla {

namespace {

std::optional<std::string_view> find_field(const std::vector<HttpField>& fields, std::string_view name) {
  const auto found = std::ranges::find(fields, name, &HttpField::name);
  return found == fields.end() ? std::nullopt : std::optional<std::string_view>(found->value);
}

std::optional<std::string> percent_decode(std::string_view text, bool is_plus_a_space) {
  std::string decoded;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '%') {
      decoded += is_plus_a_space && text[at] == '+' ? ' ' : text[at];
      continue;
    }
    uint8_t byte = 0;
    const char* digits = text.data() + at + 1;
    if (text.size() - at < 3 || std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) return std::nullopt;
    decoded += static_cast<char>(byte);
    at += 2;
  }
  return is_utf8(decoded) ? std::optional(std::move(decoded)) : std::nullopt;
}

}  // namespace

std::optional<std::string_view> HttpRequest::header(std::string_view name) const { return find_field(headers, name); }

std::optional<HttpTarget> HttpTarget::parse(std::string_view target) {
  if (!target.starts_with('/')) return std::nullopt;
  HttpTarget parsed;
  for (std::string_view path = take_token(target, '?'); !path.empty();) {
    auto segment = percent_decode(take_token(path, '/'), false);
    if (!segment) return std::nullopt;
    if (!segment->empty()) parsed.path.push_back(std::move(*segment));
  }
  while (!target.empty()) {
    std::string_view pair = take_token(target, '&');
    auto name = percent_decode(take_token(pair, '='), true);
    auto value = percent_decode(pair, true);
    if (!name || !value) return std::nullopt;
    parsed.query.push_back({std::move(*name), std::move(*value)});
  }
  return parsed;
}

std::optional<std::string_view> HttpTarget::parameter(std::string_view name) const { return find_field(query, name); }

std::string percent_encode(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string encoded;
  for (const char c : text) {
    const bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
                          c == '_' || c == '.' || c == '~';
    const auto byte = static_cast<uint8_t>(c);
    encoded += is_plain ? std::string{c} : std::string{'%', kDigits[byte >> 4], kDigits[byte & 15]};
  }
  return encoded;
}

}  // namespace ottla
