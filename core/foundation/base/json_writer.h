// Writes one JSON value, piece by piece, at the end of a string. The caller owns the string and keeps it until the
// writer is done.
//
//   JsonWriter json(out, JsonWriter::Style::indented);
//   json.begin_object();
//   json.key("offset"), json.number(offset.value());
//   json.key("payload"), json.base64(bytes);
//   json.end_object();
//
// The text is always well-formed. A call that JSON has no place for asserts: a value without a key in an object, an end
// that does not match, a second value. Keys are not checked for repetition.
//
//   strings   are UTF-8; bytes that are not become U+FFFD. Only quotes, backslashes and control characters are escaped
//   numbers   keep every bit of an int64 or uint64, like Kafka's tools, although JavaScript cannot read them all back
//   doubles   get the shortest text that reads back as the same double, with a point or an exponent ("1.0"), so that
//             readers that tell integers from doubles still can. JSON has no NaN and no infinities: they become the
//             strings "NaN", "Infinity" and "-Infinity", as in the Java client's JSON converters
//   bytes     are standard base64 with padding, as in those converters
//
// The indented style puts every member on a line of its own, with two spaces for each level. No style ends with a
// newline.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/foundation/base/bytes.h"

namespace ottla {

class JsonWriter {
 public:
  enum class Style : uint8_t { compact, indented };
  static constexpr size_t kDepthMax = 64;  // objects and arrays inside each other; a deeper one asserts

  explicit JsonWriter(std::string& out, Style style = Style::compact) : out_(out), style_(style) {}
  JsonWriter(const JsonWriter&) = delete;
  JsonWriter& operator=(const JsonWriter&) = delete;

  void begin_object() { begin(true); }
  void end_object() { end(true); }
  void begin_array() { begin(false); }
  void end_array() { end(false); }
  void key(std::string_view name);

  void string(std::string_view value);
  void number(double value);
  template <std::integral T>
    requires(!std::same_as<T, bool> && !std::same_as<T, char>)
  void number(T value) {
    if constexpr (std::signed_integral<T>) {
      signed_number(value);
    } else {
      unsigned_number(value);
    }
  }
  void boolean(bool value);
  void null();
  void base64(BytesView value);

  // True when the value is complete: everything that was opened is closed.
  [[nodiscard]] bool done() const { return done_; }

 private:
  void begin(bool object);
  void end(bool object);
  void before_value();
  void after_value() { done_ = depth_ == 0; }
  void before_member();
  void new_line();
  void quoted(std::string_view text);
  void signed_number(int64_t value);
  void unsigned_number(uint64_t value);
  [[nodiscard]] uint64_t level() const { return uint64_t{1} << (depth_ - 1); }
  [[nodiscard]] bool in_object() const { return depth_ > 0 && (objects_ & level()) != 0; }

  std::string& out_;
  uint64_t objects_ = 0;  // a bit for each open level: 1 for an object, 0 for an array
  uint64_t filled_ = 0;   // a bit for each open level: whether it has a member
  size_t depth_ = 0;
  Style style_;
  bool key_written_ = false;
  bool done_ = false;
};

}  // namespace ottla
