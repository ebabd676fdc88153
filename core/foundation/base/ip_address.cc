#include "core/foundation/base/ip_address.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <span>
#include <vector>

#include "core/foundation/base/split.h"

namespace ottla {
namespace {

using AddressGroups = std::vector<uint16_t>;
constexpr size_t kAddressGroupCount = 8;

// A leading zero is refused, because some programs read such a number as octal.
bool read_ipv4(std::string_view text, AddressGroups& groups) {
  uint32_t address = 0;
  for (int i = 0; i < 4; ++i) {
    const std::string_view digits = text.substr(0, i < 3 ? text.find('.') : text.size());
    uint8_t number = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), number);
    if (digits != std::to_string(number)) return false;
    address = address << 8 | number;
    text.remove_prefix(std::min(digits.size() + 1, text.size()));
  }
  groups.push_back(static_cast<uint16_t>(address >> 16));
  groups.push_back(static_cast<uint16_t>(address));
  return true;
}

// Reads groups with single colons between them. An address may end in the notation of IPv4.
bool read_ipv6_groups(std::string_view text, bool is_end, AddressGroups& groups) {
  if (text.ends_with(':')) return false;
  while (!text.empty()) {
    if (is_end && read_ipv4(text, groups)) return true;
    const std::string_view digits = take_token(text, ':');
    const char* const end = digits.data() + digits.size();
    if (digits.empty() || digits.size() > 4) return false;
    if (std::from_chars(digits.data(), end, groups.emplace_back(), 16).ptr != end) return false;
  }
  return true;
}

bool read_ipv6(std::string_view text, AddressGroups& groups) {
  const size_t gap = text.find("::");
  if (gap == text.npos) return read_ipv6_groups(text, true, groups) && groups.size() == kAddressGroupCount;
  AddressGroups tail;
  if (!read_ipv6_groups(text.substr(0, gap), false, groups) || !read_ipv6_groups(text.substr(gap + 2), true, tail) ||
      groups.size() + tail.size() >= kAddressGroupCount) {
    return false;
  }
  groups.resize(kAddressGroupCount);
  std::ranges::copy_backward(tail, groups.end());
  return true;
}

std::string ipv6_groups_text(std::span<const uint16_t> groups) {
  std::string text;
  for (const uint16_t group : groups) {
    char digits[4];
    if (!text.empty()) text += ':';
    text.append(digits, static_cast<size_t>(std::to_chars(digits, std::end(digits), group, 16).ptr - digits));
  }
  return text;
}

}  // namespace

std::optional<std::string> canonical_ip_address(std::string_view text) {
  AddressGroups groups;
  if (read_ipv4(text, groups)) return std::string(text);
  if (!read_ipv6(text, groups)) return std::nullopt;
  constexpr uint16_t kMappedPrefix[] = {0, 0, 0, 0, 0, 0xffff};
  if (std::ranges::equal(kMappedPrefix, std::span(groups).first(6))) {
    const auto half = [](uint16_t group) { return std::to_string(group >> 8) + "." + std::to_string(group & 0xff); };
    return half(groups[6]) + "." + half(groups[7]);
  }
  // The first of the longest runs of zeros is left out.
  for (int count = kAddressGroupCount; count >= 2; --count) {
    const auto run = std::search_n(groups.begin(), groups.end(), count, 0);
    if (run == groups.end()) continue;
    return ipv6_groups_text({groups.begin(), run}) + "::" + ipv6_groups_text({run + count, groups.end()});
  }
  return ipv6_groups_text(groups);
}

}  // namespace ottla
