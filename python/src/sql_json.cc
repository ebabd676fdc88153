#include "python/src/sql_json.h"

#include <bit>
#include <charconv>
#include <cstdint>
#include <cstring>

namespace ottla::python::sql {
namespace {

// Each skip_ function takes what it names off the front of a text. After false, the text is undefined.

bool is_space(char character) {
  return character == ' ' || character == '\n' || character == '\r' || character == '\t';
}

inline void skip_spaces(std::string_view& text) {
  while (!text.empty() && text[0] <= ' ' && is_space(text[0])) text.remove_prefix(1);
}

template <class Prefix>
bool skip(std::string_view& text, Prefix prefix) {
  if (!text.starts_with(prefix)) return false;
  if constexpr (sizeof(prefix) == 1) {
    text.remove_prefix(1);
  } else {
    text.remove_prefix(std::string_view(prefix).size());
  }
  return true;
}

// Of UTF-8, with several bytes.
bool skip_wide_character(std::string_view& text) {
  const auto first = static_cast<uint8_t>(text[0]);
  const size_t size = first >= 0xF0 ? 4 : first >= 0xE0 ? 3 : 2;
  if (first < 0xC2 || first > 0xF4 || text.size() < size) return false;
  uint32_t code = first & (0x7FU >> size);
  for (size_t at = 1; at < size; ++at) {
    if ((text[at] & 0xC0) != 0x80) return false;
    code = code << 6 | (text[at] & 0x3F);
  }
  text.remove_prefix(size);
  const uint32_t least = size == 4 ? 0x10000 : size == 3 ? 0x800 : 0;
  return code >= least && code <= 0x10FFFF && code >> 11 != 0xD800 >> 11;
}

// The four digits after \u.
bool skip_code_unit(std::string_view& text, uint32_t& unit) {
  if (text.size() < 4 || std::from_chars(text.data(), text.data() + 4, unit, 16).ptr != text.data() + 4) return false;
  text.remove_prefix(4);
  return true;
}

// What follows a backslash. Half of a surrogate pair is no character.
bool skip_escape(std::string_view& text, uint32_t& code) {
  constexpr std::string_view kLetters = "\"\\/bfnrt";
  constexpr std::string_view kMeanings = "\"\\/\b\f\n\r\t";
  if (!skip(text, 'u')) {
    const size_t at = text.empty() ? kLetters.npos : kLetters.find(text[0]);
    if (at == kLetters.npos) return false;
    code = static_cast<uint8_t>(kMeanings[at]);
    text.remove_prefix(1);
    return true;
  }
  if (!skip_code_unit(text, code)) return false;
  if (code < 0xD800 || code > 0xDFFF) return true;
  uint32_t low = 0;
  if (code > 0xDBFF || !skip(text, "\\u") || !skip_code_unit(text, low) || low >> 10 != 0xDC00 >> 10) return false;
  code = 0x10000 + ((code & 0x3FF) << 10 | (low & 0x3FF));
  return true;
}

// How many bytes at the front are ASCII and need no escape. It looks at eight at a time.
inline size_t plain_size(std::string_view text) {
  constexpr uint64_t kOnes = 0x0101'0101'0101'0101;
  size_t size = 0;
  for (uint64_t word = 0; std::endian::native == std::endian::little && size + 8 <= text.size(); size += 8) {
    std::memcpy(&word, text.data() + size, 8);
    // A byte that is too small for a subtraction gets its high bit. A borrow changes only later bytes.
    const uint64_t others =
        (word - ' ' * kOnes) | ((word ^ '"' * kOnes) - kOnes) | ((word ^ '\\' * kOnes) - kOnes) | word;
    if ((others & 0x80 * kOnes) != 0) return size + static_cast<size_t>(std::countr_zero(others & 0x80 * kOnes) / 8);
  }
  const auto is_plain = [](uint8_t byte) { return byte >= ' ' && byte < 0x80 && byte != '"' && byte != '\\'; };
  while (size < text.size() && is_plain(static_cast<uint8_t>(text[size]))) ++size;
  return size;
}

bool skip_string(std::string_view& text) {
  if (!skip(text, '"')) return false;
  while (true) {
    text.remove_prefix(plain_size(text));
    if (skip(text, '"')) return true;
    uint32_t code = 0;
    if (text.empty() || !(skip(text, '\\') ? skip_escape(text, code) : skip_wide_character(text))) return false;
  }
}

bool skip_digits(std::string_view& text) {
  size_t size = 0;
  while (size < text.size() && text[size] >= '0' && text[size] <= '9') ++size;
  text.remove_prefix(size);
  return size > 0;
}

bool skip_scalar(std::string_view& text) {
  switch (text.empty() ? '"' : text[0]) {
    case '"': return skip_string(text);
    case 't': return skip(text, "true");
    case 'f': return skip(text, "false");
    case 'n': return skip(text, "null");
    case 'N': return skip(text, "NaN");
    default: skip(text, '-');
  }
  if (!skip(text, '0') && !skip_digits(text)) return skip(text, "Infinity");
  if (skip(text, '.') && !skip_digits(text)) return false;
  if (!skip(text, 'e') && !skip(text, 'E')) return true;
  if (!skip(text, '+')) skip(text, '-');
  return skip_digits(text);
}

// Also the colon, and the white space around it.
bool skip_name(std::string_view& text, std::string_view& name) {
  name = text;
  if (!skip_string(text)) return false;
  name.remove_suffix(text.size());
  skip_spaces(text);
  if (!skip(text, ':')) return false;
  skip_spaces(text);
  return true;
}

// It does not recurse, so a value may have any depth.
bool skip_nested(std::string_view& text) {
  std::string closers;
  std::string_view name;
  while (true) {
    if (text.starts_with('{') || text.starts_with('[')) {
      closers += text[0] == '{' ? '}' : ']';
      text.remove_prefix(1);
      skip_spaces(text);
      if (!text.starts_with(closers.back())) {
        if (closers.back() == '}' && !skip_name(text, name)) return false;
        continue;
      }
    } else if (!skip_scalar(text)) {
      return false;
    }
    for (skip_spaces(text); skip(text, closers.back()); skip_spaces(text)) {
      closers.pop_back();
      if (closers.empty()) return true;
    }
    if (!skip(text, ',')) return false;
    skip_spaces(text);
    if (closers.back() == '}' && !skip_name(text, name)) return false;
  }
}

bool skip_value(std::string_view& text, std::string_view& value) {
  value = text;
  if (!(text.starts_with('{') || text.starts_with('[') ? skip_nested(text) : skip_scalar(text))) return false;
  value.remove_suffix(text.size());
  skip_spaces(text);
  return true;
}

void append_utf8(uint32_t code, std::string& out) {
  const int more = code >= 0x10000 ? 3 : code >= 0x800 ? 2 : code >= 0x80 ? 1 : 0;
  out += static_cast<char>((more == 0 ? 0 : 0xFF80U >> more) | code >> 6 * more);
  for (int left = more - 1; left >= 0; --left) out += static_cast<char>(0x80 | (code >> 6 * left & 0x3F));
}

}  // namespace

bool is_utf8(std::string_view text) {
  while (!text.empty()) {
    if ((text[0] & 0x80) == 0) {
      text.remove_prefix(1);
    } else if (!skip_wide_character(text)) {
      return false;
    }
  }
  return true;
}

std::optional<std::string_view> json_value(std::string_view text) {
  std::string_view value;
  skip_spaces(text);
  return skip_value(text, value) && text.empty() ? std::optional(value) : std::nullopt;
}

bool JsonItems::next() {
  skip_spaces(rest_);
  if (skip(rest_, closer_)) {
    skip_spaces(rest_);
    is_complete_ = rest_.empty();
    return false;
  }
  if (!value_.empty() && !skip(rest_, ',')) return false;
  skip_spaces(rest_);
  return (closer_ == ']' || skip_name(rest_, name_)) && skip_value(rest_, value_);
}

std::string_view member_of(std::string_view object, std::string_view name) {
  if (!object.starts_with('{')) return {};
  for (JsonItems members(object); members.next();) {
    if (members.name().substr(1, members.name().size() - 2) == name) return members.value();
  }
  return {};
}

std::string_view unescaped(std::string_view string, std::string& buffer) {
  std::string_view rest = string.substr(1, string.size() - 2);
  if (plain_size(string.substr(1)) == rest.size()) return rest;
  size_t at = rest.find('\\');
  if (at == rest.npos) return rest;
  buffer.clear();
  for (uint32_t code = 0; at != rest.npos; at = rest.find('\\')) {
    buffer += rest.substr(0, at);
    rest.remove_prefix(at + 1);
    skip_escape(rest, code);
    append_utf8(code, buffer);
  }
  return buffer += rest;
}

void append_minified(std::string_view value, std::string& out) {
  while (!value.empty()) {
    const std::string_view before = value;
    if (!skip_string(value)) value.remove_prefix(1);
    if (!is_space(before[0])) out += before.substr(0, before.size() - value.size());
  }
}

}  // namespace ottla::python::sql
