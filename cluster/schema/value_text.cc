#include "cluster/schema/value_text.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cmath>
#include <limits>

#include "core/foundation/model/limits/schema_formats.h"

namespace ottla {

namespace {

constexpr int64_t kSecondsPerDay = 86'400;
constexpr int64_t kFirstTextDay = -719'528;  // 0000-01-01
constexpr int64_t kLastTextDay = 2'932'896;  // 9999-12-31

int64_t units_per_second(int32_t scale) {
  int64_t units = 1;
  while (scale-- > 0) units *= 10;
  return units;
}

void append_padded(std::string& out, int64_t value, int32_t width) {
  out.append(static_cast<size_t>(width), '0');
  for (auto digit = out.rbegin(); value > 0; value /= 10) *digit++ = static_cast<char>('0' + value % 10);
}

void append_date(std::string& out, int64_t days) {
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(days))};
  append_padded(out, static_cast<int>(date.year()), 4);
  append_padded(out += '-', static_cast<unsigned>(date.month()), 2);
  append_padded(out += '-', static_cast<unsigned>(date.day()), 2);
}

void append_time_of_day(std::string& out, int64_t units, int32_t scale) {
  const int64_t seconds = units / units_per_second(scale);
  append_padded(out, seconds / 3600, 2);
  append_padded(out += ':', seconds / 60 % 60, 2);
  append_padded(out += ':', seconds % 60, 2);
  if (const int64_t fraction = units % units_per_second(scale)) append_padded(out += '.', fraction, scale);
}

// Reads a text from its beginning. After a mismatch, the values mean nothing.
struct TextReader {
  std::string_view rest;
  bool is_valid = true;

  bool skip(std::string_view one_of) {
    const bool found = !rest.empty() && one_of.find(rest.front()) != std::string_view::npos;
    if (found) rest.remove_prefix(1);
    return found;
  }
  TextReader& expect(std::string_view one_of) {
    is_valid &= skip(one_of);
    return *this;
  }
  std::string_view digits() {
    const std::string_view found = rest.substr(0, rest.find_first_not_of("0123456789"));
    rest.remove_prefix(found.size());
    is_valid &= !found.empty();
    return found;
  }
  int number(size_t width, int highest) {
    const std::string_view found = digits();
    int value = 0;
    if (found.size() == width) std::from_chars(found.data(), found.data() + width, value);
    is_valid &= found.size() == width && value <= highest;
    return value;
  }
  int64_t date() {
    const std::chrono::year year(number(4, 9999));
    const std::chrono::month month(static_cast<unsigned>(expect("-").number(2, 12)));
    const std::chrono::year_month_day date(year, month,
                                           std::chrono::day(static_cast<unsigned>(expect("-").number(2, 31))));
    is_valid &= date.ok();
    return is_valid ? std::chrono::sys_days(date).time_since_epoch().count() : 0;
  }
  int64_t hours_and_minutes() {
    const int64_t hours = number(2, 23);
    return hours * 3600 + int64_t{expect(":").number(2, 59)} * 60;
  }
};

void negate(std::string& twos_complement) {
  unsigned carry = 1;
  for (auto byte = twos_complement.rbegin(); byte != twos_complement.rend(); ++byte) {
    carry += static_cast<uint8_t>(~*byte);
    *byte = static_cast<char>(carry);
    carry >>= 8;
  }
}

}  // namespace

bool append_time_text(std::string& out, const DataType& type, int64_t value) {
  using Kind = DataType::Kind;
  if (type.kind != Kind::date && type.kind != Kind::time && type.kind != Kind::timestamp) return false;
  const int64_t per_day = type.kind == Kind::date ? 1 : kSecondsPerDay * units_per_second(type.scale);
  const int64_t units = (value % per_day + per_day) % per_day;
  const int64_t days = value / per_day - (value % per_day < 0 ? 1 : 0);
  if (days < kFirstTextDay || days > kLastTextDay || (type.kind == Kind::time && days != 0)) return false;
  if (type.kind != Kind::time) append_date(out, days);
  if (type.kind == Kind::timestamp) out += 'T';
  if (type.kind != Kind::date) append_time_of_day(out, units, type.scale);
  if (type.kind == Kind::timestamp && !type.is_local) out += 'Z';
  return true;
}

Result<SplitTime, std::string> read_split_time(const DataType& type, const JsonValue& value) {
  using Kind = DataType::Kind;
  TextReader text{value.is_string() ? std::string_view(value.text()) : std::string_view()};
  const int64_t days = type.kind == Kind::time ? 0 : text.date();
  int64_t seconds = days * kSecondsPerDay;
  std::string fraction;
  if (type.kind == Kind::timestamp) text.expect("Tt ");
  if (type.kind != Kind::date) {
    seconds += text.hours_and_minutes();
    seconds += text.expect(":").number(2, 59);
    if (text.skip(".")) fraction = text.digits();
  }
  if (type.kind == Kind::timestamp && !type.is_local && !text.skip("Zz")) {
    const int64_t sign = text.rest.starts_with('-') ? -1 : 1;
    seconds -= sign * text.expect("+-").hours_and_minutes();
  }
  if (!text.is_valid || !text.rest.empty()) {
    return Failure(std::string(type.kind == Kind::date   ? "expects a date such as \"2026-01-31\""
                               : type.kind == Kind::time ? "expects a time such as \"23:59:00\""
                               : type.is_local
                                   ? "expects a timestamp without a time zone, such as \"2026-01-31T23:59:00\""
                                   : "expects a timestamp with a time zone, such as \"2026-01-31T23:59:00Z\""));
  }
  if (type.kind == Kind::date) return SplitTime{seconds, 0};
  const auto scale = static_cast<size_t>(type.scale);
  if (fraction.find_first_not_of('0', scale) != std::string::npos) {
    return Failure("would be rounded; expects at most " + std::to_string(scale) + " digits after the seconds");
  }
  fraction.resize(scale, '0');
  int64_t units = 0;
  std::from_chars(fraction.data(), fraction.data() + scale, units);
  return SplitTime{seconds, units};
}

Result<int64_t, std::string> read_time(const DataType& type, const JsonValue& value) {
  if (const auto number = value.integer()) return *number;
  OTTLA_TRY(const SplitTime split, read_split_time(type, value));
  const auto [seconds, units] = split;
  if (type.kind == DataType::Kind::date) return seconds / kSecondsPerDay;
  // The earliest timestamp is within a second whose beginning is out of range.
  const int64_t borrowed = seconds < 0 ? 1 : 0;
  int64_t result = 0;
  if (__builtin_mul_overflow(seconds + borrowed, units_per_second(type.scale), &result) ||
      __builtin_add_overflow(result, units - borrowed * units_per_second(type.scale), &result)) {
    return Failure(std::string("is out of range; expects a timestamp between the years 1678 and 2261"));
  }
  return result;
}

std::optional<double> read_non_finite(std::string_view text) {
  if (text == "NaN") return std::numeric_limits<double>::quiet_NaN();
  if (text == "Infinity") return std::numeric_limits<double>::infinity();
  if (text == "-Infinity") return -std::numeric_limits<double>::infinity();
  return std::nullopt;
}

bool is_rounded_integer(std::string_view digits, double nearest) {
  if (std::abs(nearest) < 0x1p53 || digits.find_first_not_of("-0123456789") != std::string_view::npos) return false;
  char exact[std::numeric_limits<double>::max_exponent10 + 2];
  return digits !=
         std::string_view(exact, std::to_chars(exact, std::end(exact), nearest, std::chars_format::fixed, 0).ptr);
}

void append_decimal_text(std::string& out, BytesView unscaled, int32_t scale) {
  std::string magnitude(unscaled.text());
  if (!unscaled.empty() && unscaled[0] >= 0x80) {
    negate(magnitude);
    out += '-';
  }
  const size_t start = out.size();
  for (int32_t count = 0; count <= scale || magnitude.find_first_not_of('\0') != std::string::npos; ++count) {
    unsigned remainder = 0;
    for (char& byte : magnitude) {
      remainder = remainder << 8 | static_cast<uint8_t>(byte);
      byte = static_cast<char>(remainder / 10);
      remainder %= 10;
    }
    if (count == scale && count > 0) out += '.';
    out += static_cast<char>('0' + remainder);
  }
  std::reverse(out.begin() + static_cast<std::ptrdiff_t>(start), out.end());
}

Result<std::string, std::string> read_decimal(const DataType& type, const JsonValue& value) {
  TextReader text{value.is_number() || value.is_string() ? std::string_view(value.text()) : std::string_view()};
  const bool is_negative = text.skip("-");
  std::string digits(text.digits());
  int64_t zero_count = type.scale;  // to append to the digits
  if (text.skip(".")) {
    const std::string_view fraction = text.digits();
    digits += fraction;
    zero_count -= std::ssize(fraction);
  }
  if (text.skip("eE")) {
    const int64_t sign = text.rest.starts_with('-') ? -1 : 1;
    text.skip("+-");
    const std::string_view found = text.digits();
    int32_t exponent = INT32_MAX;
    std::from_chars(found.data(), found.data() + found.size(), exponent);
    zero_count += sign * exponent;
  }
  if (!text.is_valid || !text.rest.empty()) return Failure(std::string("expects a decimal number such as 12.50"));
  digits.erase(0, digits.find_first_not_of('0'));
  if (digits.empty()) return std::string(1, '\0');
  for (; zero_count < 0 && digits.back() == '0'; ++zero_count) digits.pop_back();
  if (zero_count < 0)
    return Failure("would be rounded; expects at most " + std::to_string(type.scale) + " digits after the point");
  const int32_t precision =
      type.precision > 0 ? std::min(type.precision, limits::kDecimalDigitsMax) : limits::kDecimalDigitsMax;
  if (std::ssize(digits) + zero_count > precision) {
    return Failure("is too large; expects at most " + std::to_string(precision - type.scale) +
                   " digits before the point");
  }
  digits.append(static_cast<size_t>(zero_count), '0');
  std::string bytes(digits.size() / 2 + 2, '\0');
  for (const char digit : digits) {
    auto carry = static_cast<unsigned>(digit - '0');
    for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte) {
      carry += static_cast<uint8_t>(*byte) * 10U;
      *byte = static_cast<char>(carry);
      carry >>= 8;
    }
  }
  if (is_negative) negate(bytes);
  const auto sign_of = [&](size_t at) { return static_cast<uint8_t>(bytes[at]) >= 0x80 ? '\xff' : '\0'; };
  size_t first = 0;
  while (first + 1 < bytes.size() && bytes[first] == sign_of(first + 1)) ++first;
  return bytes.substr(first);
}

}  // namespace ottla
