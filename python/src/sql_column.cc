#include "python/src/sql_column.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <utility>

#include "python/src/arrow_buffers.h"
#include "python/src/sql_connect.h"

namespace ottla::python::sql {
namespace {

using Kind = Column::Kind;

constexpr int64_t kMillisecond = 1'000'000;
constexpr int64_t kTimestampMin = -9'223'286'400'000'000'000;  // DuckDB cannot print all that 64 bits hold
constexpr int64_t kDay = 1000 * kMillisecond * kSecondsPerDay;
constexpr int64_t kMillisecondsMin = -62'167'219'200'000;  // the year 0
constexpr int64_t kMillisecondsEnd = 253'402'300'800'000;  // the year 10,000
constexpr int64_t kDatabaseDaysMin = -2'440'588;           // 4714 BC
constexpr size_t kDigitsMax = 10'000;                      // DuckDB takes quadratic time for them

// DuckDB's infinite times are the greatest number and its negation.
template <class Cell>
std::optional<Cell> infinity_of(std::string_view text) {
  constexpr Cell kMax = std::numeric_limits<Cell>::max();
  return text == "infinity" ? std::optional(kMax) : text == "-infinity" ? std::optional(-kMax) : std::nullopt;
}

// The text of the infinity for which Debezium writes this number, or an empty one. Its dates are the results of overflows,
// which differ between a snapshot and a change.
std::string_view debezium_infinity(int64_t count, int64_t unit_ns) {
  if (unit_ns == kDay && (count == -622'191'234 || count == -2'147'472'692)) return "infinity";
  if (unit_ns == kDay && (count == -625'821'272 || count == -2'147'472'691)) return "-infinity";
  const auto is = [&](int64_t ms) { return count == 1000 * ms || (unit_ns == kMillisecond && count == ms); };
  return is(9'223'372'036'825'200) ? "infinity" : is(-9'223'372'036'832'400) ? "-infinity" : "";
}

std::optional<int32_t> date_cell(std::optional<int64_t> days) {
  if (!days || *days <= -INT32_MAX || *days >= INT32_MAX) return std::nullopt;
  return static_cast<int32_t>(*days);
}

uint64_t size_bit(std::string_view name) { return uint64_t{1} << name.size() % 64; }

bool has_more_places(std::string_view text, size_t places) {
  for (size_t point = text.find('.'); point != text.npos; point = text.find('.', point + 1)) {
    const std::string_view fraction =
        text.substr(point + 1, text.find_first_not_of("0123456789", point + 1) - point - 1);
    if (fraction.find_first_not_of('0', places) != fraction.npos) return true;
  }
  return false;
}

template <class Real>
void append_real_identity(const char* cell, std::string& out) {
  Real value;
  std::memcpy(&value, cell, sizeof(value));
  value = std::isnan(value) ? std::numeric_limits<Real>::quiet_NaN() : value + 0;  // zero and NaN have no sign
  out.append(reinterpret_cast<const char*>(&value), sizeof(value));
}

template <class Flags, class Bits>
void pack(const Flags& flags, Bits& bits) {
  bits.assign((flags.size() + 7) / 8, 0);
  for (size_t at = 0; at < flags.size(); ++at) {
    bits[at / 8] = static_cast<typename Bits::value_type>(bits[at / 8] | flags[at] << at % 8);
  }
}

}  // namespace

const Meaning Meaning::kNone;

Column::Column(Type type, std::vector<Column> parts, Reading& reading)
    : type_(std::move(type)), parts_(std::move(parts)), reading_(&reading), width_(width()) {
  if (width_ == 0 && type_.kind != Kind::structure && type_.kind != Kind::tuple) bounds_ = {0};
  for (size_t at = 0; at < parts_.size(); ++at) {
    name_sizes_ |= size_bit(parts_by_name_.emplace(folded(parts_[at].type_.name), at)->first);
  }
  for (const Column& part : parts_) cell_count_ += part.cell_count_;
  if (has_items()) {
    const auto size = static_cast<size_t>(type_.kind == Kind::list ? std::max<int64_t>(type_.low, 0) : 0);
    array_cell_count_ = std::min<size_t>(size * (cell_count_ - 1), UINT32_MAX);
    cell_count_ = 1 + array_cell_count_;
  }
  if (!reading.small_letters.empty()) name_sizes_ = UINT64_MAX;  // such a letter may change its size
}

size_t Column::width() const {
  switch (type_.kind) {
    case Kind::boolean: return 1;
    case Kind::float32:
    case Kind::date: return 4;
    case Kind::integer:
    case Kind::float64:
    case Kind::time:
    case Kind::timestamp: return 8;
    case Kind::decimal: return 16;
    default: return 0;
  }
}

std::string Column::format() const {
  const std::string unit = type_.low == 9 ? "n" : "u";
  switch (type_.kind) {
    case Kind::boolean: return "b";
    case Kind::integer: return "l";
    case Kind::float32: return "f";
    case Kind::float64: return "g";
    case Kind::decimal: return "d:" + std::to_string(type_.low) + "," + std::to_string(type_.high);
    case Kind::bytes: return "Z";
    case Kind::date: return "tdD";
    case Kind::time: return "tt" + unit;
    case Kind::timestamp: return "ts" + unit + (type_.high == 0 ? ":" : ":UTC");
    case Kind::list: return "+L";
    case Kind::map: return "+m";
    case Kind::structure:
    case Kind::tuple: return "+s";
    default: return "U";
  }
}

// --- Rows

bool Column::end_row(bool is_set) {
  is_set_.push_back(is_set ? 1 : 0);
  if (has_bounds()) bounds_.push_back(static_cast<int64_t>(has_items() ? parts_[0].size() : data_.size()));
  if (reading_->cells_left == 0) return false;
  --reading_->cells_left;
  return true;
}

template <class Cell>
bool Column::add_cell(std::optional<Cell> cell) {
  return cell && add_bytes({reinterpret_cast<const char*>(&*cell), sizeof(Cell)});
}

bool Column::add_bytes(std::string_view bytes) {
  data_ += bytes;
  return end_row();
}

bool Column::add_null() {
  data_.append(width_, '\0');
  reading_->cells_left -= std::min(reading_->cells_left, array_cell_count_);
  for (size_t at = 0; !has_items() && at < parts_.size(); ++at) parts_[at].add_null();
  return end_row(false);
}

void Column::truncate(size_t size) {
  is_set_.resize(size);
  if (has_bounds()) bounds_.resize(size + 1);
  const size_t end = has_bounds() ? static_cast<size_t>(bounds_[size]) : size;
  if (parts_.empty()) data_.resize(has_bounds() ? end : size * width_);
  for (Column& part : parts_) part.truncate(end);
}

// --- Values

bool Column::refuse(const char* hint) {
  reading_->hint = hint;
  return false;
}

bool Column::add_json(std::string_view value, const Meaning& meaning) {
  if (value.empty() || value == "null") return add_null();
  if (reading_->refuses_placeholders && is_placeholder(value))
    return refuse("; Debezium did not get this unchanged value, so set REPLICA IDENTITY FULL on the database's table");
  if (meaning.kind != Meaning::Kind::plain) {
    if (const std::optional<bool> is_added = add_logical(value, meaning)) return *is_added;
  }
  const bool is_string = value[0] == '"';
  if (type_.kind == Kind::json && is_string && reading_->quotes_json) {
    const std::string_view inner = unescaped(value, characters_);
    if (json_value(inner)) return add_bytes(inner);
  }
  if (type_.kind == Kind::json) {
    append_minified(value, data_);
    return end_row();
  }
  if (is_string) return add_string(unescaped(value, characters_));
  if (type_.kind == Kind::text) return add_bytes(value);
  if (value[0] == '[') return add_array(value, meaning);
  if (value[0] == '{') return add_object(value, meaning);
  if (type_.kind != Kind::boolean) return add_number(value);
  return (value == "true" || value == "false") && add_cell<bool>(value == "true");
}

bool Column::add_unquoted(std::string_view text) {
  if (type_.kind == Kind::json) return json_value(text) && add_bytes(text);
  const size_t before = size();
  if (add_string(text)) return true;
  truncate(before);
  const std::optional<std::string_view> value = json_value(text);
  return value && value != "null" && add_json(*value);
}

bool Column::add_string(std::string_view characters) {
  switch (type_.kind) {
    case Kind::text: return add_bytes(characters);
    case Kind::string:
      if (type_.high != 0 && !is_time_with_offset(characters)) return false;
      return (type_.low < 0 || !has_more_places(characters, static_cast<size_t>(type_.low))) && add_bytes(characters);
    case Kind::bytes: return append_from_base64(characters, data_) && end_row();
    case Kind::decimal: return add_number(characters);
    case Kind::integer:
    case Kind::digits: return reading_->coerces && add_number(characters);
    case Kind::float32:
    case Kind::float64:
      return (reading_->coerces || characters == "NaN" || characters.ends_with("Infinity")) && add_number(characters);
    case Kind::date:
      if (const auto infinity = infinity_of<int32_t>(characters)) return add_cell(infinity);
      return add_cell(date_cell(days_of_date(characters)));
    case Kind::time: return add_time(nanoseconds_of_time(characters));
    case Kind::timestamp:
      if (const auto infinity = infinity_of<int64_t>(characters)) return add_cell(infinity);
      return add_time(nanoseconds_of_timestamp(characters));
    default: return false;
  }
}

bool Column::add_number(std::string_view digits) {
  switch (type_.kind) {
    case Kind::integer: {
      std::optional<Int128> number = integer_of(digits);
      if (!number && reading_->coerces) number = decimal_of(digits, 38, 0);
      return number && *number >= type_.low && *number <= type_.high &&
             add_cell<int64_t>(static_cast<int64_t>(*number));
    }
    case Kind::digits:
      return digits.size() <= kDigitsMax &&
             digits.find_first_not_of("0123456789", digits.starts_with('-') ? 1 : 0) == digits.npos &&
             add_bytes(digits);
    case Kind::float32: return add_cell(real_of<float>(digits));
    case Kind::float64: {
      const std::optional<double> number = real_of<double>(digits);
      if (number && reading_->keeps_digits && !has_digits(*number, digits))
        return refuse(
            "; the inferred type would round it, so declare the column as a DECIMAL, or as a DOUBLE to round");
      return add_cell(number);
    }
    case Kind::decimal: return add_cell(decimal_of(digits, static_cast<int>(type_.low), static_cast<int>(type_.high)));
    case Kind::date:
      if (reading_->coerces || !integer_of(digits)) return add_cell(date_cell(integer_of(digits)));
      return refuse("; a number does not say which day it means, so declare a BIGINT and convert that");
    case Kind::time:
    case Kind::timestamp: return add_time_in_units(digits);
    default: return false;
  }
}

bool Column::add_time_in_units(std::string_view digits) {
  if (reading_->unit_exponent < 0) {
    return real_of<double>(digits) &&
           refuse("; a number does not say its unit, so declare it, as in WITH (timestamp_unit = 'ms')");
  }
  const std::optional<Int128> time = decimal_of(digits, 38, reading_->unit_exponent);
  if (!time || (type_.kind == Kind::time && (*time < 0 || *time >= kDay))) return false;
  if (*time < Int128{kMillisecondsMin} * kMillisecond || *time >= Int128{kMillisecondsEnd} * kMillisecond)
    return refuse("; in the declared unit it is outside the years 0 to 9999");
  return add_time(time);
}

bool Column::add_time(std::optional<Int128> nanoseconds) {
  if (!nanoseconds) return false;
  const Int128 cell = type_.low == 9 ? *nanoseconds : *nanoseconds / 1000;
  if (type_.low < 9 && cell * 1000 != *nanoseconds) return false;
  if (type_.low < 6 && cell % power_of_ten(static_cast<int>(6 - type_.low)) != 0) return false;
  return cell >= kTimestampMin && cell < INT64_MAX && add_cell<int64_t>(static_cast<int64_t>(cell));
}

bool Column::add_big_endian(std::string_view bytes) {
  uint64_t bits = 0;
  for (const char byte : bytes) bits = bits << 8 | static_cast<uint8_t>(byte);
  if (type_.kind == Kind::float32) return bytes.size() == 4 && add_cell<uint32_t>(static_cast<uint32_t>(bits));
  if (type_.kind == Kind::float64) return bytes.size() == 8 && add_cell<uint64_t>(bits);
  if (bytes.size() == 4 && type_.high == INT32_MAX) return add_cell<int64_t>(static_cast<int32_t>(bits));
  const auto number = static_cast<int64_t>(bits);
  return bytes.size() == 8 && number >= type_.low && number <= type_.high && add_cell<int64_t>(number);
}

bool Column::add_array(std::string_view array, const Meaning& meaning) {
  const bool is_tuple = type_.kind == Kind::tuple;
  if (type_.kind != Kind::list && !is_tuple) return false;
  const int64_t wanted = is_tuple ? std::ssize(parts_) : type_.low;
  int64_t count = 0;
  for (JsonItems elements(array); elements.next(); ++count) {
    const size_t at = is_tuple ? static_cast<size_t>(count) : 0;
    if (count == wanted || !parts_[at].add_json(elements.value(), meaning.part(at))) return false;
  }
  return (wanted < 0 || count == wanted) && end_row();
}

bool Column::add_object(std::string_view object, const Meaning& meaning) {
  JsonItems members(object);
  if (type_.kind == Kind::structure) {
    const std::vector<std::string_view>& values = find_parts(members);
    for (size_t at = 0; at < parts_.size(); ++at) {
      if (!parts_[at].add_json(values[at], meaning.part(at))) return false;
    }
    return end_row();
  }
  if (type_.kind != Kind::map) return false;
  const size_t first = parts_[0].size();
  while (members.next()) {
    if (!parts_[0].add_unquoted(unescaped(members.name(), characters_)) ||
        !parts_[1].add_json(members.value(), meaning.part(1)))
      return false;
  }
  return parts_[0].has_distinct_rows(first) && end_row();
}

// --- Logical types

std::optional<bool> Column::add_logical(std::string_view value, const Meaning& meaning) {
  const Kind kind = type_.kind;
  const bool is_string = value[0] == '"';
  const bool is_time = kind == Kind::time || kind == Kind::timestamp;
  std::string buffer;
  std::string_view text = is_string ? unescaped(value, buffer) : value;
  switch (meaning.kind) {
    case Meaning::Kind::plain: break;
    case Meaning::Kind::unknown: {
      std::string bytes;
      const bool may_be_bytes = kind == Kind::decimal && (reading_->is_printed || append_from_base64(text, bytes));
      if (is_string ? may_be_bytes : is_time) return refuse("; the record has no schema that gives its unit or scale");
      if (!is_string && kind == Kind::date) return add_instant(integer_of(value), kDay);
      break;
    }
    case Meaning::Kind::decimal: return add_unscaled(value, meaning.scale);
    case Meaning::Kind::scaled: return add_unscaled(member_of(value, "value"), integer_of(member_of(value, "scale")));
    case Meaning::Kind::json:
      if (!is_string || kind == Kind::text) break;
      if (const auto inner = json_value(text)) return kind == Kind::json ? add_bytes(*inner) : add_json(*inner);
      return false;
    case Meaning::Kind::instant: return add_instant(integer_of(value), meaning.unit_ns);
    case Meaning::Kind::time_of_day: {
      if (!is_time && kind != Kind::date) break;
      const Int128 time = Int128{integer_of(value).value_or(-1)} * meaning.unit_ns;
      return kind == Kind::time && time >= 0 && time <= kDay && add_time(time);
    }
    case Meaning::Kind::duration:
      if (is_time || kind == Kind::date) return false;
      if (kind != Kind::string) break;
      return integer_of(value) && add_string(std::string(value) + " microseconds");
    case Meaning::Kind::iso:
      if (!is_string || kind == Kind::text || kind == Kind::json) break;
      if (text.starts_with('+')) text.remove_prefix(1);
      if (text.ends_with('Z')) text.remove_suffix(1);
      return add_string(text);
  }
  return std::nullopt;
}

std::optional<bool> Column::add_unscaled(std::string_view value, std::optional<int64_t> scale) {
  const Kind kind = type_.kind;
  if (!value.starts_with('"') || kind == Kind::bytes || kind == Kind::string || kind == Kind::structure)
    return std::nullopt;
  std::string bytes;
  const std::string_view text = unescaped(value, characters_);
  if (!scale || !(reading_->is_printed ? append_from_escaped(text, bytes) : append_from_base64(text, bytes)))
    return false;
  const std::optional<std::string> digits = decimal_text(std::move(bytes), *scale);
  return digits && (add_json(*digits) || refuse("; that is a decimal with more digits than the column has"));
}

std::optional<bool> Column::add_instant(std::optional<int64_t> count, int64_t unit_ns) {
  if (type_.kind != Kind::date && type_.kind != Kind::timestamp && type_.kind != Kind::time) return std::nullopt;
  if (!count || type_.kind == Kind::time) return false;
  if (const std::string_view text = debezium_infinity(*count, unit_ns); !text.empty()) return add_string(text);
  const Int128 time = Int128{*count} * unit_ns;
  if (time < Int128{kDatabaseDaysMin} * kDay) return false;  // another overflow
  if (type_.kind == Kind::timestamp) return add_time(time);
  return time % kDay == 0 && add_cell(date_cell(static_cast<int64_t>(time / kDay)));
}

// --- Names and keys

std::string_view Column::folded(std::string_view name) {
  folded_.clear();
  for (size_t at = 0; at < name.size();) {
    if ((name[at] & 0x80) == 0) {
      folded_ += name[at] >= 'A' && name[at] <= 'Z' ? static_cast<char>(name[at] - 'A' + 'a') : name[at];
      ++at;
      continue;
    }
    const std::string_view letter =
        name.substr(at, static_cast<size_t>(std::countl_one(static_cast<uint8_t>(name[at]))));
    const auto small = reading_->small_letters.find(letter);
    folded_ += small == reading_->small_letters.end() ? letter : std::string_view(small->second);
    at += letter.size();
  }
  return folded_;
}

const std::vector<std::string_view>& Column::find_parts(JsonItems& members) {
  found_.assign(parts_.size(), {});
  is_exact_.assign(parts_.size(), 0);
  size_t exact_count = 0;
  size_t expected = 0;  // members often have the order of the parts
  const auto offer = [&](size_t at, bool is_exact) {
    if (is_exact_[at] != 0 || (!is_exact && (parts_[at].type_.minds_case || !found_[at].empty()))) return;
    found_[at] = members.value();
    is_exact_[at] = is_exact ? 1 : 0;
    exact_count += is_exact_[at];
    expected = at + 1 < parts_.size() ? at + 1 : 0;
  };
  while (members.next()) {
    if (exact_count == parts_.size()) continue;
    const std::string_view name = unescaped(members.name(), characters_);
    if ((name_sizes_ & size_bit(name)) == 0) continue;
    if (name == parts_[expected].type_.name) {
      offer(expected, true);
      continue;
    }
    const auto [first, end] = parts_by_name_.equal_range(folded(name));
    for (auto part = first; part != end; ++part) offer(part->second, name == parts_[part->second].type_.name);
  }
  return found_;
}

// DuckDB would refuse the whole batch for one map that has a key twice.
bool Column::has_distinct_rows(size_t first) {
  const size_t count = size() - first;
  if (count < 2) return true;
  identities_.resize(std::max(count, identities_.size()));
  for (size_t at = 0; at < count; ++at) {
    identities_[at].clear();
    append_identity(first + at, identities_[at]);
  }
  const auto end = identities_.begin() + static_cast<ptrdiff_t>(count);
  std::sort(identities_.begin(), end);
  return std::adjacent_find(identities_.begin(), end) == end;
}

// Two rows give the same bytes exactly if SQL takes them for equal.
void Column::append_identity(size_t row, std::string& out) const {
  out += static_cast<char>(is_set_[row]);
  if (type_.kind == Kind::float32) return append_real_identity<float>(&data_[row * width_], out);
  if (type_.kind == Kind::float64) return append_real_identity<double>(&data_[row * width_], out);
  const size_t first = has_bounds() ? static_cast<size_t>(bounds_[row]) : row;
  const size_t count = has_bounds() ? static_cast<size_t>(bounds_[row + 1]) - first : 1;
  if (has_bounds()) out += std::to_string(count) + ':';
  if (parts_.empty()) out.append(data_, has_bounds() ? first : row * width_, has_bounds() ? count : width_);
  for (const Column& part : parts_) {
    for (size_t at = first; at < first + count; ++at) part.append_identity(at, out);
  }
}

// --- Arrow

ArrowSchema Column::schema(std::string name) const {
  auto own = std::make_unique<ArrowBuffers>();
  own->name = std::move(name);
  own->format = format();
  for (const Column& part : parts_) own->schemas.push_back(part.schema(part.type_.name));
  if (type_.kind == Kind::map) {
    auto entries = std::make_unique<ArrowBuffers>();
    entries->format = "+s";
    entries->schemas.swap(own->schemas);
    own->schemas.push_back(finish_schema(std::move(entries)));
  }
  return finish_schema(std::move(own));
}

ArrowArray Column::take() {
  auto own = std::make_unique<ArrowBuffers>();
  const int64_t length = std::ssize(is_set_);
  if (std::ranges::count(is_set_, 0) > 0) pack(is_set_, own->validity);
  own->buffers = {own->validity.empty() ? nullptr : own->validity.data()};
  for (Column& part : parts_) own->arrays.push_back(part.take());
  if (type_.kind == Kind::map) {  // its bounds have 32 bits, and its entries are one structure
    for (const int64_t bound : bounds_) {
      const auto narrow = static_cast<int32_t>(bound);
      own->bytes.append(reinterpret_cast<const char*>(&narrow), sizeof(narrow));
    }
    auto entries = std::make_unique<ArrowBuffers>();
    entries->buffers = {nullptr};
    entries->arrays.swap(own->arrays);
    own->arrays.push_back(finish_array(std::move(entries), bounds_.back()));
    bounds_ = {0};
  } else if (has_bounds()) {
    own->numbers = std::exchange(bounds_, {0});
    own->buffers.push_back(own->numbers.data());
  }
  if (type_.kind == Kind::boolean) {
    pack(data_, own->bytes);
  } else if (parts_.empty()) {
    own->bytes.swap(data_);
  }
  own->bytes.reserve(2 * sizeof(own->bytes));  // on the heap it is aligned for any cell
  if (parts_.empty() || type_.kind == Kind::map) own->buffers.push_back(own->bytes.data());
  is_set_.clear();
  data_.clear();
  return finish_array(std::move(own), length);
}

}  // namespace ottla::python::sql
