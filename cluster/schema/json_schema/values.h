// JSON values as JSON Schema sees them: numbers are exact, 1.0 is the integer 1, and members have no order.
#pragma once

#include <compare>
#include <optional>
#include <string>

#include "core/foundation/json/json.h"

namespace ottla::json_schema {

class Number {
 public:
  // A divisor with more significant digits would need long division.
  static constexpr size_t kDivisorDigitsMax = 18;

  Number() = default;
  explicit Number(std::string_view json);

  [[nodiscard]] bool is_integer() const { return exponent_ >= 0; }
  [[nodiscard]] size_t digit_count() const { return digits_.size(); }
  // The divisor is not zero, and has at most kDivisorDigitsMax digits.
  [[nodiscard]] bool is_multiple_of(const Number& divisor) const;
  // The highest integer that is not above this number. Nothing if that is out of range.
  [[nodiscard]] std::optional<int64_t> floor() const;
  // Valid JSON, and the same for equal numbers.
  [[nodiscard]] std::string text() const;

  std::strong_ordering operator<=>(const Number& other) const;
  bool operator==(const Number&) const = default;

 private:
  bool is_negative_ = false;
  std::string digits_;  // without zeros at either end
  int64_t exponent_ = 0;
};

// A set of kinds of values. Each value has exactly one kind.
using Kinds = unsigned;
inline constexpr Kinds kObject = 1, kArray = 2, kString = 4, kFraction = 8, kInteger = 16, kBoolean = 32, kNull = 64;
inline constexpr Kinds kNumber = kFraction | kInteger, kAnyKind = 127;

Kinds kind_of(const JsonValue& value);
// For messages: "a string or null".
std::string kinds_text(Kinds kinds);

// A text that is the same for two values exactly if they are equal.
std::string value_key(const JsonValue& value);
// Sorts the members of all objects by their names.
void sort_members(JsonValue& value);

// For messages: the beginning of a long text, and the same in quotes.
std::string abridged(std::string_view text);
std::string in_quotes(std::string_view text);

}  // namespace ottla::json_schema
