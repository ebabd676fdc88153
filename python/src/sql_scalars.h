// Reads numbers, times and bytes from their texts. A function returns nothing if the text is wrong, and also if the
// result would have to be rounded.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ottla::python::sql {

__extension__ using Int128 = __int128;

inline constexpr int64_t kSecondsPerDay = 86'400;

Int128 power_of_ten(int exponent);

// Only digits, and perhaps a minus before them.
std::optional<int64_t> integer_of(std::string_view text);
// The number times ten to the `scale`. It may have a fraction and an exponent. The precision is at most 38.
std::optional<Int128> decimal_of(std::string_view text, int precision, int scale);
// The nearest float or double. Also NaN, Infinity and -Infinity.
template <class Real>
std::optional<Real> real_of(std::string_view text);
// Whether the double that real_of() gave for this text can be printed with the same digits. For an integer those
// include the zeros at its end.
bool has_digits(double value, std::string_view text);

// These read ISO 8601, and DuckDB's texts of years before 1. A timestamp may be only a date, and may have an offset.
std::optional<int64_t> days_of_date(std::string_view text);
std::optional<int64_t> nanoseconds_of_time(std::string_view text);
std::optional<Int128> nanoseconds_of_timestamp(std::string_view text);
bool is_time_with_offset(std::string_view text);  // it may also have none

// After false, `out` may have a part of the bytes.
bool append_from_base64(std::string_view text, std::string& out);
// The same for DuckDB's text of a BLOB, which has \x and two digits for most bytes.
bool append_from_escaped(std::string_view text, std::string& out);

// The digits of a decimal whose unscaled value is in two's complement, big-endian.
std::optional<std::string> decimal_text(std::string unscaled, int64_t scale);

}  // namespace ottla::python::sql
