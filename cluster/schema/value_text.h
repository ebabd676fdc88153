// Dates, times, timestamps and decimals as plain JSON has them (data_type.h).
#pragma once

#include <optional>
#include <string>

#include "cluster/schema/data_type.h"
#include "core/foundation/base/result.h"
#include "core/foundation/json/json.h"

namespace ottla {

// Appends ISO 8601. False, and appends nothing: the type is no date, time or timestamp, or the value is out of range.
bool append_time_text(std::string& out, const DataType& type, int64_t value);
// Takes such a text, or the number. A timestamp that is not local needs a Z or an offset.
Result<int64_t, std::string> read_time(const DataType& type, const JsonValue& value);
// read_split_time() is like read_time(), but accepts only text. It returns whole seconds separately, so the total
// number of units need not fit in 64 bits.
struct SplitTime {
  int64_t seconds = 0;
  int64_t units = 0;  // after that second
};
Result<SplitTime, std::string> read_split_time(const DataType& type, const JsonValue& value);

// Reads "NaN", "Infinity" or "-Infinity", the strings that stand for the numbers that JSON lacks.
std::optional<double> read_non_finite(std::string_view text);
// Whether a JSON number is written as an integer, and its nearest double is another one.
bool is_rounded_integer(std::string_view digits, double nearest);

// `unscaled` has at most limits::kDecimalSizeMax bytes, and `scale` is from 0 to limits::kDecimalDigitsMax.
void append_decimal_text(std::string& out, BytesView unscaled, int32_t scale);
// Takes a number, or one in a string. Returns the unscaled value in the fewest bytes. A precision of 0 has no bound of
// its own.
Result<std::string, std::string> read_decimal(const DataType& type, const JsonValue& value);

}  // namespace ottla
