#include "capi/src/json_rows.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <cstring>
#include <set>
#include <utility>

#include "cluster/clients/records/serdes.h"
#include "core/foundation/model/limits/schema_clients.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::capi {
namespace {

__extension__ using Int128 = __int128;
__extension__ using UInt128 = unsigned __int128;

// Stands in the text for a value that JSON cannot express. No JSON has this byte, and the text is never sent.
constexpr char kUnprintable = '\0';
// The longest text of a 64-bit integer, including the sign.
constexpr size_t kIntegerTextSizeMax = 20;

void print_text(std::string_view text, std::string& out) {
  out += '"';
  size_t plain = 0;  // what follows from here on needs no change
  for (size_t at = 0; at < text.size(); ++at) {
    const auto byte = static_cast<unsigned char>(text[at]);
    if (byte >= 0x20 && byte != '"' && byte != '\\') continue;
    out.append(text, plain, at - plain);
    plain = at + 1;
    if (byte == '"' || byte == '\\') {
      out += '\\';
      out += text[at];
    } else {
      char escape[8];
      (void)std::snprintf(escape, sizeof(escape), "\\u%04x", byte);
      out += escape;
    }
  }
  out.append(text, plain);
  out += '"';
}

template <class Number>
void print_number(Number number, std::string& out) {
  char digits[32];
  const auto end = std::to_chars(digits, digits + sizeof(digits), number).ptr;
  out.append(digits, end);
}

void print_real(double number, std::string& out) {
  if (!std::isfinite(number)) {
    out += kUnprintable;
    return;
  }
  const size_t start = out.size();
  print_number(number, out);
  if (out.find_first_of(".e", start) == out.npos) out += ".0";  // so that readers get a float again
}

// Digits with leading zeros.
void print_padded(int64_t number, int width, std::string& out) {
  char digits[24];
  const int size = std::snprintf(digits, sizeof(digits), "%0*lld", width, static_cast<long long>(number));
  out.append(digits, static_cast<size_t>(size));
}

struct SplitTime {
  int64_t seconds;
  int64_t fraction;
};

SplitTime split(int64_t count, int64_t per_second) {
  const int64_t fraction = (count % per_second + per_second) % per_second;
  return {count / per_second - (count % per_second < 0 ? 1 : 0), fraction};
}

void print_date(int64_t days, std::string& out) {
  constexpr int64_t kFirst = -719'528, kLast = 2'932'896;  // 0000-01-01 and 9999-12-31
  if (days < kFirst || days > kLast) {
    out += kUnprintable;
    return;
  }
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(days))};
  print_padded(static_cast<int>(date.year()), 4, out);
  out += '-';
  print_padded(static_cast<unsigned>(date.month()), 2, out);
  out += '-';
  print_padded(static_cast<unsigned>(date.day()), 2, out);
}

void print_time(int64_t second_of_day, int64_t fraction, int fraction_digits, std::string& out) {
  print_padded(second_of_day / 3600, 2, out);
  out += ':';
  print_padded(second_of_day / 60 % 60, 2, out);
  out += ':';
  print_padded(second_of_day % 60, 2, out);
  if (fraction == 0) return;
  // Many programs read no more than six digits.
  for (; fraction_digits > 3 && fraction % 1000 == 0; fraction_digits -= 3) fraction /= 1000;
  out += '.';
  print_padded(fraction, fraction_digits, out);
}

constexpr int64_t kSecondsOfDay = 86'400;

// The digits of a fraction in the units s, m, u and n.
int digits_of(char unit) { return unit == 's' ? 0 : unit == 'm' ? 3 : unit == 'u' ? 6 : 9; }
int64_t power_of_ten(int digits) {
  int64_t power = 1;
  while (digits-- > 0) power *= 10;
  return power;
}

}  // namespace

// One for each kind of values. `at` counts from the start of the buffers.
struct JsonCell::Printers {
  static void null(const JsonCell&, int64_t, std::string& out) { out += "null"; }
  static void boolean(const JsonCell& cell, int64_t at, std::string& out) {
    out += (cell.value<uint8_t>(at / 8) >> at % 8 & 1) != 0 ? "true" : "false";
  }
  template <class Number>
  static void integer(const JsonCell& cell, int64_t at, std::string& out) {
    print_number(cell.value<Number>(at), out);
  }
  template <class Number>
  static void real(const JsonCell& cell, int64_t at, std::string& out) {
    const double number = cell.value<Number>(at);
    if (std::isfinite(number) || !cell.names_non_finite_) return print_real(number, out);
    print_text(std::isnan(number) ? "NaN" : number > 0 ? "Infinity" : "-Infinity", out);
  }
  static void text(const JsonCell& cell, int64_t at, std::string& out) { print_text(cell.text_at(at), out); }
  static void date(const JsonCell& cell, int64_t at, std::string& out) {
    const bool in_days = cell.format_ == "tdD";
    out += '"';
    print_date(in_days ? cell.value<int32_t>(at) : split(cell.value<int64_t>(at), kSecondsOfDay * 1000).seconds, out);
    out += '"';
  }
  static void time(const JsonCell& cell, int64_t at, std::string& out) {
    const char unit = cell.format_[2];
    const int digits = digits_of(unit);
    const SplitTime time =
        split(unit == 's' || unit == 'm' ? cell.value<int32_t>(at) : cell.value<int64_t>(at), power_of_ten(digits));
    out += '"';
    print_time(time.seconds, time.fraction, digits, out);
    out += '"';
  }
  static void timestamp(const JsonCell& cell, int64_t at, std::string& out) {
    const int digits = digits_of(cell.format_[2]);
    const SplitTime time = split(cell.value<int64_t>(at), power_of_ten(digits));
    const SplitTime day = split(time.seconds, kSecondsOfDay);
    out += '"';
    print_date(day.seconds, out);
    out += 'T';
    print_time(day.fraction, time.fraction, digits, out);
    if (cell.format_.size() > 4) out += 'Z';  // it has a time zone, and is counted in UTC
    out += '"';
  }
  static void decimal(const JsonCell& cell, int64_t at, std::string& out) {
    auto number = cell.value<Int128>(at);
    const bool is_negative = number < 0;
    std::string digits;
    for (auto rest = is_negative ? -static_cast<UInt128>(number) : static_cast<UInt128>(number);
         rest != 0 || digits.size() <= static_cast<size_t>(cell.scale_); rest /= 10) {
      digits += static_cast<char>('0' + static_cast<int>(rest % 10));
      if (digits.size() == static_cast<size_t>(cell.scale_)) digits += '.';
    }
    if (digits.back() == '.') digits += '0';
    if (is_negative) out += '-';
    out.append(digits.rbegin(), digits.rend());
  }
  template <class Position>
  static void list(const JsonCell& cell, int64_t at, std::string& out) {
    cell.print_items(cell.value<Position>(at), cell.value<Position>(at + 1), out);
  }
  static void fixed_list(const JsonCell& cell, int64_t at, std::string& out) {
    cell.print_items(at * cell.scale_, (at + 1) * cell.scale_, out);
  }
  static void structure(const JsonCell& cell, int64_t at, std::string& out) {
    out += '{';
    for (const JsonCell& field : cell.parts_) {
      out += field.name_;
      field.print(at, out);
      out += ',';
    }
    if (cell.parts_.empty()) out += ' ';
    out.back() = '}';
  }
  template <class Number>
  static int64_t index(const JsonCell& cell, int64_t at) {
    return static_cast<int64_t>(cell.value<Number>(at));
  }
  static void dictionary(const JsonCell& cell, int64_t at, std::string& out) {
    cell.parts_[0].print(cell.index_(cell, at), out);
  }

  static constexpr Kind kFormats[] = {
      {"n", null},
      {"b", boolean},
      {"c", integer<int8_t>},
      {"C", integer<uint8_t>},
      {"s", integer<int16_t>},
      {"S", integer<uint16_t>},
      {"i", integer<int32_t>},
      {"I", integer<uint32_t>},
      {"l", integer<int64_t>},
      {"L", integer<uint64_t>},
      {"f", real<float>},
      {"g", real<double>},
      {"u", text},
      {"U", text},
      {"vu", text},
      {"tdD", date},
      {"tdm", date},
      {"tts", time},
      {"ttm", time},
      {"ttu", time},
      {"ttn", time},
      {"tss:", timestamp},
      {"tsm:", timestamp},
      {"tsu:", timestamp},
      {"tsn:", timestamp},
      {"d:", decimal},
      {"+l", list<int32_t>},
      {"+L", list<int64_t>},
      {"+m", list<int32_t>},
      {"+w:", fixed_list},
      {"+s", structure},
  };
  static constexpr Kind kIndexes[] = {
      {"c", dictionary, index<int8_t>},   {"C", dictionary, index<uint8_t>},  {"s", dictionary, index<int16_t>},
      {"S", dictionary, index<uint16_t>}, {"i", dictionary, index<int32_t>},  {"I", dictionary, index<uint32_t>},
      {"l", dictionary, index<int64_t>},  {"L", dictionary, index<uint64_t>},
  };
};

Result<JsonCell, ClientError> JsonCell::make(const ArrowSchema& schema, const std::string& path,
                                             bool names_non_finite) {
  JsonCell cell;
  cell.names_non_finite_ = names_non_finite;
  cell.format_ = schema.format;
  print_text(schema.name == nullptr ? "" : schema.name, cell.name_);
  cell.name_ += ':';
  const bool is_dictionary = schema.dictionary != nullptr;
  const std::span<const Kind> rows = is_dictionary ? std::span<const Kind>(Printers::kIndexes) : Printers::kFormats;
  const auto row = std::ranges::find_if(rows, [&](const Kind& kind) {
    return kind.format.ends_with(':') ? cell.format_.starts_with(kind.format) : cell.format_ == kind.format;
  });
  if (row == rows.end()) {
    const bool is_binary = cell.format_ == "z" || cell.format_ == "Z" || cell.format_ == "vz";
    return Failure(column_error(path, is_binary
                                          ? "has bytes, which JSON cannot express; leave it out, or encode it as text"
                                          : "has a type that cannot become JSON (Arrow's format \"" + cell.format_ +
                                                "\"); leave it out, or change its type"));
  }
  cell.print_ = row->print;
  cell.index_ = row->index;
  if (cell.format_.starts_with("+w:")) cell.scale_ = std::atoll(cell.format_.c_str() + 3);
  if (cell.format_.starts_with("d:")) {  // d:precision,scale or d:precision,scale,bits
    const size_t comma = cell.format_.find(',');
    const size_t bits = cell.format_.find(',', comma + 1);
    cell.scale_ = comma == cell.format_.npos ? -1 : std::atoll(cell.format_.c_str() + comma + 1);
    if (cell.scale_ < 0 || (bits != cell.format_.npos && cell.format_.substr(bits) != ",128")) {
      return Failure(column_error(path, "has decimals of an unusual size (\"" + cell.format_ + "\"); change its type"));
    }
  }
  if (is_dictionary) {
    OTTLA_TRY(JsonCell values, make(*schema.dictionary, path, names_non_finite));
    cell.parts_.push_back(std::move(values));
    return cell;
  }
  std::set<std::string> names;
  for (int64_t i = 0; i < schema.n_children; ++i) {
    const char* name = schema.children[i]->name;
    const std::string part_path = (path.empty() ? "" : path + ".") + (name == nullptr ? "" : name);
    OTTLA_TRY(JsonCell part, make(*schema.children[i], part_path, names_non_finite));
    if (!names.insert(part.name_).second)
      return Failure(column_error(part_path, "appears twice; rename one, or leave it out"));
    cell.parts_.push_back(std::move(part));
  }
  return cell;
}

void JsonCell::bind(const ArrowArray& array) {
  array_ = &array;
  if (array.dictionary != nullptr) return parts_[0].bind(*array.dictionary);
  for (size_t i = 0; i < parts_.size(); ++i) parts_[i].bind(*array.children[i]);
}

const JsonCell* JsonCell::find(std::string_view name) const {
  std::string wanted;
  print_text(name, wanted);
  wanted += ':';
  const auto found = std::ranges::find(parts_, wanted, &JsonCell::name_);
  return found == parts_.end() ? nullptr : &*found;
}

std::string JsonCell::unprintable_field(int64_t row) const {
  for (const JsonCell& field : parts_) {
    std::string text;
    field.print(row + array_->offset, text);
    if (text.find(kUnprintable) != text.npos) return field.name_.substr(1, field.name_.size() - 3);
  }
  return {};
}

bool JsonCell::is_null(int64_t at) const {
  if (array_->null_count == 0 || array_->n_buffers == 0 || array_->buffers[0] == nullptr) return false;
  return (value<uint8_t>(at / 8, 0) >> at % 8 & 1) == 0;
}

void JsonCell::print(int64_t row, std::string& out) const {
  const int64_t at = row + array_->offset;
  if (is_null(at)) {
    out += "null";
  } else {
    print_(*this, at, out);
  }
}

void JsonCell::print_items(int64_t first, int64_t end, std::string& out) const {
  out += '[';
  for (int64_t item = first; item < end; ++item) {
    if (item > first) out += ',';
    parts_[0].print(item, out);
  }
  out += ']';
}

std::string_view JsonCell::text_at(int64_t at) const {
  if (format_ == "vu") {
    // A view has the length, then the text itself if it is short; otherwise its first bytes, a buffer and the place
    // there.
    constexpr int32_t kShortMax = 12;
    const auto* view = static_cast<const char*>(array_->buffers[1]) + at * 16;
    int32_t parts[4];
    std::memcpy(parts, view, sizeof(parts));
    const auto size = static_cast<size_t>(parts[0]);
    if (parts[0] <= kShortMax) return {view + 4, size};
    return {static_cast<const char*>(array_->buffers[2 + parts[2]]) + parts[3], size};
  }
  const bool is_large = format_ == "U";
  const int64_t first = is_large ? value<int64_t>(at) : value<int32_t>(at);
  const int64_t end = is_large ? value<int64_t>(at + 1) : value<int32_t>(at + 1);
  return {static_cast<const char*>(array_->buffers[2]) + first, static_cast<size_t>(end - first)};
}

bool JsonCell::is_text() const {
  return print_ == &Printers::text || (index_ != nullptr && parts_[0].print_ == &Printers::text);
}

bool JsonCell::is_integer() const {
  if (index_ != nullptr) return parts_[0].is_integer();
  return std::ranges::any_of(Printers::kIndexes, [this](const Kind& integer) { return integer.format == format_; });
}

std::optional<std::string_view> JsonCell::text(int64_t row) const {
  const int64_t at = row + array_->offset;
  if (is_null(at)) return std::nullopt;
  return index_ == nullptr ? text_at(at) : parts_[0].text(index_(*this, at));
}

bool JsonCell::is_timestamp() const { return print_ == &Printers::timestamp; }

std::optional<Timestamp> JsonCell::timestamp(int64_t row) const {
  const int64_t at = row + array_->offset;
  if (is_null(at)) return std::nullopt;
  const int digits = digits_of(format_[2]);
  const SplitTime time = split(value<int64_t>(at), power_of_ten(digits));
  const int64_t fraction =
      digits <= 3 ? time.fraction * power_of_ten(3 - digits) : time.fraction / power_of_ten(digits - 3);
  return Timestamp::from_ms(time.seconds * 1000 + fraction);
}

// --- Rows

JsonRows::JsonRows(ArrowArrayStream& stream, std::string key, std::string timestamp, Encoding encoding)
    : TableRows(stream),
      key_name_(std::move(key)),
      timestamp_name_(std::move(timestamp)),
      encoding_(std::move(encoding)) {}

Result<void, ClientError> JsonRows::read_schema(const ArrowSchema& schema) {
  const bool is_binary = encoding_.schema != nullptr && encoding_.schema->codec->type() != SchemaType::json;
  OTTLA_TRY(table_, JsonCell::make(schema, "", is_binary));
  if (!key_name_.empty()) {
    key_ = table_->find(key_name_);
    if (key_ == nullptr) return Failure(column_error(key_name_, "is missing"));
    if (!key_->is_text() && !key_->is_integer()) {
      return Failure(column_error(key_name_, "is neither text nor integer, so it cannot be the key; cast it to text"));
    }
  }
  if (!timestamp_name_.empty()) {
    timestamp_ = table_->find(timestamp_name_);
    if (timestamp_ == nullptr) return Failure(column_error(timestamp_name_, "is missing"));
    if (!timestamp_->is_timestamp()) {
      return Failure(column_error(
          timestamp_name_,
          "does not hold timestamps, so it cannot be the timestamp; choose a column with dates and times"));
    }
  }
  return {};
}

Result<void, ClientError> JsonRows::bind(const ArrowArray& batch) {
  table_->bind(batch);
  return {};
}

Result<void, ClientError> JsonRows::add_value(const ArrowArray& batch, int64_t row) {
  const auto refuse = [](std::string why) { return Failure(ClientError{ErrorCode::invalid_argument, std::move(why)}); };
  text_.clear();
  table_->print(row, text_);
  if (text_.find(kUnprintable) != text_.npos) {
    return refuse(
        "column " + table_->unprintable_field(row) +
        " has NaN, an infinity or a date outside the years 0 to 9999, which JSON cannot express; replace it with null");
  }
  const auto time = timestamp_ == nullptr ? std::nullopt : timestamp_->timestamp(row + batch.offset);
  if (time && time->ms() < 0) return refuse("its timestamp is before 1970, which a record cannot have");
  if (encoding_.schema == nullptr) {
    values_.append(BytesView::of(text_));
  } else if (const auto done = serialize(*encoding_.schema, encoding_.message, text_, values_); !done.ok()) {
    return refuse("value: " + done.error().text);
  }
  ends_.push_back(values_.size());
  return {};
}

std::optional<std::string_view> JsonRows::key_of(int64_t row) {
  if (key_->is_text()) return key_->text(row);
  const size_t start = key_digits_.size();
  key_->print(row, key_digits_);
  const std::string_view digits = std::string_view(key_digits_).substr(start);
  return digits == "null" ? std::nullopt : std::optional(digits);
}

Result<void, ClientError> JsonRows::convert(const ArrowArray& batch, int64_t first, int64_t end) {
  values_.clear();
  ends_.clear();
  Result<void, ClientError> done;
  for (int64_t row = first; row < end && done.ok() && values_.size() <= limits::kArrowBatchSizeMax; ++row)
    done = add_value(batch, row);
  key_digits_.clear();
  key_digits_.reserve(ends_.size() * kIntegerTextSizeMax);  // the keys point into it, so it must not grow
  const Timestamp now = wall_now();
  size_t start = 0;
  int64_t at = first + batch.offset;
  for (const size_t value_end : ends_) {
    RecordToAppend& record = rows_.emplace_back();
    record.timestamp = now;
    record.value = values_.view().slice(start, value_end - start);
    start = value_end;
    if (key_ != nullptr) {
      if (const auto key = key_of(at)) record.key = BytesView::of(*key);
    }
    if (timestamp_ != nullptr) record.timestamp = timestamp_->timestamp(at).value_or(now);
    ++at;
  }
  return done;
}

}  // namespace ottla::capi
