#pragma once

#include <charconv>
#include <optional>
#include <string_view>

namespace ottla {

// Parses the whole text as a decimal integer. Returns nothing if it is out of range, or has blanks or a plus sign.
template <class Integer>
std::optional<Integer> parse_integer(std::string_view text) {
  Integer number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

}  // namespace ottla
