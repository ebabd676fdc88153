// Well-formed UTF-8 as Unicode defines it: without overlong forms, surrogates or numbers above U+10FFFF.
#pragma once

#include <cstddef>
#include <string_view>

namespace ottla {

// The first character of a text, `size` bytes long. If it is not `valid`, one U+FFFD replaces these bytes: the longest
// beginning of a character, or one byte. Unicode recommends this, and browsers do it.
struct Utf8Step {
  size_t size;
  bool valid;
};

Utf8Step utf8_step(std::string_view text);  // `text` must not be empty
bool is_utf8(std::string_view text);

}  // namespace ottla
