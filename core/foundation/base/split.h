// Splits text at a separator. The results are views into the text.
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

namespace ottla {

// Splits "name=value" at the first separator. Returns nothing if the text has no separator.
constexpr std::optional<std::pair<std::string_view, std::string_view>> split_once(std::string_view text,
                                                                                  char separator) {
  const size_t at = text.find(separator);
  if (at == text.npos) return std::nullopt;
  return std::pair(text.substr(0, at), text.substr(at + 1));
}

// Returns the text before the first separator, or all of it, and removes that and the separator from `rest`.
constexpr std::string_view take_token(std::string_view& rest, char separator) {
  const std::string_view token = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(rest.size(), token.size() + 1));
  return token;
}

}  // namespace ottla
