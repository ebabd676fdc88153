// Finds the values of a JSON text without copying them, so that a column gets the digits and the text as they were
// written. Besides JSON it accepts NaN and the infinities, which Python writes.
//
// Only json_value() checks a text. The other functions take a value that it has returned, or a part of one.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace ottla::python::sql {

bool is_utf8(std::string_view text);

// The value without the white space around it. Nothing unless the text is one value in UTF-8.
std::optional<std::string_view> json_value(std::string_view text);

// Goes through the members of an object, or the elements of an array. It checks them on its way, so the outermost
// object needs no json_value() before.
class JsonItems {
 public:
  // The text begins with { or [.
  explicit JsonItems(std::string_view text) : rest_(text.substr(1)), closer_(text[0] == '{' ? '}' : ']') {}

  // False at the end, and at a mistake.
  bool next();
  // After the end: whether the text was valid, and had only white space after its last bracket.
  [[nodiscard]] bool is_complete() const { return is_complete_; }

  [[nodiscard]] std::string_view name() const { return name_; }  // with its quotes
  [[nodiscard]] std::string_view value() const { return value_; }

 private:
  std::string_view rest_;
  std::string_view name_;
  std::string_view value_;
  const char closer_;
  bool is_complete_ = false;
};

// The value of the first member with this name, which needs no escapes. Empty if there is none, or no object.
std::string_view member_of(std::string_view object, std::string_view name);

// The characters of a string. They are in `buffer` if the string has escapes.
std::string_view unescaped(std::string_view string, std::string& buffer);

// Appends a value without its white space.
void append_minified(std::string_view value, std::string& out);

}  // namespace ottla::python::sql
