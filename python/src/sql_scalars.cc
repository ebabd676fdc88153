#include "python/src/sql_scalars.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <limits>

#ifdef OTTLA_FAST_FLOAT  // as in core/foundation/base/real_chars.h
#include <fast_float/fast_float.h>
#endif

namespace ottla::python::sql {
namespace {

constexpr int64_t kSecond = 1'000'000'000;
constexpr size_t kUnscaledSizeMax = 512;  // its digits take quadratic time; Postgres declares up to 1,000 of them
constexpr int64_t kScaleMax = 1000;

// Reads a text from its front. After a mistake all further results mean nothing.
class TextReader {
 public:
  explicit TextReader(std::string_view text) : rest_(text) {}

  [[nodiscard]] bool has_more() const { return !rest_.empty(); }
  [[nodiscard]] bool is_done() const { return is_right_ && rest_.empty(); }
  void check(bool condition) { is_right_ = is_right_ && condition; }

  bool take(char wanted) {
    const bool is_there = rest_.starts_with(wanted);
    if (is_there) rest_.remove_prefix(1);
    return is_there;
  }
  bool take(std::string_view wanted) {
    const bool is_there = rest_.starts_with(wanted);
    if (is_there) rest_.remove_prefix(wanted.size());
    return is_there;
  }
  std::string_view digits(size_t count_min, size_t count_max = std::string_view::npos) {
    size_t count = 0;
    while (count < std::min(count_max, rest_.size()) && rest_[count] >= '0' && rest_[count] <= '9') ++count;
    check(count >= count_min);
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return taken;
  }
  int64_t number(size_t count_min, size_t count_max) {
    int64_t value = 0;
    for (const char digit : digits(count_min, count_max)) value = 10 * value + (digit - '0');
    return value;
  }
  int64_t two_digits(int64_t value_max) {
    const int64_t value = number(2, 2);
    check(value <= value_max);
    return value;
  }

  // Days since 1970.
  int64_t date() {
    int64_t year = number(4, 7);
    check(take('-'));
    const int64_t month = two_digits(12);
    check(take('-'));
    const int64_t day = two_digits(31);
    if (take(" (BC)")) year = 1 - year;
    const bool is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    check(month > 0 && day > 0 && day <= (month == 2 ? 28 + is_leap : 30 + (month + month / 8) % 2));
    // These years begin in March, so that a leap day is their last. The calendar repeats after 400 of them.
    constexpr int64_t kCycles = 25'000;  // keeps them positive
    const int64_t years = year - (month <= 2 ? 1 : 0) + 400 * kCycles;
    const int64_t in_year = (153 * ((month + 9) % 12) + 2) / 5 + day - 1;
    return 365 * years + years / 4 - years / 100 + years / 400 + in_year - 146'097 * kCycles - 719'468;
  }

  // Nanoseconds since midnight.
  int64_t time() {
    int64_t seconds = 3600 * two_digits(24);
    check(take(':'));
    seconds += 60 * two_digits(59);
    int64_t fraction = 0;
    if (take(':')) {
      seconds += two_digits(59);
      const std::string_view places = take('.') ? digits(0) : std::string_view();
      check(places.find_first_not_of('0', 9) == places.npos);
      for (size_t at = 0; at < 9; ++at) fraction = 10 * fraction + (at < places.size() ? places[at] - '0' : 0);
    }
    check(seconds * kSecond + fraction <= kSecondsPerDay * kSecond);
    return seconds * kSecond + fraction;
  }

  // Seconds east of UTC.
  int64_t offset() {
    const int64_t sign = take('-') ? -1 : take('+') ? 1 : 0;
    if (sign == 0) {
      take('Z');
      return 0;
    }
    const int64_t hours = two_digits(23);
    return sign * (3600 * hours + (take(':') || has_more() ? 60 * two_digits(59) : 0));
  }

 private:
  std::string_view rest_;
  bool is_right_ = true;
};

// Its value is the digits of both parts as one integer, times ten to the exponent.
struct Number {
  bool is_negative = false;
  std::string_view whole;     // without zeros at its front
  std::string_view fraction;  // nor has this, if `whole` is empty
  int64_t exponent = 0;

  [[nodiscard]] int64_t digit_count() const { return std::ssize(whole) + std::ssize(fraction); }
};

std::optional<Number> number_of(std::string_view text) {
  TextReader reader(text);
  Number number;
  number.is_negative = reader.take('-');
  number.whole = reader.digits(0);
  if (reader.take('.')) number.fraction = reader.digits(1);
  reader.check(number.digit_count() > 0);
  if (reader.take('e') || reader.take('E')) {
    number.exponent = !reader.take('+') && reader.take('-') ? -reader.number(1, 18) : reader.number(1, 18);
  }
  number.exponent -= std::ssize(number.fraction);
  const auto trim = [](std::string_view& digits) {
    digits.remove_prefix(std::min(digits.find_first_not_of('0'), digits.size()));
  };
  trim(number.whole);
  if (number.whole.empty()) trim(number.fraction);
  return reader.is_done() ? std::optional(number) : std::nullopt;
}

}  // namespace

Int128 power_of_ten(int exponent) {
  Int128 power = 1;
  while (exponent-- > 0) power *= 10;
  return power;
}

std::optional<int64_t> integer_of(std::string_view text) {
  int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(value) : std::nullopt;
}

std::optional<Int128> decimal_of(std::string_view text, int precision, int scale) {
  const std::optional<Number> number = number_of(text);
  if (!number) return std::nullopt;
  if (number->digit_count() == 0) return 0;
  int64_t left = number->digit_count() + number->exponent + scale;  // digits that the result still needs
  if (left > precision) return std::nullopt;
  Int128 value = 0;
  for (const std::string_view part : {number->whole, number->fraction}) {
    for (const char digit : part) {
      if (left <= 0 && digit != '0') return std::nullopt;
      if (left-- > 0) value = 10 * value + (digit - '0');
    }
  }
  value *= power_of_ten(static_cast<int>(std::max<int64_t>(left, 0)));
  return number->is_negative ? -value : value;
}

template <class Real>
std::optional<Real> real_of(std::string_view text) {
  using Limits = std::numeric_limits<Real>;
  if (text == "NaN") return Limits::quiet_NaN();
  if (text == "Infinity" || text == "-Infinity") return text[0] == '-' ? -Limits::infinity() : Limits::infinity();
  const std::optional<Number> number = number_of(text);
  if (!number) return std::nullopt;
  Real value = 0;
#ifdef OTTLA_FAST_FLOAT
  using fast_float::from_chars;
#else
  using std::from_chars;
#endif
  if (from_chars(text.data(), text.data() + text.size(), value).ec == std::errc()) return value;
  const bool is_tiny = number->digit_count() + number->exponent < 0;
  return is_tiny ? std::optional(number->is_negative ? -Real{0} : Real{0}) : std::nullopt;
}

template std::optional<float> real_of(std::string_view);
template std::optional<double> real_of(std::string_view);

bool has_digits(double value, std::string_view text) {
  constexpr size_t kSafeDigitsMax = std::numeric_limits<double>::digits10;
  constexpr size_t kExactDigitsMax = 767;  // no double has more
  if (!std::isfinite(value) || (text.size() <= kSafeDigitsMax && std::isnormal(value))) return true;
  const std::optional<Number> number = number_of(text);
  if (!number) return false;
  std::array<char, kExactDigitsMax> digits;
  std::string_view whole = number->whole;
  std::string_view fraction = number->fraction.substr(0, number->fraction.find_last_not_of('0') + 1);
  const bool is_integer = text.find_first_of(".eE") == text.npos;
  if (!is_integer && fraction.empty()) whole = whole.substr(0, whole.find_last_not_of('0') + 1);
  const size_t count = whole.size() + fraction.size();
  if (count == 0 || count > digits.size()) return count == 0;
  std::ranges::copy(fraction, std::ranges::copy(whole, digits.begin()).out);

  std::array<char, kExactDigitsMax + 16> printed;
  const auto is_printed_with = [&](auto... precision) {
    char* const first = printed.data();
    char* end =
        std::to_chars(first, first + printed.size(), std::abs(value), std::chars_format::scientific, precision...).ptr;
    end = std::remove(first, std::find(first, end, 'e'), '.');
    return std::string_view(first, end) == std::string_view(digits.data(), count);
  };
  // The shortest text of a power of two is not always the nearest one with as many digits.
  return (!is_integer && is_printed_with()) || is_printed_with(static_cast<int>(count) - 1);
}

std::optional<int64_t> days_of_date(std::string_view text) {
  TextReader reader(text);
  const int64_t days = reader.date();
  return reader.is_done() ? std::optional(days) : std::nullopt;
}

std::optional<int64_t> nanoseconds_of_time(std::string_view text) {
  TextReader reader(text);
  const int64_t time = reader.time();
  return reader.is_done() ? std::optional(time) : std::nullopt;
}

std::optional<Int128> nanoseconds_of_timestamp(std::string_view text) {
  TextReader reader(text);
  Int128 time = Int128{reader.date()} * kSecondsPerDay * kSecond;
  if (reader.take('T') || reader.take(' ')) {
    time += reader.time();
    time -= Int128{reader.offset()} * kSecond;
  }
  return reader.is_done() ? std::optional(time) : std::nullopt;
}

bool is_time_with_offset(std::string_view text) {
  TextReader reader(text);
  reader.time();
  reader.offset();
  if (reader.take(':')) reader.two_digits(59);
  return reader.is_done();
}

bool append_from_base64(std::string_view text, std::string& out) {
  constexpr std::string_view kDigits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  if (text.size() % 4 != 0) return false;
  text.remove_suffix(text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0);
  uint32_t bits = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const size_t digit = kDigits.find(text[at]);
    if (digit == kDigits.npos) return false;
    bits = bits << 6 | static_cast<uint32_t>(digit);
    if (at % 4 != 0) out += static_cast<char>(bits >> (6 - at % 4 * 2));
  }
  return true;
}

bool append_from_escaped(std::string_view text, std::string& out) {
  while (!text.empty()) {
    auto byte = static_cast<uint8_t>(text[0]);
    const size_t size = text.starts_with("\\x") ? 4 : 1;
    if (size > text.size()) return false;
    if (size > 1 && std::from_chars(text.data() + 2, text.data() + size, byte, 16).ptr != text.data() + size)
      return false;
    out += static_cast<char>(byte);
    text.remove_prefix(size);
  }
  return true;
}

std::optional<std::string> decimal_text(std::string unscaled, int64_t scale) {
  if (unscaled.empty() || unscaled.size() > kUnscaledSizeMax || scale < -kScaleMax || scale > kScaleMax)
    return std::nullopt;
  const bool is_negative = (unscaled[0] & 0x80) != 0;
  unsigned carry = 1;
  for (auto byte = unscaled.rbegin(); is_negative && byte != unscaled.rend(); ++byte, carry >>= 8) {
    carry += static_cast<uint8_t>(~*byte);
    *byte = static_cast<char>(carry);
  }
  const auto is_zero = [&] { return unscaled.find_first_not_of('\0') == unscaled.npos; };
  std::string text(scale < 0 && !is_zero() ? static_cast<size_t>(-scale) : 0, '0');  // from its end
  for (int64_t count = 0; count <= std::max<int64_t>(scale, 0) || !is_zero(); ++count) {
    unsigned remainder = 0;
    for (char& byte : unscaled) {
      remainder = remainder << 8 | static_cast<uint8_t>(byte);
      byte = static_cast<char>(remainder / 10);
      remainder %= 10;
    }
    if (count == scale && count > 0) text += '.';
    text += static_cast<char>('0' + remainder);
  }
  if (is_negative) text += '-';
  std::ranges::reverse(text);
  return text;
}

}  // namespace ottla::python::sql
