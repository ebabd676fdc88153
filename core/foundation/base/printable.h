// Text that a terminal shows and does not obey. Clients choose names, and operators read them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/foundation/base/hex.h"
#include "core/foundation/base/utf8.h"

namespace ottla {

// Control characters other than those in `kept` become escapes such as \u001b, so JSON keeps its meaning. So do those
// that reorder text. A byte that is not UTF-8 becomes \x9b.
inline std::string printable(std::string_view text, std::string_view kept = {}) {
  std::string out;
  while (!text.empty()) {
    const Utf8Step step = utf8_step(text);
    const std::string_view bytes = text.substr(0, step.valid ? step.size : 1);
    text.remove_prefix(bytes.size());
    uint32_t code = static_cast<uint8_t>(bytes[0]) & (0xFFU >> bytes.size());
    for (const char byte : bytes.substr(1)) code = code << 6 | (static_cast<uint8_t>(byte) & 0x3FU);
    const bool is_control = code < 0x20 || (code >= 0x7F && code <= 0x9F) || (code >= 0x202A && code <= 0x202E) ||
                            (code >= 0x2066 && code <= 0x2069);
    if (!step.valid) {
      out.append("\\x").append(hex_encode(BytesView::of(bytes)));
    } else if (is_control && kept.find(bytes) == kept.npos) {
      const uint8_t digits[] = {static_cast<uint8_t>(code >> 8), static_cast<uint8_t>(code)};
      out.append("\\u").append(hex_encode(BytesView(digits, sizeof digits)));
    } else {
      out += bytes;
    }
  }
  return out;
}

}  // namespace ottla
